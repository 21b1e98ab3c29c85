import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { CompressionTypes } from 'kafkajs'
import t from 'tap'
import { trace } from '../../../../src/tools/console/trace/trace.ts'
import { TestBroker } from '../../../api/harness.ts'
import { ShareConsumer, SMALL_STATE, setGroupConfigs, TOPIC } from '../../../api/share-harness.ts'
import { clientOf, QUICK, start } from '../../../tools/controls/setup.ts'
import { connect, consume } from '../../../tools/findings/setup.ts'
import { until } from '../../../until.ts'
import { look } from './setup.ts'

t.test('a trace follows a key through its topics, and a look changes nothing', async (t) => {
  const { broker } = await start(
    t,
    { orders: 2, 'orders.retry': 1, 'orders.dlq': 1 },
    { config: { 'log.retention.ms': -1 } },
  )
  const send = async (clientId: string, topic: string, key: string | null, partition = 0) => {
    const producer = clientOf(broker, clientId).producer()
    await producer.connect()
    const messages = [{ key, value: '{}', partition, timestamp: '1', headers: { trace: `of ${key}` } }]
    await producer.send({ topic, messages, compression: CompressionTypes.GZIP })
    await producer.disconnect()
  }
  await send('shop', 'orders', 'order-140', 1)
  await send('shop', 'orders', 'order-14', 1)
  await consume(t, clientOf(broker, 'billing-app'), 'orders')
  await consume(t, clientOf(broker, 'audit-app'), 'orders', { groupId: 'audit', fromBeginning: false })
  await send('billing-app', 'orders.retry', 'order-14')
  await consume(t, clientOf(broker, 'retry-app'), 'orders.retry', { groupId: 'retries', autoCommit: false })
  await send('retry-app', 'orders.dlq', 'order-14')
  await send('retry-app', 'orders.dlq', null)
  await broker.waitForNoLag('billing')
  await until(async () => (await broker.activity.events({ groupId: 'retries', kind: 'received' })).length)
  await until(async () => (await broker.activity.events({ groupId: 'audit', kind: 'began' })).length === 2)

  const lines = [
    'orders-1, offset 1  from shop  audit: skipped (it began at 2), billing: committed',
    'orders.retry-0, offset 0  from billing-app  retries: received',
    'orders.dlq-0, offset 0  from retry-app  no group reads this topic',
  ]
  const withKeys = lines.map((line) => line.replace('  from', '  order-14  from'))
  t.hasStrict(await look(broker, 'trace', 'order-14'), { code: 0, stderr: '', lines })
  t.same((await look(broker, 'trace', '--header', 'trace=of order-14')).lines, withKeys)
  t.same((await look(broker, 'trace', '--topic', 'orders.dlq', '--offset', '0')).lines, withKeys)
  t.same((await look(broker, 'trace', '--topic', 'orders:1', '--offset', '1')).lines, withKeys)
  t.same((await look(broker, 'trace', 'order-14', '--topic', 'orders.retry', '--records')).lines, [`${lines[1]}  {}`])
  t.same((await look(broker, 'trace', '--topic', 'orders.dlq', '--offset', '1')).lines, [
    'orders.dlq-0, offset 1  (no key)  from retry-app  no group reads this topic',
  ])
  t.match(await look(broker, 'trace', 'order'), {
    code: 0,
    lines: ['Found no key order among 5 offsets.', /--contains/],
  })

  const { records, ...rest } = JSON.parse((await look(broker, 'trace', 'order-14', '--json')).stdout)
  t.strictSame(rest, { searched: 5, remaining: 0, unread: [], unknown: [] })
  t.strictSame(records[1], {
    ...{ topic: 'orders.retry', partition: 0, offset: 0, timestamp: 1, atMs: records[1].atMs, transaction: null },
    ...{ key: 'order-14', value: '{}', isCut: false, writer: { clientId: 'billing-app', host: '127.0.0.1' } },
    ...{ writerNote: null, groups: [{ groupId: 'retries', state: 'received', note: null }], readers: [] },
  })
  t.notMatch((await look(broker, 'watch', '--exit')).stdout, /odradek-doctor/)

  const refusals = [
    [[], /Give one of these/],
    [['a', '--header', 'a=b'], /Give one of these/],
    [['--header', 'a'], /write it as key=value/],
    [['--offset', '1'], /--offset needs one --topic/],
    [['--topic', 'orders', '--offset', '1'], /needs one partition, as in --topic orders:0/],
    [['--topic', 'orders:1', '--offset', '2'], /^odradek: Topic orders, partition 1 has no record at offset 2\.\n$/],
    [['a', '--topic', 'ordres'], /There is no topic ordres/],
    [['a', '--limit', '0'], /--limit must be from 1/],
  ] as const
  for (const [args, stderr] of refusals) t.match(await look(broker, 'trace', ...args), { code: 1, stderr })
})

