import { assert } from '../../../base/assert.ts'
import { LOG_SUFFIX, OFFSET_INDEX_SUFFIX, PARTITION_METADATA_FILE, SEGMENT_SUFFIXES } from '../../file-names.ts'
import { CUT_MARK_SUFFIX, syncMarkedCut } from '../../files/cut-mark.ts'
import type { FilesReading } from '../../files/disk-reader.ts'
import type { Segment } from '../../segment/segment.ts'
import type { Segments } from '../../segment/segments.ts'
import { preallocatedBytes } from '../../shared/space/volumes.ts'
import type { TopicConfig } from '../../topic-config.ts'
import { SnapshotFiles } from '../producers/producer-snapshots.ts'
import type { ProducerState } from '../producers/producer-state.ts'
import { emptyProducers, replayProducers } from '../replay.ts'
import { segmentOf } from '../roll.ts'
import { restoreEpochs } from './epoch-recovery.ts'
import { finishInterrupted } from './interrupted.ts'
import { LogFiles, nameOf } from './log-files.ts'
import { Recovery, snapshotIfRoom } from './recovery.ts'
import { Survey, type SurveyOptions } from './survey.ts'

export interface LoadOptions extends SurveyOptions {
  readonly config: TopicConfig
  /** The value of `producer.id.expiration.ms`. The default is one day. */
  readonly producerIdExpirationMs?: number
  /** True if the caller has just seen that the directory does not exist, which saves a failing attempt to list it. */
  readonly isNew?: boolean
}

export interface LoadedLog {
  survey: Survey
  producers: ProducerState
  endOffset: number
  recoveryPoint: number
  /** True if the directory did not exist. */
  isNew: boolean
  startDoubtedTo: number
  /** True if the log has known damage, or has lost records at its end. */
  isIncomplete: boolean
  /** The latest leader epoch that the files name, even if the log has no record of it. */
  storedEpoch: number
  /** Segments whose indexes were rebuilt. */
  recovered: readonly Segment[]
  hasTopicId: boolean
}

/**
 * Loads the log in a directory, or creates an empty log if the directory is empty or missing. This generator yields the
 * file reads that recovery needs instead of performing them, so that the caller can load several logs concurrently.
 */
export function* loadLog(options: LoadOptions): FilesReading<LoadedLog> {
  const { disk, logger, setAside } = options.environment
  const files = new LogFiles(disk, options.dir, { isNew: options.isNew })
  if (files.names.size === 0) disk.makeDir(options.dir)
  if (files.has(0, CUT_MARK_SUFFIX))
    syncMarkedCut(disk, files.dir, setAside.dirsOf(files.dir), files.offsets(LOG_SUFFIX).at(-1))
  finishInterrupted(files, logger)
  const loader = new Loader(options, files, yield* Survey.of(files, options))
  loader.removeStrays()
  const isReplayed = yield* loader.recover()
  yield* loader.loadProducers(isReplayed)
  return loader.report()
}

/** Acts on the survey of a log. */
class Loader {
  readonly #options: LoadOptions
  readonly #files: LogFiles
  readonly #survey: Survey
  readonly #segments: Segments
  readonly #snapshots: SnapshotFiles
  readonly #producers: ProducerState
  #endOffset = 0
  #storedEpoch = -1
  #hasCutRecords = false
  #latestStart = Number.POSITIVE_INFINITY

  constructor(options: LoadOptions, files: LogFiles, survey: Survey) {
    this.#options = options
    this.#files = files
    this.#survey = survey
    this.#segments = survey.parts.segments
    this.#snapshots = new SnapshotFiles(survey.home)
    this.#snapshots.load([...files.names])
    this.#producers = emptyProducers(survey.parts, this.#snapshots)
    this.#producers.expirationMs = options.producerIdExpirationMs ?? 86_400_000
  }

  /** Removes the files that belong to no segment of the log. */
  removeStrays(): void {
    const { outdated, haveOutdatedReturned, checkpointedStart, facts, emptyAt, parts } = this.#survey
    const end = this.#segments.all[0]?.baseOffset ?? 0
    // A verified checkpoint may say that the leftovers of a crash were deleted.
    if (haveOutdatedReturned) this.#setAside(outdated, end, 'returned')
    else if (facts.lastWriter !== 'us' || end > checkpointedStart) this.#setAside(outdated, end, 'outdated')
    for (const segment of outdated) segment.removeFiles()
    const bases = this.#segments.all.map((segment) => segment.baseOffset)
    this.#removeOrphans(new Set([...outdated.map(({ baseOffset }) => baseOffset), ...bases]))
    this.#snapshots.removeStrays(bases.length > 0 ? bases : [emptyAt])
    if (facts.lastWriter === 'others') parts.truncated?.removeFile()
  }

