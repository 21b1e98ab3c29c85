import type { CreateTopicsRequest, CreateTopicsResponse } from '../../protocol/api/19-create-topics.ts'
import { ErrorCode } from '../../protocol/errors.ts'
import type { MetadataRecord } from '../../protocol/metadata/index.ts'
import { randomUuid } from '../base/random.ts'
import {
  type MetadataImage,
  type PartitionImage,
  PersistentConfigsImage,
  RESOURCE,
  resourceKey,
} from '../metadata/image.ts'
import { partitionRecord } from '../metadata/image-records.ts'
import type { PersistentMap } from '../metadata/persistent-map.ts'
import { record } from '../metadata/record.ts'
import { RESTORED_AS } from '../metadata/tiered-topics.ts'
import { collidingTopic, METADATA_TOPIC, problemOfTopicName, topicInOtherCase } from '../metadata/topic-names.ts'
import { automaticPartitions, manualPartitions } from './new-partitions.ts'
import { type Decision, type DecisionContext, MAX_RECORDS } from './ports.ts'
import { Refusal } from './refusal.ts'
import { ReplicaRoom } from './replica-room.ts'
import { configRecords } from './topic-configs.ts'

type Response = typeof CreateTopicsResponse.Input
type Result = Response['topics'][number]
type NewTopic = CreateTopicsRequest['topics'][number]

const RESERVED_IDS = 'A'.repeat(20)

/**
 * Creates topics. Each topic is created atomically, and the failure of one does not affect the others. With
 * `validateOnly`, the response is the same but nothing is written.
 */
export function createTopics(
  image: MetadataImage,
  request: CreateTopicsRequest,
  context: DecisionContext,
): Decision<Response> {
  const partitions = request.topics.reduce((sum, topic) => sum + wantedPartitions(topic, context), 0)
  if (partitions > MAX_RECORDS) return refuseAll(request, `the request creates ${partitions} partitions`)
  const records: MetadataRecord[] = []
  const created = new Map<string, string>()
  const room = new ReplicaRoom(image)
  const results = uniqueTopics(request).map(({ topic, twice }): Result => {
    const checked = twice
      ? new Refusal(ErrorCode.INVALID_REQUEST, 'the request names this topic more than once')
      : (caseCollision(created, topic.name, context) ?? createTopic(image, topic, context, room))
    if (checked instanceof Refusal) {
      return { name: topic.name, errorCode: checked.code, errorMessage: checked.message, configs: [] }
    }
    records.push(...checked.records)
    created.set(topic.name.toLowerCase(), topic.name)
    return checked.response
  })
  if (records.length > MAX_RECORDS) return refuseAll(request, `the request needs ${records.length} metadata records`)
  return { records: request.validateOnly ? [] : records, response: { throttleTimeMs: 0, topics: results } }
}

function wantedPartitions({ assignments, numPartitions }: NewTopic, { config }: DecisionContext): number {
  if (assignments.length > 0) return assignments.length
  return numPartitions === -1 ? config['num.partitions'] : Math.max(0, numPartitions)
}

function refuseAll(request: CreateTopicsRequest, what: string): Decision<Response> {
  const errorMessage = `${what}; at most ${MAX_RECORDS} are allowed`
  const errorCode = ErrorCode.POLICY_VIOLATION
  const topics = request.topics.map(({ name }) => ({ name, errorCode, errorMessage, configs: [] }))
  return { records: [], response: { throttleTimeMs: 0, topics } }
}

/** Returns each topic name once. Names that the request repeats come last, as in Apache Kafka. */
function uniqueTopics({ topics }: CreateTopicsRequest): { topic: NewTopic; twice: boolean }[] {
  const byName = new Map<string, { topic: NewTopic; twice: boolean }>()
  for (const topic of topics) byName.set(topic.name, { topic, twice: byName.has(topic.name) })
  return [...byName.values()].sort((one, other) => Number(one.twice) - Number(other.twice))
}

/**
 * On a case-insensitive disk, refuses a topic name such as `Orders` if the same request has already created `orders`.
 *
 * @param created the names that the request has created so far, by their lower-case form
 */
function caseCollision(
  created: ReadonlyMap<string, string>,
  name: string,
  { access, ignoresCase }: DecisionContext,
): Refusal | undefined {
  const twin = ignoresCase ? created.get(name.toLowerCase()) : undefined
  // Report a name collision only if the client may create the topic. Otherwise the client should get an authorization
  // error, which a later check returns.
  if (twin === undefined || !access.mayCreate(name)) return undefined
  const message = `topic name ${name} collides with the topic ${twin} in this request: the disk of the broker ignores case`
  return new Refusal(ErrorCode.INVALID_TOPIC_EXCEPTION, message)
}

