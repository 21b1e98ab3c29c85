import { ErrorCode } from '../../../../protocol/errors.ts'
import { ExpectedError } from '../../../../protocol/expected-error.ts'
import { type LazyRecord, lazyRecords, type RecordRun, recordRuns } from '../../../../protocol/records/lazy-record.ts'
import { HttpError } from '../../../http/routes.ts'
import type { Client } from '../../client/client.ts'
import { ClientError } from '../../client/client-error.ts'
import { OFFSET_OF, offsetsAt } from '../../client/offsets.ts'
import { peekBatches, type ReadBatch, readBatches } from '../../client/read-batches.ts'
import { type LedPartition, partitionKey } from '../../client/topic-partitions.ts'
import type { Serdes } from '../../records/serdes.ts'
import type { ShownRecord } from '../answers.ts'
import type { BatchReader } from './batch-reader.ts'
import type { Steps } from './filter/contents.ts'
import type { Filter, RecordTest } from './filter/filter.ts'
import { type Hit, marksOf } from './filter/marks.ts'
import { type KeptRecord, kept, lacksDecodable, MAX_HELD_BYTES, VIEWS } from './kept.ts'
import { type FoundRecord, recordsAt } from './lookup.ts'
import { RECORDS_PER_STEP } from './pace.ts'
import { type Choice, shown } from './shown.ts'

/**
 * Kafka can only fetch forwards, so a newest-first scan steps back through the partition in windows. This is the target
 * size of a window.
 */
const WINDOW_BYTES = 2 * 1024 * 1024
/**
 * If a range of offsets holds more bytes than this, a backward (newest first) scan tries again with a smaller range.
 */
const MAX_WINDOW_BYTES = 4 * WINDOW_BYTES

// biome-ignore lint/correctness/useYield: a test yields only while it works
const NO_MATCH: RecordTest = function* () {
  return false
}

/** A batch that is being searched, and the matches of the step so far. */
interface BatchSearch extends ReadBatch {
  readonly found: KeptRecord[]
}

/** Takes the matches of a scan in place of a page. A match is valid only during the call. */
export interface Sink {
  add(found: FoundRecord): void
  /** Called for each transaction marker that a forward scan passes. */
  addMarker?(): void
  readonly isFull: boolean
}

export interface ScanOptions {
  readonly client: Client
  readonly filter: Filter | undefined
  readonly isBackward: boolean
  /** The maximum number of records that one call of `PartitionScan.step` returns. */
  readonly limit: number
  readonly reader: BatchReader
  readonly fetchBytes: number
  /** Limits the scan to some offsets. It fails if one of them has no record any more. */
  readonly only?: { countIn(partition: number, from: number, to: number): number } | undefined
  /** Whether the scan fails if records are deleted before it has reached them. */
  readonly needsAll?: boolean
  readonly sink?: Sink
}

/**
 * Searches one partition in steps, either forward or backward. The search covers the offsets from `low` (inclusive) to
 * `high` (exclusive).
 */
export class PartitionScan {
  readonly from: LedPartition
  low: number
  high: number
  readonly #options: ScanOptions
  /**
   * Kafka cannot fetch backwards. So a backward scan repeatedly jumps back by this many offsets and reads forward from
   * there.
   */
  #window: number
  /** The offsets of records that the filter could not test, each with the reason. */
  readonly #undecoded = new Map<number, string>()
  /** How many of the offsets in `only` the current step has met. */
  #met = 0
  #peek: { readonly offset: number; readonly batches: Promise<ReadBatch[] | undefined> } | undefined

  constructor(from: LedPartition, low: number, high: number, options: ScanOptions) {
    this.from = from
    this.low = low
    this.high = high
    this.#options = options
    this.#window = options.limit
  }

  get remaining(): number {
    return Math.max(0, this.high - this.low)
  }

