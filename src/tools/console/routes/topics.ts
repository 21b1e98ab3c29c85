import { optional, required } from '../../../http/fields.ts'
import { HttpError } from '../../../http/routes.ts'
import { list } from '../../../http/shape.ts'
import type { TopicMetadata } from '../../client/client.ts'
import { alterConfigs, topicResource } from '../../client/configs.ts'
import { guardInternalTopics, isInternal } from '../../client/internal-topics.ts'
import { OFFSET_OF } from '../../client/offsets.ts'
import { checkAll } from '../../client/outcomes.ts'
import { logEnds, replicaSizes, storedParts } from '../../client/replicas.ts'
import { ledPartitions, NO_LEADER, partitionKey } from '../../client/topic-partitions.ts'
import { ALL_RECORDS, addPartitions, createTopics, deleteRecords, deleteTopics } from '../../client/topics.ts'
import { Config, Done, Emptied, Topic, TopicSummary, TopicUse } from '../answers.ts'
import { shownConfigs } from '../configs.ts'
import { byName, type Call, endpoint } from '../endpoint.ts'
import { checkShown, shownField, TOPIC_ID, topicOf } from '../outdated.ts'
import { HEALTH_ORDER, judgeHealth, knownOffsets, withoutDeadBrokers } from '../partitions.ts'
import { unpacked } from '../records/cursor.ts'
import { sum } from '../sum.ts'
import { topicUses } from '../topic-use.ts'

async function rangesOf({ client }: Call, topics: readonly TopicMetadata[]) {
  const partitions = ledPartitions(topics)
  const { offsets: starts } = await knownOffsets(client, partitions, OFFSET_OF.EARLIEST)
  const { offsets: ends } = await knownOffsets(client, partitions, OFFSET_OF.LATEST)
  return { partitions, starts, ends }
}

async function summaries(call: Call): Promise<TopicSummary[]> {
  const topics = await withoutDeadBrokers(call.client, await call.client.topics(null))
  topics.sort((one, other) => byName(one.name, other.name))
  const { starts, ends } = await rangesOf(call, topics)
  const [sizes, remote] = await Promise.all([replicaSizes(call.client, null), storedParts(call.client)])
  const { healthOf } = await judgeHealth(call, topics)
  return topics.map((topic) => {
    const { name, partitions } = topic
    const keys = partitions.map(({ partitionIndex: partition }) => partitionKey({ topic: name, partition }))
    const stored = partitions.map(({ leaderId }, at) => remote.get(leaderId)?.get(keys[at]!))
    const healths = partitions.map((partition) => healthOf(name, partition))
    const [start, end] = [starts, ends].map((offsets) => sum(keys.map((key) => offsets.get(key))))
    return {
      name,
      id: topic.topicId,
      isInternal: isInternal(topic),
      partitions: partitions.length,
      replicationFactor: partitions[0]?.replicaNodes.length ?? 0,
      health: HEALTH_ORDER.find((health) => healths.includes(health)) ?? 'healthy',
      written: end ?? null,
      records: start == null || end == null ? null : end - start,
      bytes: sum(partitions.map(({ leaderId }, at) => sizes.get(leaderId)?.get(keys[at]!))),
      remoteBytes: sum(stored.map((one) => one?.bytes)),
      unstoredMs: stored.includes(undefined) ? null : Math.max(0, ...stored.map((one) => one!.unstoredMs)),
    }
  })
}

async function details(call: Call): Promise<Topic> {
  const reported = await topicOf(call)
  const topic = (await withoutDeadBrokers(call.client, [reported]))[0]!
  const { name } = topic
  const { partitions: led, starts, ends } = await rangesOf(call, [topic])
  // Log end offsets are read after the high watermarks, so that a log end never appears to be below its high watermark.
  const [replicaEnds, sizes, remote] = await Promise.all([
    logEnds(call.client, [topic]),
    replicaSizes(call.client, led),
    storedParts(call.client),
  ])
  const { healthOf, minIsrOf } = await judgeHealth(call, [topic])
  const partitions = topic.partitions.map((each, at) => {
    const { partitionIndex: partition, leaderId, replicaNodes, isrNodes } = each
    const key = partitionKey({ topic: name, partition })
    return {
      partition,
      health: healthOf(name, each),
      leader: leaderId === NO_LEADER ? null : leaderId,
      deadInIsr: reported.partitions[at]!.isrNodes.filter((id) => !isrNodes.includes(id)),
      logStart: starts.get(key) ?? null,
      highWatermark: ends.get(key) ?? null,
      remoteBytes: remote.get(leaderId)?.get(key)?.bytes ?? null,
      unstoredMs: remote.get(leaderId)?.get(key)?.unstoredMs ?? null,
      replicas: replicaNodes.map((nodeId) => ({
        nodeId,
        isInSync: isrNodes.includes(nodeId),
        logEnd: replicaEnds.get(nodeId)?.get(key) ?? null,
        bytes: sizes.get(nodeId)?.get(key) ?? null,
      })),
    }
  })
  partitions.sort((one, other) => one.partition - other.partition)
  return { name, id: topic.topicId, isInternal: isInternal(topic), minIsr: minIsrOf(name), partitions }
}

