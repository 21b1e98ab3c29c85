import t from 'tap'
import { API_KEY } from '../../protocol/api/index.ts'
import { Codec } from '../../protocol/compression/index.ts'
import { ErrorCode } from '../../protocol/errors.ts'
import { BatchView } from '../../protocol/records/batch.ts'
import { RESOURCE } from '../../src/metadata/image.ts'
import { subscription } from '../coordinator/group/harness.ts'
import { type Config, type ScenarioCluster, scenario } from './cluster.ts'

const { NONE, UNKNOWN_SERVER_ERROR } = ErrorCode
const OFFSETS = '__consumer_offsets'

async function broker(t: Parameters<typeof scenario>[0], config: Config = {}, partitions = 20) {
  const c = await scenario(t, {
    brokers: 1,
    topics: { t: { partitions }, u: { partitions } },
    config: {
      'min.insync.replicas': '1',
      'offsets.topic.replication.factor': '1',
      'transaction.state.log.replication.factor': '1',
      'transaction.state.log.min.isr': '1',
      'transaction.state.log.num.partitions': '1',
      'group.initial.rebalance.delay.ms': '0',
      ...config,
    },
  })
  await c.ask(1, API_KEY.FIND_COORDINATOR, { coordinatorKeys: ['g'] })
  await c.run(1000)
  return c
}

async function commit(c: ScenarioCluster, groupId: string, name: string, count = 20, committedMetadata = '') {
  const partitions = Array.from({ length: count }, (_, partitionIndex) => ({
    partitionIndex,
    committedOffset: 1,
    committedMetadata,
  }))
  const body = { groupId, topics: [{ name, partitions }] }
  const client = c.workload.client(`client-${groupId}`)
  const { topics } = await client.request({ host: 'n1', port: 9092 }, API_KEY.OFFSET_COMMIT, body, { version: 8 })
  return topics[0]!.partitions[0]!.errorCode
}

const offsetCount = (c: ScenarioCluster) => c.components(1).broker!.groups.counts().offsets

/** Joins the classic group `g` with a subscription that has `bytes` of user data, and returns the code of SyncGroup. */
async function joinLarge(c: ScenarioCluster, bytes: number) {
  const metadata = Buffer.concat([subscription('t'), Buffer.alloc(bytes)])
  metadata.writeInt32BE(bytes, metadata.length - bytes - 4)
  const protocols = [{ name: 'range', metadata }]
  const timeouts = { sessionTimeoutMs: 300_000, rebalanceTimeoutMs: 300_000 }
  const join = { groupId: 'g', memberId: '', protocolType: 'consumer', protocols, ...timeouts }
  const { memberId, generationId } = await c.ask(1, API_KEY.JOIN_GROUP, join, { version: 3 })
  const assignments = [{ memberId, assignment: Buffer.from('000000000000ffffffff', 'hex') }]
  const sync = { groupId: 'g', memberId, generationId, assignments }
  return (await c.ask(1, API_KEY.SYNC_GROUP, sync, { version: 3 })).errorCode
}

t.test('the record of a group must fit into the current limit of its topic, after compression', async (t) => {
  const cases: [Config, Config, number][] = [
    [{}, {}, UNKNOWN_SERVER_ERROR],
    [{ 'message.max.bytes': '8000000' }, {}, NONE],
    [{}, { 'max.message.bytes': '8000000' }, NONE],
    [{ 'offsets.topic.compression.codec': '1' }, {}, NONE],
    [{}, { 'compression.type': 'lz4' }, NONE],
    [{ 'offsets.topic.compression.codec': '1' }, { 'compression.type': 'uncompressed' }, UNKNOWN_SERVER_ERROR],
  ]
  for (const [ofBroker, ofTopic, expected] of cases) {
    const c = await broker(t, ofBroker, 1)
    await c.configure(RESOURCE.TOPIC, OFFSETS, ofTopic)
    t.equal(await joinLarge(c, 1_500_000), expected, JSON.stringify([ofBroker, ofTopic]))
    if (expected !== NONE) continue
    await c.stop(1)
    await c.boot(1)
    const { groups } = await c.ask(1, API_KEY.DESCRIBE_GROUPS, { groups: ['g'] })
    t.equal(groups[0]!.groupState, 'Stable')
  }
})

