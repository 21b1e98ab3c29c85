import { ErrorCode, ProtocolError } from '../../../protocol/errors.ts'
import type { BatchView } from '../../../protocol/records/batch.ts'
import { validateForFollower } from '../../log/operations/append/validator.ts'
import { writerOf } from '../../log/shared/space/volume.ts'
import type { FetchSchedule } from './fetch-schedule.ts'
import type { Answered, FetchState } from './fetch-state.ts'
import type { FetcherContext } from './fetcher-context.ts'
import { FollowerPacing } from './follower-pacing.ts'
import { checkGaps, hasUnexplainedGap } from './gap-check.ts'
import { WriteBarrier } from './write-barrier.ts'

/** The errors for data that was damaged in transit or at the leader. Such data is fetched again after the backoff. */
const RETRIABLE_DAMAGE: ReadonlySet<number> = new Set([ErrorCode.CORRUPT_MESSAGE, ErrorCode.INVALID_RECORD])

/** Appends the records that a fetcher has received, and applies the leader's offsets. */
export class FollowerAppender {
  readonly #context: FetcherContext
  readonly #schedule: FetchSchedule
  readonly #pacing: FollowerPacing

  constructor(context: FetcherContext, schedule: FetchSchedule) {
    this.#context = context
    this.#schedule = schedule
    this.#pacing = new FollowerPacing(schedule)
  }

  /** Appends the fetched records of a partition. Returns false if they could not be appended. */
  append({ state, answer }: Answered, barrier: WriteBarrier): boolean {
    const { records } = answer
    if (records === null || records.length === 0) return true
    const { partition } = state
    state.leaderStart = answer.logStartOffset
    if (partition.log.volume?.admits(writerOf(partition.topic), records.length) === false) {
      this.#schedule.backOff(state)
      // The leader's offsets still apply, since they let this replica delete records.
      return true
    }
    try {
      if (hasUnexplainedGap(partition, records, answer)) {
        // The buffer of the response is reused while the other replicas are asked.
        const fetched = validateForFollower(Buffer.from(records), 0, state.leaderEpoch)
        this.#schedule.hold(state, this.#appendWithGaps({ state, answer }, fetched))
        return true
      }
      if (state.earlierStart(records) !== undefined) {
        this.#schedule.hold(state, this.#appendLater({ state, answer }, Buffer.from(records)))
        return false
      }
      const listing = partition.log.mayHaveGaps && partition.log.fetchedGaps.listAhead(records, state.leaderEpoch)
      if (listing) {
        // This happens about once for each segment, so the records are fetched again instead of kept.
        this.#schedule.hold(state, listing)
        return false
      }
      if (!state.append(records)) {
        this.#schedule.backOff(state)
        return false
      }
    } catch (error) {
      this.#appendFailed(state, error)
      return false
    }
    barrier.add(partition)
    this.#pacing.charge(state, records.length)
    this.#schedule.moveToEnd(state)
    this.#context.traffic.received(partition, records.length)
    return true
  }

  #appendFailed(state: FetchState, error: unknown): void {
    if (error instanceof ProtocolError && RETRIABLE_DAMAGE.has(error.code)) this.#schedule.refuse(state, error.message)
    else this.#schedule.fail(state.partition, error)
  }

  async #appendWithGaps({ state, answer }: Answered, fetched: readonly BatchView[]): Promise<void> {
    const { fetchOffset } = state
    this.#schedule.backOff(state)
    const { records, refusal } = await checkGaps(this.#context.peers, state, fetched)
    if (!this.#schedule.isCurrent(state) || state.fetchOffset !== fetchOffset) return
    if (refusal !== undefined) this.#schedule.refuse(state, refusal)
    if (records !== undefined) await this.#appendLater({ state, answer }, records)
  }

  /** Appends after the syncs for which the append would block. The partition must be held meanwhile. */
  async #appendLater({ state, answer }: Answered, records: Buffer): Promise<void> {
    const { partition, fetchOffset } = state
    const isWanted = () => this.#schedule.isCurrent(state)
    this.#schedule.backOff(state)
    try {
      const at = state.earlierStart(records)
      if (at !== undefined && !(await state.truncate({ kind: 'restart', at }, { isWanted }))) return
      if (isWanted()) await partition.log.fetchedGaps.listAhead(records, state.leaderEpoch)
      if (!isWanted()) return
      this.#context.traffic.received(partition, records.length)
      if (!state.append(records)) return
      this.#pacing.charge(state, records.length)
      this.#schedule.backOff(state, 0)
      await this.write(state)
      // A fetch session does not repeat a high watermark that it has sent.
      if (state.fetchOffset > fetchOffset) this.applyLeaderOffsets({ state, answer })
    } catch (error) {
      if (!(error instanceof ProtocolError) || isWanted()) this.#appendFailed(state, error)
    }
  }

  /** Resolves when the pending appends of the partition are written, or have failed. */
  write({ partition }: FetchState): Promise<void> {
    const barrier = new WriteBarrier(this.#context.writer)
    barrier.add(partition)
    return barrier.wait()
  }

  /** Applies the leader's high watermark, then its log start offset. */
  applyLeaderOffsets({ state, answer }: Answered): void {
    if (!this.#schedule.isCurrent(state)) return
    const { partition } = state
    state.advanced(answer.highWatermark)
    try {
      if (partition.applyLeaderOffsets(answer.highWatermark, answer.logStartOffset)) this.#context.changed(partition)
    } catch (error) {
      this.#schedule.fail(partition, error)
    }
  }
}
