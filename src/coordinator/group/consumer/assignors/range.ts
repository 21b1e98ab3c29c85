import { type Assignor, type Subscriber, subscribersByTopic } from './assignor.ts'

/**
 * Splits each topic's partitions into consecutive ranges, one per subscriber. If two topics have the same subscribers
 * and the same partition count, each member gets the same partition numbers in both topics. Applications that join two
 * topics rely on this guarantee.
 */
export const rangeAssignor: Assignor = (members, partitionCounts) => {
  const sorted = members.toSorted(byIdentity)
  const targets = new Map(members.map((member) => [member, new Map<string, number[]>()]))
  for (const [topicId, places] of subscribersByTopic(sorted)) {
    const count = partitionCounts.get(topicId)!
    let next = 0
    for (const [i, place] of places.slice(0, count).entries()) {
      const length = Math.floor(count / places.length) + (i < count % places.length ? 1 : 0)
      const partitions = Array.from({ length }, () => next++)
      targets.get(sorted[place]!)!.set(topicId, partitions)
    }
  }
  return [...targets.values()]
}

/**
 * Sorts static members before dynamic members. Static members are sorted by instance id, so that they keep their
 * partition ranges when they restart with new member ids.
 */
function byIdentity(one: Subscriber, other: Subscriber): number {
  if ((one.instanceId === null) !== (other.instanceId === null)) return one.instanceId === null ? 1 : -1
  return (one.instanceId ?? one.memberId) < (other.instanceId ?? other.memberId) ? -1 : 1
}
