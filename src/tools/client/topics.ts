// Functions that create, truncate and delete topics, and add partitions. Each function throws InternalTopicError if the
// change could damage an internal topic.
import { API_KEY } from '../../../protocol/api/index.ts'
import { ErrorCode } from '../../../protocol/errors.ts'
import { ZERO_UUID } from '../../../protocol/wire/uuid.ts'
import { PeerError } from '../../net/peer.ts'
import type { Client, Sender } from './client.ts'
import { areUnsafeConfigs, type GuardOptions, guardInternalTopics } from './internal-topics.ts'
import { checkAll, type Outcome } from './outcomes.ts'
import { byTopicAndPartition, type LedPartition, NO_LEADER, nestedInTopics, partitionText } from './topic-partitions.ts'

/** As a partition count or replication factor, this value tells the broker to use its configured default. */
const BROKER_DEFAULT = -1
/** The special offset that makes DeleteRecords delete everything up to the high watermark. */
export const ALL_RECORDS = -1

type Assignments = readonly (readonly number[])[]

export interface NewTopic {
  readonly name: string
  readonly partitions?: number | undefined
  readonly replicationFactor?: number | undefined
  /**
   * For each partition, the ids of the brokers that are to hold its replicas. This field is an alternative to
   * `partitions` and `replicationFactor`.
   */
  readonly assignments?: Assignments | undefined
  readonly configs?: Readonly<Record<string, string>>
}

export interface TopicOutcome extends Outcome {
  readonly name: string
}

function topicOutcome(result: { name: string | null; errorCode: number; errorMessage?: string | null }): TopicOutcome {
  const { name, errorCode, errorMessage = null } = result
  return { name: name ?? '', about: `Topic ${name}`, errorCode, errorMessage }
}

/**
 * Looks up topics by name. Each result either confirms that the topic exists, or has an error that says why the topic
 * cannot be used.
 * @param create lets the broker create missing topics, provided that auto.create.topics.enable is true
 */
export async function lookUpTopics(
  sender: Sender,
  names: readonly string[],
  { create = false } = {},
): Promise<(TopicOutcome & { readonly partitionCount: number })[]> {
  if (names.length === 0) return []
  const request = { topics: [...new Set(names)].map((name) => ({ name })), allowAutoTopicCreation: create }
  const { topics } = await sender.send(API_KEY.METADATA, request)
  return topics.map((topic) => ({ ...topicOutcome(topic), partitionCount: topic.partitions.length }))
}

/**
 * Creates topics. By default, it refuses to create an internal topic with retention or cleanup configs that could lose
 * data. `options` can override that.
 */
export async function createTopics(
  sender: Sender,
  wanted: readonly NewTopic[],
  options?: GuardOptions,
): Promise<TopicOutcome[]> {
  const unsafe = wanted.flatMap(({ name, configs = {} }) => (areUnsafeConfigs(name, configs) ? name : []))
  guardInternalTopics('create', unsafe, options)
  const topics = wanted.map(({ name, partitions, replicationFactor, assignments = [], configs = {} }) => ({
    name,
    numPartitions: partitions ?? BROKER_DEFAULT,
    replicationFactor: replicationFactor ?? BROKER_DEFAULT,
    assignments: assignments.map((brokerIds, partitionIndex) => ({ partitionIndex, brokerIds })),
    configs: Object.entries(configs).map(([key, value]) => ({ name: key, value })),
  }))
  return (await sender.send(API_KEY.CREATE_TOPICS, { topics, timeoutMs: sender.timeoutMs })).topics.map(topicOutcome)
}

export async function deleteTopics(
  sender: Sender,
  names: readonly string[],
  options?: GuardOptions,
): Promise<TopicOutcome[]> {
  guardInternalTopics('delete', names, options)
  // The topics are listed twice, so that the request works at any version. DeleteTopics uses `topicNames` up to v5.
  // From v6 it uses `topics`, which takes names or topic ids.
  const request = { topicNames: names, topics: names.map((name) => ({ name, topicId: ZERO_UUID })) }
  const { responses } = await sender.send(API_KEY.DELETE_TOPICS, { ...request, timeoutMs: sender.timeoutMs })
  return responses.map(topicOutcome)
}

