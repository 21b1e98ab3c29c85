import type { RequestContext } from './handler.ts'

/** The controller refuses to create more partitions with one request, which must not cost the client its quota. */
const MAX_PARTITIONS = 10_000

/**
 * Charges the partitions that a request creates or deletes to the quota of its client (KIP-599). Returns the topics for
 * the controller, and those that get THROTTLING_QUOTA_EXCEEDED.
 *
 * @param strictSince first version that knows this error; older ones are only throttled
 * @param partitionsOf not positive for a topic that the controller will refuse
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
    const isFree = partitions <= 0 || partitions > MAX_PARTITIONS
    if (isFree || usage!.admitMutation(partitions, apiVersion >= strictSince)) admitted.push(topic)
    else throttled.push(topic)
  }
  return [admitted, throttled]
}
