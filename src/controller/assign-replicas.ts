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
        const errorCode = problemOf(topic, partitionIndex, broker, id)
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

function problemOf(topic: TopicImage | undefined, index: number, broker: BrokerImage, directory: string): ErrorCode {
  if (topic === undefined) return ErrorCode.UNKNOWN_TOPIC_ID
  const partition = topic.partitions.get(index)
  if (partition === undefined) return ErrorCode.UNKNOWN_TOPIC_OR_PARTITION
  if (!partition.replicas.includes(broker.id)) return ErrorCode.NOT_LEADER_OR_FOLLOWER
  // Refuse the assignment if the partition has no leader and `directory` may hold an outdated copy, left over from a
  // move between disks. The broker keeps retrying until the newer disk returns or the partition gets a leader.
  return isOldLog(partition, broker, directory) ? ErrorCode.ELIGIBLE_LEADERS_NOT_AVAILABLE : ErrorCode.NONE
}

/**
 * Returns whether `directory` may hold a stale copy of the replica, with which the broker must not become leader. For
 * example, a replica has moved from disk A to disk B, and the broker restarts with only the old copy on disk A.
 */
function isOldLog(partition: PartitionImage, broker: BrokerImage, directory: string): boolean {
  const { leader, replicas, directories, isr, elr, lastKnownElr } = partition
  const assigned = directories[replicas.indexOf(broker.id)]!
  // If the partition has a leader, the replica can catch up, so even outdated data in `directory` is harmless.
  if (leader !== NO_LEADER || assigned === directory || isOnlineDirectory(broker, assigned)) return false
  return assigned !== DIRECTORY.LOST && [...isr, ...elr, ...lastKnownElr].includes(broker.id)
}

/**
 * Returns the log directory of each replica of a partition. If a replica's broker is active but its directory is not
 * online, the replica gets another directory and starts with an empty log. Returns undefined if no directory changes.
 */
export function withoutLostDirectories(image: MetadataImage, partition: PartitionImage): string[] | undefined {
  const { replicas, directories } = partition
  const kept = directories.map((id, place) => {
    const broker = image.cluster.brokers.get(replicas[place]!)
    const isLost = broker !== undefined && isActive(image, broker.id) && !isOnlineDirectory(broker, id)
    // If the broker has several usable directories, the replacement is UNASSIGNED and the broker picks one later.
    return isLost ? directoryForNewReplica(broker) : id
  })
  return kept.some((id, place) => id !== directories[place]) ? kept : undefined
}

/**
 * Returns the change to one partition when its replica is assigned to a log directory. If that directory is offline,
 * the replica leaves the ISR and cannot lead.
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
