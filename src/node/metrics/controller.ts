import { counter, gauge, type Metric } from '../../base/metrics.ts'
import { type ControllerCounters, clusterCounts } from '../../controller/metrics.ts'
import type { MetadataImage } from '../../metadata/image.ts'

const CONTROLLER = 'kafka_controller_kafkacontroller'
const STATS = 'kafka_controller_controllerstats'

export interface ControllerState {
  readonly isActive: boolean
  /** The number of times that this node has become the active controller. */
  readonly claims: number
  readonly counters: ControllerCounters
  readonly image: MetadataImage
  readonly committedOffset: number
}

/**
 * Returns the metrics of a controller. The counts of brokers, topics and partitions come from this node's metadata
 * image, so standby controllers report them too.
 */
export function controllerMetrics({ isActive, claims, counters, image, committedOffset }: ControllerState): Metric[] {
  const counts = clusterCounts(image)
  return [
    gauge(`${CONTROLLER}_activecontrollercount`, '1 on the active controller, 0 elsewhere.', isActive ? 1 : 0),
    gauge(`${CONTROLLER}_activebrokercount`, 'Brokers that are not fenced.', counts.activeBrokers),
    gauge(`${CONTROLLER}_fencedbrokercount`, 'Registered brokers that are fenced.', counts.fencedBrokers),
    gauge(`${CONTROLLER}_globaltopiccount`, 'Topics of the cluster.', counts.topics),
    gauge(`${CONTROLLER}_globalpartitioncount`, 'Partitions of the cluster.', counts.partitions),
    gauge(`${CONTROLLER}_offlinepartitionscount`, 'Partitions without a leader.', counts.offlinePartitions),
    gauge(
      `${CONTROLLER}_preferredreplicaimbalancecount`,
      'Partitions that their first replica does not lead.',
      counts.preferredReplicaImbalance,
    ),
    // This gauge is always 0, because the node stops if it cannot replay a metadata record.
    gauge(`${CONTROLLER}_metadataerrorcount`, 'Metadata records that could not be applied.', 0),
    gauge(`${CONTROLLER}_lastappliedrecordoffset`, 'Last metadata offset in the image.', image.offset),
    gauge(`${CONTROLLER}_lastcommittedrecordoffset`, 'Last committed metadata offset.', committedOffset),
    gauge(`${CONTROLLER}_newactivecontrollerscount`, 'Times that this node became the active controller.', claims),
    gauge(
      `${CONTROLLER}_eventqueueoperationsstartedcount`,
      'Operations that were started.',
      counters.operationsStarted,
    ),
    gauge(`${CONTROLLER}_eventqueueoperationstimedoutcount`, 'Operations that timed out.', counters.operationsTimedOut),
    counter(`${STATS}_uncleanleaderelections_total`, 'Unclean leader elections.', counters.uncleanElections),
    counter(
      `${STATS}_electionfromeligibleleaderreplicas_total`,
      'Leaders elected from the eligible leader replicas.',
      counters.electionsFromElr,
    ),
  ]
}
