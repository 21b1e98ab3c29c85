import t from 'tap'
import { API_KEY } from '../../protocol/api/index.ts'
import { memoryServer, replyTo, smallRequest } from '../net/harness.ts'
import { batchOf, TestBroker, versionsOf } from './harness.ts'

const setQuota = (broker: TestBroker, key: string, value: number) =>
  broker.send(API_KEY.ALTER_CLIENT_QUOTAS, 1, {
    entries: [{ entity: [{ entityType: 'client-id', entityName: null }], ops: [{ key, value, remove: false }] }],
    validateOnly: false,
  })

t.test('clients above their quotas get throttle times', async (t) => {
  const broker = await TestBroker.start(t)
  await broker.createTopic('orders')
  const records = batchOf(['x'.repeat(6000)])
  for (let i = 0; i < 2; i++) await broker.produce('orders', 0, records)

  t.test('Produce stores the records, in each version', async (t) => {
    await setQuota(broker, 'producer_byte_rate', 100)
    for (const version of versionsOf(API_KEY.PRODUCE).slice(3, -1)) {
      const body = { acks: 1, timeoutMs: 5000, topicData: [{ name: 'orders', partitionData: [{ index: 0, records }] }] }
      const answer = await (await broker.connect()).send(API_KEY.PRODUCE, version, body, { clientId: `v${version}` })
      t.equal(answer.responses[0]!.partitionResponses[0]!.errorCode, 0)
      t.ok(answer.throttleTimeMs > 50_000 && answer.throttleTimeMs < 53_000, `v${version}: ${answer.throttleTimeMs}`)
    }
  })

  t.test('Fetch returns no records', async (t) => {
    await setQuota(broker, 'consumer_byte_rate', 700)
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

  t.test('other requests count as time, also in versions without a throttle time', async (t) => {
    await setQuota(broker, 'request_percentage', 1e-9)
    for (const version of [1, 12]) {
      const answer = await (await broker.connect()).send(API_KEY.METADATA, version, { topics: null })
      t.match(answer, { throttleTimeMs: version === 1 ? 0 : 1000, topics: [{ name: 'orders' }] })
    }
  })
})

t.test('a muted connection responds at once, and starts its next request after the throttle time', async (t) => {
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
})
