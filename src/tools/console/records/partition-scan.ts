import { ErrorCode } from '../../../../protocol/errors.ts'
import { type LazyRecord, lazyRecords } from '../../../../protocol/records/lazy-record.ts'
import type { Client } from '../../client/client.ts'
import { ClientError } from '../../client/client-error.ts'
import { OFFSET_OF, offsetsAt } from '../../client/offsets.ts'
import { type ReadBatch, readBatches } from '../../client/read-batches.ts'
import { type LedPartition, partitionKey } from '../../client/topic-partitions.ts'
import type { BatchReader } from './batch-reader.ts'
import type { Steps } from './filter/contents.ts'
import type { Filter } from './filter/filter.ts'
import { type Hit, marksOf } from './filter/marks.ts'
import { type KeptRecord, kept, VIEWS } from './kept.ts'

/**
 * Kafka can only fetch forwards, so a newest-first scan steps back through the partition in windows. This is the target
 * size of a window.
 */
const WINDOW_BYTES = 2 * 1024 * 1024
/**
 * If a range of offsets holds more bytes than this, a backward (newest first) scan tries again with a smaller range.
 */
const MAX_WINDOW_BYTES = 4 * WINDOW_BYTES

interface Match {
  readonly record: LazyRecord
  readonly hits: readonly Hit[]
}

export interface ScanOptions {
  readonly client: Client
  readonly filter: Filter | undefined
  readonly isBackward: boolean
  /** The maximum number of records that one call of `PartitionScan.step` returns. */
  readonly limit: number
  readonly reader: BatchReader
  readonly fetchBytes: number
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
   * ClientError, PeerError or ProtocolError if the partition cannot be read.
   */
  async step(): Promise<KeptRecord[]> {
    try {
      return await (this.#options.isBackward ? this.#stepBackward() : this.#stepForward())
    } catch (error) {
      if (!(error instanceof ClientError) || error.errorCode !== ErrorCode.OFFSET_OUT_OF_RANGE) throw error
      const starts = await offsetsAt(this.#options.client, [this.from], OFFSET_OF.EARLIEST)
      const start = starts.get(partitionKey(this.from))!.offset
      if (start <= this.low) throw error
      // Retention has deleted the oldest records during the search, so the scan continues at the new log start offset.
      this.low = start
      return []
    }
  }

  async #stepForward(): Promise<KeptRecord[]> {
    const { limit } = this.#options
    const found: KeptRecord[] = []
    const read = await this.#read(this.low)
    let next = read.length === 0 ? this.high : this.low
    for (const each of read) {
      found.push(...(await this.#matches(each, limit - found.length)))
      next = found.length === limit ? found.at(-1)!.offset + 1 : each.batch.nextOffset
      if (found.length === limit) break
    }
    this.low = Math.min(next, this.high)
    return found
  }

  async #stepBackward(): Promise<KeptRecord[]> {
    const { limit } = this.#options
    const found: KeptRecord[] = []
    let next = Math.max(this.low, this.high - this.#window)
    let start = next
    let bytes = 0
    while (next < this.high) {
      if (bytes > MAX_WINDOW_BYTES) {
        this.#window = Math.ceil((this.high - next) / 2)
        return []
      }
      const read = await this.#read(next)
      if (read.length === 0) break
      for (const each of read.filter(({ batch }) => batch.baseOffset < this.high)) {
        found.push(...(await this.#matches(each, limit)))
        found.splice(0, found.length - limit)
        // Track the lowest offset searched so far. A Fetch returns whole batches, so `start` can be lower than the
        // fetch offset.
        start = Math.max(this.low, Math.min(start, each.batch.baseOffset))
        bytes += each.batch.bytes.length
      }
      next = read.at(-1)!.batch.nextOffset
    }
    this.#window = Math.ceil((this.high - start) * Math.min(8, WINDOW_BYTES / bytes))
    this.high = found.length === limit ? found[0]!.offset : start
    return found.reverse()
  }

  #read(offset: number): Promise<ReadBatch[]> {
    return readBatches(this.#options.client, this.from, offset, this.#options.fetchBytes)
  }

  /**
   * Returns copies of up to `most` matching records from the batch. A forward scan takes the first matches, and a
   * backward scan the last.
   */
  async #matches({ batch, transaction }: ReadBatch, most: number): Promise<KeptRecord[]> {
    const { reader } = this.#options
    if (batch.isControl || batch.baseOffset >= this.high) return []
    await reader.pace.rest()
    const matches: Match[] = []
    for (const awaited of this.#gather(matches, batch, await reader.recordBytes(batch), most))
      await (awaited ?? reader.pace.rest())
    const copies: KeptRecord[] = []
    for (const { record, hits } of matches.slice(-most)) {
      copies.push(kept({ partition: this.from.partition, record, transaction }, VIEWS.line, marksOf(hits)))
      await reader.pace.rest()
    }
    return copies
  }

  /**
   * Adds the matching records of a batch to `matches`. This method is a generator, so that the caller can pause the
   * scan to do other work.
   */
  *#gather(matches: Match[], batch: ReadBatch['batch'], body: Buffer, most: number): Steps<void> {
    const { filter, isBackward, reader } = this.#options
    const test = filter && (yield* filter.testOf(body))
    if (filter && !test) return
    for (const record of lazyRecords(batch, body)) {
      if (record.offset >= this.high) return
      const hits: Hit[] = []
      const verdict = record.offset >= this.low && (test === undefined || (yield* test(record, hits)))
      if (verdict === true) matches.push({ record, hits })
      else if (verdict !== false) this.#undecoded.set(record.offset, verdict)
      if (!isBackward && matches.length === most) return
      if (matches.length === 2 * most) matches.splice(0, most)
      if (reader.pace.isDue) yield
    }
  }
}
