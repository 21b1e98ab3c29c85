// Adapts @platformatic/kafka to the shared test scenarios in ../../lib/node-scenarios.js.
import assert from 'node:assert/strict'
import { sharedEvenly } from '../../lib/node-scenarios.js'
import { eventually } from '../../lib/runner.js'
import { connectAdmin, connectConsumer, connectProducer, consume, produce, withAdmin } from './client.js'

export { codecs } from './client.js'

/**
 * Creates a topic, and waits until every partition has a leader. If one partition of a Produce request has no leader
 * yet, @platformatic/kafka resends the whole request, which can duplicate the records of the other partitions.
 */
export async function createTopic(bootstrap, topic, partitions = 1, config = {}) {
  const configs = Object.entries(config).map(([name, value]) => ({ name, value }))
  await withAdmin(bootstrap, async (admin) => {
    await admin.createTopics({ topics: [topic], partitions, replicas: 1, configs })
    const all = Array.from({ length: partitions }, (_, partitionIndex) => ({ partitionIndex, timestamp: -1n }))
    await eventually('every partition has a leader', () =>
      admin.listOffsets({ topics: [{ name: topic, partitions: all }] }),
    )
  })
}

/** Returns the offset and the timestamp that ListOffsets finds in partition 0. */
export async function listOffset(bootstrap, topic, timestamp) {
  const topics = [{ name: topic, partitions: [{ partitionIndex: 0, timestamp: BigInt(timestamp) }] }]
  const [found] = (await withAdmin(bootstrap, (admin) => admin.listOffsets({ topics })))[0].partitions
  return [Number(found.offset), Number(found.timestamp)]
}

export const offsetAt = async (bootstrap, topic, timestamp) => (await listOffset(bootstrap, topic, timestamp))[0]
export const endOffset = (bootstrap, topic) => offsetAt(bootstrap, topic, -1)

export async function committed(bootstrap, groupId, topic) {
  const [{ topics }] = await withAdmin(bootstrap, (admin) => admin.listConsumerGroupOffsets({ groups: [groupId] }))
  const partitions = topics.find(({ name }) => name === topic)?.partitions ?? []
  return partitions
    .sort((one, other) => one.partitionIndex - other.partitionIndex)
    .map(({ committedOffset }) => Number(committedOffset))
}

/** Collects the Kafka error names from a @platformatic/kafka error and its nested errors. */
export const errorNames = (error) =>
  [error?.apiId, ...(error?.errors ?? []).flatMap(errorNames), ...(error?.cause ? errorNames(error.cause) : [])].filter(
    Boolean,
  )

export async function producer(bootstrap, { autoCreate, ...settings } = {}) {
  const own = connectProducer(bootstrap, settings)
  const options = autoCreate ? { autocreateTopics: true } : {}
  return {
    async send(request) {
      const { offsets = [] } = await produce({ ...request, producer: own, options })
      return offsets.map(({ offset }) => Number(offset))
    },
    close: () => own.close(),
  }
}

export async function read({ groupId, fromEnd, seek, ...rest }) {
  const offsets = seek?.map(({ partition, offset }) => ({ topic: rest.topic, partition, offset: BigInt(offset) }))
  const received = await consume({
    ...rest,
    ...(fromEnd && { mode: 'latest' }),
    ...(seek && { mode: 'manual', stream: { offsets } }),
    ...(groupId && { mode: 'committed', options: { groupId } }),
  })
  return received.map(({ partition, offset, timestamp, key = null, value = null, headers }) => ({
    partition,
    offset: Number(offset),
    timestamp: Number(timestamp),
    key,
    value,
    headers: Object.fromEntries([...headers].map(([name, content]) => [name.toString(), content])),
  }))
}

/**
 * Starts a group member that appends its messages to `sink` and commits every 100 ms.
 * @param commitAtLeave commit only when leaving the group. This works around the Platformatic client, which stops
 *   consuming when a commit fails during a rebalance.
 */
export async function member(bootstrap, groupId, topic, sink, { commitAtLeave = false, ...options } = {}) {
  const consumer = connectConsumer(bootstrap, { groupId, ...options })
  const newest = new Map()
  const stream = await consumer.consume({
    topics: [topic],
    mode: 'committed',
    fallbackMode: 'earliest',
    autocommit: commitAtLeave ? false : 100,
  })
  const state = { consumer, failure: null }
  stream.on('data', (message) => {
    const { partition, offset, value } = message
    newest.set(partition, message)
    sink.push({ partition, offset: Number(offset), value: value.toString() })
  })
  stream.on('error', (error) => {
    state.failure = error
  })
  state.assigned = () => {
    if (state.failure) throw state.failure
    return consumer.assignments?.find((assignment) => assignment.topic === topic)?.partitions ?? []
  }
  state.leave = async () => {
    const owned = state.assigned()
    if (commitAtLeave) for (const [partition, message] of newest) if (owned.includes(partition)) await message.commit()
    await stream.close()
    await consumer.close(true)
  }
  return state
}

export async function checkStableGroup({ bootstrap, groupId, members }) {
  const admin = connectAdmin(bootstrap, { retries: 0 })
  const partitions = members.flatMap((each) => each.assigned()).length
  const group = await eventually('the group is stable with all members', async () => {
    const found = (await admin.describeGroups({ groups: [groupId] })).get(groupId)
    const hasAll = found.members.size === members.length && sharedEvenly(members, partitions)()
    return found.state.toUpperCase() === 'STABLE' && hasAll && found
  })
  assert.equal(group.protocolType, 'consumer')
  assert.deepEqual([...group.members.keys()].sort(), members.map(({ consumer }) => consumer.memberId).sort())
  const listed = (await admin.listGroups()).get(groupId)
  assert.deepEqual([listed.protocolType, listed.groupType], ['consumer', 'classic'])
  await assert.rejects(admin.deleteGroups({ groups: [groupId] }), (error) =>
    errorNames(error).includes('NON_EMPTY_GROUP'),
  )
  await admin.close()
}

export const checkEmptyGroup = ({ bootstrap, groupId }) =>
  withAdmin(bootstrap, async (admin) => {
    assert.equal((await admin.describeGroups({ groups: [groupId] })).get(groupId).state.toUpperCase(), 'EMPTY')
    await admin.deleteGroups({ groups: [groupId] })
    assert(!(await admin.listGroups()).has(groupId))
  })
