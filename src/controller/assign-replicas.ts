import type {
  AssignReplicasToDirsRequest,
  AssignReplicasToDirsResponse,
} from '../../protocol/api/73-assign-replicas-to-dirs.ts'
import { ErrorCode } from '../../protocol/errors.ts'
import type { MetadataRecord } from '../../protocol/metadata/index.ts'
import { DIRECTORY, directoryForNewReplica, isOnlineDirectory } from '../metadata/directory-id.ts'
import { METADATA_VERSION } from '../metadata/features.ts'
import {
  type BrokerImage,
  isActive,
  type MetadataImage,
  NO_LEADER,
  type PartitionImage,
  type TopicImage,
} from '../metadata/image.ts'
import { isAcceptable, topicChange } from './leadership.ts'
import { changePartition } from './partition-change.ts'
import type { Decision, DecisionConfig } from './ports.ts'

type Response = typeof AssignReplicasToDirsResponse.Input

/**
 * Stores which of a broker's log directories holds each replica. Each assignment succeeds or fails separately
 * (KIP-858).
 */
export function assignReplicasToDirs(
  image: MetadataImage,
  request: AssignReplicasToDirsRequest,
  config: DecisionConfig,
): Decision<Response> {
  if (image.features.metadataVersion < METADATA_VERSION.DIRECTORIES) return refused(ErrorCode.UNSUPPORTED_VERSION)
  const broker = image.cluster.brokers.get(request.brokerId)
  if (broker === undefined || BigInt(broker.epoch) !== request.brokerEpoch) return refused(ErrorCode.STALE_BROKER_EPOCH)
  const records: MetadataRecord[] = []
  const directories = request.directories.map(({ id, topics }) => ({
    id,
    topics: topics.map(({ topicId, partitions }) => ({
      topicId,
      partitions: partitions.map(({ partitionIndex }) => {
        const topic = image.topics.byId.get(topicId)
        const errorCode = problemOf(topic, partitionIndex, broker, id, config)
        if (errorCode === ErrorCode.NONE) records.push(...assigned(image, topic!, partitionIndex, broker, id, config))
        return { partitionIndex, errorCode }
      }),
    })),
  }))
  return { records, response: { throttleTimeMs: 0, errorCode: ErrorCode.NONE, directories }, mayBeSplit: true }
}

const refused = (errorCode: ErrorCode): Decision<Response> => ({
  records: [],
  response: { throttleTimeMs: 0, errorCode, directories: [] },
})

function problemOf(
  topic: TopicImage | undefined,
  index: number,
  broker: BrokerImage,
  directory: string,
  config: DecisionConfig,
): ErrorCode {
  if (topic === undefined) return ErrorCode.UNKNOWN_TOPIC_ID
  const partition = topic.partitions.get(index)
  if (partition === undefined) return ErrorCode.UNKNOWN_TOPIC_OR_PARTITION
  if (!partition.replicas.includes(broker.id)) return ErrorCode.NOT_LEADER_OR_FOLLOWER
  if (config['odradek.auto.recover.enable']) return ErrorCode.NONE
  // Do not let a stale copy become leader. Suppose a replica has moved from disk A to disk B, and the broker restarts
  // without B and reports the old copy on A. The controller refuses this assignment, and the broker retries until B is
  // back or the partition has a leader.
  return isOldLog(partition, broker, directory) ? ErrorCode.ELIGIBLE_LEADERS_NOT_AVAILABLE : ErrorCode.NONE
}

/**
 * Returns whether assigning the replica to `directory` could let the broker become leader with stale data. For example,
 * the replica has moved from disk A to disk B, and the broker restarts with only the old copy on disk A.
 */
function isOldLog(partition: PartitionImage, broker: BrokerImage, directory: string): boolean {
  const { leader, replicas, directories, isr, elr, lastKnownElr } = partition
  const assigned = directories[replicas.indexOf(broker.id)]!
  // `directory` may hold an outdated copy of the replica's log. That is harmless if the partition has a leader, because
  // the replica can then catch up.
  if (leader !== NO_LEADER || assigned === directory || isOnlineDirectory(broker, assigned)) return false
  return assigned !== DIRECTORY.LOST && [...isr, ...elr, ...lastKnownElr].includes(broker.id)
}

/**
 * Reassigns replicas whose broker is active but whose log directory is no longer online. Each gets another directory,
 * where it starts with an empty log. Returns the partition's new list of directories, or undefined if nothing changes.
 */
export function withoutLostDirectories(image: MetadataImage, partition: PartitionImage): string[] | undefined {
  const { replicas, directories } = partition
  const kept = directories.map((id, place) => {
    const broker = image.cluster.brokers.get(replicas[place]!)
    const isLost = broker !== undefined && isActive(image, broker.id) && !isOnlineDirectory(broker, id)
    // A replica whose log directory is lost needs a new directory. If the broker has several usable directories, the
    // replica is marked UNASSIGNED, which leaves the choice to the broker.
    return isLost ? directoryForNewReplica(broker) : id
  })
  return kept.some((id, place) => id !== directories[place]) ? kept : undefined
}

/**
 * Returns the metadata record that assigns a broker's replica to a log directory. If the directory is offline, the
 * replica also leaves the ISR and cannot lead.
 */
function assigned(
  image: MetadataImage,
  topic: TopicImage,
  index: number,
  broker: BrokerImage,
  directory: string,
  config: DecisionConfig,
): MetadataRecord[] {
  const partition = topic.partitions.get(index)!
  const { replicas, isr } = partition
  const directories = partition.directories.map((id, place) => (replicas[place] === broker.id ? directory : id))
  const after: PartitionImage = { ...partition, directories }
  const change = changePartition({
    ...topicChange(image, topic, config),
    partition,
    directories,
    isr: isOnlineDirectory(broker, directory) ? isr : isr.filter((id) => id !== broker.id),
    isAcceptable: (id) => isAcceptable(image, after, id),
  })
  return change ? [change] : []
}
