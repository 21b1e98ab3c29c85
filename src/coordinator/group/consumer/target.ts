import { memoized } from '../../../base/memoized.ts'
import { existingTopics } from '../metadata-hash.ts'
import { NO_PARTITIONS, samePartitions } from '../modern/partitions.ts'
import type { TopicList } from '../modern/topic-lists.ts'
import type { Subscriber } from './assignors/assignor.ts'
import { ASSIGNORS, preferredAssignor } from './assignors/names.ts'
import type { GroupChange } from './change.ts'

/**
 * Computes a new target assignment if the existing one belongs to an older group epoch. Does nothing if the last
 * assignment was computed less than consumer.assignment.interval.ms ago.
 */
export function maybeAssign(change: GroupChange): void {
  const { env, group } = change
  if (!change.needsAssignment) return
  if (change.isTooEarlyToAssign(env.setting(group.groupId, 'consumer.assignment.interval.ms'))) return

  const { subscribers, partitionCounts } = subscriptionsOf(change)
  const assign = ASSIGNORS.get(preferredAssignor(env.assignors, change.tally('assignors')))!
  for (const [place, target] of assign(subscribers, partitionCounts).entries()) {
    const { memberId } = subscribers[place]!
    const old = change.targets.get(memberId)
    if (!old || !samePartitions(old, target)) change.setTarget(memberId, target)
  }
  change.endAssignment(env.nowMs())
}

function subscriptionsOf(change: GroupChange) {
  const { topics } = change.env
  const { topicLists } = change.group.index
  const partitionCounts = new Map<string, number>()
  const idsOf = (names: TopicList, regex: string): string[] =>
    [...existingTopics(topics, [names, change.regexes.get(regex)?.topics ?? []])].map((name) => {
      const topicId = topics.topicIdOf(name)!
      partitionCounts.set(topicId, topics.partitionCountOf(name))
      return topicId
    })
  const idsByList = memoized((names: TopicList) => memoized((regex: string) => idsOf(names, regex)))
  const subscribers = [...change.members.toMap().values()].map(
    ({ memberId, metadata }): Subscriber => ({
      memberId,
      instanceId: metadata.instanceId,
      topicIds: idsByList(topicLists.shared(metadata.topicNames))(metadata.topicRegex),
      previous: change.targets.get(memberId) ?? NO_PARTITIONS,
    }),
  )
  return { subscribers, partitionCounts }
}