t.test("a coordinator writes with its topic's compression.type", async (t) => {
  const c = await broker(t)
  await c.configure(RESOURCE.TOPIC, OFFSETS, { 'compression.type': 'gzip' })
  await c.outcome(commit(c, 'g', 't'))
  t.equal(BatchView.at((await c.fetch(1, 0, { topic: OFFSETS })).records!).codec, Codec.GZIP)
})

t.test('under a low limit, simultaneous commits succeed, and offsets are deleted and expire', async (t) => {
  const c = await broker(t, {
    'message.max.bytes': '30000',
    'group.coordinator.append.linger.ms': '100',
    'offsets.retention.minutes': '1',
    'offsets.retention.check.interval.ms': '70000',
  })
  const groups = Array.from({ length: 60 }, (_, index) => `group-of-the-shop-${index}`)
  for (const topic of ['t', 'u']) {
    const codes = await c.outcome(Promise.all(groups.map((group) => commit(c, group, topic, 20, 'x'.repeat(1000)))))
    t.same([...new Set(codes)], [NONE])
  }
  await c.ask(1, API_KEY.DELETE_TOPICS, { topicNames: ['t'], timeoutMs: 5000 }, { version: 5 })
  await c.run(1000)
  t.equal(offsetCount(c), 1200)
  await c.run(70_000)
  t.equal(offsetCount(c), 0)
})

t.test('a group whose offsets exceed the limit together can be deleted', async (t) => {
  const c = await broker(t, { 'message.max.bytes': '1500' })
  const groupId = 'g'.repeat(20)
  for (const topic of ['t', 'u']) t.equal(await c.outcome(commit(c, groupId, topic, 12)), NONE)
  await c.configure(RESOURCE.TOPIC, OFFSETS, { 'max.message.bytes': '500' })
  t.equal((await c.ask(1, API_KEY.DELETE_GROUPS, { groupsNames: [groupId] })).results[0]!.errorCode, NONE)
  t.equal(offsetCount(c), 0)
})

t.test(
  'the last member of the new protocol leaves or expires, although the classic group cannot be stored',
  async (t) => {
    for (const leaves of [true, false]) {
      const c = await broker(t)
      await joinLarge(c, 200_000)
      const member = { groupId: 'g', memberId: 'new' }
      const first = { memberEpoch: 0, rebalanceTimeoutMs: 5000, subscribedTopicNames: ['t'], topicPartitions: [] }
      t.equal((await c.ask(1, API_KEY.CONSUMER_GROUP_HEARTBEAT, { ...member, ...first })).errorCode, NONE)
      await c.configure(RESOURCE.TOPIC, OFFSETS, { 'max.message.bytes': '100000' })
      if (!leaves) await c.run(50_000)
      else t.equal((await c.ask(1, API_KEY.CONSUMER_GROUP_HEARTBEAT, { ...member, memberEpoch: -1 })).errorCode, NONE)
      const { groups } = await c.ask(1, API_KEY.CONSUMER_GROUP_DESCRIBE, {
        groupIds: ['g'],
        includeAuthorizedOperations: false,
      })
      t.match(groups[0]!.members, [{ memberType: 0 }], 'only the classic member remains')
    }
  },
)

t.test('a transaction takes no more partitions than its end can be written with', async (t) => {
  const c = await broker(t, {}, 150)
  await c.ask(1, API_KEY.FIND_COORDINATOR, { keyType: 1, coordinatorKeys: ['x'] })
  await c.run(1000)
  await c.configure(RESOURCE.TOPIC, '__transaction_state', { 'max.message.bytes': '750' })
  const init = { transactionalId: 'x', transactionTimeoutMs: 60_000 }
  const { producerId, producerEpoch } = await c.ask(1, API_KEY.INIT_PRODUCER_ID, init, { version: 4 })
  const add = async (count: number) => {
    const body = {
      v3AndBelowTransactionalId: 'x',
      v3AndBelowProducerId: producerId,
      v3AndBelowProducerEpoch: producerEpoch,
      v3AndBelowTopics: [{ name: 't', partitions: [...Array(count).keys()] }],
    }
    const answer = await c.ask(1, API_KEY.ADD_PARTITIONS_TO_TXN, body, { version: 3 })
    return answer.resultsByTopicV3AndBelow[0]!.resultsByPartition[0]!.partitionErrorCode
  }
  t.same([await add(150), await add(50)], [UNKNOWN_SERVER_ERROR, NONE])
})
