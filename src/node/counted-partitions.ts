/** A log line names at most this many partitions, and only counts the others. */
const MAX_NAMED = 3

/** Returns text such as `3 partitions (a-0, a-1, b-0)`. */
export function countedPartitions(partitions: Iterable<string>): string {
  const all = [...partitions]
  const others = all.length > MAX_NAMED ? `, and ${all.length - MAX_NAMED} more` : ''
  return `${all.length} ${all.length === 1 ? 'partition' : 'partitions'} (${all.slice(0, MAX_NAMED).join(', ')}${others})`
}
