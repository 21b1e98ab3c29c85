import { ErrorCode, ProtocolError } from '../../../../protocol/errors.ts'
import { batches } from '../../../../protocol/records/batch.ts'
import type { Int64 } from '../../../../protocol/records/integers.ts'
import type { AcceptsRange, FileRange } from '../../../base/chunks.ts'
import { buffersOf, isFileRange } from '../../../base/chunks.ts'
import { DiskError, type DiskFile } from '../../../base/disk.ts'
import { giveBack } from '../../../base/slabs.ts'
import { takeMark } from '../../changes.ts'
import type { Reading } from '../../files/disk-reader.ts'
import { runAtOnce } from '../../files/disk-work.ts'
import type { Segment } from '../../segment/segment.ts'
import { loadMaxTimestamps, readInheritedMax, readNewestTimestampMs } from '../../segment/segment-age.ts'
import { SuspectedDamage } from '../../segment/suspected-damage.ts'
import { unreadable } from '../../state/damage/log-damage.ts'
import type { LogState } from '../../state/log-state.ts'
import type { Examiner } from '../repair/examiner.ts'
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
import { findVerified, isCommitted, mayBeRange, offsetAfterRange } from './range-read.ts'
import type { TxnIndexReader } from './txn-index-reader.ts'

/** The number of bytes that the `batches()` method reads ahead. */
const BATCHES_AT_A_TIME_BYTES = 1024 * 1024

/** The result of a read. It either holds the bytes of the records or refers to their range in a segment file. */
export type SliceToSend = FetchSlice<Buffer | FileRange>

/** Reads the records below the local log start offset from tiered storage. */
interface RemoteReads {
  read(options: ReadOptions): Promise<FetchSlice>
  offsetForTimestamp(timestamp: Int64, timeoutMs?: number): Promise<FoundRecord | undefined>
}

/** Reads a log: recent batches from memory, older ones from disk without blocking the event loop. */
export class LogReader {
  readonly #log: LogState
  readonly #examiner: Examiner
  readonly #aborts: TxnIndexReader
  readonly #remote: RemoteReads