t.test('a trace finds a text, a field and the trace id of a traceparent', async (t) => {
  const { broker } = await start(t, { orders: 1, payments: 1 })
  const parent = (trace: string, span: string) => `00-${trace.repeat(32)}-${span.repeat(16)}-01`
  const record = (orderId: string, traceparent: string) => ({ value: { orderId }, headers: { traceparent } })
  await broker.produce('orders', [record('order-17', parent('a', '1')), record('order-170', parent('b', '1'))])
  await broker.produce('payments', [record('order-17', parent('a', '2'))])
  const found = async (...args: string[]) =>
    (await look(broker, 'trace', ...args)).lines.map((line) => line.split('  ')[0]).sort()
  const both = ['orders-0, offset 0', 'payments-0, offset 0']
  t.same(await found('--where', 'orderId = order-17'), both)
  t.same(await found('--header', `traceparent=${parent('a', '9')}`), both)
  t.same(await found('--header', `traceparent=${'a'.repeat(32)}`), both)
  t.equal((await found('--contains', 'ORDER-17')).length, 3)
  t.same(await found('--contains', 'bbb', '--where', 'orderId = order-17'), [
    'Found no record that contains bbb and where orderId = order-17 among 3 offsets.',
  ])
  for (const args of [
    ['--where', 'orderId ='],
    ['--where', ' '],
    ['--contains', ''],
    ['k', '--contains', 'a'],
  ])
    t.match(await look(broker, 'trace', ...args), { code: 1, stderr: /^odradek: [^\n]+\n$/ })
})

t.test('a trace marks the records of aborted and open transactions', async (t) => {
  const { broker, kafka } = await start(t, { orders: 1 })
  const producer = kafka.producer({ transactionalId: 'pay', idempotent: true, maxInFlightRequests: 1 })
  t.teardown(() => producer.disconnect())
  await producer.connect()
  for (const end of ['abort', 'commit', undefined] as const) {
    const transaction = await producer.transaction()
    await transaction.send({ topic: 'orders', messages: [{ key: 'k', value: 'v' }] })
    if (end !== undefined) await transaction[end]()
  }
  t.same(
    (await look(broker, 'trace', 'k')).lines.map((line) => line.split('  ')[0]),
    [
      'orders-0, offset 0, aborted, so read_committed drops it',
      'orders-0, offset 2',
      'orders-0, offset 4, held back by an open transaction',
    ],
  )
})

t.test('a share group has a state for each record', async (t) => {
  const test = await TestBroker.start(t, { topics: { [TOPIC]: 1 }, config: SMALL_STATE })
  await test.broker.produce(
    TOPIC,
    Array.from({ length: 4 }, () => ({ key: 'k', value: 'v' })),
  )
  await setGroupConfigs(test.wire, { 'share.auto.offset.reset': 'earliest' })
  const member = await new ShareConsumer(await test.connect('kgo'), 'one').join()
  await until(async () => (await member.heartbeat()) && (await member.fetch()) === '0-3x1')
  await member.acknowledge('0-2:1,2,3')
  t.same(
    (await look(test.broker, 'trace', 'k')).lines.map((line) => line.split('workers: ')[1]),
    ['committed', 'waiting (released)', 'committed (rejected)', 'received'],
  )
})

