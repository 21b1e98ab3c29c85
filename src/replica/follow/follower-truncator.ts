import { type ErrorCode, ProtocolError } from '../../../protocol/errors.ts'
import type { Offsets } from '../../../protocol/offsets.ts'
import type { TruncationTarget } from '../../log/operations/truncate/truncation.ts'
import type { Partition } from '../partition.ts'
import type { PartitionAnswer } from '../ports.ts'
import type { FetchSchedule } from './fetch-schedule.ts'
import type { Answered, FetchState } from './fetch-state.ts'
import type { FetcherContext } from './fetcher-context.ts'
import {
  reactionTo,
  reasonToKeep,
  type Truncation,
  truncationAtStart,
  truncationForDivergence,
  truncationOutOfRange,
} from './follower.ts'
import { findOtherHistory, isGapOfLeader } from './history-check.ts'

type Cause = 'refetched' | 'compacted' | 'diverged'

const NO_ROOM = 'the disk is too full to set aside the records that the leader lacks'

/** Truncates or restarts the logs of a fetcher that do not continue into the leader's. */
export class FollowerTruncator {
  readonly #context: FetcherContext
  readonly #schedule: FetchSchedule

  constructor(context: FetcherContext, schedule: FetchSchedule) {
    this.#context = context
    this.#schedule = schedule
  }

  beforeFirstFetch(state: FetchState): void {
    if (truncationAtStart(state.partition.log).kind !== 'none') this.#hold(state, this.#truncateAtStart(state))
  }

