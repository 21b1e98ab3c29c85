import { type BatchView, batches } from '../../../protocol/records/batch.ts'
import { parseMarker } from '../../../protocol/records/control.ts'
import { readRecords } from '../../../protocol/records/record.ts'
import type { Log } from '../../../src/log/log.ts'
import { Violation } from '../violation.ts'

export interface WrittenRecord {
  readonly key: string
  /** The record's value, or null for a tombstone. */
  readonly value: string | null
  readonly timeMs: number
  /** The number that identifies the record's transaction, or undefined if the record is not transactional. */
  readonly transaction: number | undefined
}

export type Outcome = 'open' | 'committed' | 'aborted'

/** Describes which records a log must still contain after a crash, and which records it may contain. */
export interface Expectation {
  readonly isCompacted: boolean
  /** All records that were appended and not truncated, by offset. */
  readonly records: ReadonlyMap<number, WrittenRecord>
  readonly outcomes: ReadonlyMap<number, Outcome>
  /** The offset below which all records are flushed, and must survive a crash. */
  readonly durable: number
  readonly start: number
  readonly deleteRetentionMs: number
}

const textOf = ({ key, value }: Pick<WrittenRecord, 'key' | 'value'>): string => `${key}=${value}`

/**
 * Checks a log that was recovered after a crash. The crash interrupted an operation, which may or may not have taken
 * effect. So there are two expected states, `before` and `after` the operation. The log must have every record that is
 * durable in both.
 * @throws Violation
 */
export function checkRecovered(
  log: Log | undefined,
  [before, after]: readonly [Expectation, Expectation],
  nowMs: number,
): void {
  const durable = Math.min(before.durable, after.durable)
  const start = Math.max(before.start, after.start)
  const required = [...after.records].filter(([offset]) => offset >= start && offset < durable)
  if (log === undefined) {
    if (required.length > 0) throw new Violation('lost log', `a log with ${required.length} flushed records is gone`)
    return
  }
  const [hole] = log.damage.ranges
  if (hole) throw new Violation('false alarm', `the offsets ${hole.start} to ${hole.end - 1} count as damaged`)
  checkAborted(log)
  const found = readAll(log)
  for (const [offset, text] of found) {
    const known = [before, after].some(({ records }) => records.has(offset) && textOf(records.get(offset)!) === text)
    if (!known) throw new Violation('foreign record', `offset ${offset} has ${text}`)
  }
  if (after.isCompacted) checkNewest(log, found, required, after, nowMs)
  else {
    checkAll(found, required)
    checkGaps(log)
  }
  if (log.logEndOffset < durable) {
    throw new Violation('lost records', `the log ends at ${log.logEndOffset}, but was flushed up to ${durable}`)
  }
}

function readAll(log: Log): Map<number, string> {
  const found = new Map<number, string>()
  for (const batch of batchesOf(log)) {
    if (batch.isControl) continue
    for (const { offset, key, value } of readRecords(batch)) {
      found.set(offset, textOf({ key: String(key), value: value && String(value) }))
    }
  }
  return found
}

const batchesOf = (log: Log): BatchView[] => [...log.batches()].flatMap((buffer) => [...batches(buffer)])

/**
 * Checks that the transaction indexes cover all aborted batches. An aborted batch that is missing from the indexes
 * would be delivered to read_committed consumers.
 */
function checkAborted(log: Log): void {
  const aborted = log.segments.flatMap(({ txnIndex }) => txnIndex.entries())
  const open = new Map<number, number[]>()
  for (const batch of batchesOf(log)) {
    const { producerId, baseOffset, lastOffset, recordCount } = batch
    if (!batch.isTransactional || recordCount === 0) continue
    const offsets = open.get(producerId) ?? []
    if (!batch.isControl) {
      open.set(producerId, [...offsets, baseOffset])
      continue
    }
    open.delete(producerId)
    if (parseMarker(readRecords(batch).next().value!)?.isCommit !== false) continue
    const entry = aborted.find((one) => one.producerId === producerId && one.lastOffset === lastOffset)
    const missing = offsets.find((offset) => entry === undefined || entry.firstOffset > offset)
    if (missing === undefined) continue
    throw new Violation('aborted record', `offset ${missing} is read as committed; it was aborted at ${lastOffset}`)
  }
}

/** Checks that an uncompacted log has not silently lost offsets. */
function checkGaps(log: Log): void {
  let next: number | undefined
  const check = (offset: number) => {
    if (next !== undefined && offset !== next)
      throw new Violation('gap', `offset ${next} is missing, but the log has ${offset}`)
  }
  for (const { baseOffset, nextOffset } of batchesOf(log)) {
    check(baseOffset)
    next = nextOffset
  }
  check(log.logEndOffset)
}

function checkAll(found: ReadonlyMap<number, string>, required: readonly [number, WrittenRecord][]): void {
  for (const [offset, record] of required) {
    if (found.get(offset) !== textOf(record)) {
      throw new Violation('lost record', `offset ${offset} has ${found.get(offset)}, not ${textOf(record)}`)
    }
  }
}

/**
 * Checks that compaction has not lost the latest value of any key. The log must still have the key's last committed
 * record, or a newer one.
 */
function checkNewest(
  log: Log,
  found: ReadonlyMap<number, string>,
  required: readonly [number, WrittenRecord][],
  { outcomes, deleteRetentionMs }: Expectation,
  nowMs: number,
): void {
  const newest = new Map<string, number>()
  for (const [offset, text] of found) newest.set(text.slice(0, text.indexOf('=')), offset)
  const last = new Map<string, [number, WrittenRecord]>()
  for (const [offset, record] of required) {
    const outcome = record.transaction === undefined ? 'committed' : outcomes.get(record.transaction)
    if (outcome === 'committed') last.set(record.key, [offset, record])
    else if (outcome === 'open' && !found.has(offset)) {
      throw new Violation('lost record', `offset ${offset} of an open transaction is gone`)
    }
  }
  for (const [key, [offset, { value, timeMs }]] of last) {
    if ((newest.get(key) ?? -1) >= offset) continue
    if (value === null && !newest.has(key) && nowMs - timeMs >= deleteRetentionMs) continue
    throw new Violation('lost key', `the last record of ${key} at ${offset} is gone; the log has ${newest.get(key)}`)
  }
  if (log.segments.length === 0) throw new Violation('no segments', 'the log has no segment')
}
