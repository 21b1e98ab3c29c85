import type { Consumer } from 'kafkajs'
import t from 'tap'
import { startCluster } from '../../../../src/index.ts'
import type { EventSelection, TestControls } from '../../../../src/tools/controls/controls.ts'
import { flood, NOISE, NOISE_TOPIC, peek } from '../../../journal/flood.ts'
import { clientOf, QUICK, start } from '../../../tools/controls/setup.ts'
import {
  consume,
  doctor,
  findingOf,
  KEEP_SESSIONS,
  onlyFinding,
  producerOf,
  send,
} from '../../../tools/findings/setup.ts'
import { until } from '../../../until.ts'
import { look } from './setup.ts'

const keyed = (...keys: string[]) => keys.map((key) => ({ key, value: 'v' }))
const groupsOf = async (cluster: { bootstrapServers: string }, key: string) =>
  (await look(cluster, 'trace', key)).lines[0]!.split('  ').at(-1)!
/** Waits for an event, and returns its text. */
const seen = async ({ activity }: TestControls, selection: EventSelection, at = 0) =>
  (await until(async () => (await activity.events(selection))[at])).text
const crashOf = (consumer: Consumer) => new Promise((resolve) => consumer.on(consumer.events.CRASH, resolve))

t.test('records that a crash leaves before the first commit are named, also after a later commit', async (t) => {
  const { broker, kafka } = await start(t, { orders: 1 })
  const eachMessage = async () => JSON.parse('oops')
  const crashed = crashOf(await consume(t, kafka, 'orders', { fromBeginning: false, eachMessage }))
  await seen(broker, { kind: 'began' })
  await broker.produce('orders', keyed('a', 'b', 'c'))
  await crashed
  t.equal(await groupsOf(broker, 'c'), 'billing: received (its member has gone without committing it)')
  await consume(t, kafka, 'orders', { fromBeginning: false })
  t.match(await seen(broker, { kind: 'began' }, 1), 'It will not get offsets 0 to 2 again')
  t.match((await doctor(broker.bootstrapServers)).stdout, /^Undecided:\n.*offsets 0 to 2 of orders-0/)
  await broker.produce('orders', keyed('d'))
  await broker.waitForNoLag('billing')
  t.match(await groupsOf(broker, 'c'), /^billing: skipped \(it began at 3, .*may have seen it\)$/)
  t.equal(await groupsOf(broker, 'd'), 'billing: committed')
  t.match(await onlyFinding(t, broker), { kind: 'missed-records', summary: 'offsets 0 to 2 of orders-0' })
})

t.test('an open reader keeps its group, and a gauge of the lag displaces nothing', async (t) => {
  const { broker, kafka } = await start(t, { orders: 1, wide: 20, [NOISE]: NOISE_TOPIC })
  await consume(t, kafka, 'orders', { autoCommit: false })
  await seen(broker, { kind: 'began' })
  const [other, groupId] = [clientOf(broker, 'c'.repeat(300)), 'g'.repeat(300)]
  const member = await consume(t, other, 'wide', { groupId })
  const gauge = other.admin()
  for (let times = 0; times < 100; times++) await gauge.fetchOffsets({ groupId, topics: ['wide'] })
  await Promise.all([gauge.disconnect(), member.disconnect()])
  t.same(await broker.activity.events({ kind: 'gap' }), [])
  await flood(broker, 'seeks', 3000)
  await flood(broker, 'refusals', 1700)
  t.same(await broker.activity.events({ groupId, kind: 'assigned' }), [])
  t.same(await broker.activity.events({ topic: 'wide', kind: 'began' }), [])
  await broker.produce('orders', keyed('new'))
  await seen(broker, { topic: 'orders', kind: 'received' })
  t.equal(await groupsOf(broker, 'new'), 'billing: received')
})

t.test('in a cluster', async (t) => {
  const config = {
    'offsets.topic.num.partitions': 1,
    'unclean.leader.election.enable': true,
    'replica.lag.time.max.ms': 1000,
    'min.insync.replicas': 1,
  }
  const cluster = await startCluster({ controllers: 1, topics: { orders: 3 }, config })
  t.teardown(() => cluster.stop())
  const kafka = clientOf(cluster, 'billing-app')

  t.test('a reader whose coordinator has lost its journal is no reader outside of groups', async (t) => {
    await cluster.produce(
      'orders',
      [0, 1, 2].map((partition) => ({ key: 'k', value: 'v', partition })),
    )
    await consume(t, kafka, 'orders')
    await cluster.waitForNoLag('billing')
    const coordinator = cluster.node((await cluster.waitForPartition('__consumer_offsets', 0)).leader)
    await coordinator.kill()
    await coordinator.start()
    await until(async () => {
      const { stdout } = await look(cluster, 'trace', 'k')
      if (stdout.includes('without a group')) t.fail(stdout)
      return stdout.match(/billing: committed/g)?.length === 3
    })
    t.pass()
  })

  t.test('a commit of a record that an unclean election has dropped skips the next one', async (t) => {
    const admin = kafka.admin()
    await admin.createTopics({ topics: [{ topic: 'frail', replicaAssignment: [{ partition: 0, replicas: [1, 2] }] }] })
    await admin.disconnect()
    await cluster.waitForPartition('__consumer_offsets', 0, { isr: [1, 2, 3] })
    await cluster.moveLeader('__consumer_offsets', 0, 3)
    await cluster.node(2).stop()
    await cluster.produce('frail', keyed('lost'))
    const consumer = await consume(t, kafka, 'frail', { groupId: 'audit' })
    await cluster.waitForNoLag('audit')
    await consumer.disconnect()
    cluster.node(1).isolate()
    await cluster.node(2).start()
    await cluster.waitForPartition('frail', 0, { leader: 2, timeoutMs: 60_000 })
    cluster.node(1).heal()
    await cluster.waitForPartition('frail', 0, { isr: [1, 2], timeoutMs: 60_000 })
    await cluster.produce('frail', keyed('new'))
    t.equal(
      await groupsOf(cluster, 'new'),
      'audit: skipped (client billing-app committed 1 before the record was written)',
    )
  })
})

