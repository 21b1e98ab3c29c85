import type { Offsets } from '../../../../protocol/offsets.ts'
import type { BatchView } from '../../../../protocol/records/batch.ts'
import { knownSpace } from '../../../base/disk.ts'
import {
  LOG_SUFFIX,
  OFFSET_INDEX_SUFFIX,
  SNAPSHOT_SUFFIX,
  TIME_INDEX_SUFFIX,
  TXN_INDEX_SUFFIX,
} from '../../file-names.ts'
import { type FilesReading, findBatch, inFile } from '../../files/disk-reader.ts'
import type { LogHome } from '../../files/side-file.ts'
import type { Scan } from '../../segment/scan-segment.ts'
import type { Segment } from '../../segment/segment.ts'
import { Segments } from '../../segment/segments.ts'
import { SuspectedDamage } from '../../segment/suspected-damage.ts'
import { TruncatedBatches } from '../../segment/truncated-batches.ts'
import type { LogEnvironment } from '../../shared/environment.ts'
import type { OwnSegments } from '../../shared/own-segments.ts'
import { type CutRecords, ENTRY_BYTES } from '../../shared/set-aside.ts'
import type { LogParts } from '../damage/check-segment.ts'
import { storedIndexes } from '../damage/index-checks.ts'
import { LogDamage } from '../damage/log-damage.ts'
import { segmentOf } from '../roll.ts'
import { FirstSegmentMark } from '../side-files/first-segment-mark.ts'
import { LeaderEpochs } from '../side-files/leader-epochs.ts'
import { LogStartMark } from '../side-files/log-start-mark.ts'
import { type RemoteRange, RemoteRangeFile, UNKNOWN_RANGE } from '../side-files/remote-range-file.ts'
import { SegmentGaps } from '../side-files/segment-gaps.ts'
import { TxnIndexChecksums } from '../side-files/txn-index-checksums.ts'
import { UnsyncedMarks } from '../side-files/unsynced-marks.ts'
import { type Difference, judgeGaps } from './gap-verdict.ts'
import { type LogFacts, NO_FACTS } from './log-facts.ts'
import { type LogFiles, nameOf } from './log-files.ts'
import { isHalfRemoved, judgeStart, markedStart } from './log-start.ts'
import { isTornWrite } from './torn-write.ts'

export interface SurveyOptions extends Partial<LogFacts> {
  readonly environment: LogEnvironment
  /** Directory of the partition. A start creates it if it does not exist. */
  readonly dir: string
}

/** Where the valid batches of a segment end. */
export type ValidEnd = Omit<Scan, 'stretches'>

export interface TornRoll {
  /** The segment with which the log ends. */
  readonly torn: Segment
  readonly valid: ValidEnd
  readonly later: readonly Segment[]
}

const NONE = Number.POSITIVE_INFINITY

/**
 * Judges a stored log, and changes no file (ADR 26): where it begins and ends, which gaps are holes, and which segments
 * must be read. A start acts on that, and `examineLog` passes it to the commands.
 */
export class Survey {
  readonly facts: LogFacts
  readonly home: LogHome
  readonly parts: LogParts
  readonly damage: LogDamage
  readonly txnChecksums: TxnIndexChecksums
  readonly mark: FirstSegmentMark | undefined
  readonly startMark: LogStartMark | undefined
  readonly unsyncedMarks: UnsyncedMarks | undefined
  readonly remoteRangeFile: RemoteRangeFile
  /** The topic's settings are not known yet, so the files must tell whether the log begins in tiered storage. */
  readonly remoteRange: RemoteRange | undefined
  readonly epochsProblem: string | undefined
  /** The damage that was known before the start. */
  readonly listed: readonly Offsets[]
  /** Segments below the mark, which are no part of the log. */
  readonly outdated: readonly Segment[]
  /**
   * An empty segment without a file, which makes lost oldest segments a hole. The loss would otherwise pass for
   * retention, and the followers would remove their copies.
   */
  readonly madeUp: Segment | undefined
  /** The segments from the recovery point on, after a crash. */
  readonly unflushed: readonly Segment[]
  /** Further segments that must be read, because of a hole, of known damage, or of their indexes. */
  readonly suspects = new Set<Segment>()
  readonly ownSegments: OwnSegments | undefined
  /** True if another run has written some of the files, so that no crash explains what does not fit. */
  readonly hasForeignFiles: boolean
  readonly #files: LogFiles
  readonly #snapshots: readonly number[]
  readonly #formerStart: number

