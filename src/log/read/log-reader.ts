import { ErrorCode, ProtocolError } from '../../../protocol/errors.ts'
import type { Int64 } from '../../../protocol/records/integers.ts'
import type { AcceptsRange, FileRange } from '../../base/chunks.ts'
import { DiskError } from '../../base/disk.ts'
import { giveBack } from '../../base/slabs.ts'
import type { LogState } from '../log-state.ts'
import type { Segment } from '../segment.ts'
import { eachBatch, type Reading } from './disk-reader.ts'
import {
  abortedTransactions,
  type FetchSlice,
  type FoundRecord,
  findByTimestamp,
  findMaxTimestamp,
  type ReadOptions,
  readBatches,
  type Search,
  type SegmentSlice,
} from './log-read.ts'
import { findExtent, isCommitted, mayBeRange } from './range-read.ts'

/** The number of bytes that the `batches()` method reads ahead. */
const BATCHES_AT_A_TIME_BYTES = 1024 * 1024

/** The result of a read. It either holds the bytes of the records or refers to their range in a segment file. */
export type SliceToSend = FetchSlice<Buffer | FileRange>

/** Reads a log: recent batches from memory, older ones from disk without blocking the event loop. */
export class LogReader {
  readonly #log: LogState

  constructor(log: LogState) {
    this.#log = log
  }

  read(options: ReadOptions, acceptsRange?: AcceptsRange): SliceToSend | Promise<SliceToSend> {
    const { logStartOffset, logEndOffset, writtenEndOffset, tail } = this.#log
    const { offset } = options
    if (offset < logStartOffset || offset > logEndOffset) {
      const range = `${logStartOffset} to ${logEndOffset}`
      throw new ProtocolError(ErrorCode.OFFSET_OUT_OF_RANGE, `offset ${offset} is outside the log (${range})`)
    }
    const upTo = Math.min(options.upTo, writtenEndOffset)
    if (offset >= upTo) return this.#nothing(options)
    const slice = tail.read(offset, options.maxBytes, upTo, options.minOneBatch)
    if (slice !== undefined) return this.#fetched(slice, options)
    return this.#readFromDisk({ ...options, upTo }, acceptsRange)
  }

  async #readFromDisk(options: ReadOptions, acceptsRange: AcceptsRange | undefined): Promise<SliceToSend> {
    const { segments } = this.#log
    let segment = segments.holding(options.offset)
    while (segment !== undefined) {
      const { truncations } = segment
      const slice = await (acceptsRange
        ? this.#readRange(segment, options, acceptsRange)
        : this.#readBatches(segment, options))
      // Repeat the read if the segment was truncated or removed while it was being read, because the bytes may no
      // longer be valid.
      if (segment.truncations !== truncations || segment.isRemoved) {
        if (slice !== undefined) giveBack(slice.records)
        return this.read(options, acceptsRange)
      }
      if (slice !== undefined) {
        this.#prepareNextRead(slice, options)
        return this.#fetched(slice, options)
      }
      segment = segments.next(segment)
    }
    return this.#nothing(options)
  }

  /**
   * Remembers the file position at which this read ended, so that a consumer's next fetch can continue there. Do not
   * call this method if the log was truncated during the read, since different batches may now be stored at that
   * position.
   */
  #prepareNextRead({ segment, next }: SegmentSlice<unknown>, { offset, maxBytes }: ReadOptions): void {
    if (next === undefined || this.#log.isClosed) return
    const isSequential = segment.readMark(offset) !== undefined
    segment.markRead(next.offset, next.position)
    if (isSequential) this.#log.environment.readAhead.maybeStart(segment, { position: next.position, length: maxBytes })
  }

