import assert from 'node:assert/strict'
import { batches } from '../../../protocol/records/batch.ts'
import { readRecords } from '../../../protocol/records/record.ts'
import type { FoundRecord, Log } from '../../../src/log/log.ts'
import { isCompacted } from '../../../src/log/topic-config.ts'

export interface ModelRecord {
  readonly offset: number
  readonly key: string
  /** No two records have the same value. */
  readonly value: string
  readonly timestamp: number
  readonly writtenMs: number
}

/** The records that were appended to a log and not cut off. Retention and compaction leave them in the model. */
export class Model {
  records: readonly ModelRecord[] = []
  /** A follower that ends below the leader's start empties its log in several cuts, and owes no record meanwhile. */
  leaderStart = 0
  readonly #appended: ModelRecord[] = []

  append(records: readonly ModelRecord[]): void {
    this.records = [...this.records, ...records]
    this.#appended.push(...records)
  }

  cut(end: number): void {
    this.records = this.records.filter(({ offset }) => offset < end)
  }

  /** Runs a read, during which the log may change. */
  async during<T>(log: Log, read: () => T | Promise<T>): Promise<[T, Expectation]> {
    const [before, count] = [this.records, this.#appended.length]
    const result = await read()
    const left = new Set(this.records)
    const committed = isCompacted(log.config) ? this.records.filter(({ offset }) => offset < log.highWatermark) : []
    const newest = new Map(committed.map(({ key, offset }) => [key, offset]))
    const required = before.filter(
      (record) =>
        left.has(record) &&
        record.offset >= Math.max(log.logStartOffset, this.leaderStart, newest.get(record.key) ?? 0),
    )
    return [result, new Expectation(required, [...before, ...this.#appended.slice(count)])]
  }
}

/** A read must see the records that the log had all the while, and may see those that it had for a part of it. */
class Expectation {
  readonly #required: readonly ModelRecord[]
  readonly #allowed: readonly ModelRecord[]

  constructor(required: readonly ModelRecord[], allowed: readonly ModelRecord[]) {
    this.#required = required
    this.#allowed = allowed
  }

  /** Without `to`, the read may end after any batch, but not before the first. */
  checkBatches(bytes: readonly Buffer[], from: number, to?: number): void {
    const all = [...batches(Buffer.concat(bytes))]
    const found = new Map(
      all.flatMap((batch) => Array.from(readRecords(batch), ({ offset, value }) => [String(value), offset])),
    )
    const offsets = new Map(this.#allowed.map(({ value, offset }) => [value, offset]))
    for (const [value, offset] of found) assert.equal(offset, offsets.get(value), `offset ${offset} has a wrong record`)
    const end = to ?? all.at(-1)?.nextOffset ?? Number.POSITIVE_INFINITY
    for (const { offset, value } of this.#required)
      assert(offset < from || offset >= end || found.has(value), `a read from ${from} skips offset ${offset}`)
  }

  /** Records without a timestamp are as old as their write. */
  checkExpired(to: number, limitMs: number): void {
    for (const { offset, timestamp, writtenMs } of this.#required)
      assert(
        offset >= to || (timestamp < 0 ? writtenMs : timestamp) < limitMs,
        `retention removes offset ${offset} too early`,
      )
  }

  checkSearch(found: FoundRecord | undefined, wanted: number): void {
    const first = this.#required.find(({ timestamp }) => timestamp >= wanted)
    assert(
      !first || (found && found.offset <= first.offset),
      `a search by time finds ${found?.offset}, not ${first?.offset}`,
    )
    this.#checkFound(found, wanted)
  }

  checkLargest(found: FoundRecord | undefined): void {
    const largest = Math.max(-1, ...this.#required.map(({ timestamp }) => timestamp))
    assert(found || largest < 0, 'the largest timestamp is not found')
    this.#checkFound(found, largest)
  }

  #checkFound(found: FoundRecord | undefined, least: number): void {
    if (found === undefined) return
    assert(found.timestamp >= least, `a search finds the time ${found.timestamp}, which is before ${least}`)
    const exists = this.#allowed.some(
      ({ offset, timestamp }) => offset === found.offset && timestamp === found.timestamp,
    )
    assert(exists, `a search finds a record at ${found.offset} that the log did not have`)
  }
}