t.test('the commits that a snapshot brings back do not count as skips', async (t) => {
  const { broker, kafka } = await start(t, { orders: 1 })
  await broker.produce('orders', [{ key: 'k', value: 'v' }])
  const consumer = await consume(t, kafka, 'orders')
  await broker.waitForNoLag('billing')
  await consumer.disconnect()
  await broker.snapshot()
  await broker.produce('orders', [{ key: 'k', value: 'later' }])
  await broker.restore()
  t.match((await look(broker, 'trace', 'k')).lines, { length: 1, 0: /billing: committed$/ })
})

t.test('a consumer that keeps its position in a deleted topic has skipped the records of the new one', async (t) => {
  const { broker, kafka } = await start(t, { orders: { seed: ['a', 'b', 'c'] }, other: {} })
  const [admin, consumer] = [kafka.admin(), kafka.consumer({ groupId: 'billing', ...QUICK })]
  t.teardown(() => Promise.all([admin.disconnect(), consumer.disconnect()]))
  await Promise.all([admin.connect(), consumer.subscribe({ topics: ['orders', 'other'], fromBeginning: true })])
  await consumer.run({ eachMessage: async () => {} })
  await broker.waitForNoLag('billing')
  consumer.pause([{ topic: 'orders' }])
  // This ends the Fetch that still names the paused topic.
  await broker.produce('other', ['a'])
  await broker.waitForNoLag('billing')
  await admin.deleteTopics({ topics: ['orders'] })
  await broker.produce('orders', ['d', 'e', { key: 'new', value: 'f' }])
  consumer.resume([{ topic: 'orders' }])
  const starts = () => broker.activity.events({ kind: 'began', topic: 'orders' })
  await until(async () => (await starts()).length === 2)
  t.match(
    (await starts())[1]!.text,
    'at 3, its position in the deleted topic of that name. It will not get offsets 0 to 2',
  )
  t.match((await look(broker, 'trace', 'new')).lines, [
    'billing: skipped (it began at 3, its position in a deleted topic)',
  ])
})

t.test('a trace says what it has not searched', async (t) => {
  const { broker } = await start(t, { orders: 1 })
  await broker.produce(
    'orders',
    Array.from({ length: 3 }, () => ({ key: 'k', value: 'v' })),
  )
  t.match(await look(broker, 'trace', 'k', '--limit', '2'), {
    code: 3,
    lines: { length: 2, 0: /offset 1/, 1: /offset 2/ },
    stderr: 'The limit of 2 records is reached. Not searched: offset 0 of orders-0.',
  })
  const fault = broker.faults.error('Fetch', 'KAFKA_STORAGE_ERROR')
  t.match(await look(broker, 'trace', 'k'), {
    code: 3,
    stdout: 'Found no key k among 0 offsets, but not all were searched.',
    stderr: /Not searched: offsets 0 to 2 of orders-0\. .*KAFKA_STORAGE_ERROR/,
  })
  fault.remove()

  for (let batch = 0; batch < 4; batch++)
    await broker.produce(
      'orders',
      Array.from({ length: 200 }, () => ({ key: 'other', value: 'v'.repeat(4000) })),
    )
  const stop = new AbortController()
  const seen: number[][] = []
  const onProgress = (...counts: number[]) => seen.push(counts) && stop.abort()
  const stopped = await trace(await connect(t, broker.port), { key: 'k' }, { signal: stop.signal, onProgress })
  t.same(seen, [[stopped.searched, 803]])
  t.same(stopped.unread, [
    `The search has ended early. Not searched: offsets 0 to ${stopped.remaining - 1} of orders-0.`,
  ])
})