/** Deletes the records below `ends`, or all. A busy topic never stays as it was shown, so later records are no conflict. */
async function empty(call: Call, ends: string | undefined): Promise<Emptied> {
  const partitions = ledPartitions([await topicOf(call)])
  const rows = ends === undefined ? undefined : unpacked('ends', ends, 2, partitions.length + 1)
  const shown = rows && new Map(rows.map(([partition, offset]) => [partition!, offset!]))
  const truncations = partitions.map((one) => {
    const offset = shown?.get(one.partition)
    checkShown(shown && true, offset !== undefined, `The end of partition ${one.partition} was not known.`)
    return { ...one, offset: offset ?? ALL_RECORDS }
  })
  checkAll(await deleteRecords(call.client, truncations))
  if (shown === undefined) return { kept: 0 }
  const { offsets } = await knownOffsets(call.client, partitions, OFFSET_OF.LATEST)
  return { kept: sum(truncations.map((one) => (offsets.get(partitionKey(one)) ?? one.offset) - one.offset))! }
}

/**
 * Waits until a newly created topic appears in the bootstrap server's metadata, so that the browser can open the
 * topic's page without an error.
 */
async function untilKnown(call: Pick<Call, 'client' | 'topic'>): Promise<void> {
  for (let tries = 0; tries < 20 && !(await topicOf(call).catch(() => false)); tries++) await call.client.pause(50)
}

/** Returns `value` unchanged, or throws an HttpError with status 400 if `value` exceeds the upper limit `most`. */
function atMost<Value extends number | undefined>(most: number, name: string, value: Value): Value {
  if (value !== undefined && value > most) throw new HttpError(400, `${name} must be at most ${most}.`)
  return value
}

const ENDS = 'The end of each partition, such as 0:42,1:7. Later records stay.'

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
    method: 'GET',
    path: '/api/topic-uses',
    doc: 'Lists the last write, the retention and the cleanup policy of each topic.',
    readsAll: true,
    returns: list(TopicUse),
    run: ({ client }) => topicUses(client),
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
        partitions: atMost(2 ** 31 - 1, 'partitions', partitions),
        replicationFactor: atMost(2 ** 15 - 1, 'replicationFactor', replicationFactor),
        configs: Object.fromEntries(Object.entries(configs).map(([key, value]) => [key, String(value)])),
      }
      checkAll(await createTopics(client, [topic]))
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
    fields: TOPIC_ID,
    returns: Done,
    run: async ({ client, topic }, { topicId }) => {
      if (topicId !== undefined) await topicOf({ client, topic, topicId })
      checkAll(await deleteTopics(client, [topic]))
      return {}
    },
  }),
  endpoint({
    method: 'DELETE',
    path: '/api/topics/{topic}/records',
    doc: 'Deletes all records of a topic.',
    fields: {
      ...TOPIC_ID,
      ends: optional('string', ENDS),
    },
    returns: Emptied,
    run: (call, { ends }) => empty(call, ends),
  }),
  endpoint({
    method: 'POST',
    path: '/api/topics/{topic}/truncation',
    doc: 'Does the same for more partitions than fit into a URL.',
    fields: { ...TOPIC_ID, ends: required('string', ENDS) },
    returns: Emptied,
    run: (call, { ends }) => empty(call, ends),
  }),
  endpoint({
    method: 'POST',
    path: '/api/topics/{topic}/partitions',
    doc: 'Adds partitions to a topic.',
    fields: {
      count: required('integer', 'New number of partitions.'),
      ...TOPIC_ID,
      was: shownField('integer', 'The number of partitions before.'),
    },
    returns: Done,
    run: async (call, { count, was }) => {
      const { client, topic } = call
      const { length } = (await topicOf(call)).partitions
      checkShown(was, length, `Topic ${topic} has ${length} partitions by now.`)
      await addPartitions(client, topic, atMost(2 ** 31 - 1, 'count', count))
      return {}
    },
  }),
  endpoint({
    method: 'GET',
    path: '/api/topics/{topic}/configs',
    doc: 'Returns the configuration of a topic. Overrides are listed before defaults.',
    returns: list(Config),
    run: ({ client, topic }) => shownConfigs(client, topicResource(topic)),
  }),
  endpoint({
    method: 'POST',
    path: '/api/topics/{topic}/configs',
    doc: 'Sets one key of the configuration of a topic.',
    fields: {
      name: required('string', 'The key.'),
      value: optional('string', 'Default: the value of the broker.'),
      ...TOPIC_ID,
      was: shownField('string', 'The value before; empty for null.'),
    },
    returns: Done,
    run: async ({ client, topic }, { name, value = null, topicId, was }) => {
      // The console refuses every config change to an internal topic. The command-line tool is less strict, and allows
      // changes to some of these configs.
      guardInternalTopics('configure', [topic])
      if (topicId !== undefined) await topicOf({ client, topic, topicId })
      if (was !== undefined) {
        const now = (await shownConfigs(client, topicResource(topic))).find((one) => one.name === name)?.value ?? ''
        checkShown(was, now, `${name} of ${topic} has been changed to ${now || 'nothing'}.`)
      }
      checkAll(await alterConfigs(client, [{ ...topicResource(topic), configs: [{ name, value }] }]))
      return {}
    },
  }),
]
