import { ErrorCode } from '../../../protocol/errors.ts'
import { ZERO_UUID } from '../../../protocol/wire/uuid.ts'
import type { ReplicaManager } from '../replica-manager.ts'
import type { EpochEndEntry, EpochEndResult } from '../types.ts'

/**
 * Returns the offset at which each requested leader epoch ends (KIP-101, KIP-279). The latest epoch ends at the log end
 * offset, and an older epoch ends where the next known epoch starts. An epoch that is negative or newer than the latest
 * gets -1. This broker answers only for partitions that it leads.
 */
export function offsetForLeaderEpoch(manager: ReplicaManager, entries: readonly EpochEndEntry[]): EpochEndResult[] {
  return entries.map((entry) => {
    const { topic, partition: index } = entry
    const partition = manager.find({ topic, topicId: ZERO_UUID, partition: index })
    const code = typeof partition === 'number' ? partition : partition.check(entry.currentLeaderEpoch, true)
    if (typeof partition === 'number' || code !== ErrorCode.NONE) {
      return { topic, partition: index, errorCode: code, leaderEpoch: -1, endOffset: -1 }
    }
    const { epoch, endOffset } = partition.log.endOffsetForEpoch(entry.leaderEpoch)
    return { topic, partition: index, errorCode: ErrorCode.NONE, leaderEpoch: epoch, endOffset }
  })
}
