// Uses kafkajs to implement the client operations that ../../lib/node-scenarios.js needs.
import assert from 'node:assert/strict'
import { connect, consume, TYPES, withAdmin } from './client.js'

export { codecs, lz4Missing as missing } from './client.js'

export function createTopic(bootstrap, topic, numPartitions = 1, config = {}) {
  const configEntries = Object.entries(config).map(([name, value]) => ({ name, value }))
  return withAdmin(bootstrap, (admin) => admin.createTopics({ topics: [{ topic, numPartitions, configEntries }] }))
}

export const endOffset = (bootstrap, topic) =>
  withAdmin(bootstrap, async (admin) => Number((await admin.fetchTopicOffsets(topic))[0].high))

export const offsetAt = (bootstrap, topic, timestamp) =>
  withAdmin(bootstrap, async (admin) => Number((await admin.fetchTopicOffsetsByTimestamp(topic, timestamp))[0].offset))

export async function committed(bootstrap, groupId, topic) {
  const [{ partitions }] = await withAdmin(bootstrap, (admin) => admin.fetchOffsets({ groupId, topics: [topic] }))
  return partitions.sort((one, other) => one.partition - other.partition).map(({ offset }) => Number(offset))
}

export const errorNames = (error) => [error.type]

export async function producer(bootstrap, { idempotent = false, retries, autoCreate = false } = {}) {
  const kafka = connect(bootstrap, retries === undefined ? {} : { retry: { retries } })
  const own = kafka.producer({ idempotent, maxInFlightRequests: 5, allowAutoTopicCreation: autoCreate })
  await own.connect()
  return {
    async send({ topic, messages, codec = 'none', acks = -1 }) {
      const answers = await own.send({ topic, messages, acks, compression: TYPES[codec] })
      return answers.map(({ baseOffset }) => Number(baseOffset))
    },
    close: () => own.disconnect(),
  }
}

export async function read({ fromEnd, ...options }) {
  const received = await consume({ ...options, fromBeginning: !fromEnd })
  return received.map((each) => ({ ...each, offset: Number(each.offset), timestamp: Number(each.timestamp) }))
}

/** Starts a group member. `assigned()` returns its current partitions; messages go to `sink`. */
export async function member(bootstrap, groupId, topic, sink) {
  const consumer = connect(bootstrap).consumer({
    groupId,
    maxWaitTimeInMs: 100,
    heartbeatInterval: 200,
    sessionTimeout: 10_000,
    rebalanceTimeout: 10_000,
    allowAutoTopicCreation: false,
  })
  let assigned = []
  const state = { assigned: () => assigned, leave: () => consumer.disconnect() }
  consumer.on(consumer.events.GROUP_JOIN, ({ payload }) => {
    assigned = payload.memberAssignment[topic] ?? []
    state.isLeader = payload.isLeader
    state.memberId = payload.memberId
  })
  consumer.on(consumer.events.REBALANCING, () => {
    assigned = []
  })
  await consumer.connect()
  await consumer.subscribe({ topic, fromBeginning: true })
  await consumer.run({
    autoCommitInterval: 100,
    eachMessage: async ({ partition, message }) => {
      sink.push({ partition, offset: Number(message.offset), value: message.value.toString() })
    },
  })
  return state
}

export const checkStableGroup = ({ bootstrap, groupId, members }) =>
  withAdmin(bootstrap, async (admin) => {
    assert.equal(members.filter(({ isLeader }) => isLeader).length, 1)
    const [group] = (await admin.describeGroups([groupId])).groups
    assert.deepEqual([group.state, group.protocolType, group.protocol], ['Stable', 'consumer', 'RoundRobinAssigner'])
    const idsOf = (all) => all.map(({ memberId }) => memberId).sort()
    assert.deepEqual(idsOf(group.members), idsOf(members))
    const listed = (await admin.listGroups()).groups.find((each) => each.groupId === groupId)
    assert.equal(listed.protocolType, 'consumer')
    await assert.rejects(admin.deleteGroups([groupId]), (error) => error.groups[0].errorCode === 68, 'NON_EMPTY_GROUP')
  })

export const checkEmptyGroup = ({ bootstrap, groupId }) =>
  withAdmin(bootstrap, async (admin) => {
    const state = async () => (await admin.describeGroups([groupId])).groups[0].state
    assert.equal(await state(), 'Empty')
    assert.deepEqual(await admin.deleteGroups([groupId]), [{ groupId, errorCode: 0 }])
    assert.equal(await state(), 'Dead')
  })
