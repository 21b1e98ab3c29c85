import type { RequestContext } from './handler.ts'

/** The maximum total number of partitions that the controller creates for one request. */
const MAX_PARTITIONS = 10_000

/**
 * Returns how many of a topic's new partitions are charged to the quota. None are charged if they exceed the limit for
 * one request, because the controller will refuse that topic.
 */
export const chargeForCreating = (partitions: number): number => (partitions > MAX_PARTITIONS ? 0 : partitions)

/**
 * Charges the partitions that a request creates or deletes to the quota of its client (KIP-599). Returns the topics
 * that go on to the controller, and the topics that get THROTTLING_QUOTA_EXCEEDED.
 * @param strictSince the first API version that supports this error; with older versions the client is only delayed
 * @param partitionsOf returns the number of partitions to charge, or 0 or less if the controller will refuse the topic
 */
export function withinMutationQuota<Topic>(
  topics: readonly Topic[],
  { usage, apiVersion }: RequestContext,
  strictSince: number,
  partitionsOf: (topic: Topic) => number,
): [admitted: Topic[], throttled: Topic[]] {
  const admitted: Topic[] = []
  const throttled: Topic[] = []
  for (const topic of topics) {
    const partitions = usage === undefined ? 0 : partitionsOf(topic)
    if (partitions <= 0 || usage!.admitMutation(partitions, apiVersion >= strictSince)) admitted.push(topic)
    else throttled.push(topic)
  }
  return [admitted, throttled]
}
