import { RECENT_MS, type TruncationEvidence } from '../../../protocol/observations.ts'
import { pushBounded } from '../../base/bounded.ts'
import type { Partition } from '../../replica/partition.ts'
import type { EarlyAcks } from './early-acks.ts'

const MAX_TRUNCATIONS = 200

/** Remembers each log truncation on this broker that has certainly or possibly removed acknowledged records. */
export class Truncations {
  readonly #recent: TruncationEvidence[] = []

  /** Notes which acknowledged records a follower will lose when it truncates its log to `offset`. */
  add(follower: Partition, offset: number, acks: EarlyAcks, remembersRestarts: boolean, atMs: number): void {
    const { topic, index: partition, highWatermark, loadedEnd, log } = follower
    const note = (
      reason: TruncationEvidence['reason'],
      from: number,
      to: number,
      records = to - from,
      clientId?: string,
    ) => {
      const truncation = { topic, partition, atMs, reason, leaderEpoch: log.epochOf(from), from, to, records, clientId }
      if (from < to) pushBounded(this.#recent, truncation, MAX_TRUNCATIONS)
    }
    note('replicated', Math.max(offset, log.logStartOffset), highWatermark)
    const unreplicated = Math.max(offset, highWatermark)
    for (const { from, to, records, clientId } of acks.inLog(follower, unreplicated))
      note('acks=1', from, to, records, clientId)
    // Some of the truncated records may date from before the broker's last restart. The broker no longer knows whether
    // it acknowledged them with acks=1, so report them as 'unknown'. Only brokers in test clusters remember their
    // acknowledgements across a restart.
    if (!remembersRestarts) note('unknown', unreplicated, loadedEnd)
  }

  evidence(nowMs: number): TruncationEvidence[] {
    return this.#recent.filter(({ atMs }) => nowMs - atMs <= RECENT_MS)
  }
}
