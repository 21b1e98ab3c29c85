import { Kafka, logLevel } from 'kafkajs'
import t from 'tap'
import type { Findings, Flow, Journal, Trace } from '../../../src/tools/console/answers.ts'
import { clientOf, start } from '../controls/setup.ts'
import { committer, consume, producerOf, send } from '../findings/setup.ts'
import { loggedIn, routesAt } from './routes.ts'

const linesOf = ({ events }: Journal) => events.map(({ text }) => text)

t.test('the routes tell who writes and reads, what has happened, and where a key has been', async (t) => {
  const { broker } = await start(t, { orders: 1, idle: 1 }, { console: true })
  const { get, until, refusal } = routesAt(broker.consoleUrl)
  const shop = await producerOf(t, clientOf(broker, 'shop'))
  for (const key of ['a', 'b', 'c']) await send(shop, 'orders', { key, headers: { id: key } })
  const commit = await committer(t, broker, clientOf(broker, 'billing-app'))
  t.has(await until<Flow>('flow', ({ reads }) => reads[0]?.total === 3), {
    topics: [{ name: 'orders', total: 3 }, { name: 'idle' }],
    groups: [{ id: 'billing', members: 1, clientIds: ['billing-app'] }],
    writes: [{ clientId: 'shop', topic: 'orders', total: 3 }],
    reads: [{ by: 'group', id: 'billing', counts: 'received', lag: null, isUncommitted: true }],
  })
  await commit(1)
  await send(shop, 'orders')
  t.has(await get('flow?q=SHOP'), { writes: [{ total: 4 }], matching: { topics: 1, arrows: 1 } })
  t.has(await get('flow?q=billing-app'), {
    reads: [{ lag: 3, isUncommitted: false, counts: 'received', commits: { total: 1, partitions: 1 } }],
    matching: { arrows: 1 },
  })

  await t.rejects(send(shop, 'orders', { value: Buffer.alloc(2_000_000) }))
  t.match(linesOf(await get('journal?q=shop&limit=2')), [/^shop got MESSAGE_TOO_LARGE/, /^shop wrote .* 3$/])
  t.equal(linesOf(await get('journal?kinds=refusals')).length, 1)
  t.notMatch(linesOf(await get('journal?kinds=changes')).join(), /wrote|received|committed|odradek-console/)
  t.match((await get<Findings>('findings')).refused, [/shop got MESSAGE_TOO_LARGE/])

  const traced = { topic: 'orders', offset: 1, writer: { clientId: 'shop' }, groups: [{ state: 'received' }] }
  for (const query of ['key=b', 'header=id&value=b', 'where=key%3Db', 'text=B&where=key%3Db', 'topic=orders&place=0:1'])
    t.has(await get(`trace?${query}`), { records: [traced], searched: 4, remaining: 0 }, query)
  for (const path of [
    'trace',
    'trace?key=a&header=b',
    'trace?text=',
    'trace?where=a%3D',
    'trace?key=a&maxMs=0',
    'journal?limit=0',
    'journal?kinds=x',
  ])
    t.match(await refusal('GET', path), /^400 /, path)
  t.match(await refusal('GET', 'trace?topic=orders&place=0:9'), /^404 /)
  await broker.reset()
  t.same((await get<Flow>('flow')).writes, [], 'a reset leaves no arrow')
})

t.test("a topic with a record precedes a group's many empty ones, which lack no commit", async (t) => {
  const topics = [...Array.from({ length: 39 }, (_, at) => `idle-${at}`), 'users']
  const { broker, kafka } = await start(t, Object.fromEntries(topics.map((name) => [name, 1])), { console: true })
  await broker.produce('users', [{ value: 'ada' }])
  const consumer = kafka.consumer({ groupId: 'all', maxWaitTimeInMs: 500 })
  t.teardown(() => consumer.disconnect())
  await consumer.subscribe({ topics })
  await consumer.run({ autoCommit: false, eachMessage: async () => {} })
  const flow = await routesAt(broker.consoleUrl).until<Flow>('flow', ({ reads }) => reads.length === 40)
  t.equal(flow.topics[0]!.name, 'users')
  t.same(
    flow.reads.flatMap(({ topic, isUncommitted }) => (isUncommitted ? topic : [])),
    ['users'],
  )
})

