import { ProtocolError } from '../../../protocol/errors.ts'
import type { LeaderEpoch, Offset } from '../../base/brand.ts'
import { giveBack } from '../../base/slabs.ts'
import { takeMark } from '../../log/changes.ts'
import type { Log } from '../../log/log.ts'
import type { FetchSlice } from '../../log/operations/read/log-read.ts'
import type { TruncationOptions, TruncationTarget } from '../../log/operations/truncate/truncation.ts'
import { segmentBytes } from '../../log/topic-config.ts'
import { FetchState, type FetchTarget } from '../follow/fetch-state.ts'
import {
  type Truncation,
  truncationAtStart,
  truncationForDivergence,
  truncationOutOfRange,
} from '../follow/follower.ts'
import type { FutureCopy, Partition } from '../partition.ts'
import { divergence } from '../serve/fetch-read.ts'

/**
 * The maximum number of bytes that are copied to another log directory in one step. A step exceeds this limit only if
 * its first batch is larger. The broker serves requests between the steps.
 */
const COPY_BYTES = 1024 * 1024

/**
 * The copy of a replica that is moving to another log directory (KIP-113). The copy replicates the partition's current
 * log in the same way that a follower replicates its leader.
 */
export class FutureReplica implements FutureCopy, FetchTarget {
  /** How many times this future replica has failed to replace the current log because a file was still open. */
  busyAttempts = 0
  readonly partition: Partition
  readonly log: Log
  /** Id of the target directory; undefined if the directory has none. */
  readonly directory: string | undefined
  /**
   * The stage of the move:
   * - `copying`: the copy is catching up with the partition's current log.
   * - `assigned`: the copy has caught up, and the controller has been asked to assign the replica to the new directory.
   * - `ended`: the copy has replaced the current log, or the move was cancelled or has failed.
   */
  #stage: 'copying' | 'assigned' | 'ended' = 'copying'
  #state: FetchState<FutureReplica> | undefined
  /**
   * The offset to which this copy must be truncated, or Infinity if no truncation is pending. This field is set when
   * the source log is truncated during the move. After several truncations, the field holds the lowest offset.
   */
  #truncatedTo: number
  #hasChanged = true
  #resume: (() => void) | undefined

  constructor(partition: Partition, log: Log, directory: string | undefined) {
    this.partition = partition
    this.log = log
    this.directory = directory
    // The log in the target directory may have a hole, for example because a segment file was removed. If so, copy
    // everything again from the start of the hole.
    this.#truncatedTo = log.repair.holeOffset ?? Number.POSITIVE_INFINITY
    // A compacted log is always copied from the beginning, even if an interrupted move has left a partial copy. In the
    // meantime, compaction may have removed tombstones and transaction markers from the source log. The partial copy
    // would never receive those tombstones and markers, and so would keep deleted or aborted records forever.
    if (log.mayHaveGaps || partition.log.mayHaveGaps) this.#truncatedTo = 0
  }

  get topic(): string {
    return this.partition.topic
  }

  get index(): number {
    return this.partition.index
  }

  get leaderEpoch(): LeaderEpoch {
    return this.partition.leaderEpoch
  }

  get logStartOffset(): Offset {
    return this.log.logStartOffset
  }

  /**
   * Whether the target directory has been reported to the controller. From then on, the metadata may name that
   * directory as the replica's location.
   */
  get isAssigned(): boolean {
    return this.#stage === 'assigned'
  }

  get hasEnded(): boolean {
    return this.#stage === 'ended'
  }

