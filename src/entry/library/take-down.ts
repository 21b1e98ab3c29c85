// With controllers of their own, a test's kill or stop of a broker has the same outcome at any speed of the machine.
import type { BrokerPart } from '../../node/broker/broker-part.ts'
import type { ClusterView } from '../../tools/local-cluster/cluster-view.ts'

/** Twice the default of `replica.fetch.wait.max.ms`. An isolated follower never answers. */
const FETCHED_WITHIN_MS = 1000
const FENCED_WITHIN_MS = 10_000

/**
 * Waits until the followers have fetched the present high watermarks of a leader. One that leads alone below
 * `min.insync.replicas` cannot raise its own, and would hide the last acknowledged records.
 */
export function followersInformed(view: ClusterView, leader: BrokerPart): Promise<void> {
  const followers = view.brokers.filter(({ replicas }) => !replicas.fetchers?.isStalled)
  const led = [...leader.replicas.partitions()].filter(({ isLeader }) => isLeader)
  const goals = led.flatMap(({ topic, index, isr, highWatermark }) =>
    followers
      .filter(({ nodeId }) => isr.includes(nodeId))
      .map(({ replicas }) => ({ copy: replicas.partition(topic, index), highWatermark })),
  )
  const isInformed = ({ copy, highWatermark }: (typeof goals)[number]) =>
    copy?.state !== 'follower' || copy.highWatermark >= highWatermark
  return view.waits.atMost(FETCHED_WITHIN_MS, () => goals.every(isInformed))
}

/** Waits until the live brokers have taken a dead one out of their ISRs, unless no controller can fence it. */
export async function fenced(view: ClusterView, id: number): Promise<void> {
  const isKnown = () =>
    view.liveBrokerNodes.every(
      ({ loader, broker }) =>
        loader.image.cluster.brokers.get(id)?.fenced !== false && broker.publisher.appliedOffset >= loader.image.offset,
    )
  await view.waits.atMost(FENCED_WITHIN_MS, () => view.findController() === undefined || isKnown())
}
