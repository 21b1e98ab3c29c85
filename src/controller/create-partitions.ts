import type { CreatePartitionsRequest, CreatePartitionsResponse } from '../../protocol/api/37-create-partitions.ts'
import { ErrorCode } from '../../protocol/errors.ts'
import type { MetadataRecord } from '../../protocol/metadata/index.ts'
import type { MetadataImage, PartitionImage, TopicImage } from '../metadata/image.ts'
import { partitionRecord } from '../metadata/image-records.ts'
import { REMOTE_METADATA_TOPIC } from '../metadata/topic-names.ts'
import { invalidAssignment, newPartition, problemOfAssignment } from './new-partitions.ts'
import { type Decision, type DecisionContext, MAX_RECORDS } from './ports.ts'
import { Refusal } from './refusal.ts'
import { ReplicaRoom } from './replica-room.ts'

type Response = typeof CreatePartitionsResponse.Input
type Wanted = CreatePartitionsRequest['topics'][number]

/** Adds partitions to topics. Each topic succeeds or fails separately, and existing partitions do not change. */
export function createPartitions(
  image: MetadataImage,
  request: CreatePartitionsRequest,
  context: DecisionContext,
): Decision<Response> {
  const records: MetadataRecord[] = []
  const room = new ReplicaRoom(image)
  const results = [...Map.groupBy(request.topics, ({ name }) => name).values()].map((same) => {
    const topic = same[0]!
    const added =
      same.length > 1
        ? new Refusal(ErrorCode.INVALID_REQUEST, 'the request names this topic more than once')
        : addedPartitions(image, topic, context, room)
    if (added instanceof Refusal) return { name: topic.name, errorCode: added.code, errorMessage: added.message }
    const { id } = image.topics.byName.get(topic.name)!
    records.push(...added.map((partition) => partitionRecord(id, partition, image.features.metadataVersion)))
    return { name: topic.name, errorCode: ErrorCode.NONE, errorMessage: null }
  })
  if (records.length > MAX_RECORDS) return refuseAll(request)
  return { records: request.validateOnly ? [] : records, response: { throttleTimeMs: 0, results } }
}

function refuseAll({ topics }: CreatePartitionsRequest): Decision<Response> {
  const errorMessage = `the request adds more than ${MAX_RECORDS} partitions`
  const results = topics.map(({ name }) => ({ name, errorCode: ErrorCode.POLICY_VIOLATION, errorMessage }))
  return { records: [], response: { throttleTimeMs: 0, results } }
}

function addedPartitions(
  image: MetadataImage,
  wanted: Wanted,
  context: DecisionContext,
  room: ReplicaRoom,
): PartitionImage[] | Refusal {
  const topic = image.topics.byName.get(wanted.name)
  if (!topic) return new Refusal(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, 'the topic does not exist')
  const { size } = topic.partitions
  const added = wanted.count - size
  if (added <= 0) {
    // These messages have the same wording as in Apache Kafka, because other programs match on the text.
    const problem =
      added === 0
        ? `Topic already has ${size} partition(s).`
        : `The topic ${topic.name} currently has ${size} partition(s); ${wanted.count} would not be an increase.`
    return new Refusal(ErrorCode.INVALID_PARTITIONS, problem)
  }
  // Apache Kafka allows this, and its brokers then refuse to start.
  if (topic.name === REMOTE_METADATA_TOPIC)
    return new Refusal(
      ErrorCode.INVALID_PARTITIONS,
      'more partitions would make the records in tiered storage unreachable',
    )
  if (added > MAX_RECORDS)
    return new Refusal(
      ErrorCode.POLICY_VIOLATION,
      `the request adds ${added} partitions; at most ${MAX_RECORDS} are allowed`,
    )
  const replicas = replicasOf(image, topic, wanted, added, context, room)
  if (replicas instanceof Refusal) return replicas
  return room.take(topic.name, replicas.flat()) ?? replicas.map((ids, i) => newPartition(image, size + i, ids))
}

function replicasOf(
  image: MetadataImage,
  topic: TopicImage,
  { assignments }: Wanted,
  added: number,
  { random }: DecisionContext,
  room: ReplicaRoom,
): number[][] | Refusal {
  const factor = topic.partitions.get(0)!.replicas.length
  if (assignments === null) {
    const placed = room.place(topic.name, added, factor, random)
    if (!('reason' in placed)) return placed
    return new Refusal(ErrorCode.INVALID_REPLICATION_FACTOR, placed.reason)
  }
  if (assignments.length !== added) {
    return invalidAssignment(`${added} partitions are added, but the request assigns replicas to ${assignments.length}`)
  }
  for (const [i, { brokerIds }] of assignments.entries()) {
    const problem = problemOfAssignment(image, brokerIds, factor)
    if (problem !== undefined) return invalidAssignment(`partition ${topic.partitions.size + i}: ${problem}`)
  }
  return assignments.map(({ brokerIds }) => brokerIds)
}
