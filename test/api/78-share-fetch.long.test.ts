import t, { type Test } from 'tap'
import { API_KEY } from '../../protocol/api/index.ts'
import { ErrorCode } from '../../protocol/errors.ts'
import { batches } from '../../protocol/records/batch.ts'
import { ZERO_UUID } from '../../protocol/wire/uuid.ts'
import { startCluster } from '../../src/entry/library/start-cluster.ts'
import { GuardedNode, onGroup, onTopic } from './authorization.ts'
import { batchOf, TestBroker, Wire } from './harness.ts'
import { GROUP, ShareConsumer, SMALL_STATE, setGroupConfigs, TOPIC } from './share-harness.ts'
import { TestProducer } from './test-producer.ts'

// Tests the timing, connections, limits and failures of ShareFetch. The rest of ShareFetch's behavior is tested in
// 76-share-group-heartbeat.long.test.ts, against recordings of Apache Kafka.

const AT_ONCE = { maxWaitMs: 0 }
const EARLIEST = { 'share.auto.offset.reset': 'earliest' }

async function setUp(t: Test, groupConfigs: Record<string, string> = EARLIEST, config = {}) {
  const test = await TestBroker.start(t, { topics: [TOPIC], config: { ...SMALL_STATE, ...config }, logLevel: 'error' })
  await setGroupConfigs(test.wire, groupConfigs)
  return {
    test,
    broker: test.broker,
    consumer: async (memberId: string) => new ShareConsumer(await test.connect(), memberId).join(),
    write: (count: number, options = {}) => test.produce(TOPIC, 0, batchOf(new Array(count).fill('job'), options)),
  }
}

t.test(
  'two members never hold the same record, and a record is delivered again if its holder disconnects or its lock expires',
  async (t) => {
    const { broker, consumer, write } = await setUp(t)
    const [a, b] = [await consumer('a'), await consumer('b')]
    const waiting = [a.fetch(), b.fetch()]
    await write(2)
    await Promise.race(waiting)
    await write(2)
    const [ofA, ofB] = await Promise.all(waiting)
    t.same([ofA, ofB].sort(), ['0-1x1', '2-3x1'])

    const next = b.fetch()
    a.wire.close()
    t.equal(await next, ofA!.replace('x1', 'x2'), 'the records of a lost connection')

    await broker.clock.advance('20s', { keepSessions: true })
    t.equal(await b.acknowledge('0-0:4'), 'NONE')
    await broker.clock.advance('20s', { keepSessions: true })
    t.equal(await b.acknowledge('1-1:1'), 'INVALID_RECORD_STATE', 'a lock that has ended')
    t.match(await b.fetch(), /^1-1x\d 2-3x\d$/, 'the renewed record stays locked')
    t.equal(await b.acknowledge('0-3:1'), 'NONE')
  },
)

t.test('a record whose lock keeps expiring goes to a dead-letter topic that the broker creates', async (t) => {
  const dlq = { 'errors.deadletterqueue.topic.name': 'dlq.jobs', 'errors.deadletterqueue.copy.record.enable': 'true' }
  const { broker, consumer, write } = await setUp(
    t,
    { ...EARLIEST, ...dlq, 'share.delivery.count.limit': '2' },
    { 'errors.deadletterqueue.auto.create.topics.enable': true },
  )
  const a = await consumer('a')
  await write(1)
  for (const expected of ['0-0x1', '0-0x2']) {
    t.equal(await a.fetch(), expected)
    await broker.clock.advance('31s', { keepSessions: true })
  }
  await broker.waitForNoLag(GROUP)
  t.match(await broker.messages('dlq.jobs'), [{ offset: 0, value: 'job' }])
  t.equal(await a.fetch(AT_ONCE), '')
})