  /** Lost records cannot be restored from an index. */
  #removeOrphans(bases: ReadonlySet<number>): void {
    const files = this.#files
    for (const suffix of SEGMENT_SUFFIXES.slice(1)) {
      for (const base of files.offsets(suffix).filter((base) => !bases.has(base))) {
        const file = files.pathOf(nameOf(base, LOG_SUFFIX))
        if (suffix === OFFSET_INDEX_SUFFIX)
          this.#options.environment.logger.warn('a segment is missing; removed its indexes', { file })
        files.remove(nameOf(base, suffix))
      }
    }
  }

  /** Keeps segments that leave the start of the log. */
  #setAside(segments: readonly Segment[], end: number, reason: 'outdated' | 'returned'): void {
    const filled = segments.filter(({ sizeBytes }) => sizeBytes > 0).toReversed()
    if (filled.length === 0) return
    for (const segment of filled) segment.closeFile()
    const files = filled.map(({ path: file, baseOffset }) => ({ file, baseOffset }))
    this.#options.environment.setAside.keep(this.#options.dir, { start: segments[0]!.baseOffset, end, reason }, files)
  }

  /** Returns true if the producer state now covers the unflushed segments. */
  *recover(): FilesReading<boolean> {
    const survey = this.#survey
    const { epochs, truncated } = survey.parts
    const savedEpochs = epochs.entries
    // The leader epochs of a clean shutdown begin at the log start, or later if entries are lost.
    if (survey.facts.clean) this.#latestStart = savedEpochs[0]?.startOffset ?? this.#latestStart
    restoreEpochs(survey)
    for (const segment of this.#segments.all.slice(0, -1)) segment.closeFile()
    const recovery = new Recovery(survey, this.#producers, this.#options.config)
    const isReplayed = yield* recovery.run()
    this.#hasCutRecords = recovery.hasCutRecords
    if (this.#segments.count > 0 && this.#segments.active.readEndOffset() < survey.checkpointedStart) this.#dropAll()
    if (this.#segments.count === 0) this.#createFirst(survey.emptyAt)
    survey.mark?.renew(this.#segments.first.baseOffset, Number.isFinite(survey.remoteRange?.end))
    // The mark that retention has left is right, and its removal would cost a sync for each log.
    if (survey.startMark?.offset !== survey.logStartOffset)
      survey.startMark?.set(survey.logStartOffset > this.#segments.first.baseOffset ? survey.logStartOffset : 0)
    survey.unsyncedMarks?.update(this.#segments.all)
    this.#endOffset = this.#segments.active.readEndOffset()
    truncated?.add(savedEpochs, this.#endOffset, survey.facts.recoveryPoint)
    this.#storedEpoch = epochs.latest
    epochs.truncateEnd(this.#endOffset)
    if (survey.logStartOffset > 0) epochs.truncateStart(survey.logStartOffset)
    return isReplayed
  }

  /** Discards the whole log, because the checkpointed log start offset lies beyond its end. */
  #dropAll(): void {
    const { checkpointedStart: logStartOffset, facts, parts, hasForeignFiles } = this.#survey
    const fields = { dir: this.#options.dir, logStartOffset }
    this.#options.environment.logger.warn('the log ends below its start offset; emptied it to begin there', fields)
    const all = [...this.#segments.all]
    const haveReturned = (hasForeignFiles && !facts.isStartFromOthers) || (facts.clean && facts.lastWriter === 'us')
    this.#setAside(all, this.#segments.active.readEndOffset(), haveReturned ? 'returned' : 'outdated')
    this.#segments.remove(all)
    for (const segment of all.toReversed()) segment.removeFiles()
    this.#snapshots.removeWhere(() => true)
    parts.epochs.clear()
    this.#createFirst(logStartOffset)
  }

  #createFirst(baseOffset: number): void {
    const { environment, dir, config } = this.#options
    const segment = segmentOf(environment, dir, baseOffset, true)
    segment.create(preallocatedBytes(environment, dir, config))
    this.#segments.add(segment)
    this.#producers.clear(baseOffset)
  }

  *loadProducers(isReplayed: boolean): FilesReading<void> {
    const { logStartOffset, facts, suspects, parts } = this.#survey
    const endOffset = this.#endOffset
    // Apache Kafka also removes the snapshot at the log start, and so forgets a backfill that retention has caught up with.
    this.#snapshots.removeWhere(
      (offset) => offset > endOffset || (offset < logStartOffset && offset > 0 && !isReplayed),
    )
    if (isReplayed && this.#producers.endOffset === endOffset) return
    // A clean shutdown leaves a producer snapshot. If there is none, assume, as Apache Kafka does, that the log was
    // written by an old Kafka version that had no producer state. A stop does not sync the snapshot of a tiny log.
    const { isTiny, active, first } = this.#segments
    const isWorthReading = (isTiny && active.sizeBytes > 0) || logStartOffset < first.baseOffset
    if (facts.clean && suspects.size === 0 && this.#snapshots.offsets.length === 0 && !isWorthReading) {
      this.#assumeNoProducers()
      return
    }
    yield* replayProducers(parts, this.#producers, logStartOffset, endOffset)
    snapshotIfRoom(parts, this.#producers)
  }

  /** Writes empty producer snapshots, which saves reading the whole log. */
  #assumeNoProducers(): void {
    const bases = this.#segments.all.slice(-2).map((segment) => segment.baseOffset)
    for (const offset of [...bases, this.#endOffset]) {
      this.#producers.advanceTo(offset)
      snapshotIfRoom(this.#survey.parts, this.#producers)
    }
  }

  /** Logs and stores what the log lacks, before any checkpoint that shows it is written anew. */
  report(): LoadedLog {
    const survey = this.#survey
    const { facts, damage, logStartOffset, madeUp, parts } = survey
    const endOffset = this.#endOffset
    damage.unchecked.add(parts.gaps.endTrust())
    parts.gaps.truncateEnd(endOffset)
    damage.update(logStartOffset)
    damage.save()
    if (parts.gaps.doubtedTo > 0) parts.gaps.saveNow()
    // Until its hole is listed, the next start would take this file for a roll that a power failure has torn.
    if (madeUp === this.#segments.first) this.#options.environment.disk.open(madeUp.path, { create: true }).close()
    if (facts.clean && facts.lastWriter === 'us')
      damage.losses.noteReturned({ start: facts.recoveryPoint, end: endOffset })
    damage.losses.expect(survey.formerOffsets(endOffset))
    if (endOffset < facts.recoveryPoint) {
      const { logger } = this.#options.environment
      const fields = { dir: this.#options.dir, endOffset, recoveryPoint: facts.recoveryPoint }
      logger.error('records are missing: the log ends below its recovery point', fields, 'damage')
    }
    this.#producers.isPartial &&= damage.ranges.length > 0
    this.#assertSound()
    return {
      survey,
      producers: this.#producers,
      endOffset,
      recoveryPoint: facts.clean ? endOffset : Math.min(facts.recoveryPoint, endOffset),
      isNew: this.#files.isNew,
      startDoubtedTo: facts.hasLogStarts ? 0 : Math.min(endOffset, this.#latestStart),
      isIncomplete:
        damage.ranges.length > 0 ||
        damage.losses.former !== undefined ||
        this.#hasCutRecords ||
        endOffset < facts.recoveryPoint,
      storedEpoch: this.#storedEpoch,
      recovered: this.#segments.all.filter(({ isRecovered }) => isRecovered),
      hasTopicId: this.#files.names.has(PARTITION_METADATA_FILE),
    }
  }

  #assertSound(): void {
    const { logStartOffset, damage, madeUp } = this.#survey
    const { dir } = this.#options
    assert(logStartOffset <= this.#endOffset, `${dir} ends before its start`)
    assert(madeUp !== this.#segments.active, `${dir} ends in a segment that the start has made up`)
    const isInside = damage.ranges.every(({ start }, at) => start >= (damage.ranges[at - 1]?.end ?? logStartOffset))
    assert(isInside, `the damage of ${dir} is out of order`)
  }
}