/**
 * Adds partitions to a topic with a CreatePartitions request.
 *
 * @param count the total number of partitions that the topic is to have
 * @param options its optional `assignments` field lists the brokers that are to hold each new partition
 * @throws ClientError if the topic is a protected internal topic, or if the broker returns an error
 */
export async function addPartitions(
  sender: Sender,
  name: string,
  count: number,
  options?: GuardOptions & { readonly assignments?: Assignments | undefined },
): Promise<void> {
  guardInternalTopics('addPartitions', [name], options)
  const assignments = options?.assignments?.map((brokerIds) => ({ brokerIds })) ?? null
  const request = { topics: [{ name, count, assignments }], timeoutMs: sender.timeoutMs, validateOnly: false }
  checkAll((await sender.send(API_KEY.CREATE_PARTITIONS, request)).results.map(topicOutcome))
}

export interface Truncation extends LedPartition {
  /** The records below this offset are deleted. ALL_RECORDS deletes everything up to the high watermark. */
  readonly offset: number
}

export interface TruncationOutcome extends Outcome {
  readonly topic: string
  readonly partition: number
  /** The new log start offset, or -1 after an error. */
  readonly startOffset: number
}

/** Deletes the oldest records of partitions. The outcomes are sorted by topic and partition. */
export async function deleteRecords(
  client: Client,
  truncations: readonly Truncation[],
  options?: GuardOptions,
): Promise<TruncationOutcome[]> {
  const names = truncations.map(({ topic }) => topic)
  guardInternalTopics('truncate', names, options)
  const byLeader = Map.groupBy(truncations, ({ leaderId }) => leaderId)
  const outcomes = await Promise.all([...byLeader].map(([leaderId, led]) => deleteRecordsAt(client, leaderId, led)))
  return outcomes.flat().sort(byTopicAndPartition)
}

/**
 * Sends DeleteRecords to one leader. If the leader does not answer, its partitions are reported as failed and no error
 * is thrown. The caller can then still report the records that other leaders have deleted.
 */
async function deleteRecordsAt(
  client: Client,
  leaderId: number,
  truncations: readonly Truncation[],
): Promise<TruncationOutcome[]> {
  const failAll = (errorCode: number, errorMessage: string | null) =>
    truncations.map(({ topic, partition }) => truncationOutcome(topic, partition, errorCode, -1, errorMessage))
  if (leaderId === NO_LEADER) return failAll(ErrorCode.LEADER_NOT_AVAILABLE, null)
  const topics = nestedInTopics(truncations, ({ partition, offset }) => ({ partitionIndex: partition, offset }))
  try {
    const leader = await client.broker(leaderId)
    const response = await leader.send(API_KEY.DELETE_RECORDS, { topics, timeoutMs: client.timeoutMs })
    return response.topics.flatMap(({ name, partitions }) =>
      partitions.map(({ partitionIndex, errorCode, lowWatermark }) => {
        const hint = errorCode === ErrorCode.POLICY_VIOLATION ? 'Its cleanup.policy must include delete.' : null
        return truncationOutcome(name, partitionIndex, errorCode, lowWatermark, hint)
      }),
    )
  } catch (error) {
    if (!(error instanceof PeerError)) throw error
    return failAll(ErrorCode.NETWORK_EXCEPTION, error.message)
  }
}

function truncationOutcome(
  topic: string,
  partition: number,
  errorCode: number,
  startOffset: number,
  errorMessage: string | null,
): TruncationOutcome {
  return { topic, partition, about: partitionText({ topic, partition }), errorCode, errorMessage, startOffset }
}
