import type { BatchView } from '../../../../protocol/records/batch.ts'
import type { LogState } from '../../state/log-state.ts'
import { hasGaps } from '../../state/purge.ts'
import { ensureFitsSegment, mustRoll, type Roller } from '../../state/roll.ts'
import { type AppendInfo, appended, checkProducers, type LeaderAppend, noteEpochs } from './append.ts'
import type { FetchedGaps } from './fetched-gaps.ts'
import { validateForFollower, validateForLeader } from './validator.ts'

export interface FollowerAppend {
  leaderEpoch: number
  /**
   * Offset gaps in the batches normally suggest that compaction has removed tombstones. Set this to ignore the gaps when
   * importing records into a new log.
   */
  isFilling?: boolean
}

/** Validates batches, adds them to the state of a log, and queues their bytes for the next write. */
export class Appender {
  readonly #log: LogState
  readonly #roller: Roller
  readonly #fetchedGaps: FetchedGaps

  constructor(log: LogState, roller: Roller, fetchedGaps: FetchedGaps) {
    this.#log = log
    this.#roller = roller
    this.#fetchedGaps = fetchedGaps
  }

  asLeader(records: Buffer, options: LeaderAppend): AppendInfo {
    const log = this.#log
    log.ensureOnline()
    const { config, logStartOffset } = log
    const { origin, nowMs, version, leaderEpoch } = options
    const batches = validateForLeader(records, {
      config,
      origin,
      version,
      nowMs,
      baseOffset: log.logEndOffset,
      leaderEpoch,
      runCheck: options.runCheck,
    })
    if (batches.length === 0) return appended(logStartOffset, -1, -1)
    return log.guard(() => {
      ensureFitsSegment(batches, config)
      const bytes = this.#prepare(batches)
      const duplicate = checkProducers(log, batches, options)
      if (duplicate !== undefined) return duplicate
      this.#appendAll(batches)
      const stamped = config['message.timestamp.type'] === 'LogAppendTime' && origin !== 'raft'
      return appended(logStartOffset, batches[0]!.baseOffset, log.logEndOffset - 1, {
        sizeBytes: bytes,
        logAppendTimeMs: stamped ? nowMs : -1,
      })
    })
  }

  asFollower(records: Buffer, { leaderEpoch, isFilling }: FollowerAppend): AppendInfo {
    const log = this.#log
    log.ensureOnline()
    // A follower must accept batches larger than `segment.bytes`. The leader can legitimately have such a batch:
    // compaction may have enlarged it, or `segment.bytes` may have been lowered after the batch was written.
    const batches = validateForFollower(records, log.logEndOffset, leaderEpoch)
    if (batches.length === 0) return appended(log.logStartOffset, -1, -1)
    return log.guard(() => {
      const bytes = this.#prepare(batches)
      // If the fetched batches skip offsets, compaction on the leader may have removed tombstones there. Remember where
      // the batches end. If this replica becomes leader, it must know that a follower behind that offset may have
      // missed the tombstones (ADR 14).
      if (hasGaps(batches, log.logEndOffset)) {
        if (!isFilling) log.purged(batches.at(-1)!.nextOffset)
        this.#fetchedGaps.listNow(batches)
      }
      this.#appendAll(batches)
      return appended(log.logStartOffset, batches[0]!.baseOffset, log.logEndOffset - 1, { sizeBytes: bytes })
    })
  }

  /**
   * Prepares an append: updates the leader epoch cache, and rolls the segment if needed. As in Apache Kafka, this
   * happens before the producer state is checked. Returns the batches' total size in bytes.
   */
  #prepare(batches: readonly BatchView[]): number {
    const { epochs, config, segments, environment, logEndOffset } = this.#log
    segments.active.syncCut()
    this.#fetchedGaps.dropStale(batches)
    const bytes = noteEpochs(epochs, batches)
    if (mustRoll(segments.active, batches, config, environment.clock.wallMs())) {
      this.#roller.roll(Math.max(batches[0]!.baseOffset, logEndOffset))
    }
    return bytes
  }

  #appendAll(batches: readonly BatchView[]): void {
    const log = this.#log
    const { config, tail, queue, producers, environment } = log
    const segment = log.segments.active
    const nowMs = environment.clock.monotonicMs()
    log.changes.note('growth')
    for (const batch of batches) {
      log.truncated?.beforeAppend(batch, log.logEndOffset)
      const position = segment.append(batch, config['index.interval.bytes'])
      const { baseOffset, lastOffset } = batch
      const kept = tail.add(batch.bytes, baseOffset, lastOffset, segment, position, nowMs)
      queue.add(segment, position, lastOffset, kept)
      if (batch.hasProducerId) {
        const completed = producers.append(batch)
        if (completed?.isAborted) segment.txnIndex.append(completed)
      }
      log.logEndOffset = lastOffset + 1
      producers.advanceTo(log.logEndOffset)
    }
  }
}