t.test('a topic counts as busy whichever of its partitions has the new record', async (t) => {
  const old = Array.from({ length: 40 }, (_, at) => `old-${at}`)
  const topics = [...old, 'to-first', 'to-last']
  const { broker } = await start(t, Object.fromEntries(topics.map((name) => [name, 2])), { console: true })
  const timestamp = new Date(Date.now() - 600_000)
  for (const topic of topics)
    await broker.produce(
      topic,
      [0, 1].map((partition) => ({ partition, timestamp, value: 'old' })),
    )
  await broker.produce('to-first', [{ partition: 0, value: 'new' }])
  await broker.produce('to-last', [{ partition: 1, value: 'new' }])
  const flow = await routesAt(broker.consoleUrl).get<Flow>('flow')
  t.same(flow.topics.map(({ name }) => name).slice(-2), ['to-first', 'to-last'])
})

t.test('without traffic in the journal, the flow has writers, commits and lag, and says what it lacks', async (t) => {
  const config = { 'odradek.journal.traffic.enable': 'false' }
  const { broker, kafka } = await start(t, { orders: 1 }, { console: true, config })
  const { get } = routesAt(broker.consoleUrl)
  const shop = await producerOf(t, clientOf(broker, 'shop'))
  for (const key of ['a', 'b', 'c']) await send(shop, 'orders', { key })
  await (await committer(t, broker, kafka))(2)
  t.has(await get('flow'), {
    topics: [{ total: 3 }],
    writes: [{ clientId: 'shop', total: null }],
    reads: [{ id: 'billing', counts: 'committed', total: 2, lag: 1 }],
  })
  const journal = await get<Journal>('journal')
  t.match(journal.unchecked, [/odradek.journal.traffic.enable=true/])
  t.match(linesOf(journal).join('\n'), 'billing: client kafkajs joined')
})

t.test('a user sees only the topics and groups that its ACLs allow, also after another has looked', async (t) => {
  const config = {
    'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
    'super.users': 'User:admin;User:ANONYMOUS',
  }
  const options = { console: true, sasl: { users: { admin: 'a', guest: 'g' } }, config }
  const { broker } = await start(t, { open: 1, secret: 1 }, options)
  const [admin, guest] = [
    routesAt(broker.consoleUrl, loggedIn('admin:a')),
    routesAt(broker.consoleUrl, loggedIn('guest:g')),
  ]
  const allow = (operation: string, resourceType: string, resourceName: string) =>
    admin.post('acls', {
      operation,
      resourceType,
      resourceName,
      patternType: 'LITERAL',
      principal: 'User:guest',
      permission: 'ALLOW',
      host: '*',
    })
  const sasl = { mechanism: 'plain', username: 'admin', password: 'a' } as const
  const kafka = new Kafka({ brokers: [broker.bootstrapServers], clientId: 'shop', sasl, logLevel: logLevel.NOTHING })
  const shop = await producerOf(t, kafka)
  for (const topic of ['open', 'secret']) await send(shop, topic, { key: 'k' })
  await consume(t, kafka, 'open')
  await admin.until<Journal>('journal', (journal) => linesOf(journal).includes('billing committed open-0 at 1'))
  await allow('READ', 'TOPIC', 'open')
  t.match((await guest.get<Journal>('journal')).unchecked, [/^No journal could be read.*CLUSTER_AUTHORIZATION_FAILED/])
  await allow('DESCRIBE_CONFIGS', 'CLUSTER', 'kafka-cluster')
  await guest.until<Journal>('journal', (journal) =>
    linesOf(journal).includes('shop wrote 1 record to open-0, offset 0'),
  )
  for (const path of ['flow', 'journal', 'trace?key=k']) {
    t.match(JSON.stringify(await admin.get(path)), /(?=.*secret)(?=.*billing)/, path)
    t.notMatch(JSON.stringify(await guest.get(path)), /secret|billing/, path)
  }
  t.has(await guest.get<Trace>('trace?key=k'), { records: [{ topic: 'open', writer: { clientId: 'shop' } }] })
})

t.test('a group that lacks a commit in one partition has the lag of the others', async (t) => {
  const seed = [0, 0, 0, 1].map((partition) => ({ partition, value: 'a' }))
  const { broker, kafka } = await start(t, { orders: { partitions: 2, seed } }, { console: true })
  await (await committer(t, broker, kafka))(1)
  t.has(await routesAt(broker.consoleUrl).get('flow'), { reads: [{ lag: null, isUncommitted: true, leastLag: 2 }] })
})