t.test('a share group with read_committed waits for open transactions and skips aborted records', async (t) => {
  const { test, consumer, write } = await setUp(t, { ...EARLIEST, 'share.isolation.level': 'read_committed' })
  const a = await consumer('a')
  const producer = await TestProducer.start(test, 'payments')
  const writeInTransaction = async (count: number, baseSequence: number) => {
    await producer.add(TOPIC)
    const { producerId, producerEpoch } = producer
    const options = { producerId: Number(producerId), producerEpoch, baseSequence, isTransactional: true }
    await test.produce(TOPIC, 0, batchOf(new Array(count).fill('job'), options), { transactionalId: 'payments' })
  }
  await write(1)
  await writeInTransaction(3000, 0)
  await write(1)
  t.equal(await a.fetch(), '0-0x1')
  t.equal(await a.acknowledge('0-0:1'), 'NONE')
  t.equal(await a.fetch(AT_ONCE), '')
  await producer.end(false)
  t.equal(await a.fetch(), '3001-3002x1', 'more aborted records than may be in flight')
  await writeInTransaction(2, 3000)
  await producer.end(true)
  t.equal(await a.fetch(), '3003-3005x1')
})

t.test(
  'a share group starts reading at the log end offset by default, or at an earlier time with by_duration, and does not receive deleted records',
  async (t) => {
    const { test, consumer, write } = await setUp(t, { 'share.auto.offset.reset': 'by_duration:PT1H30M' })
    await write(2, { timestamp: Date.now() - 2 * 3_600_000 })
    await write(2, { timestamp: Date.now() - 3_600_000 })
    const a = await consumer('a')
    t.equal(await a.fetch(), '2-3x1')
    await write(4)
    await test.send(API_KEY.DELETE_RECORDS, 2, {
      topics: [{ name: TOPIC, partitions: [{ partitionIndex: 0, offset: 6 }] }],
      timeoutMs: 10_000,
    })
    t.equal(await a.fetch(), '6-7x1')
    t.equal(await a.acknowledge('2-3:1'), 'NONE', 'deleted records may be acknowledged')
    await a.leave()

    await test.send(API_KEY.DELETE_SHARE_GROUP_OFFSETS, 0, { groupId: GROUP, topics: [{ topicName: TOPIC }] })
    await setGroupConfigs(test.wire, {})
    const b = await consumer('b')
    const waiting = b.fetch()
    await test.broker.waitForGroup(GROUP)
    await write(1)
    t.equal(await waiting, '8-8x1')
  },
)

t.test('ShareFetch waits for min_bytes, and returns only the batches of the acquired records', async (t) => {
  const { consumer, write } = await setUp(t)
  const a = await consumer('a')
  await write(1)
  const waiting = a.fetch({ minBytes: 2 * batchOf(['job']).length })
  await write(1)
  t.equal(await waiting, '0-1x1')
  for (let i = 0; i < 3; i++) await write(2)
  const { responses } = await a.send({ maxRecords: 3 })
  t.same(
    Array.from(batches(responses[0]!.partitions[0]!.records), ({ baseOffset }) => baseOffset),
    [2, 4],
  )
})

t.test(
  'the number of share sessions is limited, and a member that exceeds its quota acquires no records',
  async (t) => {
    const { test, consumer, write } = await setUp(t, EARLIEST, {
      'group.share.max.share.sessions': 2,
      'group.share.max.size': 2,
    })
    // The group has room for two, so a third join would have to wait until a session expires.
    const former = await consumer('c')
    const c = former.at(former.wire)
    await former.heartbeat(-1)
    const [a, b] = [await consumer('a'), await consumer('b')]
    await a.fetch(AT_ONCE)
    await b.fetch(AT_ONCE)
    t.equal(await c.fetch(AT_ONCE), 'SHARE_SESSION_LIMIT_REACHED')

    const setQuota = (remove: boolean) =>
      test.send(API_KEY.ALTER_CLIENT_QUOTAS, 1, {
        entries: [
          {
            entity: [{ entityType: 'client-id', entityName: null }],
            ops: [{ key: 'consumer_byte_rate', value: 700, remove }],
          },
        ],
        validateOnly: false,
      })
    await setQuota(false)
    await write(400)
    await write(400)
    t.equal(await a.fetch({ maxRecords: 1 }), '0-399x1')
    const throttled = await a.send()
    t.ok(throttled.throttleTimeMs > 0)
    t.same(throttled.responses, [])
    await setQuota(true)
    t.equal(await b.fetch(), '400-799x1')
  },
)