  #readBatches(segment: Segment, options: ReadOptions): Promise<SegmentSlice | undefined> {
    return this.#unlessRemoved(segment, () => this.#readIntoBuffers(segment, options))
  }

  #readIntoBuffers(segment: Segment, options: ReadOptions): Promise<SegmentSlice | undefined> {
    const { slabs, readAhead } = this.#log.environment
    return segment.readLending(readBatches(segment, options), slabs, readAhead)
  }

  /**
   * Returns the batches as a byte range of the segment file. If the batches cannot be sent directly from the file, they
   * are read into buffers instead.
   */
  #readRange(
    segment: Segment,
    options: ReadOptions,
    acceptsRange: AcceptsRange,
  ): Promise<SegmentSlice<Buffer | FileRange> | undefined> {
    const { slabs } = this.#log.environment
    const { truncations } = segment
    return this.#unlessRemoved(segment, async () => {
      if (!mayBeRange(this.#log, segment, options, acceptsRange)) return this.#readIntoBuffers(segment, options)
      const extent = await segment.readHeaders(findExtent(segment, options), slabs)
      if (extent === undefined || segment.isRemoved || segment.truncations !== truncations) return undefined
      this.#log.ensureOnline()
      const { position, bytes } = extent
      const isAllowed = isCommitted(this.#log, segment, position + bytes, options.upTo)
      const range = isAllowed ? segment.range(position, bytes) : undefined
      if (range !== undefined) return { ...extent, segment, records: [range] }
      return this.#readIntoBuffers(segment, options)
    })
  }

  #readSegment<T>(segment: Segment, reading: Reading<T>): Promise<T | undefined> {
    return this.#unlessRemoved(segment, () => segment.readAsync(reading))
  }

  /**
   * Searches a segment by timestamp. Searches that must decompress a large batch run one at a time, because each
   * decompressor can hold 128 MiB of memory.
   */
  async #search(segment: Segment, search: (isAlone: boolean) => Search): Promise<FoundRecord | undefined> {
    const found = await this.#readSegment(segment, search(false))
    if (found !== 'large batch') return found
    return new Promise((resolve, reject) => {
      const alone = () => this.#readSegment(segment, search(true)) as Promise<FoundRecord | undefined>
      this.#log.environment.largeSearches.add(() => alone().then(resolve, reject))
    })
  }

  /**
   * Runs `read`, allowing for the segment to be removed in the meantime. A disk error on a removed segment is harmless
   * and yields undefined. Any other disk error takes the log offline.
   */
  async #unlessRemoved<T>(segment: Segment, read: () => Promise<T>): Promise<T | undefined> {
    // Throw if the log is closed. Otherwise the read would open the segment file again, and nothing would close that
    // file.
    this.#log.ensureOnline()
    try {
      return await read()
    } catch (error) {
      if (segment.isRemoved && error instanceof DiskError) return undefined
      throw this.#log.failRead(error)
    }
  }

  #fetched(slice: SegmentSlice<Buffer | FileRange>, options: ReadOptions): SliceToSend {
    const { records, bytes, segment, position, firstBatchBytes } = slice
    const result: SliceToSend = {
      records,
      bytes,
      firstBatchIncomplete: bytes < firstBatchBytes,
      segmentBaseOffset: segment.baseOffset,
      position,
    }
    if (options.isolated) {
      const { segments, logEndOffset } = this.#log
      try {
        result.abortedTransactions = abortedTransactions(segments, slice, options.offset, logEndOffset)
      } catch (error) {
        giveBack(records)
        throw error
      }
    }
    return result
  }

  #nothing(options: ReadOptions): FetchSlice {
    const { active } = this.#log.segments
    return {
      records: [],
      bytes: 0,
      firstBatchIncomplete: false,
      segmentBaseOffset: active.baseOffset,
      position: active.writtenBytes,
      ...(options.isolated ? { abortedTransactions: [] } : {}),
    }
  }

  *batches(from: number): Generator<Buffer, void, undefined> {
    for (const segment of this.#log.segments.from(from)) {
      let { position } = segment.offsetIndex.lookup(from)
      while (position < segment.writtenBytes) {
        const found: Buffer[] = []
        const start = position
        position = this.#collect(segment, start, from, found)
        if (position === start) {
          throw new ProtocolError(ErrorCode.CORRUPT_MESSAGE, `${segment.path} holds no batch at position ${start}`)
        }
        yield* found
      }
    }
  }

  /**
   * Reads the next few batches of a segment into `found`, beginning at file position `start`. Batches entirely below
   * offset `from` are skipped. Returns the file position at which to continue.
   */
  #collect(segment: Segment, start: number, from: number, found: Buffer[]): number {
    let bytes = 0
    const reading = eachBatch(start, segment.writtenBytes, (batch) => {
      if (bytes >= BATCHES_AT_A_TIME_BYTES) return false
      if (batch.lastOffset >= from) found.push(batch.bytes)
      bytes += batch.sizeInBytes
      return true
    })
    try {
      return segment.readSync(reading)
    } catch (error) {
      throw this.#log.failRead(error)
    }
  }

  async offsetForTimestamp(timestamp: Int64): Promise<FoundRecord | undefined> {
    const from = this.#log.logStartOffset
    for (const segment of this.#log.segments.from(from)) {
      if (segment.largestTimestampMs < Number(timestamp)) continue
      const found = await this.#search(segment, (isAlone) => findByTimestamp(segment, timestamp, from, isAlone))
      // Normally only the first candidate segment needs to be searched. But a timestamp above 2^53 (a bigint) is
      // rounded when the segment is chosen, so the record may be in a later segment.
      if (found !== undefined || typeof timestamp === 'number') return found
    }
    return undefined
  }

  async maxTimestamp(): Promise<FoundRecord | undefined> {
    const { all } = this.#log.segments
    const largest = all.reduce((max, segment) => Math.max(max, segment.maxTimestamp.timestamp), -1)
    if (largest < 0) return undefined
    const candidates = all.filter((segment) => segment.maxTimestamp.timestamp === largest)
    let latest: FoundRecord | undefined
    for (const segment of Number.isSafeInteger(largest) ? candidates.slice(0, 1) : candidates) {
      const found = await this.#search(segment, (isAlone) => findMaxTimestamp(segment, isAlone))
      if (found !== undefined && found.timestamp > (latest?.timestamp ?? -1)) latest = found
    }
    return latest
  }
}
