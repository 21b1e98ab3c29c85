import {
  ELECTION_TYPE,
  type ElectLeadersRequest,
  type ElectLeadersResponse,
} from '../../protocol/api/43-elect-leaders.ts'
import { ErrorCode, errorMessage } from '../../protocol/errors.ts'
import type { MetadataRecord } from '../../protocol/metadata/index.ts'
import { type MetadataImage, NO_LEADER, type PartitionImage, type TopicImage } from '../metadata/image.ts'
import type { RecordValue } from '../metadata/record.ts'
import { changedPartition } from '../metadata/topics-delta.ts'
import { withoutLostDirectories } from './assign-replicas.ts'
import { isAcceptable, topicChange } from './leadership.ts'
import { type ChangeRequest, changePartition, type Election } from './partition-change.ts'
import type { Decision, DecisionConfig } from './ports.ts'
import { isUncleanElectionEnabled } from './topic-configs.ts'

/** The maximum number of leader elections that one run of the controller's periodic election task performs. */
const MAX_ELECTIONS = 1000
/** A response repeats the name for each partition, which takes only four bytes of the request. */
const MAX_QUOTED_NAME = 64

type Response = typeof ElectLeadersResponse.Input
/** Returns the replicas of a partition without a leader whose logs are known, the most complete first. */
type Ranking = (topicId: string, partition: PartitionImage) => readonly number[]

/**
 * Handles ElectLeaders (KIP-183, KIP-460). If the request's list of partitions is null, the request applies to all
 * partitions, and the response omits those that need no election.
 */
export function electLeaders(
  image: MetadataImage,
  { electionType, topicPartitions }: ElectLeadersRequest,
  config: DecisionConfig,
  ranking: Ranking = () => [],
): Decision<Response> {
  if (electionType !== ELECTION_TYPE.PREFERRED && electionType !== ELECTION_TYPE.UNCLEAN) return invalidType()
  const election = electionType === ELECTION_TYPE.PREFERRED ? 'PREFERRED' : 'UNCLEAN'
  const records: MetadataRecord[] = []
  const wanted =
    topicPartitions ??
    [...image.topics.byName.values()].map(({ name, partitions }) => ({
      topic: name,
      partitions: [...partitions.keys()],
    }))
  const elected = new Set<string>()
  const replicaElectionResults = wanted.flatMap(({ topic, partitions }) => {
    const results = partitions.flatMap((partitionId) => {
      // Remember the partitions for which this request has already elected a leader. The request may name a partition
      // twice, and `image` does not show the result of the first election yet.
      const name = `${partitionId} of ${topic}`
      const errorCode = elected.has(name)
        ? ErrorCode.ELECTION_NOT_NEEDED
        : elect(image, topic, partitionId, { election, ranking }, config, records)
      if (errorCode === ErrorCode.NONE) elected.add(name)
      if (topicPartitions === null && errorCode === ErrorCode.ELECTION_NOT_NEEDED) return []
      return [{ partitionId, errorCode, errorMessage: causeOf(errorCode, image, topic, partitionId) }]
    })
    return topicPartitions === null && results.length === 0 ? [] : [{ topic, partitionResult: results }]
  })
  return { records, response: { throttleTimeMs: 0, errorCode: ErrorCode.NONE, replicaElectionResults } }
}

function causeOf(errorCode: ErrorCode, image: MetadataImage, topicName: string, index: number): string | null {
  const topic = image.topics.byName.get(topicName)
  const partition = topic?.partitions.get(index)
  const name = topicName.length > MAX_QUOTED_NAME ? `${topicName.slice(0, MAX_QUOTED_NAME)}...` : topicName
  if (topic === undefined) return `topic ${name} does not exist`
  if (partition === undefined) return `topic ${name} has no partition ${index}`
  if (errorCode !== ErrorCode.PREFERRED_LEADER_NOT_AVAILABLE) return errorMessage(errorCode)
  const id = partition.replicas[0]!
  const state = isAcceptable(image, partition, id) ? 'not in the ISR' : 'offline or shutting down'
  return `the preferred replica of ${name}-${index}, on broker ${id}, is ${state}`
}