t.test(
  'if a member sends a ShareFetch with too many partitions, the request is refused and the records that the member holds are released',
  async (t) => {
    const { consumer, write } = await setUp(t)
    const [a, b] = [await consumer('a'), await consumer('b')]
    await write(1)
    t.equal(await a.fetch(), '0-0x1')
    const partitions = Array(20_001).fill({ partitionIndex: 0, acknowledgementBatches: [] })
    t.match(await a.send({ ...AT_ONCE, topics: [{ topicId: ZERO_UUID, partitions }] }), {
      errorCode: ErrorCode.SHARE_SESSION_LIMIT_REACHED,
      errorMessage: /may have 20000 partitions/,
    })
    t.equal(await b.fetch(), '0-0x2')
  },
)

t.test(
  'if a member replaces its share session and the new session loses its connection, records acquired in the old session are released',
  async (t) => {
    const { test, consumer, write } = await setUp(t)
    const [a, b] = [await consumer('a'), await consumer('b')]
    await write(1)
    t.equal(await a.fetch(), '0-0x1')
    const again = a.at(await test.connect())
    await again.send({ ...AT_ONCE, topics: [] })
    again.wire.close()
    t.equal(await b.fetch(), '0-0x2')
  },
)

t.test(
  'acknowledgements that split the records into too many offset ranges are refused, and the records stay locked',
  async (t) => {
    const { consumer, write } = await setUp(t)
    const a = await consumer('a')
    await write(50_002)
    t.equal(await a.fetch(), '0-50001x1')
    const { responses } = await a.sendAcknowledge(`0-50001:${Array(25_001).fill('2,1').join()}`)
    t.match(responses[0]!.partitions, [{ errorCode: ErrorCode.UNKNOWN_SERVER_ERROR, errorMessage: /too large.*50000/ }])
    t.equal(await a.acknowledge('0-50001:1'), 'NONE')
  },
)

t.test('the offsets of a group are described once, however often a request names the group', async (t) => {
  const { test, consumer } = await setUp(t)
  await consumer('a')
  const groups = new Array(3).fill({ groupId: GROUP, topics: null })
  const response = await test.send(API_KEY.DESCRIBE_SHARE_GROUP_OFFSETS, 1, { groups })
  t.same(
    response.groups.map(({ topics }) => topics.length),
    [1],
  )
})

t.test('a member needs READ on the topic to fetch and to acknowledge', async (t) => {
  const node = await GuardedNode.start(t)
  const topics = [
    {
      topicId: await node.createTopic(TOPIC),
      partitions: [
        { partitionIndex: 0, acknowledgementBatches: [{ firstOffset: 0, lastOffset: 0, acknowledgeTypes: [1] }] },
      ],
    },
  ]
  await node.allow(onGroup('READ', GROUP), onTopic('DESCRIBE', TOPIC))
  const limits = { maxWaitMs: 0, minBytes: 0, maxRecords: 1, batchSize: 1, forgottenTopicsData: [] }
  const request = { groupId: GROUP, memberId: 'a', ...limits }
  const wire = await Wire.open(node.broker.listeners[0]!.advertised.port)
  await wire.send(API_KEY.SHARE_FETCH, 2, { ...request, shareSessionEpoch: 0, topics: [] })
  const { responses } = await wire.send(API_KEY.SHARE_FETCH, 2, { ...request, shareSessionEpoch: 1, topics })
  wire.close()
  const errorCode = ErrorCode.TOPIC_AUTHORIZATION_FAILED
  t.match(responses, [{ partitions: [{ errorCode, acknowledgeErrorCode: errorCode }] }])
})