function createTopic(
  image: MetadataImage,
  topic: NewTopic,
  context: DecisionContext,
  room: ReplicaRoom,
): Decision<Result> | Refusal {
  const overrides = checkedOverrides(topic)
  const problem = problemOfName(image, topic.name, context)
  if (problem) return problem
  if (overrides instanceof Refusal) return overrides
  const identity = takeIdentity(image, overrides, context)
  if (identity instanceof Refusal) return identity
  const wrong =
    overrides.size > 0
      ? (context.rules.check(RESOURCE.TOPIC, overrides) ?? context.rules.checkTiering(image, topic.name, overrides))
      : undefined
  if (wrong !== undefined) return new Refusal(ErrorCode.INVALID_CONFIG, wrong)
  const partitions =
    topic.assignments.length > 0 ? manualPartitions(image, topic) : automaticPartitions(image, topic, context, room)
  if (partitions instanceof Refusal) return partitions
  const full = room.take(
    topic.name,
    partitions.flatMap(({ replicas }) => replicas),
  )
  if (full) return full
  const { topicId, leaderEpoch } = identity ?? { topicId: randomUuid(context.random), leaderEpoch: 0 }
  const level = image.features.metadataVersion
  return {
    records: [
      record('TopicRecord', 0, { name: topic.name, topicId }),
      ...configRecords(image, RESOURCE.TOPIC, topic.name, overrides),
      ...partitions.map((partition) => partitionRecord(topicId, { ...partition, leaderEpoch }, level)),
    ],
    response: succeeded(image, topic.name, topicId, partitions, overrides, context),
  }
}

/** Removes the former identity of a restored topic from its configs. From other clients, it is an unknown config. */
function takeIdentity(image: MetadataImage, overrides: Map<string, string>, { access }: DecisionContext) {
  const [, topicId, epoch] = /^([\w-]{21}[AQgw]):(\d{1,9})$/.exec(overrides.get(RESTORED_AS) ?? '') ?? []
  if (topicId === undefined || topicId.startsWith(RESERVED_IDS) || !access.mayRestore?.()) return undefined
  overrides.delete(RESTORED_AS)
  if (!image.topics.byId.has(topicId)) return { topicId, leaderEpoch: Number(epoch) }
  return new Refusal(ErrorCode.INVALID_REQUEST, `another topic has the id ${topicId}`)
}

function problemOfName(
  image: MetadataImage,
  name: string,
  { access, ignoresCase }: DecisionContext,
): Refusal | undefined {
  if (name === METADATA_TOPIC) return new Refusal(ErrorCode.INVALID_REQUEST, `${name} cannot be created`)
  if (!access.mayCreate(name)) return new Refusal(ErrorCode.TOPIC_AUTHORIZATION_FAILED, `not allowed to create ${name}`)
  if (image.topics.byName.has(name))
    return new Refusal(ErrorCode.TOPIC_ALREADY_EXISTS, `Topic '${name}' already exists.`)
  const illegal = problemOfTopicName(name)
  if (illegal !== undefined) return new Refusal(ErrorCode.INVALID_TOPIC_EXCEPTION, illegal)
  const twin = ignoresCase ? topicInOtherCase(image, name) : undefined
  if (twin !== undefined) {
    const message = `topic name ${name} collides with the existing topic ${twin}: the disk of the broker ignores case`
    return new Refusal(ErrorCode.INVALID_TOPIC_EXCEPTION, message)
  }
  const other = collidingTopic(image, name)
  if (other === undefined) return undefined
  return new Refusal(ErrorCode.INVALID_TOPIC_EXCEPTION, `topic name ${name} collides with the existing topic ${other}`)
}

function checkedOverrides({ configs }: NewTopic): Map<string, string> | Refusal {
  const overrides = new Map<string, string>()
  for (const { name, value } of configs) {
    if (value === null) return new Refusal(ErrorCode.INVALID_CONFIG, `config ${name} has no value`)
    overrides.set(name, value)
  }
  return overrides
}

/**
 * Returns the response entry for a topic that was created. The entry includes the partition count, replication factor
 * and configs only if the client may describe the topic's configs (KIP-525).
 */
function succeeded(
  image: MetadataImage,
  name: string,
  topicId: string,
  partitions: readonly PartitionImage[],
  overrides: ReadonlyMap<string, string>,
  { access, rules }: DecisionContext,
): Result {
  const result = { name, topicId, errorCode: ErrorCode.NONE, errorMessage: null }
  if (!access.mayDescribeConfigs(name)) {
    return { ...result, topicConfigErrorCode: ErrorCode.TOPIC_AUTHORIZATION_FAILED, configs: [] }
  }
  const resources = image.configs.resources as PersistentMap<ReadonlyMap<string, string>>
  const configs = new PersistentConfigsImage(resources.with(resourceKey(RESOURCE.TOPIC, name), overrides))
  return {
    ...result,
    numPartitions: partitions.length,
    replicationFactor: partitions[0]!.replicas.length,
    configs: [...rules.describeTopic({ ...image, configs }, name)]
      .sort((one, other) => (one.name < other.name ? -1 : 1))
      .map(({ name, value, readOnly, source, sensitive }) => ({
        name,
        value: sensitive ? null : value,
        readOnly,
        configSource: source,
        isSensitive: sensitive,
      })),
  }
}
