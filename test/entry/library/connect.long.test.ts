// Needs: own process
import t from 'tap'
import { connect, startBroker, startCluster, WaitTimeout } from '../../../src/index.ts'
import { clientOf, QUICK, start } from '../../tools/controls/setup.ts'

t.test('connect gives the results of the controls in the process', async (t) => {
  const { broker, kafka } = await start(t, { orders: 2 }, { controls: 0 })
  const remote = connect(broker.controlsUrl)
  const consumer = kafka.consumer({ groupId: 'a/b', ...QUICK })
  t.teardown(() => consumer.disconnect())
  await consumer.subscribe({ topic: 'orders' })
  await consumer.run({ eachMessage: async () => {} })
  t.strictSame(await remote.waitForGroup('a/b', { service: true }), await broker.waitForGroup('a/b'))
  const record = {
    key: Buffer.from([255]),
    value: { cents: 5 },
    headers: { a: ['1', Buffer.from([254])] },
    partition: 1,
    timestamp: new Date(),
  }
  t.strictSame(await remote.produce('orders', [record]), [{ partition: 1, offset: 0 }])
  t.equal(await remote.waitForIdle({ groups: ['a/b'], ignoreTopics: [] }), undefined)
  const [[far], [near]] = [await remote.messages('orders'), await broker.messages('orders')]
  t.strictSame([far, far!.bytes], [near, near!.bytes])
  t.strictSame(await remote.waitForMessages('orders', ({ partition }) => partition === 1), [near])
  t.strictSame(await remote.waitForNoLag('a/b', { topics: ['orders'] }), await broker.waitForNoLag('a/b'))
  t.strictSame(await remote.waitForPartition('orders', 0, { isr: [1] }), await broker.waitForPartition('orders', 0))
  t.strictSame(await remote.activity.groupEvents('a/b'), broker.activity.groupEvents('a/b'))
  t.strictSame(await remote.activity.requests({ api: 'JoinGroup' }), broker.activity.requests({ api: 'JoinGroup' }))
  t.match(await remote.report(), /orders-1 offset 0 {2}key 0xff \(1 byte\) {2}value {"cents":5}/)
  await consumer.disconnect()
  const timeout = await remote.waitForIdle({ timeoutMs: 1 }).catch((error) => error)
  t.ok(timeout instanceof WaitTimeout)
  t.match(timeout.stack, /service a\/b is gone[\s\S]*\n +at .*connect\.long\.test/)
  await remote.expectStop('a/b')
  await remote.snapshot()
  await remote.clear({ topics: ['orders'] })
  t.same(await remote.messages('orders'), [])
  await remote.restore()
  t.equal((await remote.waitForMessages('orders', 1)).length, 1)
  await remote.clock.advance(86_400_000)
  t.ok((await remote.clock.now()).getTime() > Date.now())
  await remote.reset()
  t.same([await remote.messages('orders'), await remote.findings({ ignore: [] })], [[], []])
})

t.test('connect injects faults, and controls the nodes of a cluster', async (t) => {
  const cluster = await startCluster({
    topics: ['orders'],
    controls: 0,
    config: { 'broker.session.timeout.ms': 60_000 },
  })
  t.teardown(() => cluster.stop())
  const remote = connect(cluster.controlsUrl)
  const fault = await remote.faults.error('Produce', 'NOT_ENOUGH_REPLICAS', { times: 2 })
  await (await remote.faults.delay('Fetch', 1, { topic: 'other' })).remove()
  t.match(await remote.faults.list(), [{ id: fault.id }])
  const producer = clientOf(cluster).producer()
  await producer.connect()
  await Promise.all([fault.hit(2), producer.send({ topic: 'orders', messages: [{ value: 'a' }] })])
  await producer.disconnect()
  t.equal(await fault.hits(), 2)
  await remote.moveLeader('orders', 0, 2)
  t.match(await remote.node(3).kill(), { id: 3, isRunning: false })
  t.same(
    (await remote.nodes()).map(({ isRunning }) => isRunning),
    [true, true, false],
  )
})

t.test('connect names what is wrong with its address, its token and its arguments', async (t) => {
  const broker = await startBroker({ controls: 0, config: { 'odradek.controls.token': 'secret' } })
  t.teardown(() => broker.stop())
  t.intercept(process, 'env', { value: {} })
  t.throws(() => connect(), /connect needs the URL of the controls, or the variable ODRADEK_CONTROLS/)
  process.env.ODRADEK_CONTROLS = broker.controlsUrl
  await t.rejects(connect().reset(), /Authorization: Bearer/)
  const remote = connect(undefined, { token: 'secret' })
  await t.resolves(remote.reset())
  await t.rejects(remote.waitForIdle({ timeout: 1 } as never), /there is no option timeout; the options are/)
  await t.rejects(remote.waitForGroup(undefined as never), /the argument group is missing/)
  await t.rejects(remote.produce('orders', [{ value: Promise.resolve() }]), /has a promise/)
  await broker.stop()
  await t.rejects(remote.reset(), /nothing answers at http/)
})
