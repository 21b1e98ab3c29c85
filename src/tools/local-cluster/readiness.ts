// Tells what a cluster still has to do after a node has gone or returned. Undefined means that nothing is left.
import { INTERNAL_TOPICS } from '../../api/internal-topics.ts'
import type { PartitionImage } from '../../metadata/image.ts'
import type { BrokerPart } from '../../node/broker/broker-part.ts'
import type { Partition } from '../../replica/partition.ts'
import type { ClusterView } from './cluster-view.ts'

/** A follower that is throttled, or whose fetches a test fails, may never catch up. */
export const CAUGHT_UP_WITHIN_MS = 10_000

/** Selects the partitions that a wait is about, by their leader replicas. */
export type PartitionFilter = (led: Partition) => boolean

export const anyPartition: PartitionFilter = () => true

export const isUnthrottled: PartitionFilter = ({ log: { config } }) =>
  config['leader.replication.throttled.replicas'].length === 0 &&
  config['follower.replication.throttled.replicas'].length === 0

/** Names a broker that can join an ISR and has not, or that does not know the present ISRs. */
export function lateBroker(view: ClusterView, counts = anyPartition): string | undefined {
  if (!view.faultyNodes?.hasQuorum()) return undefined
  if (view.findController() === undefined) return 'there is no active controller'
  const { image, connectedBrokers } = view
  for (const { nodeId, publisher } of connectedBrokers) {
    if (image.cluster.brokers.get(nodeId)?.fenced !== false) return `broker ${nodeId} is fenced`
    if (publisher.appliedOffset < image.offset) return `broker ${nodeId} lacks the newest metadata`
  }
  for (const { name, partitions } of image.topics.byName.values()) {
    for (const partition of partitions.values()) {
      const late = lateFollower(connectedBrokers, name, partition, counts)
      if (late !== undefined) return late
    }
  }
  return undefined
}

/** Like `lateBroker`, before a reset or a restore. The ISRs of the topics that it deletes do not matter. */
export function lateForReplacement(view: ClusterView): string | undefined {
  const deleted = new Set(view.faultyNodes?.hasQuorum() ? view.topics.map(({ name }) => name) : [])
  return lateBroker(view, (led) => !deleted.has(led.topic) && isUnthrottled(led))
}

/** Names one of `brokers` that is catching up with another one in this partition. */
export function lateFollower(
  brokers: readonly BrokerPart[],
  topic: string,
  { index, leader }: PartitionImage,
  counts = anyPartition,
): string | undefined {
  const led = brokers.find(({ nodeId }) => nodeId === leader)?.replicas.partition(topic, index)
  if (!led?.isLeader || !counts(led)) return undefined
  const late = brokers.find(({ nodeId, replicas }) => {
    if (led.leaderState!.remote(nodeId) === undefined || replicas.fetchers?.isStalled) return false
    // A follower joins the ISR before it learns of the log start. As the leader it would serve deleted records.
    const startOffset = replicas.partition(topic, index)?.log.logStartOffset ?? 0
    return !led.isr.includes(nodeId) || startOffset < led.log.logStartOffset
  })
  return late && `broker ${late.nodeId} is not in sync for ${topic}-${index}`
}

/**
 * Returns a check that names a partition of a broker in which the records that the leader has now are not replicated. A
 * follower that was held up only briefly is still in the ISR, and holds the high watermark back.
 */
export function backlogOf(view: ClusterView, nodeId: number): (counts: PartitionFilter) => string | undefined {
  const ends = view.connectedBrokers.flatMap((broker) =>
    Array.from(broker.replicas.partitions(), (led) => ({
      broker,
      led,
      end: led.log.logEndOffset,
      term: led.leaderState,
    })),
  )
  return (counts) => {
    const brokers = view.connectedBrokers
    const fetches = (id: number) => brokers.some((one) => one.nodeId === id && !one.replicas.fetchers?.isStalled)
    for (const { broker, led, end, term } of ends) {
      if (term === undefined || led.leaderState !== term || !brokers.includes(broker) || !counts(led)) continue
      const name = `${led.topic}-${led.index}`
      if (broker.nodeId === nodeId) {
        const canAdvance = led.hasEnoughInSync && led.isr.every((id) => id === nodeId || fetches(id))
        if (canAdvance && led.highWatermark < end) return `the followers of broker ${nodeId} lack records of ${name}`
      } else if (fetches(nodeId) && (term.remote(nodeId)?.logEndOffset ?? end) < end)
        return `broker ${nodeId} lacks records of ${name}`
    }
    return undefined
  }
}

/** Names a coordinator that cannot answer, so that a list of groups or transactions would be incomplete. */
export function missingCoordinator(view: ClusterView): string | undefined {
  const { image, connectedBrokers } = view
  for (const { name } of INTERNAL_TOPICS) {
    for (const index of image.topics.byName.get(name)?.partitions.keys() ?? []) {
      const broker = view.findLeader(name, index)?.broker
      if (broker === undefined || !connectedBrokers.includes(broker)) return `${name}-${index} has no leader`
      if (broker.elections.isLoading || broker.publisher.appliedOffset < image.offset)
        return `the coordinators of broker ${broker.nodeId} are loading`
    }
  }
  return undefined
}

export const coordinatorsReady = (view: ClusterView): Promise<void> =>
  view.waits.untilNo(() => missingCoordinator(view), 'not all groups and transactions have a coordinator')
