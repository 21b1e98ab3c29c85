import type { RequestContext } from './handler.ts'

/** The maximum total number of partitions that the controller creates for one request. */
const MAX_PARTITIONS = 10_000

/**
 * Returns how many of a topic's new partitions are charged to the quota. The result is 0 if `partitions` exceeds
 * MAX_PARTITIONS, because the controller will refuse that topic.
 */
export const chargeForCreating = (partitions: number): number => (partitions > MAX_PARTITIONS ? 0 : partitions)

/**
 * Charges the client's quota for each partition that a request creates or deletes (KIP-599). Returns the topics that go
 * on to the controller, and the topics that get THROTTLING_QUOTA_EXCEEDED.
 * @param strictSince the first API version that supports this error; with older versions the client is only delayed
 * @param partitionsOf returns the number of partitions to charge (at most 0 if the controller will refuse the topic)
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
