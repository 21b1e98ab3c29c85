import { memoized } from '../../../../base/memoized.ts'
import { type Assignor, append, subscribersByTopic } from './assignor.ts'

const NO_OWNER = -1
/**
 * When members subscribe to different topics, the assignor balances the members' load in repeated passes. This is the
 * maximum number of passes, and is the same as in Apache Kafka.
 */
const MAX_PASSES = 16

/**
 * The assignor's working state for one topic. It refers to the topic's subscribers and partition owners by their
 * indexes in the list of members.
 */
interface Topic {
  readonly topicId: string
  readonly subscribers: readonly number[]
  /** The owner of each partition, as an index in the list of members. */
  readonly owners: number[]
}

/** Gives all members about the same number of partitions, and moves as few partitions as it can. */
export const uniformAssignor: Assignor = (members, partitionCounts) => {
  const loads = members.map(() => 0)
  const byId = new Map<string, Topic>()
  for (const [topicId, subscribers] of subscribersByTopic(members)) {
    byId.set(topicId, { topicId, subscribers, owners: new Array(partitionCounts.get(topicId)!).fill(NO_OWNER) })
  }
  const setOf = memoized((topicIds: readonly string[]) => new Set(topicIds))
  for (const [member, { topicIds, previous }] of members.entries()) {
    for (const [topicId, partitions] of previous) {
      const owners = setOf(topicIds).has(topicId) ? byId.get(topicId)!.owners : []
      for (const partition of partitions) {
        if (owners[partition] !== NO_OWNER) continue
        owners[partition] = member
        loads[member]!++
      }
    }
  }
  const topics = [...byId.values()]
  if (topics.every(({ subscribers }) => subscribers.length === members.length)) assignByQuota(topics, loads)
  else assignByLoad(topics, loads)
  const targets = members.map(() => new Map<string, number[]>())
  for (const { topicId, owners } of topics) {
    for (const [partition, member] of owners.entries()) append(targets[member]!, topicId, partition)
  }
  return targets
}

/**
 * Assigns the partitions when all members subscribe to the same topics. If the partitions do not divide evenly, the
 * members that currently own the most partitions each get one partition more than the others.
 */
function assignByQuota(topics: readonly Topic[], loads: readonly number[]): void {
  const total = topics.reduce((sum, { owners }) => sum + owners.length, 0)
  const room = loads.map(() => Math.floor(total / loads.length))
  const mostLoadedFirst = [...loads.keys()].sort((one, other) => loads[other]! - loads[one]!)
  for (const member of mostLoadedFirst.slice(0, total % loads.length)) room[member]!++
  for (const { owners } of topics) {
    for (const [partition, member] of owners.entries()) {
      if (member !== NO_OWNER && room[member]! > 0) room[member]!--
      else owners[partition] = NO_OWNER
    }
  }
  let taker = 0
  for (const { owners } of topics) {
    for (const [partition, member] of owners.entries()) {
      if (member !== NO_OWNER) continue
      while (room[taker] === 0) taker++
      owners[partition] = taker
      room[taker]!--
    }
  }
}

/**
 * Assigns the partitions when the members' subscriptions differ. Each unowned partition goes to the subscriber with the
 * fewest partitions. Topics with few partitions per subscriber are assigned last, so that they can even out the
 * members' loads.
 */
function assignByLoad(topics: readonly Topic[], loads: number[]): void {
  const share = ({ owners, subscribers }: Topic) => owners.length / subscribers.length
  const sorted = topics.toSorted((one, other) => share(other) - share(one))
  for (const { owners, subscribers } of sorted) {
    const takers = leastLoaded(subscribers, loads)
    for (const [partition, owner] of owners.entries()) {
      if (owner !== NO_OWNER) continue
      const member = takers.next().value
      owners[partition] = member
      loads[member]!++
    }
  }
  for (let pass = 0, moves = 1; pass < MAX_PASSES && moves > 0; pass++) {
    moves = sorted.reduce((sum, topic) => sum + balance(topic, loads), 0)
  }
}

/**
 * Moves a topic's partitions from the most loaded members to the least loaded members that subscribe to the topic.
 * Returns the number of partitions moved.
 */
function balance({ owners, subscribers }: Topic, loads: number[]): number {
  const held = new Map<number, number[]>()
  for (const [partition, member] of owners.entries()) append(held, member, partition)
  const takers = leastLoaded(subscribers, loads)
  const givers = byLevel(
    [...held.keys()],
    // `byLevel` yields the lowest value first, so negate the partition count to get the most loaded member first.
    (member) => -loads[member]!,
    (member) => held.get(member)!.length > 0,
  )
  let moves = 0
  for (const giver of givers) {
    const taker = takers.next().value
    if (-giver.level - loads[taker]! <= 1) break
    owners[held.get(giver.member)!.pop()!] = taker
    loads[giver.member]!--
    loads[taker]!++
    moves++
  }
  return moves
}

/**
 * Endlessly yields the member that has the fewest partitions. The caller must increase that member's entry in `loads`
 * before it asks for the next member.
 */
function* leastLoaded(members: readonly number[], loads: readonly number[]): Generator<number, never> {
  for (;;) {
    const lowest = members.reduce((load, member) => Math.min(load, loads[member]!), Number.POSITIVE_INFINITY)
    for (let index = members.length - 1; index >= 0; index--) {
      if (loads[members[index]!] === lowest) yield members[index]!
    }
  }
}

/**
 * Yields members in an order that evens out their levels. A level is a counter, such as a member's number of
 * partitions. The member with the lowest level comes next, and its level then rises by 1. If A starts at 0 and B at 2,
 * A is yielded twice, and then they take turns.
 */
function* byLevel(
  members: readonly number[],
  levelOf: (member: number) => number,
  canGoOn: (member: number) => boolean,
): Generator<{ member: number; level: number }, undefined> {
  const waiting = members.map((member) => ({ member, level: levelOf(member) })).sort((a, b) => b.level - a.level)
  let lowest: number[] = []
  for (let level = 0; lowest.length > 0 || waiting.length > 0; level++) {
    if (lowest.length === 0) level = waiting.at(-1)!.level
    while (waiting.at(-1)?.level === level) lowest.push(waiting.pop()!.member)
    for (const member of lowest) yield { member, level }
    lowest = lowest.filter(canGoOn)
  }
}