t.test(
  'share group requests are refused if share.version is 0, or if the broker imitates Kafka 4.0 (odradek.as.version=4.0)',
  async (t) => {
    const { test } = await setUp(t)
    const featureUpdates = [{ feature: 'share.version', maxVersionLevel: 0, upgradeType: 2 }]
    await test.send(API_KEY.UPDATE_FEATURES, 2, { featureUpdates })
    t.match(await new ShareConsumer(test.wire, 'a').heartbeat(), {
      errorCode: ErrorCode.UNSUPPORTED_VERSION,
      errorMessage: /features set share.version=2/,
    })
    const answers = { '4.0': /closed/, '4.1': ErrorCode.UNSUPPORTED_VERSION, '4.2': ErrorCode.NOT_COORDINATOR } as const
    for (const [asVersion, expected] of Object.entries(answers)) {
      const old = await TestBroker.start(t, { asVersion: asVersion as '4.0', logLevel: 'error' })
      const answer = await new ShareConsumer(old.wire, 'a').heartbeat().then(({ errorCode }) => errorCode, String)
      t.match(answer, expected, asVersion)
    }
  },
)

t.test(
  'share group state survives the pruning of __share_group_state, and a change of partition leader, group coordinator and share coordinator',
  async (t) => {
    const config = { ...SMALL_STATE, 'share.coordinator.state.topic.prune.interval.ms': 1 }
    const cluster = await startCluster({
      brokers: 2,
      topics: { [TOPIC]: { replicationFactor: 2 } },
      config,
      logLevel: 'error',
    })
    const wires = await Promise.all([1, 2].map((id) => Wire.open(cluster.node(id).port)))
    t.teardown(async () => {
      for (const wire of wires) wire.close()
      await cluster.stop()
    })
    const [first, second] = wires as [Wire, Wire]
    await setGroupConfigs(first, EARLIEST)
    await first.send(API_KEY.FIND_COORDINATOR, 3, { key: GROUP })
    await cluster.moveLeader('__consumer_offsets', 0, 1)
    await cluster.moveLeader(TOPIC, 0, 1)
    const a = await new ShareConsumer(first, 'a').join()
    await cluster.moveLeader('__share_group_state', 0, 2)
    await cluster.produce(TOPIC, [{ value: '0' }, { value: '1' }, { value: '2' }])
    t.equal(await a.fetch(), '0-2x1')
    t.equal(await a.acknowledge('0-1:2,1'), 'NONE')
    const topics = [{ name: '__share_group_state', partitions: [{ partitionIndex: 0, timestamp: -2n }] }]
    const logStart = async () =>
      (await second.send(API_KEY.LIST_OFFSETS, 7, { replicaId: -1, isolationLevel: 0, topics })).topics[0]!
        .partitions[0]!.offset
    while ((await logStart()) < 2);

    await cluster.moveLeader('__share_group_state', 0, 1)
    for (const topic of [TOPIC, '__consumer_offsets']) await cluster.moveLeader(topic, 0, 2)
    t.match(await a.send(), {
      responses: [{ partitions: [{ errorCode: ErrorCode.NOT_LEADER_OR_FOLLOWER, currentLeader: { leaderId: 2 } }] }],
      nodeEndpoints: [{ nodeId: 2 }],
    })
    t.equal(await a.at(second).fetch(), '0-0x2 2-2x1')
    t.match(await cluster.waitForGroup(GROUP), { members: [{ memberId: 'a' }] })
  },
)

function reset(test: TestBroker, startOffset: number) {
  const topics = [{ topicName: TOPIC, partitions: [{ partitionIndex: 0, startOffset }] }]
  return test.send(API_KEY.ALTER_SHARE_GROUP_OFFSETS, 0, { groupId: GROUP, topics })
}

t.test('a former member cannot undo the second of two resets', async (t) => {
  const { test, consumer, write } = await setUp(t)
  await write(10)
  const former = await consumer('a')
  const silent = former.at(await test.connect())
  await former.leave()
  await reset(test, 6)
  t.equal(await silent.fetch(), '6-9x1')
  await reset(test, 0)
  t.equal(await silent.acknowledge('6-9:1'), 'NOT_LEADER_OR_FOLLOWER')
  t.equal(await (await consumer('b')).fetch(), '0-9x1')
})

