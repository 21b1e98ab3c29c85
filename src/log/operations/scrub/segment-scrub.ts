import type { BatchView } from '../../../../protocol/records/batch.ts'
import { isUnreadable } from '../../../base/disk.ts'
import { release } from '../../../base/slabs.ts'
import { takeMark } from '../../changes.ts'
import { segmentFile } from '../../file-names.ts'
import { eachBatch, headerAt, type Reading, type ReadStep } from '../../files/disk-reader.ts'
import { hasRoomForLastTime } from '../../segment/indexes/time-index.ts'
import type { Segment } from '../../segment/segment.ts'
import { SuspectedDamage } from '../../segment/suspected-damage.ts'
import type { AbortChecks } from '../../state/damage/abort-checks.ts'
import { IndexChecks, type Indexes, storedIndexes } from '../../state/damage/index-checks.ts'
import type { LogState } from '../../state/log-state.ts'
import { intactSnapshot } from '../../state/producers/intact-snapshot.ts'
import { ReadChecks } from '../read/read-checks.ts'
import type { Examiner } from '../repair/examiner.ts'
import type { ScrubPace } from './pace.ts'
import { reread } from './reread.ts'

/** Something wrong with a file that costs no records, so that no other replica is needed. */
export interface Flaw {
  readonly file: string
  readonly reason: string
  readonly isRepaired?: boolean
}

/** Thrown if a segment is truncated, removed or closed while it is scrubbed. */
export class SegmentChanged extends Error {
  override name = 'SegmentChanged'
}

interface Window extends ReadStep {
  readonly bytes: Promise<Buffer>
}

/** The end of a segment that was written this recently stays in the page cache, where consumers need it. */
const HOT_MS = 60_000
const HOT_BYTES = 16 * 1024 * 1024

/**
 * Reads all files of one segment. The slow pass only looks for a reason to suspect damage, because its view of the file
 * may be minutes old. The examiner then scans the segment at once, and the log lists the damaged offsets.
 */
export class SegmentScrub {
  readonly #log: LogState
  readonly #segment: Segment
  readonly #pace: ScrubPace
  readonly #aborts: AbortChecks
  readonly #mark = takeMark()
  #flaw: Flaw | undefined
  #countedBytes = 0

  constructor(log: LogState, segment: Segment, pace: ScrubPace, aborts: AbortChecks) {
    this.#log = log
    this.#segment = segment
    this.#pace = pace
    this.#aborts = aborts
  }

  /** Returns the first flaw of a segment whose records are intact. A repair of records mends the flaws too. */
  async run(examiner: Examiner): Promise<Flaw | undefined> {
    const segment = this.#segment
    await this.#prepare()
    if (this.#lacksRecords || !(await this.#verify())) {
      this.#ensureUnchanged()
      await examiner.examine(segment)
      this.#aborts.forget()
      await this.#countTo(segment.writtenBytes)
      if (this.#lacksRecords) return undefined
      const isRepaired = await this.#verify()
      if (!isRepaired || (segment.damage.isEmpty && !segment.hasUnlistedEpochs))
        this.#flaw ??= { file: segment.path, reason: 'a read failed, or a leader epoch was wrong', isRepaired }
    }
    if (!segment.damage.isEmpty && !segment.damage.hasOffsets)
      this.#flaw ??= { file: segment.path, reason: 'it has bytes that belong to no batch' }
    // A round would otherwise leave every segment file open.
    if (this.#flaw === undefined && segment !== this.#log.segments.active) segment.closeFile()
    return this.#flaw
  }

  get #lacksRecords(): boolean {
    return this.#segment.damage.stretches.some(({ start, end }) => Math.max(start, this.#log.logStartOffset) < end)
  }

  #ensureUnchanged(): void {
    this.#pace.ensureRunning()
    if (this.#log.isClosed || this.#segment.hasChangedSince(this.#mark))
      throw new SegmentChanged('the segment has changed meanwhile')
  }

  async #prepare(): Promise<void> {
    const segment = this.#segment
    const { environment, segments } = this.#log
    const { disk, files, clock } = environment
    const size = disk.stat(segment.path)?.size
    if (size === undefined) {
      // If the file is still open, it has its records. Otherwise an empty one takes its place, as if it had been cut.
      const isEmpty = segment.sizeBytes === 0
      if (isEmpty) segment.closeFile()
      files.use(segment.path, () => {}, true)
      this.#flaw = { file: segment.path, reason: 'it is missing', isRepaired: isEmpty }
    } else if (
      segment.sizeBytes > 0 &&
      files.use(segment.path, (file) => file.underlying.isReplacedAt?.(segment.path))
    ) {
      this.#flaw = { file: segment.path, reason: 'another program has replaced it' }
    } else if (size > segment.sizeBytes && segment !== segments.active) {
      this.#flaw = { file: segment.path, reason: 'it has bytes after its last batch' }
    } else if (segment.writtenBytes > 0) {
      const coldBytes = segment.writtenBytes - (Math.abs(clock.wallMs() - segment.modifiedMs) > HOT_MS ? 0 : HOT_BYTES)
      if (coldBytes > 0) segment.verified.clear()
      if (coldBytes > 0) await files.useAsync(segment.path, async (file) => file.underlying.evict?.(coldBytes))
    }
    if (segment !== segments.active)
      for (const index of [segment.offsetIndex, segment.timeIndex, segment.txnIndex]) await reread(disk, index.path)
    await this.#checkSnapshot()
  }

