import { SHORTCUT } from '../../../clients/shortcuts.ts'
import { NOTHING } from '../environment.ts'
import type { GroupShard } from '../group-shard.ts'
import { prepareRebalance } from './rebalance.ts'

/**
 * Rebalances the classic groups that read topics with new partitions (ADR 29). On Apache Kafka their leaders do so at
 * their next refresh of metadata, minutes later. Any member may become the leader, so all must have the shortcut.
 */
export function rebalanceForNewPartitions(shard: GroupShard, topics: readonly string[]): void {
  const { env } = shard
  if (!env.config[SHORTCUT.NEW_PARTITIONS]) return
  for (const groupId of shard.groupIds()) {
    const topic = topics.find((name) => shard.classic(groupId)?.subscriptions?.has(name))
    if (topic === undefined) continue
    env.timers.schedule(`new partitions/${groupId}`, 0, () => {
      const group = shard.classic(groupId)
      if (!group?.isIn('Stable', 'CompletingRebalance')) return NOTHING
      const gains = [...group.members.values()].every(({ library }) => env.shortcuts(SHORTCUT.NEW_PARTITIONS, library))
      return gains ? prepareRebalance(env, group, `topic ${topic} has new partitions`) : NOTHING
    })
  }
}