  constructor(log: LogState, examiner: Examiner, aborts: TxnIndexReader, remote: RemoteReads) {
    this.#remote = remote
    this.#examiner = examiner
    this.#aborts = aborts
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
    if (offset < this.#log.localLogStartOffset) return this.#remote.read(options)
    const slice = tail.read(offset, options.maxBytes, upTo, options.minOneBatch)
    if (slice !== undefined) return this.#fetched(slice, options)
    return this.#readFromDisk({ ...options, upTo }, acceptsRange).catch(async (error: unknown) => {
      const { settle } = this.#log.damage
      if (!settle || options.failsFast || (error as ProtocolError).code !== ErrorCode.CORRUPT_MESSAGE) throw error
      await settle()
      this.#log.ensureOnline()
      return this.read({ ...options, failsFast: true }, acceptsRange)
    })
  }

  async #readFromDisk(options: ReadOptions, acceptsRange: AcceptsRange | undefined): Promise<SliceToSend> {
    const { segments } = this.#log
    let segment = segments.holding(options.offset)
    while (segment !== undefined) {
      const mark = takeMark()
      const current = segment
      const slice = await this.#examining(current, () => this.#readSlice(current, options, acceptsRange))
      // Repeat the read if the segment was truncated or removed while it was being read, because the bytes may no
      // longer be valid.
      if (segment.hasChangedSince(mark)) {
        if (slice !== undefined) giveBack(slice.records)
        return this.read(options, acceptsRange)
      }
      if (slice !== undefined) {
        if (options.isolated) this.#ensureAbortsKnown(slice, options.offset)
        return this.#fetched(slice, options)
      }
      this.#ensureIntact(options.offset, segments.next(segment)?.baseOffset ?? options.upTo)
      segment = segments.next(segment)
    }
    return this.#nothing(options)
  }

  /** Throws CORRUPT_MESSAGE if a reader would pass known damage on its way through the offsets [from, to). */
  #ensureIntact(from: number, to = from + 1): void {
    const range = this.#log.damage.ranges.find(({ start, end }) => start < to && from < end)
    if (range !== undefined) throw unreadable(range)
  }

  /**
   * Transaction indexes that were lost or rebuilt with damage in them may lack aborts, up to the next producer
   * snapshot. A read_committed consumer gets no transactional records from there.
   */
  #ensureAbortsKnown({ records }: SegmentSlice<Buffer | FileRange>, offset: number): void {
    const { damage, segments, producers } = this.#log
    const range = damage.ranges.findLast(({ start }) => producers.isPartial || segments.holding(start)?.isRecovered)
    if (range === undefined || (producers.snapshots.latest(offset) ?? -1) >= range.end) return
    const isPlain = (bytes: Buffer) => [...batches(bytes)].every((batch) => !batch.isTransactional)
    if (!records.some(isFileRange) && buffersOf(records).every(isPlain)) return
    giveBack(records)
    throw unreadable(range)
  }

  /** Runs a read. If it suspects damage, scans the segment and runs the read once more. */
  #examining<T>(segment: Segment, read: () => Promise<T>): Promise<T | undefined> {
    const mark = takeMark()
    const isOutdated = () => segment.hasChangedSince(mark)
    return this.#unlessRemoved(segment, async () => {
      for (let isExamined = false; !isOutdated(); isExamined = true) {
        try {
          return await read()
        } catch (error) {
          if (!(error instanceof SuspectedDamage) || (isExamined && !isOutdated())) throw error
        }
        if (!isOutdated()) await this.#examiner.examine(segment)
        this.#log.ensureOnline()
      }
      return undefined
    })
  }

  /** Returns the batches as a byte range of the segment file if they can be sent from there, or else in buffers. */
  async #readSlice(
    segment: Segment,
    options: ReadOptions,
    acceptsRange: AcceptsRange | undefined,
  ): Promise<SegmentSlice<Buffer | FileRange> | undefined> {
    const log = this.#log
    const { slabs, readAhead, clock } = log.environment
    const mark = takeMark()
    const { stretches } = segment.damage
    // The replay of a running repair may have found damage that the log does not list yet.
    if (stretches.some(({ start, end }) => end > Math.max(start, log.logStartOffset) && !log.damage.at(end - 1)))
      log.damageChanged()
    this.#ensureIntact(options.offset, Math.max(options.offset, segment.baseOffset) + 1)
    const position = segment.readMarks.take(options.offset)
    const wantsRange = acceptsRange !== undefined && mayBeRange(log, segment, options, acceptsRange)
    const known =
      wantsRange && !readAhead.has(segment, position ?? -1) && findVerified(segment, options, clock.wallMs())
    const quick = known ? this.#asRange(known, options) : undefined
    if (quick !== undefined) return quick
    const slice = await segment.readLending(readBatches(log, segment, options, position), slabs, readAhead)
    if (log.isClosed && wantsRange) {
      giveBack(slice?.records ?? [])
      log.ensureOnline()
    }
    if (slice === undefined || log.isClosed || segment.hasChangedSince(mark)) return slice
    // Damage that another reader has found meanwhile was passed over, and may hold the offset.
    if (segment.damage.stretches !== stretches) {
      giveBack(slice.records)
      return this.#readSlice(segment, options, acceptsRange)
    }
    if (slice.next !== undefined) segment.readMarks.add(slice.next.offset, slice.next.position)
    const to = slice.next?.position ?? slice.position
    segment.verified.add(slice.position, to)
    // Verified bytes are still sent from the file, so that a slow client holds no memory.
    const range = wantsRange ? this.#asRange(slice, options) : undefined
    if (range !== undefined) giveBack(slice.records)
    if (position !== undefined && slice.next !== undefined && !(range && segment.verified.has(to, to + 1)))
      readAhead.maybeStart(segment, { position: to, length: options.maxBytes })
    return range ?? slice
  }

  #asRange(slice: SegmentSlice<unknown>, { upTo }: ReadOptions): SegmentSlice<FileRange> | undefined {
    const { segment, position, bytes } = slice
    // The caller must see the bytes to tell which batches have records.
    if (segment.mayHaveEmptyBatches(position, bytes)) return undefined
    const isAllowed = bytes > 0 && isCommitted(this.#log, segment, position + bytes, upTo)
    const knownNext = slice.next?.offset
    const findNext = (file: DiskFile) => knownNext ?? offsetAfterRange(segment, file, position, bytes)
    const range = isAllowed ? segment.range(position, bytes, findNext) : undefined
    return range && { ...slice, records: [range] }
  }

  #readSegment<T>(segment: Segment, start: () => Reading<T>): Promise<T | undefined> {
    return this.#examining(segment, () => segment.readAsync(start()))
  }

  /**
   * Searches a segment by timestamp. Searches that must decompress a large batch run one at a time, because each
   * decompressor can hold 128 MiB of memory.
   */
  async #search(segment: Segment, search: (isAlone: boolean) => Search): Promise<FoundRecord | undefined> {
    const { truncated, segments } = this.#log
    if (truncated?.hasFile) await this.#readSegment(segment, () => truncated.check(segment, segments.next(segment)))
    const found = await this.#readSegment(segment, () => search(false))
    if (found !== 'large batch') return found
    return new Promise((resolve, reject) => {
      const alone = () => this.#readSegment(segment, () => search(true)) as Promise<FoundRecord | undefined>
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
    if (segment.mayHaveEmptyBatches(position, bytes)) result.mayHaveEmptyBatches = true
    if (slice.leftOutBytes) result.leftOutBytes = slice.leftOutBytes
    if (options.isolated) {
      const { segments, logEndOffset } = this.#log
      try {
        result.abortedTransactions = abortedTransactions(segments, this.#aborts, slice, options.offset, logEndOffset)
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
    const { segments, writtenEndOffset } = this.#log
    for (const segment of segments.from(from)) {
      const end = segments.next(segment)?.baseOffset ?? writtenEndOffset
      let next: { offset: number; position?: number } | undefined = { offset: Math.max(from, segment.baseOffset) }
      while (next !== undefined && next.offset < end) {
        const slice = this.#readSync(segment, next.offset, next.position)
        for (const bytes of slice?.records ?? []) for (const batch of batches(bytes)) yield batch.bytes
        next = slice?.next
      }
    }
  }

  #readSync(segment: Segment, offset: number, mark: number | undefined): SegmentSlice | undefined {
    const options = { offset, maxBytes: BATCHES_AT_A_TIME_BYTES, upTo: this.#log.writtenEndOffset, minOneBatch: true }
    try {
      const read = this.#examiner.read(segment, () => {
        this.#ensureIntact(offset)
        return readBatches(this.#log, segment, options, mark)
      })
      return runAtOnce(read)
    } catch (error) {
      throw this.#log.failRead(error)
    }
  }

  async offsetForTimestamp(timestamp: Int64, timeoutMs?: number): Promise<FoundRecord | undefined> {
    const { logStartOffset, localLogStartOffset, isTiered } = this.#log
    const remote = logStartOffset < localLogStartOffset && (await this.#remote.offsetForTimestamp(timestamp, timeoutMs))
    if (remote) return remote
    const found = await this.#firstFrom(timestamp)
    // Both searches may have missed a segment that has left the disk meanwhile.
    if (isTiered && this.#log.localLogStartOffset !== localLogStartOffset)
      return this.offsetForTimestamp(timestamp, timeoutMs)
    // Damage just before the result may hold an earlier match.
    this.#ensureIntact((found?.offset ?? this.#log.logEndOffset) - 1)
    return found
  }

  async #firstFrom(timestamp: Int64): Promise<FoundRecord | undefined> {
    if (this.#lacksTimestamps) await this.#loadTimestamps(Number(timestamp))
    this.#log.ensureOnline()
    const from = this.#log.logStartOffset
    const segments = this.#log.segments.from(from).filter(({ writtenBytes }) => writtenBytes > 0)
    const mark = takeMark()
    const found = await this.#firstIn(segments, timestamp, from)
    // A segment that was truncated or replaced meanwhile may have been passed over.
    const isOutdated = segments.some(
      (one) => one.hasChangedSince(mark) && one.baseOffset <= (found?.offset ?? one.baseOffset),
    )
    return isOutdated ? this.#firstFrom(timestamp) : found
  }

  async #firstIn(segments: readonly Segment[], timestamp: Int64, from: number): Promise<FoundRecord | undefined> {
    const isIndexed = ({ largestTimestampMs }: Segment) => largestTimestampMs >= Number(timestamp)
    const isStored = async (segment: Segment) =>
      segment.age.isMaxConfirmed
        ? isIndexed(segment)
        : ((await this.#readSegment(segment, () => readNewestTimestampMs(segment))) ?? -1) >= Number(timestamp)
    let first = segments.findIndex(isIndexed)
    if (first < 0) first = segments.length
    // A damaged time index must not make a consumer begin too late.
    while (first > 0 && (await isStored(segments[first - 1]!))) first--
    // A candidate may have no match: its largest timestamp may be that of a deleted record, of a damaged batch or of its
    // last write, or may be rounded, if it is above 2^53.
    for (const segment of segments.slice(first)) {
      if (!isIndexed(segment) && !(await isStored(segment))) continue
      const found = await this.#search(segment, (isAlone) =>
        findByTimestamp(this.#log, segment, timestamp, from, isAlone),
      )
      if (this.#log.damage.ranges.length > 0) this.#ensureNoneMissed(segment, Number(timestamp), found)
      if (found !== undefined) return found
    }
    return undefined
  }

  /** Timestamps need not ascend, so any damage after the last earlier entry of the time index may hold a match. */
  #ensureNoneMissed(segment: Segment, timestamp: number, found: FoundRecord | undefined): void {
    const log = this.#log
    log.ensureOnline()
    if (segment.isRemoved) return
    const entry = log.guard(() => segment.timeIndex.lookup(timestamp - 1))
    const from = entry.timestamp < 0 ? segment.baseOffset : entry.offset + 1
    this.#ensureIntact(from, found?.offset ?? log.segments.next(segment)?.baseOffset ?? log.logEndOffset)
  }

  readAge(segment: Segment): Promise<void> {
    return this.#readSegment(segment, () =>
      segment.needsTimestampScan ? segment.scanMaxTimestamp() : readInheritedMax(segment),
    )
  }

  get #lacksTimestamps(): boolean {
    return this.#log.segments.all.some(({ knowsMaxTimestamp }) => !knowsMaxTimestamp)
  }

  async #loadTimestamps(untilMs?: number): Promise<void> {
    const log = this.#log
    while (!(await log.inSlices(loadMaxTimestamps(log.environment.files, log.segments.all, untilMs))))
      log.ensureOnline()
  }

  async maxTimestamp(): Promise<FoundRecord | undefined> {
    if (this.#lacksTimestamps) await this.#loadTimestamps()
    const mark = takeMark()
    const candidates = this.#log.segments.all.map((segment) => ({ segment, ...segment.maxTimestamp }))
    const searched: Segment[] = []
    let latest: FoundRecord | undefined
    // The timestamp of a segment may be that of an empty batch, and is then above those of its records.
    for (const { segment, timestamp, offset } of candidates.sort((one, other) => other.timestamp - one.timestamp)) {
      if (timestamp < Number(latest?.timestamp ?? 0)) break
      if (timestamp === latest?.timestamp && segment.baseOffset > latest.offset) break
      const found = await this.#search(segment, (isAlone) => findMaxTimestamp(this.#log, segment, isAlone))
      this.#ensureIntact(offset)
      searched.push(segment)
      if (found === undefined || found.timestamp < (latest?.timestamp ?? 0)) continue
      if (latest === undefined || found.timestamp > latest.timestamp || found.offset < latest.offset) latest = found
    }
    return searched.some((segment) => segment.hasChangedSince(mark)) ? this.maxTimestamp() : latest
  }
}
