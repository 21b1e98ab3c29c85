import { ErrorCode, ProtocolError } from '../../../protocol/errors.ts'
import { BATCH_OVERHEAD, BatchView, wholeBatchSize } from '../../../protocol/records/batch.ts'
import type { LeaderEpoch, Offset } from '../../base/brand.ts'
import type { Log } from '../../log/log.ts'
import type { TruncationOptions, TruncationTarget } from '../../log/operations/truncate/truncation.ts'
import { filler, isFiller } from '../../log/state/damage/copies.ts'
import type { Partition } from '../partition.ts'
import type { PartitionAnswer } from '../ports.ts'

/**
 * The replica to which fetched records are appended. It is either a follower's partition, or the copy of a partition
 * that is moving to another log directory.
 */
export interface FetchTarget {
  readonly topic: string
  readonly index: number
  readonly leaderEpoch: LeaderEpoch
  readonly log: Log
  truncate(target: TruncationTarget, options: TruncationOptions): Promise<boolean>
  restartAt(offset: Offset, options: TruncationOptions): void
}

/** Pairs the fetch state of a partition with that partition's data in a Fetch response. */
export interface Answered {
  readonly state: FetchState
  readonly answer: PartitionAnswer
}

/**
 * Tracks the replication of one partition during one leader epoch. The object is replaced when the epoch or the leader
 * changes, and removed when the partition fails. Only the partition's fetcher changes this object and the partition's
 * log.
 */
export class FetchState<Target extends FetchTarget = Partition> {
  readonly partition: Target
  readonly leaderEpoch: LeaderEpoch
  /**
   * The offset to fetch next. A Fetch request acknowledges all records below this offset, so the request is sent only
   * after those records have been written to the log file. A follower thus never acknowledges records that it would
   * lose if its process ended.
   */
  fetchOffset: Offset
  lastFetchedEpoch: LeaderEpoch
  /**
   * The number of records between `fetchOffset` and the high watermark in the leader's last response. It is undefined
   * until the first response.
   */
  lag: number | undefined
  /** The leader's log start offset, as it was when the records to append were read. */
  leaderStart: Offset = 0
  /** A Fetch request lists its partitions by rising rank. */
  rank = 0
  /**
   * The number of Fetch requests that a newly elected leader rejected because it had not yet learned of its election.
   */
  earlyFetches = 0
  /** The fetch offset at which the last batch was compared with the leader's. */
  checkedOffset: Offset | undefined
  /** Why the leader's records could not be copied, and at which fetch offset. */
  refusal: { readonly offset: Offset; readonly reason: string } | undefined

  constructor(partition: Target) {
    this.partition = partition
    this.leaderEpoch = partition.leaderEpoch
    this.fetchOffset = partition.log.logEndOffset
    this.lastFetchedEpoch = partition.log.latestEpoch
  }

  /** Truncates the log in slices, during which nothing may be fetched. Returns false if that was given up. */
  truncate(target: TruncationTarget, options: TruncationOptions = {}): Promise<boolean> {
    return this.partition.truncate(target, { ...options, afterCut: () => this.#moveToLogEnd() })
  }

  #moveToLogEnd(): void {
    this.fetchOffset = this.partition.log.logEndOffset
    this.lastFetchedEpoch = this.partition.log.latestEpoch
  }

  /**
   * Appends the records that the leader returned for a fetch at `fetchOffset`. Returns false if nothing could be
   * appended. That happens if `records` holds no complete batch, or if the batches have a leader epoch that this broker
   * does not know yet.
   */
  append(records: Buffer): boolean {
    const { partition, leaderEpoch } = this
    const { log } = partition
    if (log.logEndOffset !== this.fetchOffset) {
      const reason = `the log ends at ${log.logEndOffset}, but records were fetched from ${this.fetchOffset}`
      throw new ProtocolError(ErrorCode.UNKNOWN_SERVER_ERROR, reason)
    }
    this.#makeRoomFor(records)
    const info = log.appendAsFollower(restOfFiller(records, log.logEndOffset) ?? records, { leaderEpoch })
    if (info.firstOffset < 0) return false
    this.#moveToLogEnd()
    return true
  }

  /**
   * Returns the base offset of the first fetched batch if the log must begin anew there. After DeleteRecords, the
   * leader's log may start in the middle of a batch, but the leader still sends the whole batch. That is allowed only if
   * this log has no record that the leader still has.
   */
  earlierStart(records: Buffer): Offset | undefined {
    const { log } = this.partition
    const hasNothingToKeep = log.logEndOffset <= Math.max(log.logStartOffset, this.leaderStart)
    const size = hasNothingToKeep && log.logEndOffset === this.fetchOffset ? wholeBatchSize(records, 0) : 0
    if (size === 0) return undefined
    const { baseOffset, lastOffset } = new BatchView(records, 0, size)
    return baseOffset < log.logEndOffset && log.logEndOffset <= lastOffset ? baseOffset : undefined
  }

  #makeRoomFor(records: Buffer): void {
    const start = this.earlierStart(records)
    if (start !== undefined) this.partition.restartAt(start, { afterCut: () => this.#moveToLogEnd() })
  }

  advanced(leaderHighWatermark: Offset): void {
    this.lag = Math.max(0, leaderHighWatermark - this.fetchOffset)
  }
}

/** A follower's log may end inside a range whose loss the leader has accepted. It keeps the records that it has. */
function restOfFiller(records: Buffer, offset: number): Buffer | undefined {
  if (wholeBatchSize(records, 0) !== BATCH_OVERHEAD) return undefined
  const first = BatchView.at(records)
  const isInside = first.baseOffset < offset && offset < first.nextOffset && isFiller(first) && first.verifyCrc()
  return isInside ? filler(offset, first.nextOffset, first.partitionLeaderEpoch).bytes : undefined
}