  /** A replay can begin at an earlier snapshot. Not all are synced, so a bad one need not come from a bad disk. */
  async #checkSnapshot(): Promise<void> {
    const { baseOffset } = this.#segment
    const { snapshots } = this.#log.producers
    await reread(this.#log.environment.disk, snapshots.path(baseOffset))
    this.#ensureUnchanged()
    intactSnapshot(this.#log, baseOffset)
  }

  /** Returns false if the batches may be damaged. */
  async #verify(): Promise<boolean> {
    const [log, segment] = [this.#log, this.#segment]
    log.guard(() => log.writeQueued())
    const isClosed = segment !== log.segments.active
    const stored = isClosed ? storedIndexes(log.environment.disk, log.dir, segment.baseOffset) : undefined
    const flawBefore = this.#flaw
    try {
      await this.#read(this.#checkBatches(this.#indexChecks(stored)))
      return true
    } catch (error) {
      if (!(error instanceof SuspectedDamage || isUnreadable(error))) throw error
      this.#flaw = flawBefore
      return false
    } finally {
      stored?.offsetIndex.release()
      stored?.timeIndex.release()
      stored?.txnIndex.release()
    }
  }

  /** Without `stored`, the indexes in memory are checked: the files of the active segment are not complete. */
  #indexChecks(stored: Indexes | undefined): IndexChecks | undefined {
    const [log, segment] = [this.#log, this.#segment]
    if (segment.sizeBytes === 0) return undefined
    const report = (suffix: string, reason: string): void => {
      this.#flaw ??= { file: segmentFile(log.dir, segment.baseOffset, suffix), reason }
    }
    try {
      if (stored && !log.environment.disk.exists(stored.offsetIndex.path))
        this.#flaw ??= { file: stored.offsetIndex.path, reason: 'it is missing' }
      const hasLastTime = stored !== undefined && hasRoomForLastTime(log.config['segment.index.bytes'])
      const options = { aborts: this.#aborts, hasAllAborts: true, hasLastTime, allowsLaterOffsets: true, report }
      return new IndexChecks(stored ?? segment, options)
    } catch (error) {
      if (!isUnreadable(error)) throw error
      this.#flaw ??= { file: segment.path, reason: error.message }
      this.#aborts.forget()
      return undefined
    }
  }

  *#checkBatches(indexes: IndexChecks | undefined): Reading<void> {
    const [log, segment] = [this.#log, this.#segment]
    const { writtenBytes } = segment
    const rest = { start: segment.baseOffset, end: log.segments.next(segment)?.baseOffset ?? log.writtenEndOffset }
    for (let at = segment.damage.intactFrom(0); at < writtenBytes; at = segment.damage.intactFrom(at)) {
      const checks = ReadChecks.of(log, segment, at, rest.start)
      const visit = (batch: BatchView, position: number): boolean => {
        checks.header(batch, position)
        checks.content(batch, position)
        indexes?.compare(batch, position)
        rest.start = batch.nextOffset
        if (rest.start <= log.logStartOffset) this.#aborts.forget()
        return true
      }
      at = yield* eachBatch(at, checks.end, visit, { windowBytes: this.#pace.readBytes })
      if (at < checks.end) throw checks.suspect(at)
    }
    if (Math.max(rest.start, log.logStartOffset) < rest.end && !log.gaps.explains(rest, false))
      throw new SuspectedDamage(segment.path, writtenBytes)
    indexes?.end()
  }

  /** The next window is read while one is verified. No file is held during a pause, so the log can rename its files. */
  async #read(reading: Reading<void>): Promise<void> {
    let ahead: Window | undefined
    for (let step = reading.next(); !step.done;) {
      const { position, length } = step.value
      await this.#countTo(position + length)
      const window = ahead?.position === position && ahead.length >= length ? ahead : this.#startRead(position, length)
      const bytes = (await window.bytes).subarray(0, length)
      this.#ensureUnchanged()
      const next = position + wholeBatchBytes(bytes)
      const nextLength = Math.min(this.#pace.readBytes, this.#segment.writtenBytes - next)
      ahead = next > position && nextLength > 0 ? this.#startRead(next, nextLength) : undefined
      step = reading.next(bytes)
      release(bytes)
    }
  }

  #startRead(position: number, length: number): Window {
    const into = this.#log.environment.slabs.take(length)
    const bytes = this.#segment.readInto(position, into).then((read) => into.subarray(0, read))
    // The error of a window that is never used does not matter.
    bytes.catch(() => {})
    return { position, length, bytes }
  }

  async #countTo(position: number): Promise<void> {
    const bytes = Math.max(0, position - this.#countedBytes)
    this.#countedBytes += bytes
    await this.#pace.advance(bytes)
    this.#ensureUnchanged()
  }
}

function wholeBatchBytes(bytes: Buffer): number {
  let end = 0
  for (let batch = headerAt(bytes, 0); batch && batch.end <= bytes.length; batch = headerAt(bytes, end)) end = batch.end
  return end
}
