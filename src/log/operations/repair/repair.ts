import { ErrorCode, ProtocolError } from '../../../../protocol/errors.ts'
import type { Offsets } from '../../../../protocol/offsets.ts'
import type { BatchView } from '../../../../protocol/records/batch.ts'
import { DiskError } from '../../../base/disk.ts'
import { takeMark } from '../../changes.ts'
import type { Reading } from '../../files/disk-reader.ts'
import { reads } from '../../files/disk-work.ts'
import type { Stretch } from '../../segment/scan-segment.ts'
import type { Segment } from '../../segment/segment.ts'
import { SuspectedDamage } from '../../segment/suspected-damage.ts'
import type { AbortChecks } from '../../state/damage/abort-checks.ts'
import type { CopySource } from '../../state/damage/copies.ts'
import { type DamagedRange, unreadable } from '../../state/damage/log-damage.ts'
import type { Job } from '../../state/job-slot.ts'
import type { ProducerEntry } from '../../state/producers/producer-entry.ts'
import { emptyProducers, replayProducers, replayTo } from '../../state/replay.ts'
import type { OperationParts } from '../parts.ts'
import type { LogReader } from '../read/log-reader.ts'
import type { ScrubPace } from '../scrub/pace.ts'
import { type Flaw, SegmentScrub } from '../scrub/segment-scrub.ts'
import { restoreFirstSnapshot } from './first-snapshot.ts'
import { hasRoomToRepair } from './room.ts'
import { SegmentRepair } from './segment-repair.ts'

const NO_COPIES: CopySource = { read: async (_, end) => ({ batches: [], next: end, isMissing: true }) }

/** Finds the damage of a log, and replaces it with copies (ADR 23). One repair of a log runs at a time. */
export class Repair {
  readonly #parts: OperationParts
  readonly #reader: LogReader

  constructor(parts: OperationParts, reader: LogReader) {
    this.#reader = reader
    this.#parts = parts
  }

  /** The first offset that is known to be damaged or lost, if there is one. */
  get holeOffset(): number | undefined {
    return this.#parts.log.damage.ranges[0]?.start
  }

  /** Returns whether the log has cut this batch off, and has had another one in its place. */
  hasReplaced(batch: BatchView): boolean {
    return this.#parts.log.truncated?.wasReplaced(batch) === true
  }

  /** Returns a promise if the leader epochs around `offset` may be damaged. Judge a divergence there anew after it. */
  checkEpochsAt(offset: number): Promise<void> | undefined {
    const { log, examiner } = this.#parts
    log.ensureOnline()
    return log.guard(() => examiner.checkEpochsAt(offset))
  }

  /** Returns whether a gap that is now filled was no damage, but the work of compaction or retention. */
  wasLegal({ mayBeCompacted, mayBeExpired, end }: DamagedRange): boolean {
    const { log, retention } = this.#parts
    return mayBeCompacted || (mayBeExpired && log.guard(() => retention.keepsNothingBelow(end)))
  }

  /** Reads the oldest segment if retention does not trust its time index. Returns undefined otherwise. */
  readDoubtfulAge(): Promise<void> | undefined {
    const { log, retention } = this.#parts
    return log.guard(() => retention.awaitsAge) ? this.#reader.readAge(log.segments.first) : undefined
  }

  /** Runs a read on each segment that holds a part of the range. @throws ProtocolError if it is damaged or changes */
  async readIntact({ start, end }: Offsets, read: (segment: Segment) => Reading<void>): Promise<void> {
    const { log, examiner } = this.#parts
    const mark = takeMark()
    const segments = log.segments.from(start).filter(({ baseOffset }) => baseOffset < end)
    const ensureUnchanged = (): void => {
      log.ensureOnline()
      const damaged = log.damage.ranges.find((range) => range.start < end && start < range.end)
      if (damaged !== undefined) throw unreadable(damaged)
      if (log.changes.since(mark, ['rename']) || segments.some((segment) => segment.hasChangedSince(mark)))
        throw new ProtocolError(ErrorCode.OPERATION_NOT_ATTEMPTED, `${log.dir} has changed meanwhile`)
    }
    for (const segment of segments) {
      ensureUnchanged()
      try {
        await segment.readAsync(read(segment))
      } catch (error) {
        ensureUnchanged()
        if (error instanceof SuspectedDamage) await examiner.examine(segment)
        throw error
      }
    }
    ensureUnchanged()
  }

