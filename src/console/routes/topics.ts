import { API_KEY } from '../../../protocol/api/index.ts'
import { ErrorCode } from '../../../protocol/errors.ts'
import { groupBy } from '../../base/group-by.ts'
import { check, type TopicMetadata } from '../../client/client.ts'
import { OFFSET_OF } from '../../client/offsets.ts'
import { ledPartitions, NO_LEADER, nestedInTopics, partitionKey, partitionText } from '../../client/topic-partitions.ts'
import { HttpError } from '../../http/routes.ts'
import { Config, Done, Topic, TopicSummary } from '../answers.ts'
import { byName, type Call, endpoint, optional, required } from '../endpoint.ts'
import { isInternal } from '../internal-topics.ts'
import { HEALTH_ORDER, judgeHealth, knownOffsets, logEnds, replicaSizes } from '../partitions.ts'
import { list } from '../shape.ts'
import { sum } from '../sum.ts'

const TOPIC_RESOURCE = 2
const TOPIC_CONFIG_SOURCE = 1
const OPERATION = { SET: 0, DELETE: 1 } as const
const BROKER_DEFAULT = -1
/** DeleteRecords takes this offset as the high watermark. */
const ALL_RECORDS = -1

/** Returns the topic of the path. @throws ClientError if it does not exist */
export const topicOf = async ({ client, topic }: Pick<Call, 'client' | 'topic'>): Promise<TopicMetadata> =>
  (await client.topics([topic]))[0]!

/** Like `topicOf`, for a change. */
export async function ownTopic(call: Pick<Call, 'client' | 'topic'>): Promise<TopicMetadata> {
  const topic = await topicOf(call)
  if (isInternal(topic))
    throw new HttpError(400, `${topic.name} is an internal topic, which the console does not change.`)
  return topic
}

async function rangesOf({ client }: Call, topics: readonly TopicMetadata[]) {
  const partitions = ledPartitions(topics)
  const { offsets: starts } = await knownOffsets(client, partitions, OFFSET_OF.EARLIEST)
  const { offsets: ends } = await knownOffsets(client, partitions, OFFSET_OF.LATEST)
  return { partitions, starts, ends }
}

async function summaries(call: Call): Promise<TopicSummary[]> {
  const topics = (await call.client.topics(null)).sort((one, other) => byName(one.name, other.name))
  const { starts, ends } = await rangesOf(call, topics)
  const sizes = await replicaSizes(call.client, null)
  const { healthOf } = await judgeHealth(call, topics)
  return topics.map((topic) => {
    const { name, partitions } = topic
    const keys = partitions.map(({ partitionIndex: partition }) => partitionKey({ topic: name, partition }))
    const healths = partitions.map((partition) => healthOf(name, partition))
    const [start, end] = [starts, ends].map((offsets) => sum(keys.map((key) => offsets.get(key))))
    return {
      name,
      isInternal: isInternal(topic),
      partitions: partitions.length,
      replicationFactor: partitions[0]?.replicaNodes.length ?? 0,
      health: HEALTH_ORDER.find((health) => healths.includes(health)) ?? 'healthy',
      records: start == null || end == null ? null : end - start,
      bytes: sum(partitions.map(({ leaderId }, at) => sizes.get(leaderId)?.get(keys[at]!))),
    }
  })
}

async function details(call: Call): Promise<Topic> {
  const topic = await topicOf(call)
  const { name } = topic
  const { partitions: led, starts, ends } = await rangesOf(call, [topic])
  // After the high watermarks, which a log end is never below.
  const [replicaEnds, sizes] = await Promise.all([logEnds(call.client, topic), replicaSizes(call.client, led)])
  const { healthOf, minIsrOf } = await judgeHealth(call, [topic])
  const partitions = topic.partitions.map((each) => {
    const { partitionIndex: partition, leaderId, replicaNodes, isrNodes } = each
    const key = partitionKey({ topic: name, partition })
    return {
      partition,
      health: healthOf(name, each),
      leader: leaderId === NO_LEADER ? null : leaderId,
      logStart: starts.get(key) ?? null,
      highWatermark: ends.get(key) ?? null,
      replicas: replicaNodes.map((nodeId) => ({
        nodeId,
        isInSync: isrNodes.includes(nodeId),
        logEnd: replicaEnds.get(nodeId)?.get(key) ?? null,
        bytes: sizes.get(nodeId)?.get(key) ?? null,
      })),
    }
  })
  partitions.sort((one, other) => one.partition - other.partition)
  return { name, isInternal: isInternal(topic), minIsr: minIsrOf(name), partitions }
}

async function empty(call: Call): Promise<object> {
  const { client, topic } = call
  for (const [leaderId, led] of groupBy(ledPartitions([await ownTopic(call)]), ({ leaderId }) => leaderId)) {
    const { topics } = await (await client.broker(leaderId)).send(API_KEY.DELETE_RECORDS, {
      topics: nestedInTopics(led, ({ partition }) => ({ partitionIndex: partition, offset: ALL_RECORDS })),
      timeoutMs: client.timeoutMs,
    })
    for (const { partitionIndex: partition, errorCode } of topics[0]?.partitions ?? []) {
      const hint = errorCode === ErrorCode.POLICY_VIOLATION ? 'Its cleanup.policy must include delete.' : null
      check(errorCode, partitionText({ topic, partition }), hint)
    }
  }
  return {}
}