const invalidType = (): Decision<Response> => ({
  records: [],
  response: { throttleTimeMs: 0, errorCode: ErrorCode.INVALID_REQUEST, replicaElectionResults: [] },
})

function elect(
  image: MetadataImage,
  topicName: string,
  partitionId: number,
  { election, ranking }: { election: Election; ranking: Ranking },
  config: DecisionConfig,
  records: MetadataRecord[],
): ErrorCode {
  const topic = image.topics.byName.get(topicName)
  const partition = topic?.partitions.get(partitionId)
  if (topic === undefined || partition === undefined) return ErrorCode.UNKNOWN_TOPIC_OR_PARTITION
  const preferred = election === 'PREFERRED'
  if (preferred ? partition.leader === partition.replicas[0] : partition.leader !== NO_LEADER)
    return ErrorCode.ELECTION_NOT_NEEDED
  const favored = ranking(topic.id, partition)
  let record = change(image, topic, partition, { election, favored }, config)
  let leader = leaderAfter(partition, record)
  // As a last resort, an unclean election also considers replicas whose log directory has failed or disappeared. This
  // loses the partition's data: the new leader starts with an empty log in another directory.
  const directories = preferred || leader !== NO_LEADER ? undefined : withoutLostDirectories(image, partition)
  if (directories !== undefined) {
    record = change(image, topic, partition, { election, favored }, config, directories)
    leader = leaderAfter(partition, record)
  }
  if (preferred ? leader !== partition.replicas[0] : leader === NO_LEADER)
    return preferred ? ErrorCode.PREFERRED_LEADER_NOT_AVAILABLE : ErrorCode.ELIGIBLE_LEADERS_NOT_AVAILABLE
  records.push(record!)
  return ErrorCode.NONE
}

function leaderAfter(partition: PartitionImage, record: MetadataRecord | undefined): number {
  if (record === undefined) return NO_LEADER
  return changedPartition(partition, record.value as RecordValue<'PartitionChangeRecord'>).leader
}

function change(
  image: MetadataImage,
  topic: TopicImage,
  partition: PartitionImage,
  how: Pick<ChangeRequest, 'election' | 'favored'>,
  config: DecisionConfig,
  directories = partition.directories,
): MetadataRecord | undefined {
  return changePartition({
    ...topicChange(image, topic, config),
    ...how,
    mayHaveMore: how.election === 'UNCLEAN' ? partition.replicas : [],
    partition,
    directories,
    isAcceptable: (id) => isAcceptable(image, { ...partition, directories }, id),
  })
}

/**
 * The result of one periodic round of leader elections. `more` is true if the round hit the limit MAX_ELECTIONS, so
 * that another round should follow at once.
 */
export interface Elections {
  readonly records: readonly MetadataRecord[]
  readonly more: boolean
}

/**
 * Moves the leadership of each partition back to its preferred replica, if that replica is available and is not the
 * leader already.
 */
export function balanceLeaders(image: MetadataImage, config: DecisionConfig, steppedBackId?: number): Elections {
  return electWhere(
    image,
    config,
    'PREFERRED',
    ({ leader, replicas }) => leader !== NO_LEADER && leader !== replicas[0] && replicas[0] !== steppedBackId,
  )
}

/** Elects a leader for each leaderless partition of the topics that allow unclean leader election. */
export function electUncleanly(image: MetadataImage, config: DecisionConfig): Elections {
  return electWhere(image, config, 'UNCLEAN', ({ leader }) => leader === NO_LEADER)
}

function electWhere(
  image: MetadataImage,
  config: DecisionConfig,
  election: Election,
  needsElection: (partition: PartitionImage) => boolean,
): Elections {
  const records: MetadataRecord[] = []
  for (const topic of image.topics.byId.values()) {
    if (election === 'UNCLEAN' && !isUncleanElectionEnabled(image, topic.name, config)) continue
    for (const partition of topic.partitions.values()) {
      if (!needsElection(partition)) continue
      if (election === 'PREFERRED' && !isAcceptable(image, partition, partition.replicas[0]!)) continue
      const record = change(image, topic, partition, { election }, config)
      if (record) records.push(record)
      if (records.length === MAX_ELECTIONS) return { records, more: true }
    }
  }
  return { records, more: false }
}
