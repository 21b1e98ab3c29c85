import { NOTHING } from '../environment.ts'
import type { GroupShard } from '../group-shard.ts'
import { prepareRebalance } from './rebalance.ts'

/**
 * Rebalances the classic groups that read topics with new partitions (ADR 29). On Apache Kafka their leaders do so at
 * their next refresh of metadata, up to five minutes later. Most clients refresh it before they assign partitions.
 */
export function rebalanceForNewPartitions(shard: GroupShard, topics: readonly string[]): void {
  const { env } = shard
  if (!env.config['odradek.group.new.partitions.rebalance.enable']) return
  for (const groupId of shard.groupIds()) {
    const topic = topics.find((name) => shard.classic(groupId)?.subscriptions?.has(name))
    if (topic === undefined) continue
    env.timers.schedule(`new partitions/${groupId}`, 0, () => {
      const group = shard.classic(groupId)
      if (!group?.isIn('Stable', 'CompletingRebalance')) return NOTHING
      return prepareRebalance(env, group, `topic ${topic} has new partitions`)
    })
  }
}