/** Waits until the bootstrap server has learnt of a new topic from the controller, so that its page opens. */
async function untilKnown(call: Pick<Call, 'client' | 'topic'>): Promise<void> {
  for (let tries = 0; tries < 20 && !(await topicOf(call).catch(() => false)); tries++) await call.client.pause(50)
}

/** @throws HttpError */
function atMost(most: number, name: string, value: number | undefined): number {
  if (value !== undefined && value > most) throw new HttpError(400, `${name} must be at most ${most}.`)
  return value ?? BROKER_DEFAULT
}

export const TOPICS = [
  endpoint({
    method: 'GET',
    path: '/api/topics',
    doc: 'Lists the topics.',
    readsAll: true,
    returns: list(TopicSummary),
    run: summaries,
  }),
  endpoint({
    method: 'POST',
    path: '/api/topics',
    doc: 'Creates a topic.',
    fields: {
      name: required('string', 'Name of the topic.'),
      partitions: optional('integer', 'Default: num.partitions of the broker.'),
      replicationFactor: optional('integer', 'Default: default.replication.factor of the broker.'),
      configs: optional('object', 'Values by key.'),
    },
    returns: Done,
    run: async ({ client }, { name, partitions, replicationFactor, configs = {} }) => {
      const topic = {
        name,
        numPartitions: atMost(2 ** 31 - 1, 'partitions', partitions),
        replicationFactor: atMost(2 ** 15 - 1, 'replicationFactor', replicationFactor),
        assignments: [],
        configs: Object.entries(configs).map(([key, value]) => ({ name: key, value: String(value) })),
      }
      const { topics } = await client.send(API_KEY.CREATE_TOPICS, { topics: [topic], timeoutMs: client.timeoutMs })
      for (const { errorCode, errorMessage } of topics) check(errorCode, `Topic ${name}`, errorMessage)
      await untilKnown({ client, topic: name })
      return {}
    },
  }),
  endpoint({
    method: 'GET',
    path: '/api/topics/{topic}',
    doc: 'Returns the partitions of a topic with their replicas, offsets and sizes.',
    returns: Topic,
    run: details,
  }),
  endpoint({
    method: 'DELETE',
    path: '/api/topics/{topic}',
    doc: 'Deletes a topic.',
    returns: Done,
    run: async (call) => {
      const { client } = call
      const { name } = await ownTopic(call)
      const request = { topicNames: [name], timeoutMs: client.timeoutMs }
      const { responses } = await client.send(API_KEY.DELETE_TOPICS, request, { version: 5 })
      for (const { errorCode, errorMessage } of responses) check(errorCode, `Topic ${name}`, errorMessage)
      return {}
    },
  }),
  endpoint({
    method: 'DELETE',
    path: '/api/topics/{topic}/records',
    doc: 'Deletes all records of a topic.',
    returns: Done,
    run: empty,
  }),
  endpoint({
    method: 'POST',
    path: '/api/topics/{topic}/partitions',
    doc: 'Adds partitions to a topic.',
    fields: { count: required('integer', 'New number of partitions.') },
    returns: Done,
    run: async (call, { count }) => {
      const { client } = call
      const { name } = await ownTopic(call)
      const topics = [{ name, count: atMost(2 ** 31 - 1, 'count', count), assignments: null }]
      const request = { topics, timeoutMs: client.timeoutMs, validateOnly: false }
      const { results } = await client.send(API_KEY.CREATE_PARTITIONS, request)
      for (const { errorCode, errorMessage } of results) check(errorCode, `Topic ${name}`, errorMessage)
      return {}
    },
  }),
  endpoint({
    method: 'GET',
    path: '/api/topics/{topic}/configs',
    doc: 'Returns the configuration of a topic, its own values first.',
    returns: list(Config),
    run: async ({ client, topic }) => {
      const resources = [{ resourceType: TOPIC_RESOURCE, resourceName: topic, configurationKeys: null }]
      const { results } = await client.send(API_KEY.DESCRIBE_CONFIGS, { resources, includeDocumentation: true })
      const { errorCode, errorMessage, configs } = results[0]!
      check(errorCode, `Topic ${topic}`, errorMessage)
      return configs
        .map(({ name, value, configSource, documentation: doc }) => {
          return { name, value, isOwn: configSource === TOPIC_CONFIG_SOURCE, doc }
        })
        .sort((one, other) => Number(other.isOwn) - Number(one.isOwn) || byName(one.name, other.name))
    },
  }),
  endpoint({
    method: 'POST',
    path: '/api/topics/{topic}/configs',
    doc: 'Sets one key of the configuration of a topic.',
    fields: { name: required('string', 'The key.'), value: optional('string', 'Default: the value of the broker.') },
    returns: Done,
    run: async ({ client, topic }, { name, value = null }) => {
      const configs = [{ name, value, configOperation: value === null ? OPERATION.DELETE : OPERATION.SET }]
      const resources = [{ resourceType: TOPIC_RESOURCE, resourceName: topic, configs }]
      const { responses } = await client.send(API_KEY.INCREMENTAL_ALTER_CONFIGS, { resources, validateOnly: false })
      for (const { errorCode, errorMessage } of responses) check(errorCode, `Topic ${topic}`, errorMessage)
      return {}
    },
  }),
]