  /** Counts valid batches as damage, because the other replicas have other records there. A restart forgets that. */
  disown(segment: Segment, stretches: readonly Stretch[]): void {
    const { log, roller } = this.#parts
    if (log.isClosed || segment.isRemoved || !segment.damage.isEmpty) return
    if (segment === log.segments.active) log.guard(() => roller.roll(log.logEndOffset))
    segment.damage.set(stretches)
    log.tail.releaseBelow(log.segments.next(segment)!.baseOffset)
    log.damageChanged()
  }

  /**
   * Turns the lost end of the log into damage, so that readers stop there and no new record gets its offsets. Only for
   * a log without other replicas: no follower could pass that damage.
   */
  keepLostEnd(): void {
    const { log, roller } = this.#parts
    const { losses } = log.damage
    const end = Math.max(losses.former?.end ?? 0, losses.damagedEnd)
    losses.damagedEnd = 0
    if (end > log.logEndOffset) log.guard(() => roller.rollPastHole(end))
  }

  /** Returns the transactions that were open at damage, as they were then. Those that commit soon after it come last. */
  async openTransactionsAt({ start, end }: Offsets): Promise<ProducerEntry[]> {
    const { log } = this.#parts
    const { files } = log.environment
    using replayed = emptyProducers(log, log.producers.snapshots)
    await log.inSlices(reads(files, replayProducers(log, replayed, log.logStartOffset, start, log.logEndOffset)))
    const open = replayed.openTransactions.map((entry) => entry.copy())
    if (open.length <= end - start) return open
    const upTo = log.segments.from(end)[2]?.baseOffset ?? log.writtenEndOffset
    const aborts = await log.inSlices(reads(files, replayTo(log, replayed, upTo, log.writtenEndOffset)))
    const uncommitted = new Set<number | undefined>([...new Map(aborts).values()].flat().map((one) => one.firstOffset))
    for (const { txnFirstOffset } of replayed.openTransactions) uncommitted.add(txnFirstOffset)
    return open.sort((a, b) => Number(uncommitted.has(b.txnFirstOffset)) - Number(uncommitted.has(a.txnFirstOffset)))
  }

  scrub(segment: Segment, pace: ScrubPace, aborts: AbortChecks): Promise<Flaw | undefined> {
    return new SegmentScrub(this.#parts.log, segment, pace, aborts).run(this.#parts.examiner)
  }

  /** Writes a segment anew from its own records, with new indexes. It throws as `run` does. */
  rewrite(segment: Segment): Promise<void> {
    const { log, roller, flusher } = this.#parts
    return this.#inSlot(async (job) => {
      if (segment.isRemoved) return
      // The transaction index needs every batch since the last producer snapshot.
      const replayed = log.producers.snapshots.latest(segment.baseOffset) ?? 0
      const missing = log.damage.ranges.find(({ start, end }) => end > replayed && start < segment.baseOffset)
      if (missing !== undefined) throw unreadable(missing)
      this.#ensureRoom([segment])
      if (segment === log.segments.active) log.guard(() => roller.roll(log.logEndOffset))
      await flusher.flush(log.segments.active.baseOffset)
      await new SegmentRepair(this.#parts, segment, NO_COPIES, job).run()
      await flusher.flushNames()
    })
  }

  restoreFirstSnapshot(offset: number, bytes: Buffer): Promise<void> {
    return this.#inSlot((job) => restoreFirstSnapshot(this.#parts, job, offset, bytes))
  }

