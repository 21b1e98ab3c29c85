import t, { type Test } from 'tap'
import { connect } from '../../../src/entry/library/connect.ts'
import { startCluster } from '../../../src/entry/library/start-cluster.ts'
import { testRuns } from '../../../src/tools/controls/test-run.ts'
import { until } from '../../until.ts'
import { clientOf, start, valuesOf } from './setup.ts'

const LONG = { timeoutMs: 60_000 }
const VALUES = Array.from({ length: 1500 }, (_, n) => `${n}`.padEnd(1000))

async function openCluster(t: Test) {
  const cluster = await startCluster({ topics: { orders: { partitions: 1, replicationFactor: 3 } }, controls: 0 })
  t.teardown(() => cluster.stop())
  const leader = () => testRuns.get(cluster.faults)!.sources.view.findLeader('orders', 0)!
  return { cluster, leader }
}

/** Turns a call that hangs into a failure. */
const ending = <T>(call: Promise<T>): Promise<T> => {
  const limit = AbortSignal.timeout(40_000)
  return Promise.race([
    call,
    new Promise<never>((_, reject) => limit.addEventListener('abort', () => reject(limit.reason))),
  ])
}

t.test('a read goes on at the new leader if its leader is killed', async (t) => {
  const { cluster, leader } = await openCluster(t)
  const remote = connect(cluster.controlsUrl)
  await cluster.produce('orders', VALUES)
  const reads = {
    waitForMessages: () => cluster.waitForMessages('orders', VALUES.length, LONG),
    messages: () => cluster.messages('orders'),
    'messages over HTTP': () => remote.messages('orders'),
  }
  for (const [name, read] of Object.entries(reads)) {
    const { broker, partition } = leader()
    const [{ log }, node] = [partition, cluster.node(broker.nodeId)]
    const readLog = log.read.bind(log)
    // The second read of the log meets the kill, after which the disk never answers.
    log.read = (request) =>
      request.isolated && request.offset > 0 ? node.kill().then(() => new Promise(() => {})) : readLog(request)
    t.same(valuesOf(await ending(read())), VALUES, name)
    t.notOk(node.isRunning)
    await node.start()
  }
})

t.test('a wait whose first look hangs ends by its limit', async (t) => {
  const { broker } = await start(t, ['orders'])
  await broker.produce('orders', ['a'])
  testRuns.get(broker.faults)!.sources.view.findLeader('orders', 0)!.partition.log.read = () => new Promise(() => {})
  await t.rejects(ending(broker.waitForMessages('orders', 1, { timeoutMs: 100 })), /has 0 of 1 records after 100 ms/)
})

t.test('a wait that reads during a reset goes on in the new topic', async (t) => {
  const { broker } = await start(t, ['orders'])
  await broker.produce('orders', VALUES)
  const { log } = testRuns.get(broker.faults)!.sources.view.findLeader('orders', 0)!.partition
  const [readLog, resetting] = [log.read.bind(log), Promise.withResolvers<void>()]
  log.read = (request) =>
    broker
      .reset()
      .then(resetting.resolve)
      .then(() => readLog(request))
  const found = broker.waitForMessages('orders', ({ value }) => value === 'new', LONG)
  await Promise.all([found, resetting.promise.then(() => broker.produce('orders', ['new']))])
  t.same(valuesOf(await found), ['new'])
})

t.test('controls end although the controller and a coordinator are killed under them', async (t) => {
  const { cluster } = await openCluster(t)
  const { view } = testRuns.get(cluster.faults)!.sources
  await cluster.produce('orders', VALUES)
  const node = cluster.node(view.findController()!.quorum.leader.id)
  const calls = [
    cluster.reset(),
    cluster.report(),
    cluster.findings(),
    cluster.waitForIdle(),
    cluster.clock.advance('1s'),
  ]
  const outcomes = Promise.allSettled<unknown>(calls)
  await node.kill()
  t.equal((await ending(outcomes)).length, calls.length)
  await t.resolves(cluster.reset({ nodes: true }))
})

t.test('a wait finds one of 100,000 old records by a variable that is set later', async (t) => {
  const { broker } = await start(t, ['orders'])
  const count = 100_000
  await broker.produce(
    'orders',
    Array.from({ length: count }, (_, n) => `${n}`),
  )
  let [wanted, calls] = ['', 0]
  const found = broker.waitForMessages('orders', ({ value }) => ++calls && value === wanted, { timeoutMs: 5000 })
  await until(() => calls > count)
  wanted = `${count - 1}`
  t.same(valuesOf(await found), [wanted])
})

t.test('a wait tests all records once more before it times out', async (t) => {
  const { broker } = await start(t, ['orders'])
  await broker.produce('orders', VALUES)
  let calls = 0
  const found = await broker.waitForMessages('orders', ({ offset }) => ++calls > VALUES.length && offset === 1499, {
    timeoutMs: 0,
  })
  t.same(valuesOf(found), VALUES.slice(-1))
})

t.test('messages has a record that was written with acks=1, unless a follower is stalled', async (t) => {
  const { cluster, leader } = await openCluster(t)
  const producer = clientOf(cluster).producer()
  await producer.connect()
  const send = () => producer.send({ topic: 'orders', acks: 1, messages: [{ value: 'a' }] })
  const follower = cluster.node((leader().broker.nodeId % 3) + 1)
  const slow = cluster.faults.delay('Fetch', 50, { clientId: `broker-${follower.id}-fetcher` })
  for (let sent = 1; sent <= 5; sent++) t.equal((await send().then(() => cluster.messages('orders'))).length, sent)
  slow.remove()
  await follower.stall()
  await send().then(send)
  t.ok((await cluster.messages('orders')).length < 7)
  await producer.disconnect()
})

for (const isRemote of [false, true])
  t.test(`each wait ends with the reason of its signal${isRemote ? ', through connect' : ''}`, async (t) => {
    const { broker } = await start(t, ['orders'], { controls: 0, logLevel: 'error' })
    const controls = isRemote ? connect(broker.controlsUrl) : broker
    const fault = await controls.faults.error('Produce', 'NOT_ENOUGH_REPLICAS')
    const waits = (signal: AbortSignal) => [
      controls.waitForMessages('orders', 1, { ...LONG, signal }),
      controls.topic('orders').waitForMessages(() => true, { ...LONG, signal }),
      controls.waitForGroup('billing', { ...LONG, signal }),
      controls.waitForNoLag('billing', { ...LONG, signal }),
      controls.waitForIdle({ ...LONG, signal, quietMs: 50_000 }),
      controls.waitForPartition('orders', 0, { ...LONG, signal, leader: -1 }),
      fault.hit({ ...LONG, signal }),
    ]
    for (const signal of [AbortSignal.timeout(200), AbortSignal.abort('enough')])
      for (const outcome of await Promise.allSettled(waits(signal)))
        t.strictSame(outcome, { status: 'rejected', reason: signal.reason })
    await t.rejects(controls.waitForIdle({ signal: 5 as never }), /signal must be an AbortSignal/)
  })