t.test('a repeated initialization leaves the progress of a share partition alone', async (t) => {
  const test = await TestBroker.start(t, { config: SMALL_STATE })
  const topicId = await test.createTopic(TOPIC)
  await test.send(API_KEY.FIND_COORDINATOR, 6, { keyType: 2, coordinatorKeys: [`${GROUP}:${topicId}:0`] })
  const of = <T>(fields: T) => ({ groupId: GROUP, topics: [{ topicId, partitions: [{ partition: 0, ...fields }] }] })
  const initialize = (startOffset: number) =>
    test.send(API_KEY.INITIALIZE_SHARE_GROUP_STATE, 0, of({ stateEpoch: 3, startOffset }))
  const stateBatches = [{ firstOffset: 7, lastOffset: 8, deliveryState: 2, deliveryCount: 1 }]
  const read = async () =>
    (await test.send(API_KEY.READ_SHARE_GROUP_STATE, 0, of({ leaderEpoch: 0 }))).results[0]!.partitions[0]
  await initialize(-1)
  await test.send(
    API_KEY.WRITE_SHARE_GROUP_STATE,
    0,
    of({ stateEpoch: 3, leaderEpoch: 0, startOffset: 5, stateBatches }),
  )
  for (const startOffset of [-1, 5]) {
    await initialize(startOffset)
    t.match(await read(), { startOffset: 5, stateBatches })
  }
  await initialize(2)
  t.match(await read(), { startOffset: 2, stateBatches: [] }, 'Apache Kafka 4.4 resets within an epoch')
})

for (const start of [0, 15]) {
  t.test(`a deleted group starts anew at ${start}, although a former member keeps its connection`, async (t) => {
    const { test, consumer, write } = await setUp(t)
    await write(10)
    const frozen = await consumer('a')
    await frozen.fetch()
    await frozen.acknowledge('0-9:1')
    await frozen.heartbeat(-1)
    t.match(await test.send(API_KEY.DELETE_GROUPS, 2, { groupsNames: [GROUP] }), { results: [{ errorCode: 0 }] })
    await write(10)
    // The first join and the first reset both give the state the epoch that it had before.
    if (start > 0) await reset(test, start)
    const next = await consumer('b')
    let fetched = await next.fetch()
    if (fetched === 'NOT_LEADER_OR_FOLLOWER') fetched = await next.fetch()
    t.equal(fetched, `${start}-19x1`)
  })
}

t.test('a dead letter names the rejection, even at the last delivery', async (t) => {
  const { broker, consumer, write } = await setUp(
    t,
    { ...EARLIEST, 'errors.deadletterqueue.topic.name': 'dlq.jobs', 'share.delivery.count.limit': '2' },
    { 'errors.deadletterqueue.auto.create.topics.enable': true },
  )
  const a = await consumer('a')
  await write(2)
  await a.fetch()
  await a.acknowledge('0-1:2')
  t.equal(await a.fetch(), '0-1x2')
  await a.acknowledge('0-1:3,2')
  await broker.waitForNoLag(GROUP)
  t.same(
    (await broker.messages('dlq.jobs')).map(({ headers }) => String(headers['__dlq.errors.message'])),
    ['Offset rejected by client.', 'Offset delivery count exceeded the threshold.'],
  )
})

t.test('a share session reports a topic that was deleted by UNKNOWN_TOPIC_OR_PARTITION', async (t) => {
  const { test, consumer } = await setUp(t)
  const a = await consumer('a')
  t.equal(await a.fetch(AT_ONCE), '')
  await test.send(API_KEY.DELETE_TOPICS, 5, { topicNames: [TOPIC], timeoutMs: 10_000 })
  t.equal(await a.fetch(AT_ONCE), 'UNKNOWN_TOPIC_OR_PARTITION')
  t.equal(await a.at(await test.connect()).fetch(AT_ONCE), 'UNKNOWN_TOPIC_ID', 'a new session knows no name')
})
