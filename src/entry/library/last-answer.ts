import type { BrokerPart } from '../../node/broker/broker-part.ts'

/**
 * Gives followers the high watermarks of a leader that is about to go down, as its next answers to their fetches would.
 * A follower learns them up to `replica.fetch.wait.max.ms` late, and cannot raise them when it leads alone below
 * `min.insync.replicas`. Whether the last broker serves the last acknowledged record would depend on a test's timing.
 */
export function shareHighWatermarks(leader: BrokerPart, followers: readonly BrokerPart[]): void {
  for (const { topic, topicId, index, leaderEpoch, leaderState, highWatermark } of leader.replicas.partitions()) {
    for (const { nodeId, replicas } of followers) {
      const copy = replicas.partition(topic, index)
      const follows = copy?.state === 'follower' && copy.topicId === topicId && copy.leaderEpoch === leaderEpoch
      const fetchedTo = leaderState?.remote(nodeId)?.logEndOffset ?? -1
      if (!follows || fetchedTo < highWatermark || copy.highWatermark >= highWatermark) continue
      if (copy.applyLeaderOffsets(highWatermark, copy.log.logStartOffset)) replicas.changed(copy)
    }
  }
}
