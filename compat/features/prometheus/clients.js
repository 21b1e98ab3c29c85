// The applications of the scenarios, on kafkajs.
import { setTimeout as sleep } from 'node:timers/promises'
import { Kafka, logLevel } from 'kafkajs'
import { eventually } from '../../lib/runner.js'
import { clientAddress, IDS, saslAddress } from './cluster.js'

const kafka = new Kafka({ brokers: IDS.map(clientAddress), logLevel: logLevel.NOTHING, connectionTimeout: 10_000 })
export const admin = kafka.admin()
/** One for each topic, because a producer of kafkajs fails for good once any topic that it has used is deleted. */
const producers = new Map()

/** Creates a topic with one partition for each list of replicas. */
export async function createTopic(topic, assignment, config = {}) {
  const replicaAssignment = assignment.map((replicas, partition) => ({ partition, replicas }))
  const configEntries = Object.entries(config).map(([name, value]) => ({ name, value }))
  await admin.createTopics({
    topics: [{ topic, replicaAssignment, configEntries }],
    waitForLeaders: false,
    timeout: 30_000,
  })
  await eventually(`${topic} has leaders`, () => admin.fetchTopicOffsets(topic))
}

export const deleteTopics = (...topics) => admin.deleteTopics({ topics, timeout: 30_000 })

export async function writeOnce(topic, count, value = 'record') {
  if (!producers.has(topic)) producers.set(topic, kafka.producer({ allowAutoTopicCreation: false }))
  await producers.get(topic).connect()
  return producers.get(topic).send({ topic, messages: Array.from({ length: count }, () => ({ value })) })
}

/** kafkajs gives up at a broker that does not know a new topic yet. */
export const write = (topic, count) => eventually(`a write to ${topic}`, () => writeOnce(topic, count))

/** Resolves with a member of the group. Without `commits` it reads, but never moves the group's offsets. */
export async function consume(groupId, topic, { commits = true } = {}) {
  const consumer = kafka.consumer({ groupId, maxWaitTimeInMs: 200 })
  await eventually(`${topic} is known`, () => consumer.subscribe({ topic, fromBeginning: true }).then(() => true))
  await consumer.run({ autoCommit: commits, eachMessage: async () => {} })
  return consumer
}

/** Commits offsets for the first partitions of a topic. */
export async function commit(groupId, topic, offsets) {
  const consumer = await consume(groupId, topic, { commits: false })
  await consumer.commitOffsets(offsets.map((offset, partition) => ({ topic, partition, offset: String(offset) })))
  await consumer.disconnect()
}

export function logInAsStranger() {
  const sasl = { mechanism: 'scram-sha-256', username: 'stranger', password: 'wrong' }
  const stranger = new Kafka({
    brokers: [saslAddress(1)],
    sasl,
    logLevel: logLevel.NOTHING,
    retry: { retries: 0 },
  }).admin()
  return stranger.connect().finally(() => stranger.disconnect())
}

/** Repeats a step, whether or not it fails, until the returned function is called. */
export function repeat(step, pauseMs = 200) {
  let isOver = false
  const loop = (async () => {
    while (!isOver) await Promise.allSettled([step(), sleep(pauseMs)])
  })()
  return () => {
    isOver = true
    return loop
  }
}
