import t from 'tap'
import { API_KEY } from '../../../protocol/api/index.ts'
import { ErrorCode } from '../../../protocol/errors.ts'
import type { RequestContext } from '../../../src/api/handler.ts'
import { withinMutationQuota } from '../../../src/api/mutation-quota.ts'
import { NODE_SOFTWARE_NAME } from '../../../src/base/request.ts'
import { startCluster } from '../../../src/entry/library/start-cluster.ts'
import { memoryServer, replyTo, smallRequest } from '../../net/harness.ts'
import { batchOf, TestBroker, versionsOf, Wire } from '../harness.ts'

const setQuota = (wire: Wire, key: string, value: number) =>
  wire.send(API_KEY.ALTER_CLIENT_QUOTAS, 1, {
    entries: [{ entity: [{ entityType: 'client-id', entityName: null }], ops: [{ key, value, remove: false }] }],
    validateOnly: false,
  })

t.test('clients above their quotas get throttle times', async (t) => {
  const broker = await TestBroker.start(t)
  await broker.createTopic('orders')
  const records = batchOf(['x'.repeat(6000)])
  for (let i = 0; i < 2; i++) await broker.produce('orders', 0, records)

  t.test('a throttled Produce request still stores its records, in every version', async (t) => {
    await setQuota(broker.wire, 'producer_byte_rate', 100)
    for (const version of versionsOf(API_KEY.PRODUCE).slice(3, -1)) {
      const body = { acks: 1, timeoutMs: 5000, topicData: [{ name: 'orders', partitionData: [{ index: 0, records }] }] }
      const answer = await (await broker.connect()).send(API_KEY.PRODUCE, version, body, { clientId: `v${version}` })
      t.equal(answer.responses[0]!.partitionResponses[0]!.errorCode, 0)
      t.ok(answer.throttleTimeMs > 50_000 && answer.throttleTimeMs < 53_000, `v${version}: ${answer.throttleTimeMs}`)
    }
  })

  t.test(
    'a producer cannot avoid throttling by posing as a broker through the client software name in ApiVersions',
    async (t) => {
      const wire = await broker.connect()
      await wire.send(API_KEY.API_VERSIONS, 3, { clientSoftwareName: NODE_SOFTWARE_NAME, clientSoftwareVersion: '1' })
      const body = { acks: 1, timeoutMs: 5000, topicData: [{ name: 'orders', partitionData: [{ index: 0, records }] }] }
      t.ok((await wire.send(API_KEY.PRODUCE, 9, body, { clientId: 'impostor' })).throttleTimeMs > 50_000)
    },
  )

  t.test('a throttled Fetch request returns no records', async (t) => {
    await setQuota(broker.wire, 'consumer_byte_rate', 700)
    const wire = await broker.connect()
    const topics = [{ topic: 'orders', partitions: [{ partition: 0, fetchOffset: 0, partitionMaxBytes: 1 << 20 }] }]
    const body = { maxWaitMs: 0, minBytes: 0, maxBytes: 1 << 20, topics, forgottenTopicsData: [] }
    const first = await wire.send(API_KEY.FETCH, 11, body)
    t.equal(first.throttleTimeMs, 0)
    const { length } = first.responses[0]!.partitions[0]!.records!
    t.ok(length >= records.length && length <= 7000, 'what fits into ten seconds')
    const second = await wire.send(API_KEY.FETCH, 11, body)
    t.same(second.responses, [])
    t.ok(second.throttleTimeMs > 0)
  })

  t.test(
    'the request_percentage quota applies to Metadata, even in versions whose response has no throttle time field',
    async (t) => {
      await setQuota(broker.wire, 'request_percentage', 1e-9)
      for (const version of [1, 12]) {
        const answer = await (await broker.connect()).send(API_KEY.METADATA, version, { topics: null })
        t.match(answer, { throttleTimeMs: version === 1 ? 0 : 1000, topics: [{ name: 'orders' }] })
      }
    },
  )
})

t.test('the controller enforces the controller mutation quota, whichever broker receives the request', async (t) => {
  const cluster = await startCluster({ brokers: 2 })
  t.teardown(() => cluster.stop())
  for (const address of cluster.bootstrapServers.split(',')) {
    const port = Number(address.split(':').at(-1))
    const connect = async () => {
      const wire = await Wire.open(port)
      t.teardown(() => wire.close())
      return wire
    }
    await setQuota(await connect(), 'controller_mutation_rate', 0.01)
    const client = { clientId: address }
    const create = async (version: number, ...names: string[]) => {
      const topics = names.map((name) => ({
        name: name + port,
        numPartitions: 2,
        replicationFactor: 1,
        assignments: [],
        configs: [],
      }))
      return (await connect()).send(API_KEY.CREATE_TOPICS, version, { topics, timeoutMs: 10_000 }, client)
    }
    const exceeded = { errorCode: ErrorCode.THROTTLING_QUOTA_EXCEEDED }
    const tooLarge = [{ name: 'large', numPartitions: 10_001, replicationFactor: 1, assignments: [], configs: [] }]
    t.match(
      await (await connect()).send(API_KEY.CREATE_TOPICS, 7, { topics: tooLarge, timeoutMs: 10_000 }, client),
      { throttleTimeMs: 0, topics: [{ errorCode: ErrorCode.POLICY_VIOLATION }] },
      'a topic that is too large to create is not charged',
    )
    const strict = await create(7, 'a', 'b')
    t.match(strict.topics, [{ errorCode: 0 }, exceeded])
    t.equal(strict.throttleTimeMs > 180_000 && strict.throttleTimeMs <= 189_000, true, `${strict.throttleTimeMs}`)
    const name = `a${port}`
    const topics = [{ name, count: 3, assignments: null }]
    const more = await (await connect()).send(
      API_KEY.CREATE_PARTITIONS,
      3,
      { topics, timeoutMs: 0, validateOnly: false },
      client,
    )
    t.match(more.results, [exceeded])
    const deleted = await (await connect()).send(API_KEY.DELETE_TOPICS, 5, { topicNames: [name], timeoutMs: 0 }, client)
    t.match(deleted.responses, [exceeded])
    const old = await create(5, 'b')
    t.same([old.topics[0]!.errorCode, old.throttleTimeMs > 300_000], [0, true], 'old versions are only throttled')
  }
})

t.test(
  'the controller mutation quota applies even to the deletion of a topic with over 10,000 partitions',
  async (t) => {
    const context = { apiVersion: 5, usage: { admitMutation: () => false } } as unknown as RequestContext
    t.same(
      withinMutationQuota(['large'], context, 5, () => 10_001),
      [[], ['large']],
    )
  },
)

t.test(
  'a throttled connection gets its response at once, but its next request is not processed until the throttle time has passed',
  async (t) => {
    const started: number[] = []
    const { connect, settle, time } = await memoryServer({
      dispatch(request) {
        if (started.push(request.header.correlationId) === 1) request.connection.mute!(500)
        return replyTo(request)
      },
    })
    const [client, other] = [await connect(), await connect()]
    client.send(smallRequest(API_KEY.PRODUCE, 1), smallRequest(API_KEY.PRODUCE, 2))
    await settle()
    other.send(smallRequest(API_KEY.PRODUCE, 3))
    await time.run(499)
    t.same([client.answers, other.answers], [[1], [3]])
    client.socket.end()
    await time.run(1)
    t.same(started, [1, 3, 2], 'also if the client has closed meanwhile, as with acks=0')
  },
)
