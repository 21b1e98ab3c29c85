/**
 * An upper estimate of the heap bytes that one JSON value takes, apart from its contents. It is the size of an empty
 * object plus the pointer to that object.
 */
const BYTES_PER_VALUE = 64

/** Estimates the bytes that a parsed JSON value takes on the heap. */
export function memoryOf(json: unknown): number {
  let bytes = 0
  // This uses a loop instead of recursion, since deeply nested JSON in a stored record could overflow the stack.
  const pending = [json]
  while (pending.length > 0) {
    const value = pending.pop()
    bytes += BYTES_PER_VALUE
    if (typeof value === 'string') bytes += memoryOfText(value)
    else if (Array.isArray(value)) for (const item of value) pending.push(item)
    else if (typeof value === 'object' && value !== null) {
      for (const key of Object.keys(value)) {
        bytes += memoryOfText(key)
        pending.push((value as Record<string, unknown>)[key])
      }
    }
  }
  return bytes
}

/** V8 stores a string with two bytes for each character as soon as one character is outside of Latin-1. */
const memoryOfText = (text: string): number => text.length * (/[\u0100-\uffff]/.test(text) ? 2 : 1)