  /** `files` must have passed `finishInterrupted`. */
  static *of(files: LogFiles, options: SurveyOptions): FilesReading<Survey> {
    const survey = new Survey(files, options)
    yield* survey.#findSuspects()
    return survey
  }

  private constructor(files: LogFiles, options: SurveyOptions) {
    const { environment, dir } = options
    const { names } = files
    const given: LogFacts = { ...NO_FACTS, ...options, ...(files.isNew && { clean: true }) }
    const home = { disk: environment.disk, dir, isClosed: false }
    const segments = new Segments()
    const [gaps, epochs] = [new SegmentGaps(home, segments), new LeaderEpochs(home)]
    const truncated = given.isMetadataLog ? undefined : new TruncatedBatches(home)
    this.#files = files
    this.#snapshots = files.offsets(SNAPSHOT_SUFFIX)
    this.home = home
    this.parts = { environment, segments, gaps, epochs, truncated }
    this.epochsProblem = epochs.load(names)
    this.startMark = given.isMetadataLog ? undefined : new LogStartMark(home, names)
    const logStartOffset = markedStart(given, this.startMark?.offset ?? 0, epochs.entries[0]?.startOffset)
    const facts = { ...given, logStartOffset }
    this.facts = facts
    truncated?.load(names, { isOutdated: facts.lastWriter === 'others' })
    this.txnChecksums = new TxnIndexChecksums(home, names)
    this.damage = new LogDamage(environment.logger, home, this.parts)
    this.listed = this.damage.load(names)
    this.mark = facts.isMetadataLog ? undefined : new FirstSegmentMark(home, names)
    this.unsyncedMarks = facts.isMetadataLog ? undefined : new UnsyncedMarks(home, names)
    this.#formerStart = this.mark?.offset ?? 0
    this.remoteRangeFile = new RemoteRangeFile(home)
    const mayBeTiered = facts.mayBeTiered || this.mark?.isTiered
    this.remoteRange = this.remoteRangeFile.read(names) ?? (mayBeTiered ? UNKNOWN_RANGE : undefined)
    ;[this.outdated, this.madeUp] = this.#openSegments()
    this.unflushed = facts.clean ? [] : segments.from(facts.recoveryPoint)
    this.ownSegments = facts.isMetadataLog ? undefined : environment.ownSegments
    const stored = { dir, logStartOffset: this.logStartOffset, segments: [...this.outdated, ...segments.all] }
    this.hasForeignFiles = this.ownSegments?.hasForeignFiles(stored, facts) ?? false
    this.#judgeGapList()
  }