  /**
   * Lists the records that the search filter could not decode, each with the reason. Records that the next request will
   * scan again are left out.
   */
  undecoded(): [offset: number, reason: string][] {
    return [...this.#undecoded].filter(([offset]) => offset < this.low || offset >= this.high)
  }

  /**
   * Rewinds the scan to a record that it has already returned. Later calls of `step` return that record again, as well
   * as the records that followed it.
   */
  putBack(offset: number): void {
    if (this.#options.isBackward) this.high = Math.max(this.high, offset + 1)
    else this.low = Math.min(this.low, offset)
  }

  /**
   * Searches the next part of the partition, and returns the matching records, of which there may be none. Throws
   * ClientError, PeerError or ProtocolError if the partition cannot be read, and an HttpError with status 409 if it has
   * lost records that the result needs.
   */
  async step(): Promise<KeptRecord[]> {
    const awaited = () => this.#options.only?.countIn(this.from.partition, this.low, this.high) ?? 0
    const before = awaited()
    this.#met = 0
    const found = await this.#step()
    if (this.#met < before - awaited()) throw this.#changed()
    return found
  }

  #changed(): HttpError {
    return new HttpError(409, `Records of ${this.from.topic} have been compacted or deleted meanwhile. Search again.`)
  }

  async #step(): Promise<KeptRecord[]> {
    try {
      return await (this.#options.isBackward ? this.#stepBackward() : this.#stepForward())
    } catch (error) {
      if (!(error instanceof ClientError) || error.errorCode !== ErrorCode.OFFSET_OUT_OF_RANGE) throw error
      const starts = await offsetsAt(this.#options.client, [this.from], OFFSET_OF.EARLIEST)
      const start = starts.get(partitionKey(this.from))!.offset
      if (start <= this.low) throw error
      if (this.#options.needsAll) throw this.#changed()
      // Retention has deleted the oldest records during the search, so the scan continues at the new log start offset.
      this.low = start
      return []
    }
  }

  /** Decodes a match for a list. A large one is fetched again, so the caller should decode one at a time. */
  async line(match: KeptRecord, serdes: Serdes, choice?: Choice): Promise<ShownRecord> {
    const whole = lacksDecodable(match) ? await this.#fetchAgain(match) : match
    return shown(whole, serdes, this.from.topic, VIEWS.line, choice)
  }

  async #fetchAgain(match: KeptRecord): Promise<KeptRecord> {
    const { client, reader } = this.#options
    try {
      const { value: found } = await recordsAt(client, reader, [{ ...this.from, offset: match.offset }]).next()
      return kept(found, VIEWS.line, match.marks)
    } catch (error) {
      if (error instanceof ExpectedError || error instanceof HttpError) return match
      throw error
    }
  }

  async #stepForward(): Promise<KeptRecord[]> {
    const batches = await this.#read(this.low)
    return this.#search(batches, Math.min(batches.at(-1)?.batch.nextOffset ?? this.high, this.high))
  }

  async #stepBackward(): Promise<KeptRecord[]> {
    let batches: ReadBatch[] = []
    let start = Math.max(this.low, this.high - this.#window)
    let bytes = 0
    for (let next = start; next < this.high;) {
      // The cursor does not keep the size of the window. If the step ended here, each request could end here again.
      if (bytes > MAX_WINDOW_BYTES) {
        start = this.high - Math.ceil((this.high - next) / 2)
        next = start
        batches = []
        bytes = 0
      }
      const read = await this.#read(next)
      for (const each of read.filter(({ batch }) => batch.baseOffset < this.high)) {
        batches.push(each)
        bytes += each.batch.bytes.length
      }
      next = read.at(-1)?.batch.nextOffset ?? this.high
    }
    // A Fetch returns whole batches, so the first can begin below the fetch offset.
    start = Math.max(this.low, Math.min(start, batches[0]?.batch.baseOffset ?? start))
    this.#window = Math.ceil((this.high - start) * Math.min(8, WINDOW_BYTES / bytes))
    return this.#search(batches.reverse(), start)
  }

  async #read(offset: number): Promise<ReadBatch[]> {
    const peek = this.#peek
    this.#peek = undefined
    const peeked = peek?.offset === offset ? await peek.batches : undefined
    return peeked?.length ? peeked : readBatches(this.#options.client, this.from, offset, this.#options.fetchBytes)
  }

  /** Reads ahead for the first steps of scans that have the same leader, in one request. */
  static peek(scans: readonly PartitionScan[]): void {
    const { client, fetchBytes, isBackward } = scans[0]!.#options
    const positions = scans.map((scan) => {
      return { ...scan.from, offset: isBackward ? Math.max(scan.low, scan.high - scan.#window) : scan.low }
    })
    const answers = peekBatches(client, positions, fetchBytes)
    for (const [at, position] of positions.entries()) {
      const batches = answers.then((all) => all.get(partitionKey(position)))
      scans[at]!.#peek = { offset: position.offset, batches }
    }
  }

  /**
   * Returns copies of the matching records, and moves the scan to `end`. If it has enough matches before that, or the
   * filter's budget is spent, the scan stays behind the last record that it has tested.
   */
  async #search(batches: readonly ReadBatch[], end: number): Promise<KeptRecord[]> {
    const { isBackward, reader, sink } = this.#options
    const found: KeptRecord[] = []
    for (const { batch, transaction } of batches) {
      if (batch.isControl && batch.baseOffset >= this.low && batch.baseOffset < this.high) sink?.addMarker?.()
      if (batch.isControl || batch.baseOffset >= this.high || !this.#wants(batch.baseOffset, batch.nextOffset)) continue
      await reader.pace.rest()
      for (const awaited of this.#searchBatch({ batch, transaction, found }, await reader.recordBytes(batch)))
        await (awaited ?? reader.pace.rest())
      if (this.#mustStop(found)) return found
    }
    if (isBackward) this.high = end
    else this.low = end
    return found
  }

  #mustStop(found: readonly KeptRecord[]): boolean {
    const { limit, filter, sink } = this.#options
    return found.length === limit || filter?.isSpent === true || sink?.isFull === true
  }

  #wants(from: number, to: number): boolean {
    return this.#options.only?.countIn(this.from.partition, from, to) !== 0
  }

  /**
   * Tests the records in the direction of the scan, so that those that remain are always one range. Records can only be
   * parsed forward, and a batch can have millions, so they are reversed one run at a time.
   */
  *#searchBatch(search: BatchSearch, body: Buffer): Steps<void> {
    const { filter, isBackward, reader, only } = this.#options
    // A batch without a match must still prove that it has the offsets in `only`.
    const test = filter && ((yield* filter.testOf(this.from.topic, body)) ?? (only && NO_MATCH))
    if (filter && !test) return
    if (!isBackward) return yield* this.#searchRecords(search, lazyRecords(search.batch, body), test)
    const runs: RecordRun[] = []
    for (const run of recordRuns(search.batch, body, RECORDS_PER_STEP)) {
      runs.push(run)
      if (reader.pace.isDue) yield
    }
    for (const { bytes, count } of runs.reverse()) {
      if (this.#mustStop(search.found) || this.remaining === 0) return
      yield* this.#searchRecords(search, [...lazyRecords(search.batch, bytes, count)].reverse(), test)
    }
  }

  *#searchRecords(search: BatchSearch, records: Iterable<LazyRecord>, test: RecordTest | undefined): Steps<void> {
    const { isBackward, reader } = this.#options
    for (const record of records) {
      if (reader.pace.isDue) yield
      if (this.#mustStop(search.found) || this.remaining === 0) return
      if (record.offset < this.low || record.offset >= this.high) continue
      const hits: Hit[] = []
      const isWanted = this.#wants(record.offset, record.offset + 1)
      if (isWanted) this.#met++
      const verdict = isWanted && (test === undefined || (yield* test(record, hits)))
      if (verdict === true) this.#take(search, record, hits)
      else if (verdict !== false) this.#undecoded.set(record.offset, verdict)
      if (isBackward) this.high = record.offset
      else this.low = record.offset + 1
    }
  }

  #take({ batch, transaction, found }: BatchSearch, record: LazyRecord, hits: Hit[]): void {
    const match = { partition: this.from.partition, record, transaction, batch }
    if (this.#options.sink) this.#options.sink.add(match)
    else found.push(kept(match, VIEWS.line, marksOf(hits), MAX_HELD_BYTES))
  }
}
