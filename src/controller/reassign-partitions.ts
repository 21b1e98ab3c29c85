import type {
  AlterPartitionReassignmentsRequest,
  AlterPartitionReassignmentsResponse,
} from '../../protocol/api/45-alter-partition-reassignments.ts'
import type {
  ListPartitionReassignmentsRequest,
  ListPartitionReassignmentsResponse,
} from '../../protocol/api/46-list-partition-reassignments.ts'
import { ErrorCode } from '../../protocol/errors.ts'
import type { MetadataRecord } from '../../protocol/metadata/index.ts'
import type { MetadataImage, PartitionImage, TopicImage } from '../metadata/image.ts'
import { isAcceptable, topicChange } from './leadership.ts'
import { type ChangeRequest, changePartition } from './partition-change.ts'
import type { Decision, DecisionConfig } from './ports.ts'
import { Refusal } from './refusal.ts'
import { problemOfReplicas } from './replica-placement.ts'
import { ReplicaRoom } from './replica-room.ts'
import { isUncleanElectionEnabled } from './topic-configs.ts'

type Response = typeof AlterPartitionReassignmentsResponse.Input
type Change = Pick<ChangeRequest, 'isr' | 'replicas' | 'adding' | 'removing' | 'election'>

/** Starts and cancels reassignments. Each partition succeeds or fails separately (KIP-455). */
export function alterPartitionReassignments(
  image: MetadataImage,
  request: AlterPartitionReassignmentsRequest,
  config: DecisionConfig,
): Decision<Response> {
  const records: MetadataRecord[] = []
  const named = new Set<PartitionImage>()
  const room = new ReplicaRoom(image)
  const decide = (
    topic: TopicImage | undefined,
    index: number,
    target: readonly number[] | null,
  ): Refusal | undefined => {
    const partition = topic?.partitions.get(index)
    if (topic === undefined || partition === undefined)
      return new Refusal(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, 'the topic or partition does not exist')
    // Refuse a partition that the request lists twice. Apache Kafka accepts such a request, but computes both changes
    // from the same old state, and ends up with a mix of the two replica lists.
    if (named.has(partition))
      return new Refusal(ErrorCode.INVALID_REQUEST, 'the request names this partition more than once')
    named.add(partition)
    const change =
      target === null
        ? cancelReassignment(partition, isUncleanElectionEnabled(image, topic.name, config))
        : startReassignment(image, partition, target, request.allowReplicationFactorChange)
    if (change instanceof Refusal) return change
    const full = room.take(topic.name, target?.filter((id) => !partition.replicas.includes(id)) ?? [])
    if (full) return full
    const record = changePartition({
      ...topicChange(image, topic, config),
      partition,
      ...change,
      isAcceptable: (id) => isAcceptable(image, partition, id),
    })
    if (record) records.push(record)
    return undefined
  }
  const responses = request.topics.map(({ name, partitions }) => ({
    name,
    partitions: partitions.map(({ partitionIndex, replicas }) => {
      const refusal = decide(image.topics.byName.get(name), partitionIndex, replicas)
      return { partitionIndex, errorCode: refusal?.code ?? ErrorCode.NONE, errorMessage: refusal?.message ?? null }
    }),
  }))
  const { allowReplicationFactorChange } = request
  const top = { throttleTimeMs: 0, allowReplicationFactorChange, errorCode: ErrorCode.NONE, errorMessage: null }
  return { records, response: { ...top, responses } }
}

/**
 * Returns the partition change that starts a reassignment. The new replica list has the target replicas first, followed
 * by the replicas that will be removed.
 */
function startReassignment(
  image: MetadataImage,
  partition: PartitionImage,
  target: readonly number[],
  mayChangeFactor: boolean,
): Change | Refusal {
  const invalid = (message: string) => new Refusal(ErrorCode.INVALID_REPLICA_ASSIGNMENT, message)
  if (target.length === 0) return invalid('the list of replicas is empty')
  if (new Set(target).size !== target.length) return invalid('the list of replicas names a broker more than once')
  const problem = problemOfReplicas(image.cluster, target, partition.replicas)
  if (problem !== undefined) return invalid(problem)
  const factor = partition.replicas.filter((id) => !partition.removing.includes(id)).length
  if (!mayChangeFactor && target.length !== factor) {
    const message = `the replication factor is ${factor}, and the request does not allow changing it to ${target.length}`
    return new Refusal(ErrorCode.INVALID_REPLICATION_FACTOR, message)
  }
  const removing = ascending(partition.replicas.filter((id) => !target.includes(id)))
  const adding = ascending(target.filter((id) => !partition.replicas.includes(id)))
  return {
    // A reassignment never causes an unclean election.
    election: 'ONLINE',
    replicas: [...target, ...removing],
    ...(adding.length > 0 ? { adding } : {}),
    removing,
  }
}

/** Returns the partition change that cancels a reassignment by restoring the replicas that the partition had before. */
function cancelReassignment(partition: PartitionImage, unclean: boolean): Change | Refusal {
  if (!isReassigning(partition))
    return new Refusal(ErrorCode.NO_REASSIGNMENT_IN_PROGRESS, 'the partition is not being reassigned')
  const invalid = (message: string) => new Refusal(ErrorCode.INVALID_REPLICA_ASSIGNMENT, message)
  const stays = (id: number) => !partition.adding.includes(id)
  const replicas = partition.replicas.filter(stays)
  if (replicas.length === 0) return invalid('all replicas are being added, so none would be left')
  const isr = partition.isr.filter(stays)
  if (isr.length === 0 && !unclean)
    return invalid('none of the former replicas is in sync, and the topic does not allow unclean elections')
  return { replicas, isr, adding: [], removing: [] }
}

/**
 * Returns the running reassignments of the requested topics, or of all topics if the request's topic list is null.
 * Topics that do not exist are left out.
 */
export function listPartitionReassignments(
  image: MetadataImage,
  { topics: wanted }: ListPartitionReassignmentsRequest,
): typeof ListPartitionReassignmentsResponse.Input {
  const asked = wanted?.map(({ name, partitionIndexes }) => ({
    topic: image.topics.byName.get(name),
    partitionIndexes,
  }))
  const all = [...image.topics.byName.values()].map((topic) => ({ topic, partitionIndexes: undefined }))
  const topics = (asked ?? all).flatMap(({ topic, partitionIndexes }) => {
    if (topic === undefined) return []
    const partitions = [...topic.partitions.values()].filter(
      (partition) => isReassigning(partition) && (partitionIndexes?.includes(partition.index) ?? true),
    )
    return partitions.length === 0 ? [] : [{ name: topic.name, partitions: partitions.map(toResponse) }]
  })
  return { throttleTimeMs: 0, errorCode: ErrorCode.NONE, errorMessage: null, topics }
}

const toResponse = ({ index, replicas, adding, removing }: PartitionImage) => ({
  partitionIndex: index,
  replicas: [...replicas],
  addingReplicas: [...adding],
  removingReplicas: [...removing],
})

export const isReassigning = ({ adding, removing }: PartitionImage): boolean => adding.length > 0 || removing.length > 0

const ascending = (ids: readonly number[]): number[] => [...ids].sort((one, other) => one - other)