t.test('without writes in a journal, a trace rests on commits and says so', async (t) => {
  const { broker, kafka } = await start(t, { orders: 1 }, { config: { 'odradek.journal.traffic.enable': false } })
  await broker.produce('orders', [{ key: 'k', value: 'v' }])
  await consume(t, kafka, 'orders')
  await broker.waitForNoLag('billing')
  const lines = ['orders-0, offset 0  billing: committed']
  t.match(await look(broker, 'trace', 'k'), {
    code: 0,
    lines,
    stderr: /traffic\.enable=true adds them.*states are uncertain/,
  })
  broker.faults.error('DescribeConfigs', 'INVALID_REQUEST')
  t.match(await look(broker, 'trace', 'k'), { code: 0, lines, stderr: /No journal can be read/ })
  t.match(await look(broker, 'watch'), { code: 1, stdout: /^$/, stderr: /No journal can be read/ })
})

t.test('keys with a schema and binary integers are found as they are shown', async (t) => {
  const schemas = { 'orders-key': { schema: '"string"', schemaType: 'AVRO' } as const }
  const { broker } = await start(t, { orders: 1 }, { schemaRegistry: { schemas } })
  const keys = [Buffer.from([0, 0, 0, 0, 1, 4, 97, 98]), Buffer.from([0, 0, 0, 14])]
  await broker.produce(
    'orders',
    keys.map((key) => ({ key, value: 'v' })),
  )
  t.match((await look(broker, 'trace', '14')).lines, { length: 1, 0: /offset 1/ })
  const decoded = await look(broker, 'trace', 'ab', '--schema-registry', broker.schemaRegistryUrl!)
  t.match(decoded.lines, { length: 1, 0: /offset 0/ })
})

t.test('a user gets only the records that the ACLs let them read', async (t) => {
  const config = {
    'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
    'super.users': 'User:admin',
  }
  const sasl = { users: { admin: 'secret', reader: 'secret' }, mechanisms: ['PLAIN'] } as const
  const { broker } = await start(t, { open: 1, listed: 1, hidden: 1 }, { sasl, config })
  const home = mkdtempSync(join(tmpdir(), 'odradek-trace-'))
  t.teardown(() => rmSync(home, { recursive: true }))
  const as = (user: string, ...args: string[]) => {
    const login = `org.apache.kafka.common.security.plain.PlainLoginModule required username="${user}" password="secret";`
    writeFileSync(
      join(home, user),
      `security.protocol=SASL_PLAINTEXT\nsasl.mechanism=PLAIN\nsasl.jaas.config=${login}\n`,
    )
    return look(broker, ...args, '--command-config', join(home, user))
  }
  const allow = (operation: string, ...resource: string[]) =>
    as('admin', 'acls', 'add', '--allow-principal', 'User:reader', '--operation', operation, ...resource)
  for (const topic of ['open', 'listed', 'hidden']) await broker.produce(topic, [{ key: 'k', value: `in ${topic}` }])
  t.match(await as('reader', 'watch', '--exit'), { code: 1, stderr: /CLUSTER_AUTHORIZATION_FAILED/ })
  await allow('Read', '--topic', 'open')
  await allow('Describe', '--topic', 'listed')
  await allow('DescribeConfigs', '--cluster')
  await until(async () => (await as('reader', 'watch', '--exit')).code === 0)
  const [traced, watched] = [await as('reader', 'trace', 'k'), await as('reader', 'watch', '--exit', '--records')]
  t.match(traced, { code: 3, lines: { length: 1, 0: /^open-0/ }, stderr: /listed-0.*TOPIC_AUTHORIZATION_FAILED/ })
  t.match(watched.stdout, /k {2}in open\n.*listed-0.*\n.*TOPIC_AUTHORIZATION_FAILED/)
  t.notMatch(JSON.stringify([traced, watched]), /hidden|in listed/)
})
