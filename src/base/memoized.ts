/**
 * Returns a function that computes its result only once for each key. The results are cached for the lifetime of the
 * returned function.
 */
export function memoized<Key, Value>(compute: (key: Key) => Value): (key: Key) => Value {
  const values = new Map<Key, Value>()
  return (key) => {
    if (!values.has(key)) values.set(key, compute(key))
    return values.get(key)!
  }
}