  #openSegments(): [outdated: Segment[], madeUp: Segment | undefined] {
    const { facts, mark, remoteRange } = this
    const { environment, segments, epochs } = this.parts
    const files = this.#files
    const open = (base: number): Segment => {
      const segment = segmentOf(environment, files.dir, base, false)
      segment.path = files.pathOf(nameOf(base, LOG_SUFFIX))
      segment.openExisting()
      return segment
    }
    const found = files.offsets(LOG_SUFFIX).map(open)
    const first = found[0]?.baseOffset
    const leadUpTo = (offset: number) =>
      found.every((one, at) => one.baseOffset >= offset || one.readEndOffset() === found[at + 1]?.baseOffset)
    const witnesses = mark && { files, facts, mark, remoteRange, firstEpoch: epochs.entries[0]?.startOffset, leadUpTo }
    const start = first === undefined || !witnesses ? undefined : judgeStart(first, witnesses)
    const madeUp = start && start.offset < first! ? open(start.offset) : undefined
    const outdated = found.filter(({ baseOffset }) => baseOffset < (start?.offset ?? 0))
    for (const segment of madeUp ? [madeUp, ...found] : found.slice(outdated.length)) segments.add(segment)
    if (start?.isProven) this.damage.prove({ start: start.offset, end: first! })
    return [outdated, madeUp]
  }

  /** Decides how far an unlisted gap may be the work of compaction. */
  #judgeGapList(): void {
    const { clean, compactedTo, lastWriter, isCompactedByOthers, isMetadataLog } = this.facts
    const { gaps, segments } = this.parts
    const isVerified = gaps.load(this.#files.names)
    gaps.needsFile = !isMetadataLog
    gaps.wasCompacted = compactedTo > 0
    if (isMetadataLog) return
    const list = !isVerified ? 'unverified' : gaps.predates(compactedTo) ? 'outdated' : 'current'
    const unnamed = list === 'current' && lastWriter !== 'others' ? gaps.unnamedSegments : []
    const differences = new Set(unnamed.filter((one) => this.#isAsWritten(one)).map((one) => this.#differenceOf(one)))
    const hasKnownDamage = this.listed.length > 0
    const { doubted, skipsComparison } = judgeGaps({
      clean,
      lastWriter,
      isCompactedByOthers,
      list,
      isOfLastCompaction: gaps.isOfLastCompaction(this.facts),
      differences,
      hasKnownDamage,
    })
    if (skipsComparison) gaps.trustedTo = compactedTo
    if (doubted === 'later segments') gaps.doubtedFrom = gaps.lastNamedBase
    if (doubted !== 'nothing') gaps.doubtedTo = doubted === 'compacted part' ? compactedTo : NONE
    if (gaps.doubtedTo > 0) gaps.noteCompaction(compactedTo)
    // A loss in or behind an empty first segment would otherwise pass for the retention of another program.
    const [first, second] = segments.all
    if (doubted !== 'nothing' || second === undefined || first === this.madeUp) return
    if (gaps.hasShrunk(first!) || gaps.namesBetween(first!, second))
      this.damage.prove({ start: first!.baseOffset, end: second.baseOffset })
  }

  #differenceOf(segment: Segment): Difference {
    const { gaps } = this.parts
    if (segment.baseOffset >= gaps.lastNamedBase) return 'later'
    return gaps.hasShrunk(segment) ? 'shrunk' : 'other'
  }

  /** Tells a segment that a roll or a compaction has left from one that was cut short, and has kept its indexes. */
  #isAsWritten(segment: Segment): boolean {
    const end = this.parts.segments.next(segment)?.baseOffset
    if (end === undefined) return true
    if (segment === this.madeUp) return false
    const isWhole =
      segment.sizeBytes > 0 ? segment.indexesFit : !this.#wasIndexed(segment, { start: segment.baseOffset, end })
    segment.closeFile()
    return isWhole
  }

  *#findSuspects(): FilesReading<void> {
    const { segments } = this.parts
    for (const segment of segments.all) if (!this.#hasSaneIndexes(segment)) this.suspects.add(segment)
    const active = segments.all.at(-1)
    if (this.facts.clean && active && !(active.indexesFit && this.#endsAsClosed(active))) this.suspects.add(active)
    const flushed = segments.all.slice(0, segments.count - this.unflushed.length)
    for (const range of [...this.listed, ...(yield* this.#findHoles(flushed))])
      for (const segment of this.#affectedBy(range)) this.suspects.add(segment)
    yield* this.#findReturned(flushed)
  }

  #hasSaneIndexes(segment: Segment): boolean {
    return this.#files.has(segment.baseOffset, OFFSET_INDEX_SUFFIX) && this.hasSaneAborts(segment)
  }

  hasSaneAborts(segment: Segment): boolean {
    const { baseOffset, txnIndex } = segment
    // The first read_committed fetch would otherwise look for the file of every segment, in one turn.
    if (!this.#files.has(baseOffset, TXN_INDEX_SUFFIX)) txnIndex.clear()
    else if (!txnIndex.isSane(baseOffset)) return false
    return this.txnChecksums.agrees(segment)
  }

  /** Returns whether the offset, the leader epoch and the time of the last batch fit what the clean shutdown has noted. */
  #endsAsClosed(active: Segment): boolean {
    if (active.sizeBytes === 0) return true
    const isLast = (batch: BatchView, position: number) => position + batch.sizeInBytes === active.sizeBytes
    const last = active.readSync(active.find(active.offsetIndex.last().position, isLast))?.batch
    if (last === undefined || !this.parts.epochs.agrees(last.partitionLeaderEpoch, last.baseOffset)) return false
    if (last.maxTimestamp > active.maxTimestamp.timestamp) return false
    return last.nextOffset === (this.#snapshots.at(-1) ?? last.nextOffset)
  }

  /** Compares the end of each closed segment with the base offset of the next one. */
  *#findHoles(flushed: readonly Segment[]): FilesReading<Offsets[]> {
    const { segments, gaps } = this.parts
    const holes: Offsets[] = []
    for (const segment of flushed) {
      const end = segments.next(segment)?.baseOffset ?? 0
      // A segment without its index is scanned anyway.
      const isIndexed = segment.sizeBytes === 0 || this.#files.has(segment.baseOffset, OFFSET_INDEX_SUFFIX)
      if (end <= this.facts.logStartOffset || !isIndexed) continue
      const start = yield* inFile(segment.path, segment.findEndOffset())
      const mayEndInDamage = start < end && end <= gaps.trustedTo && !segment.indexesFit
      segment.closeFile()
      if (start === end || (start < end && gaps.explains({ start, end }, mayEndInDamage))) continue
      holes.push({ start: segment.baseOffset, end })
      if (this.#wasIndexed(segment, { start, end })) this.damage.prove({ start, end })
    }
    return holes
  }

  /** Returns whether an index file has an entry in the gap behind `segment`, which compaction would not have left. */
  #wasIndexed({ baseOffset }: Segment, { start, end }: Offsets): boolean {
    const files = this.#files
    return files.offsets(TIME_INDEX_SUFFIX).some((base) => {
      if (base < baseOffset || base >= end || isHalfRemoved(files, base)) return false
      const { offsetIndex, timeIndex } = storedIndexes(files.disk, files.dir, base)
      return [offsetIndex, timeIndex].some(
        (index) => index.count > 0 && start <= index.last().offset && index.last().offset < end,
      )
    })
  }

  /** Returns the segments of a damaged range, and those whose transaction indexes may have been built without it. */
  #affectedBy({ start, end }: Offsets): Segment[] {
    const trusted = this.#snapshots.find((offset) => offset >= end && this.#files.has(offset, LOG_SUFFIX)) ?? NONE
    return this.parts.segments.from(start).filter(({ baseOffset }) => baseOffset < trusted)
  }

  /** Suspects the segments that are back from before a truncation. */
  *#findReturned(flushed: readonly Segment[]): FilesReading<void> {
    const { truncated, segments } = this.parts
    if (!truncated?.hasFile) return
    for (const segment of flushed) {
      try {
        if (!this.suspects.has(segment)) yield* inFile(segment.path, truncated.check(segment, segments.next(segment)))
      } catch (error) {
        if (!(error instanceof SuspectedDamage)) throw error
        this.suspects.add(segment)
      }
    }
  }

  /**
   * True if another program has put outdated segments there. A crash in the middle of a deletion leaves some too, but
   * none that was written after the mark.
   */
  get haveOutdatedReturned(): boolean {
    if (this.facts.clean || this.hasForeignFiles) return true
    return this.outdated.some(({ modifiedMs }) => modifiedMs > this.mark!.modifiedMs)
  }

  /**
   * Returns whether a batch may only be back because a power failure has undone its truncation. The list of truncated
   * batches also has those that a start has found missing, and they were committed.
   */
  mayHaveOutlastedCut(batch: BatchView): boolean {
    if (this.facts.clean || this.hasForeignFiles || !this.parts.truncated?.has(batch)) return false
    return !this.damage.losses.lost.some(({ start, end }) => start < batch.nextOffset && batch.baseOffset < end)
  }

  /** The log start offset by the checkpoints. The first segment may begin later. */
  get checkpointedStart(): number {
    return Math.max(this.facts.logStartOffset, this.remoteRange?.start ?? 0)
  }

  get logStartOffset(): number {
    const firstBase = this.parts.segments.all[0]?.baseOffset ?? this.emptyAt
    return Math.max(this.checkpointedStart, this.remoteRange ? 0 : firstBase)
  }

  /** Where a log without segments goes on: at its mark, or behind tiered storage if it has the producer state there. */
  get emptyAt(): number {
    const { remoteRange, facts } = this
    // An unknown range may only mean that the checkpoint has an outdated start.
    const isTiered = this.mark?.isTiered || Number.isFinite(remoteRange?.end)
    const marked = !isTiered && facts.lastWriter === 'us' ? this.#formerStart : 0
    const remoteEnd = remoteRange && this.#snapshots.includes(remoteRange.end) ? remoteRange.end : 0
    return Math.max(this.checkpointedStart, marked, remoteEnd)
  }

  /**
   * Judges a gap before the last batch of a segment. At the end of the log, nothing that follows confirms the base
   * offset of that batch, so the gap needs a witness. If a crash has left no reliable list of gaps, it is enough that
   * no checkpoint contradicts the gap.
   */
  acceptsLastGap(segment: Segment, expected: number, { nextOffset, lastOffsetDelta }: BatchView): boolean {
    const { gaps, segments } = this.parts
    const { recoveryPoint, highWatermark, compactedTo, clean } = this.facts
    if (segment !== segments.active) return true
    if (gaps.hasFrom(segment.baseOffset)) return true
    const [noted, withoutGap] = [Math.max(recoveryPoint, highWatermark), expected + lastOffsetDelta + 1]
    // A truncation can leave a compacted segment at the end, and a crash during it the snapshots of later ones.
    if (this.#snapshots.includes(nextOffset)) return true
    if (nextOffset <= compactedTo && !this.#snapshots.includes(withoutGap)) return true
    return gaps.doubtedTo === NONE && !clean ? noted !== withoutGap : noted > withoutGap
  }

  /**
   * A power failure can take the last writes of a segment, and keep the segments that followed. Later batches leave
   * the log only if a mark shows that the segment was never synced. Call it when the unflushed segments have been scanned.
   */
  findTornRoll(hasBatches: (segment: Segment) => boolean): TornRoll | undefined {
    const lastFilled = this.unflushed.findLastIndex(hasBatches)
    for (const [index, segment] of this.unflushed.entries()) {
      const tail = segment.damage.last
      if (tail?.to !== segment.sizeBytes) continue
      const valid = { endPosition: tail.from, endOffset: tail.start }
      const hasLostRecords = Math.max(tail.start, this.checkpointedStart) < tail.end
      if (index < lastFilled && !(hasLostRecords && this.#endsLog(segment, valid, lastFilled - index))) continue
      const wasStored = tail.start < this.facts.recoveryPoint || this.listed.some(({ end }) => end > tail.start)
      if (wasStored || segment === this.madeUp) return undefined
      return { torn: segment, valid, later: this.unflushed.slice(index + 1) }
    }
    return undefined
  }

  /**
   * The marks say nothing of the files of another program or run. Without room to set the later segments aside, the hole
   * counts as damage.
   */
  #endsLog(segment: Segment, valid: ValidEnd, laterCount: number): boolean {
    if (this.facts.lastWriter === 'others' || this.hasForeignFiles || !this.unsyncedMarks?.has(segment)) return false
    // It has no file that could be torn.
    if (segment === this.madeUp) return false
    const freeBytes = knownSpace(this.home.disk, this.home.dir)?.usableBytes ?? NONE
    return freeBytes >= laterCount * ENTRY_BYTES && this.#isTorn(segment, valid)
  }

  #isTorn(segment: Segment, { endPosition, endOffset }: ValidEnd): boolean {
    if (endOffset < this.facts.recoveryPoint || this.#hasBadBlocks(segment)) return false
    return segment.readSync(isTornWrite(endPosition, segment.sizeBytes))
  }

  #hasBadBlocks({ path }: Segment): boolean {
    return this.parts.environment.files.use(path, (file) => file.hasBadBlocks)
  }

  /** Judges the invalid bytes at the end of the log. Returns undefined if they have held no committed record. */
  judgeTail(segment: Segment, valid: ValidEnd): CutRecords | undefined {
    const { endPosition, endOffset } = valid
    if (endPosition >= segment.sizeBytes) return undefined
    const { recoveryPoint, highWatermark } = this.facts
    // A batch that has its full length may have been written whole, and damaged later.
    const isWhole = segment.readSync(findBatch(endPosition, segment.sizeBytes, () => true)) !== undefined
    const end = Math.max(recoveryPoint, highWatermark, isWhole || this.#hasBadBlocks(segment) ? endOffset + 1 : 0)
    if (end <= endOffset) return undefined
    return { start: endOffset, end, reason: this.#isTorn(segment, valid) ? 'torn' : 'damaged' }
  }

  /** Returns the offsets that were committed and synced, if a log that ends at `endOffset` lacks some of them. */
  formerOffsets(endOffset: number): Offsets | undefined {
    const { recoveryPoint, highWatermark } = this.facts
    const { start = this.#formerStart, end: noted = 0 } = this.damage.losses.former ?? {}
    const end = Math.max(noted, Math.min(recoveryPoint, highWatermark))
    return Math.max(start, endOffset) < end ? { start, end } : undefined
  }
}
