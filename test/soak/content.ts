import type { RecordInput } from '../../protocol/records/build.ts'
import type { DecodedRecord } from '../../protocol/records/record.ts'

/** Thrown when the broker has broken a guarantee that the soak test checks. */
export class Violation extends Error {
  override name = 'Violation'
}

export function expect(holds: boolean, what: () => string): asserts holds {
  if (!holds) throw new Violation(what())
}

/** Hashes two numbers to an unsigned 32-bit number. */
export function mix(a: number, b: number): number {
  let hash = Math.imul(a ^ 0x9e3779b9, 0x85ebca6b) ^ Math.imul(b ^ (b >>> 15) ^ 0x27d4eb2f, 0xc2b2ae35)
  hash = Math.imul(hash ^ (hash >>> 13), 0x85ebca6b)
  return (hash ^ (hash >>> 16)) >>> 0
}

const FILLER = Buffer.from('the quick brown fox jumps over the lazy dog and 0123456789 times again; '.repeat(400))
const LARGEST = 20_000

/**
 * Returns record number `n` of a partition. Its content is computed from `n` and from `salt`, the partition's random
 * seed. The test can therefore verify a record without having stored it.
 */
export function recordOf(salt: number, n: number, firstTimestamp: number): RecordInput {
  const hash = mix(salt, n)
  const size = hash % 997 === 0 ? LARGEST : hash % 120
  const start = (hash >>> 8) % 97
  const value = hash % 50 === 1 ? null : Buffer.concat([Buffer.from(`${n}:`), FILLER.subarray(start, start + size)])
  const headers = hash % 7 === 0 ? [{ key: 'hash', value: Buffer.from(String(hash)) }] : []
  return { timestamp: firstTimestamp + Math.floor(n / 100), key: Buffer.from(`${salt}/${n}`), value, headers }
}

/** Returns the number that `recordOf` has put into a record's key, or -1 if the record has no key. */
export function numberOf(record: DecodedRecord): number {
  return Number(record.key?.toString().split('/')[1] ?? -1)
}

export function isRecord(found: DecodedRecord, wanted: RecordInput): boolean {
  const same = (one: Buffer | null | undefined, other: Buffer | null | undefined) =>
    one && other ? one.equals(other) : (one ?? null) === (other ?? null)
  return (
    found.timestamp === wanted.timestamp &&
    same(found.key, wanted.key) &&
    same(found.value, wanted.value) &&
    found.headers.length === (wanted.headers?.length ?? 0) &&
    found.headers.every(({ key, value }, index) => {
      const header = wanted.headers![index]!
      return key === header.key && same(value, header.value)
    })
  )
}
