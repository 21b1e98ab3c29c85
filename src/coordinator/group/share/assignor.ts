import { append, type Subscriber, subscribersByTopic } from '../consumer/assignors/assignor.ts'
import type { Partitions } from '../modern/partitions.ts'

/**
 * A partition and the members to which it is assigned. Each member is represented by its index in the list of members.
 */
interface Slot {
  readonly topicId: string
  readonly partition: number
  readonly holders: Set<number>
}

/**
 * Implements the share group assignor `simple` (KIP-932). Every member gets at least one partition, and every partition
 * at least one member. A partition is shared by as few members as possible, and members keep their partitions where
 * they can. If the members subscribe to different topics, these rules apply to each topic separately.
 *
 * @param assignable the subscribed partitions for which the share coordinator has state
 * @returns the target assignment of each member, in the order of `members`
 */
export function simpleAssignor(members: readonly Subscriber[], assignable: Partitions): Partitions[] {
  const topics = [...subscribersByTopic(members)].map(([topicId, subscribers]) => ({
    subscribers,
    slots: (assignable.get(topicId) ?? []).map((partition): Slot => ({ topicId, partition, holders: new Set() })),
  }))
  const all = topics.flatMap(({ slots }) => slots)
  if (topics.every(({ subscribers }) => subscribers.length === members.length))
    spread(members, [...members.keys()], all)
  else for (const { subscribers, slots } of topics) spread(members, subscribers, slots)
  const targets = members.map(() => new Map<string, number[]>())
  for (const { topicId, partition, holders } of all) {
    for (const place of holders) append(targets[place]!, topicId, partition)
  }
  return targets
}

function spread(members: readonly Subscriber[], places: readonly number[], slots: readonly Slot[]): void {
  if (slots.length === 0) return
  const sharing = Math.ceil(places.length / slots.length)
  const total = sharing * slots.length
  const byName = new Map(slots.map((slot) => [`${slot.topicId}:${slot.partition}`, slot]))
  const isOneTopic = slots[0]!.topicId === slots.at(-1)!.topicId
  const topicsOf = ({ previous }: Subscriber) => (isOneTopic ? [slots[0]!.topicId] : [...previous.keys()])
  const previousOf = (place: number) =>
    topicsOf(members[place]!).flatMap((topicId) =>
      (members[place]!.previous.get(topicId) ?? []).flatMap((partition) => byName.get(`${topicId}:${partition}`) ?? []),
    )
  // If the partitions cannot be divided evenly among the members, some members get one extra partition. The extra
  // partitions go to the members that had the most partitions in the previous assignment.
  const takers = places
    .map((place) => ({ place, previous: previousOf(place), room: Math.floor(total / places.length) }))
    .sort((one, other) => other.previous.length - one.previous.length)
  for (const taker of takers.slice(0, total % places.length)) taker.room++
  const offer = (taker: (typeof takers)[number], { holders }: Slot) => {
    if (taker.room === 0 || holders.size === sharing || holders.has(taker.place)) return
    holders.add(taker.place)
    taker.room--
  }
  for (const taker of takers) for (const slot of taker.previous) offer(taker, slot)
  const open = new Set(takers)
  for (const slot of slots) {
    for (const taker of open) {
      if (slot.holders.size === sharing) break
      offer(taker, slot)
      if (taker.room === 0) open.delete(taker)
    }
  }
}
