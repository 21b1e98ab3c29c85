import { ascending, type Partitions } from '../../modern/partitions.ts'

/** The data about one group member that an assignor takes as input. */
export interface Subscriber {
  readonly memberId: string
  readonly instanceId: string | null
  /**
   * The ids of the existing topics to which the member subscribes, without duplicates. Members with equal subscriptions
   * should share one array, which makes assigning faster.
   */
  readonly topicIds: readonly string[]
  /** The partitions in the member's previous target assignment. */
  readonly previous: Partitions
}

/**
 * Gives each partition of each subscribed topic to exactly one of the members that subscribe to the topic.
 *
 * @param partitionCounts the number of partitions of each topic, keyed by topic id
 * @returns the target assignment of each member, in the order of `members`
 */
export type Assignor = (members: readonly Subscriber[], partitionCounts: ReadonlyMap<string, number>) => Partitions[]

/** Returns the subscribers of each topic, as indexes into `members`. */
export function subscribersByTopic(members: readonly Subscriber[]): Map<string, readonly number[]> {
  const bySubscription = new Map<readonly string[], number[]>()
  for (const [index, { topicIds }] of members.entries()) append(bySubscription, topicIds, index)
  const subscriptionsByTopic = new Map<string, number[]>()
  for (const [subscription, topicIds] of [...bySubscription.keys()].entries()) {
    for (const topicId of topicIds) append(subscriptionsByTopic, topicId, subscription)
  }
  // To save time and memory, topics that have the same subscribers share one array of indexes into `members`.
  const membersOf = [...bySubscription.values()]
  const lists = new Map<string, readonly number[]>()
  const subscribers = new Map<string, readonly number[]>()
  for (const [topicId, subscriptions] of subscriptionsByTopic) {
    const key = subscriptions.join()
    if (!lists.has(key)) lists.set(key, ascending(subscriptions.flatMap((subscription) => membersOf[subscription]!)))
    subscribers.set(topicId, lists.get(key)!)
  }
  return subscribers
}

export function append<Key>(lists: Map<Key, number[]>, key: Key, item: number): void {
  const list = lists.get(key)
  if (list) list.push(item)
  else lists.set(key, [item])
}