  /** No Fetch would ask for this truncation again, so it is repeated until it is complete. */
  async #truncateAtStart(state: FetchState): Promise<void> {
    const isWanted = () => this.#schedule.isCurrent(state) && state.leaderEpoch === state.partition.leaderEpoch
    while (isWanted()) {
      const truncation = truncationAtStart(state.partition.log)
      if (truncation.kind === 'none' || (await state.truncate(truncation, { keepAs: 'unconfirmed', isWanted }))) return
    }
  }

  /**
   * Truncates the logs for which a Fetch response reports a diverging epoch. The high watermark and the log start offset
   * of those answers are not applied.
   */
  handleDivergences(diverged: readonly Answered[]): void {
    for (const { state, answer } of diverged) {
      const { log } = state.partition
      const truncation = truncationForDivergence(log, answer.divergingEpoch, state.fetchOffset)
      if (!this.#schedule.isCurrent(state)) continue
      if (truncation.kind === 'cut' && mayLackEpoch(state.partition, answer, truncation.to))
        this.#hold(state, this.#cutCommitted(state, truncation.to))
      else this.#truncate(state, truncation, seemsRefetched(log, answer) ? 'refetched' : undefined)
    }
  }

  /** The records are not lost if compaction has left nothing of them, and thus nothing of their epoch (ADR 14). */
  async #cutCommitted(state: FetchState, to: number): Promise<void> {
    const gap = { start: to, end: state.partition.log.highWatermark }
    const isGap = await isGapOfLeader(state.partition, this.#context.peers, gap)
    if (!this.#schedule.isCurrent(state)) return
    if (isGap === 'later') this.#schedule.retrySoon(state)
    else await this.#run(state, { kind: 'cut', to }, isGap ? 'compacted' : undefined)
  }

  /** Compares the last batch with the leader's, since the next fetch may put the partition into the ISR. */
  async checkHistory(state: FetchState): Promise<void> {
    const { fetchOffset } = state
    const from = await findOtherHistory(state, this.#context.peers)
    if (!this.#schedule.isCurrent(state) || state.fetchOffset !== fetchOffset) return
    if (from === 'later') this.#schedule.retrySoon(state)
    else if (from === undefined) state.checkedOffset = fetchOffset
    else if (typeof from === 'object') this.handleDivergences([{ state, answer: from }])
    else this.#truncate(state, { kind: 'cut', to: from }, 'diverged')
  }

  /** Lets the log continue after a segment in tiered storage (KIP-405). */
  async startFromStore(state: FetchState): Promise<void> {
    const { partition } = state
    try {
      const history = await partition.log.tiering.historyFor(partition)
      const isWanted = this.#schedule.isCurrent(state) && partition.log.isTiered && history.offset > state.fetchOffset
      if (isWanted) this.#truncate(state, { kind: 'restart', at: history.offset, history })
      else this.#schedule.backOff(state)
    } catch (error) {
      if (!(error instanceof ProtocolError)) throw error
      if (this.#schedule.isCurrent(state)) this.#schedule.refuse(state, error.message)
    }
  }

  /** Fits the log to the leader's range of offsets after OFFSET_OUT_OF_RANGE. */
  resolveOutOfRange(state: FetchState, range: Offsets | ErrorCode): void {
    const { partition } = state
    if (!this.#schedule.isCurrent(state)) return
    if (typeof range === 'object') {
      // The checksum omits a batch's leader epoch. One above the leader's is damage, and no fetch would ever pass it.
      const to = partition.log.epochs.entries.find(({ epoch }) => epoch > state.leaderEpoch)?.startOffset
      this.#truncate(state, to === undefined ? truncationOutOfRange(partition.log, range) : { kind: 'cut', to })
      state.advanced(range.end)
    } else if (reactionTo(range, partition.leaderEpoch === state.leaderEpoch) === 'fail') {
      this.#schedule.fail(partition, new ProtocolError(range))
    } else {
      this.#schedule.backOff(state)
    }
  }

  /** Pauses only this partition. If the truncation is given up, the response to its next Fetch asks for it again. */
  #truncate(state: FetchState, truncation: Truncation, cause?: Cause): void {
    if (truncation.kind !== 'none') this.#hold(state, this.#run(state, truncation, cause))
  }

  #hold(state: FetchState, work: Promise<void>): void {
    const failed = (error: unknown) => {
      // `fail` would stop the replication of a newer leader epoch.
      if (!(error instanceof ProtocolError) || this.#schedule.isCurrent(state))
        this.#schedule.fail(state.partition, error)
    }
    this.#schedule.hold(state, work.catch(failed))
  }

  async #run(state: FetchState, truncation: TruncationTarget, cause: Cause | undefined): Promise<void> {
    const isRefetched = cause === 'refetched' || cause === 'compacted'
    const { partition } = state
    const { highWatermark, logEndOffset } = partition.log
    const { isInSync } = partition
    const mayExceedLeader = partition.mayExceedLeader || cause === 'diverged'
    const keepAs = reasonToKeep(truncation, { highWatermark, isInSync, mayExceedLeader, isRefetched })
    const isCopiedAnew = truncation.kind === 'cut' && truncation.to === 0 && partition.log.mayHaveGaps
    const checking = truncation.kind === 'cut' && partition.log.repair.checkEpochsAt(truncation.to)
    if (checking) {
      await checking
      state.lastFetchedEpoch = partition.log.latestEpoch
      return
    }
    if (truncation.kind === 'cut' && keepAs === 'diverged' && !partition.log.canSetAside(truncation.to)) {
      this.#schedule.refuse(state, NO_ROOM)
      return
    }
    const beforeCut = () => {
      // A follower that the leader makes fetch the whole log again has not diverged.
      if (truncation.kind === 'cut' && !isRefetched) this.#context.onDivergence?.(partition, truncation.to)
    }
    // Appends and the copies of other partitions may take the room meanwhile.
    let lacksRoom = false
    const onNoRoom = () => {
      lacksRoom = keepAs === 'diverged'
    }
    const isWanted = () => !lacksRoom && this.#schedule.isCurrent(state)
    await state.truncate(truncation, { keepAs, beforeCut, onNoRoom, isWanted })
    if (lacksRoom && this.#schedule.isCurrent(state)) this.#schedule.refuse(state, NO_ROOM)
    const to = state.fetchOffset
    if (to === logEndOffset) return
    const { topic, index } = partition
    const fields = { topic, partition: index, from: logEndOffset, to }
    if (isCopiedAnew && keepAs !== 'diverged')
      this.#context.logger.info(
        'copying a compacted log anew: it may have missed tombstones or markers',
        fields,
        'copy-anew',
      )
    else if (to < highWatermark && cause !== 'compacted')
      this.#context.logger.warn('log truncated below the high watermark', fields)
    else this.#context.logger.debug('log truncated', fields)
    this.#context.changed(partition)
  }
}

/** Returns whether a cut of committed records may only be due to a leader epoch that the leader has never seen. */
function mayLackEpoch({ log, mayExceedLeader }: Partition, { divergingEpoch }: PartitionAnswer, to: number): boolean {
  const isShared = log.endOffsetForEpoch(divergingEpoch.epoch).epoch === divergingEpoch.epoch
  const cutsCommitted = to < log.highWatermark && log.highWatermark <= divergingEpoch.endOffset
  return log.mayHaveGaps && isShared && !mayExceedLeader && cutsCommitted
}

/**
 * Guesses whether the leader is making this follower refetch the whole log. A leader forces a refetch if the follower
 * may have missed tombstones or lost its oldest segments (ADR 14). The follower can only guess, because the Fetch
 * response looks the same as for a diverged log.
 */
function seemsRefetched(log: Partition['log'], { divergingEpoch, highWatermark }: PartitionAnswer): boolean {
  const hasCause = log.mayHaveGaps || log.logStartOffset > 0
  return divergingEpoch.endOffset === 0 && hasCause && log.highWatermark > 0 && highWatermark > 0
}
