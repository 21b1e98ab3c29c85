import type { RequestContext } from './handler.ts'

/** The maximum total number of partitions that the controller creates for one request. */
const MAX_PARTITIONS = 10_000

/**
 * Returns how much quota it costs to create this many partitions. A count above MAX_PARTITIONS costs nothing, because
 * the controller will refuse that count anyway.
 */
export const chargeForCreating = (partitions: number): number => (partitions > MAX_PARTITIONS ? 0 : partitions)

/**
 * Charges the client's quota for each partition that a request creates or deletes (KIP-599). Splits the topics into
 * those to pass on to the controller and those to fail with THROTTLING_QUOTA_EXCEEDED.
 * @param strictSince the first API version that has this error. Older clients are delayed instead.
 * @param partitionsOf the number of partitions to charge for a topic. Zero or less means no charge, for a topic that
 *   the controller will refuse anyway.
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