t.test('an ad-hoc consumer with the client id of a paused member is no proof of a delivery', async (t) => {
  const { broker, kafka } = await start(t, { orders: { seed: keyed('k') } })
  const consumer = kafka.consumer({ groupId: 'billing', ...QUICK })
  t.teardown(() => consumer.disconnect())
  consumer.on(consumer.events.GROUP_JOIN, () => consumer.pause([{ topic: 'orders' }]))
  await consumer.subscribe({ topic: 'orders', fromBeginning: true })
  await consumer.run({ eachMessage: async () => {} })
  await peek(broker, 'kafkajs', 'orders')
  t.equal(
    await groupsOf(broker, 'k'),
    'billing: waiting (its member or another client with the id kafkajs has received it)',
  )
  t.match(await seen(broker, { kind: 'received' }), /^client kafkajs, perhaps for billing, received/)
  consumer.resume([{ topic: 'orders' }])
  await broker.waitForNoLag('billing')
  t.equal(await groupsOf(broker, 'k'), 'billing: committed')
})

t.test('a trace tells of retention, a dropped subscription and isolation levels', async (t) => {
  const { broker, kafka } = await start(t, { brief: { config: { 'retention.ms': 1000 } }, orders: 1, sums: 1 })
  await broker.produce('brief', keyed('old', 'older'))
  await broker.clock.advance('10m', KEEP_SESSIONS)
  t.equal(await seen(broker, { kind: 'removed' }), 'retention or DeleteRecords removed offsets 0 to 1 of brief-0')
  t.equal(
    (await look(broker, 'trace', 'old')).lines[1],
    'Retention or DeleteRecords has removed offsets 0 to 1 of brief-0.',
  )

  await (await consume(t, kafka, 'orders')).disconnect()
  await consume(t, kafka, 'sums')
  await broker.produce('orders', keyed('k'))
  t.equal(await groupsOf(broker, 'k'), 'billing: waiting (it no longer subscribes to this topic)')

  await consume(t, clientOf(broker, 'audit-app'), 'sums', { groupId: 'audit', readUncommitted: true })
  const producer = await producerOf(t, kafka, { transactionalId: 'adder' })
  for (const end of ['abort', 'commit'] as const) {
    const transaction = await producer.transaction()
    await send(transaction, 'sums', { key: end })
    await transaction[end]()
  }
  for (const groupId of ['audit', 'billing']) await broker.waitForNoLag(groupId, { topics: ['sums'] })
  t.equal(
    await groupsOf(broker, 'abort'),
    'audit: committed (it reads with read_uncommitted), billing: skipped (it reads with read_committed)',
  )
})

t.test('a consumer that never resolves an offset has its repeats counted, until it does', async (t) => {
  const { broker, kafka } = await start(t, { orders: { seed: keyed('k') } })
  const consumer = kafka.consumer({ groupId: 'billing', ...QUICK })
  t.teardown(() => consumer.disconnect())
  await consumer.subscribe({ topic: 'orders', fromBeginning: true })
  let calls = 0
  await consumer.run({
    eachBatchAutoResolve: false,
    async eachBatch({ resolveOffset, pause }) {
      if (++calls % 121 === 0) pause()
      if (calls > 242) resolveOffset('1')
    },
  })
  await until(() => calls === 121)
  t.equal(await groupsOf(broker, 'k'), 'billing: received (it received offset 0 again, 120 times)')
  t.match(await findingOf(broker, 'group-stuck'), {
    evidence: [/again 120 times/],
    advice: /resolveOffset.*its log\.$/,
  })
  await broker.clear()
  t.same(await broker.findings(), [])
  await broker.produce('orders', keyed('k'))
  consumer.resume([{ topic: 'orders' }])
  await until(() => calls === 242)
  t.match(await findingOf(broker, 'group-stuck'), { evidence: [/again 120 times/] }, 'the count begins anew at clear')
  consumer.resume([{ topic: 'orders' }])
  await until(async () => (await broker.findings()).length === 0)
})
