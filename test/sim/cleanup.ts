import type { PartitionHistory } from './history.ts'
import { must } from './violation.ts'

/** Broker configs that make retention and compaction run every few seconds. */
export const CLEANUP_FLAGS = {
  'log.initial.task.delay.ms': '3000',
  'log.retention.check.interval.ms': '3000',
  'log.cleaner.backoff.ms': '2000',
  'log.segment.delete.delay.ms': '3000',
}

const RETENTION_MS = 15_000
const SMALL_SEGMENTS = { 'internal.segment.bytes': '1500', 'file.delete.delay.ms': '3000' }
/** Largest difference between the clocks of a broker and a client. */
const CLOCK_ERROR_MS = 4000
/** Number of keys that each producer writes again and again. */
const KEYS = 5
/**
 * A producer starts a new short-lived key after this many records. Each such key is written a few times and then
 * deleted with a tombstone. Half of all records use these keys.
 */
const LIFE_OF_KEY = 12
/**
 * One in this many records gets a unique key. These records survive compaction, which keeps the log several segments
 * long.
 */
const UNIQUE_KEY_EVERY = 4
/** Each transactional producer cycles through this many record keys, using one key per transaction. */
const TRANSACTION_KEYS = 8

export const COMPACTED_TOPIC = 'newest'

/** The topics whose old records are removed by retention or compaction during a simulation run. */
export const CLEANUP_TOPICS = [
  { name: 'recent', partitions: 2, configs: { ...SMALL_SEGMENTS, 'retention.ms': String(RETENTION_MS) } },
  {
    name: COMPACTED_TOPIC,
    partitions: 1,
    configs: {
      ...SMALL_SEGMENTS,
      'cleanup.policy': 'compact',
      'min.cleanable.dirty.ratio': '0.01',
      'segment.ms': '2000',
      'delete.retention.ms': '1000',
    },
  },
]

export const isCleaned = (topic: string): boolean => CLEANUP_TOPICS.some(({ name }) => name === topic)
export const isCompacted = (topic: string): boolean => topic === COMPACTED_TOPIC

const numberOf = (value: string): number => Number(value.split(':')[1])
const hasLastingKey = (value: string): boolean => numberOf(value) % 2 === 1

/** Returns the key for a record of the compacted topic. The key is computed from the record's value. */
export function keyOf(value: string): string {
  // A value written in a transaction has the form '<transactional id>.<producer instance>#<transaction number>/...'.
  // Build the key from the id and the number, so that all records of one transaction get the same key.
  const [, transactionalId, transaction] = /^([^.]+)\.\d+#(\d+)/.exec(value) ?? []
  if (transactionalId !== undefined) return `${transactionalId}#${Number(transaction) % TRANSACTION_KEYS}`
  // Records written outside a transaction have values of the form '<producer name>:<record number>'.
  const [producer, number] = [value.split(':')[0], numberOf(value)]
  if (number % UNIQUE_KEY_EVERY === 1) return value
  return hasLastingKey(value) ? `${producer}:${number % KEYS}` : `${producer}/${Math.floor(number / LIFE_OF_KEY)}`
}

/** Returns whether a producer writes a tombstone in place of this value. */
export const isDeletion = (value: string): boolean => numberOf(value) % LIFE_OF_KEY === LIFE_OF_KEY - 2

/**
 * Called after retention has deleted the offset range [from, to). Checks that every acknowledged record in that range
 * was old enough to be deleted.
 */
export function checkExpired(history: PartitionHistory, from: number, to: number, nowMs: number): void {
  for (const [offset, sentMs] of history.sentMs) {
    must(
      offset < from || offset >= to || nowMs - sentMs > RETENTION_MS - CLOCK_ERROR_MS,
      'a record was removed too early',
      () => `${history.name}: offset ${offset} is gone after ${nowMs - sentMs} ms; the log starts at ${to}`,
    )
  }
}

/**
 * Checks that compaction has kept the newest record of each key. `found` maps offsets to the values that were read
 * back. The check skips keys that the simulation may delete with a tombstone.
 */
export function checkNewest(history: PartitionHistory, found: ReadonlyMap<number, string>): void {
  const newest = new Map<string, number>()
  for (const [offset, value] of found) newest.set(keyOf(value), Math.max(offset, newest.get(keyOf(value)) ?? -1))
  for (const [offset, value] of history.acknowledged) {
    if (!hasLastingKey(value)) continue
    must(
      (newest.get(keyOf(value)) ?? -1) >= offset,
      'the newest record of a key is lost',
      () =>
        `${history.name}: ${value} was acknowledged at ${offset}, but ${keyOf(value)} ends at ${newest.get(keyOf(value))}`,
    )
  }
}