  assigned(): void {
    if (this.#stage === 'copying') this.#stage = 'assigned'
  }

  end(): void {
    this.#stage = 'ended'
    this.wake()
  }

  truncated(offset: Offset): void {
    this.#truncatedTo = Math.min(this.#truncatedTo, offset)
    this.wake()
  }

  wake(): void {
    this.#hasChanged = true
    this.#resume?.()
  }

  /** Resolves once the partition or its log has changed since the last call of `copy`. */
  whenChanged(): Promise<void> {
    if (this.#hasChanged) return Promise.resolve()
    return new Promise((resolve) => {
      this.#resume = resolve
    })
  }

  truncate(target: TruncationTarget, options?: TruncationOptions): Promise<boolean> {
    const keepAs = target.kind === 'cut' ? 'refetched' : undefined
    return this.log.truncate(target, { ...options, keepAs, isWanted: () => !this.hasEnded })
  }

  restartAt(offset: Offset, options: TruncationOptions): void {
    this.log.truncateAtOnce({ kind: 'restart', at: offset }, options)
  }

  /**
   * Whether all records of the current log have been written to the future log, though not necessarily synced. The
   * answer is valid only until the next `await`, since new records may then arrive.
   */
  get isCaughtUp(): boolean {
    const { log, partition } = this
    const isCurrent = this.#state?.leaderEpoch === partition.leaderEpoch && this.#truncatedTo > log.logEndOffset
    return isCurrent && !partition.log.hasPending && log.writtenEndOffset === partition.log.logEndOffset
  }

  /**
   * Does one step of copying a partition to another log directory. Truncates the destination log if it has
   * diverged from the source, and otherwise copies the next batches. Returns the number of bytes copied.
   */
  async copy(): Promise<number> {
    this.#hasChanged = false
    const state = this.#truncateToMatch()
    if (state instanceof Promise) return state.then(() => 0)
    const source = this.partition.log
    // If the source log has a hole (a range of lost records), stop copying there until the hole has been repaired.
    // Copying past the hole would hide the loss, because in the new log the hole would look like a normal compaction
    // gap.
    const { holeOffset = Number.POSITIVE_INFINITY } = source.repair
    if (state.fetchOffset >= Math.min(source.writtenEndOffset, holeOffset)) {
      this.#followOffsets()
      return 0
    }
    const mark = takeMark()
    const from = state.fetchOffset
    state.leaderStart = source.logStartOffset
    const maxBytes = Math.min(COPY_BYTES, segmentBytes(this.log.config))
    const options = {
      offset: state.fetchOffset,
      maxBytes,
      upTo: Math.min(source.logEndOffset, holeOffset),
      minOneBatch: true,
    }
    let slice: FetchSlice
    try {
      const read = source.read(options)
      slice = read instanceof Promise ? await read : read
    } catch (error) {
      const isOvertaken = from < source.localLogStartOffset || source.wasCutSince(mark)
      if (!(error instanceof ProtocolError && isOvertaken)) throw error
      // The records have left the log during the read. The next step finds where to go on.
      this.wake()
      return 0
    }
    // The batches are dropped if any of these happened during the read: the move was cancelled, the log was truncated,
    // or the leader epoch changed.
    if (this.hasEnded || source.wasCutSince(mark) || this.leaderEpoch !== state.leaderEpoch) giveBack(slice.records)
    else await this.#append(state, slice)
    return state.fetchOffset > from ? slice.bytes : 0
  }

  async #append(state: FetchState<FutureReplica>, { records }: FetchSlice): Promise<void> {
    try {
      let listing: Promise<void> | undefined
      for (const part of records) {
        listing ??= this.log.fetchedGaps.listAhead(part, state.leaderEpoch)
        if (listing === undefined) state.append(part)
      }
      const syncing = this.log.write()
      this.#followOffsets()
      await (listing ? Promise.all([syncing, listing]) : syncing)
      // The parts that had to wait are read again.
      if (listing) this.wake()
    } finally {
      giveBack(records)
    }
  }

  /** Returns the state from which to copy, or begins a truncation. Logs that diverge in several epochs need several. */
  #truncateToMatch(): FetchState<FutureReplica> | Promise<void> {
    const to = this.#truncatedTo
    this.#truncatedTo = Number.POSITIVE_INFINITY
    if (to <= this.log.logEndOffset) return this.#truncate({ kind: 'cut', to })
    if (this.#state?.leaderEpoch !== this.leaderEpoch) {
      const atStart = truncationAtStart(this.log)
      if (atStart.kind !== 'none') return this.#truncate(atStart)
      this.#state = new FetchState(this)
    }
    const truncation = this.#divergence(this.#state)
    return truncation.kind === 'none' ? this.#state : this.#truncate(truncation)
  }

  async #truncate(target: TruncationTarget): Promise<void> {
    this.#state = undefined
    if (!(await this.truncate(target)) && target.kind === 'cut') this.truncated(target.to)
    this.wake()
  }

  /** Returns how the future log must be truncated where it diverges from the replica's current log. */
  #divergence(state: FetchState<FutureReplica>): Truncation {
    const { log } = this.partition
    const diverging = divergence(this.partition, state)
    if (typeof diverging === 'object') {
      const cut = truncationForDivergence(this.log, diverging, state.fetchOffset)
      // A cut at the end removes only the epochs that have no record.
      const last = Math.max(this.log.logEndOffset - 1, this.log.epochs.entries.at(-1)?.startOffset ?? -1)
      return cut.kind === 'cut' && cut.to > last ? { kind: 'none' } : cut
    }
    if (Math.max(state.fetchOffset, log.logStartOffset) < log.localLogStartOffset)
      return { kind: 'restart', at: log.localLogStartOffset, history: log.tiering.history() }
    return truncationOutOfRange(this.log, { start: log.logStartOffset, end: log.logEndOffset })
  }

  /**
   * Updates the copy's high watermark and log start offset from the partition's current log. Neither offset moves past
   * the end of the copy.
   */
  #followOffsets(): void {
    const { log } = this.partition
    this.log.highWatermark = Math.min(log.highWatermark, this.log.writtenEndOffset)
    if (log.logStartOffset <= this.log.logEndOffset) this.log.advanceLogStart(log.logStartOffset)
  }
}