  async #inSlot<T>(work: (job: Job) => Promise<T>): Promise<T> {
    const { log } = this.#parts
    // The caller may be in the middle of a read, and a repair may begin with a roll.
    await Promise.resolve()
    return log.slot.run('repair', (job) => {
      log.ensureOnline()
      return work(job)
    })
  }

  /** Scans a segment, so that the log knows all its damage. */
  examine(segment: Segment): Promise<void> {
    return this.#parts.examiner.examine(segment)
  }

  /** Scans the segments that begin below `offset`, so that the log knows all their damage. */
  async examineBelow(offset: number): Promise<void> {
    const { all } = this.#parts.log.segments
    for (const segment of all.filter(({ baseOffset }) => baseOffset < offset)) await this.examine(segment)
  }

  /** Lists the gaps that may be the work of compaction as legal, and as unchecked unless another replica has them too. */
  acceptCompactedGaps({ isConfirmed = false } = {}): void {
    const { log } = this.#parts
    const accepted = log.damage.ranges.filter(({ mayBeCompacted }) => mayBeCompacted)
    if (accepted.length === 0) return
    if (!isConfirmed) log.guard(() => log.damage.unchecked.add(accepted))
    for (const { start, end } of accepted) {
      const segment = log.segments.holding(start)!
      log.gaps.allow({ start: segment.damage.last!.start, end })
      segment.damage.dropLast()
    }
    log.damageChanged()
    log.guard(() => log.gaps.saveNow())
  }

  /**
   * Rewrites the segments that hold `ranges`. Offsets that the source lacks stay damaged.
   *
   * @returns the ranges that are whole again, without those that a truncation or a deletion has removed
   * @throws ProtocolError if the log was truncated, moved or closed meanwhile, or if more damage was found
   * @throws DiskError if the disk fails
   */
  run(source: CopySource, ranges: readonly DamagedRange[]): Promise<DamagedRange[]> {
    const { log } = this.#parts
    const isDamaged = ({ start, end }: Offsets) =>
      log.damage.ranges.some((left) => left.start < end && start < left.end)
    return this.#inSlot(async (job) => {
      const present = ranges.filter(isDamaged)
      await this.#replace(job, source, present)
      return present.filter((range) => range.end > log.logStartOffset && !isDamaged(range))
    })
  }

  async #replace(job: Job, source: CopySource, ranges: readonly DamagedRange[]): Promise<void> {
    const { log, roller, flusher } = this.#parts
    const damaged = new Set(ranges.flatMap(({ start }) => (log.damage.at(start) && log.segments.holding(start)) ?? []))
    if (damaged.size === 0) return
    const { reference } = source
    const copied = () =>
      log.segments.from(log.logStartOffset).filter((one) => one.baseOffset < (reference?.end ?? 0) && !damaged.has(one))
    this.#ensureRoom([...copied(), ...damaged])
    const { active } = log.segments
    const mustClose = damaged.has(active) || log.producers.isPartial || copied().includes(active)
    if (mustClose && active.sizeBytes > 0) log.guard(() => roller.roll(log.logEndOffset))
    // A copy may be less compacted. Its keys must be collected again, or a tombstone would go and leave its value.
    log.compactedTo &&= log.logStartOffset
    if (reference) log.compactedTo ??= 0
    this.#parts.onUncompacted()
    const end = log.segments.active.baseOffset
    await flusher.flush(end)
    log.ensureOnline()
    // The damaged segments come last: until then the log is not compacted, and a restart begins the repair again.
    const segments = [...copied().filter(({ baseOffset }) => baseOffset < end), ...damaged]
    const isCopyInParts = (reference?.end ?? 0) > 0 && segments.length > 1
    for (const first of segments) {
      const confirm = first === segments.at(-1) ? reference?.confirm : undefined
      for (let segment: Segment | undefined = first; segment !== undefined;)
        segment = await new SegmentRepair(this.#parts, segment, source, job).run(confirm, isCopyInParts)
    }
    await flusher.flushNames()
    if (reference) log.damage.isHalfCopied = false
    if (!log.isClosed) log.damageChanged()
  }

  #ensureRoom(segments: readonly Segment[]): void {
    const { log } = this.#parts
    if (!hasRoomToRepair(log, segments))
      throw new DiskError('ENOSPC', `the disk of ${log.dir} has too little free space to write the segments anew`)
  }
}
