// Needs: bundles
import { deepEqual } from 'node:assert/strict'
import { once } from 'node:events'
import { createServer } from 'node:net'
import { Kafka, logLevel } from 'kafkajs'
import t from 'tap'
import { API_KEY } from '../../../protocol/api/index.ts'
import { connect, startBroker, startCluster } from '../../../src/index.ts'
import { batchOf, SOFTWARE, TestBroker, valuesOf } from '../../api/harness.ts'
import { Program, run } from '../../node/broker-process.ts'

const values = (messages: readonly { value: unknown }[]) => messages.map(({ value }) => value)

t.test('a restart closes the connections, and keeps the data, all ports, the faults and the clock', async (t) => {
  const topics = { orders: { seed: ['seeded'] }, gone: {} }
  const test = await TestBroker.start(t, { topics, controls: 0, schemaRegistry: true, console: true })
  const { broker } = test
  const schema = { method: 'POST', headers: { 'content-type': 'application/json' }, body: '{"schema":"\\"int\\""}' }
  await fetch(`${broker.schemaRegistryUrl}/subjects/s/versions`, schema)
  await test.produce('orders', 0, batchOf(['before']))
  await test.send(API_KEY.DELETE_TOPICS, 1, { topicNames: ['gone'], timeoutMs: 10_000 })
  await broker.clock.advance('1h')
  const fault = broker.faults.error('Produce', 'NOT_ENOUGH_REPLICAS', { times: 1 })

  await connect(broker.controlsUrl).restart()

  await t.rejects(test.send(API_KEY.API_VERSIONS, 3, SOFTWARE), /closed/)
  const wire = await test.connect()
  const metadata = await wire.send(API_KEY.METADATA, 9, { topics: null })
  t.match(metadata, { clusterId: broker.clusterId, brokers: [{ port: broker.port }] })
  t.notOk(metadata.topics.some(({ name }) => name === 'gone'))
  t.same(valuesOf((await test.fetch('orders', 0, 0, { wire })).records), ['seeded', 'before'])
  await test.produce('orders', 0, batchOf(['refused']), { wire })
  t.equal(fault.hits, 1)
  t.ok(broker.clock.now.getTime() > Date.now() + 3_000_000)
  t.same(await (await fetch(`${broker.schemaRegistryUrl}/subjects`)).json(), ['s'])
  t.equal((await fetch(`${broker.controlsUrl}/ready`)).status, 200)
  await broker.reset()
  t.same(values(await broker.messages('orders')), ['seeded'])
  await broker.stop()
  await t.rejects(fetch(`${broker.controlsUrl}/ready`))
  await t.rejects(broker.restart(), /has been stopped/)
})

t.test('a consumer and a pending wait go on after restarts', async (t) => {
  await using broker = await startBroker({ topics: { orders: {} }, waitTimeoutMs: 60_000 })
  const retry = { initialRetryTime: 50, retries: 20 }
  const kafka = new Kafka({ brokers: [broker.bootstrapServers], logLevel: logLevel.NOTHING, retry })
  const consumer = kafka.consumer({ groupId: 'billing', maxWaitTimeInMs: 100, retry })
  const seen: string[] = []
  await consumer.subscribe({ topic: 'orders', fromBeginning: true })
  await consumer.run({ eachMessage: async ({ message }) => void seen.push(String(message.value)) })
  await broker.produce('orders', ['a'])
  await broker.waitForNoLag('billing')
  const both = broker.waitForMessages('orders', 2)
  await Promise.all([broker.restart(), broker.restart()])
  await broker.produce('orders', ['b'])
  t.same(values(await both), ['a', 'b'])
  await broker.waitForNoLag('billing')
  await consumer.disconnect()
  t.same(seen, ['a', 'b'])
})

t.test('a stop during a restart frees the port', async (t) => {
  const broker = await startBroker({ host: '127.0.0.1' })
  const restart = broker.restart().catch(() => {})
  await new Promise(setImmediate)
  await Promise.all([broker.stop(), restart])
  const server = createServer().listen(broker.port, '127.0.0.1')
  await t.resolves(once(server, 'listening'))
  server.close()
})

t.test('a paused broker neither reads nor answers, and then goes on with the same connections', async (t) => {
  const test = await TestBroker.start(t, { topics: { orders: {} } })
  const { broker } = test
  const [reader, writer] = [await test.connect('reader'), await test.connect('writer')]
  let answers = 0
  const counted = <T>(answer: Promise<T>) => answer.finally(() => answers++)
  const parked = counted(test.fetch('orders', 0, 0, { wire: reader, minBytes: 1, maxWaitMs: 60_000 }))
  await test.send(API_KEY.API_VERSIONS, 3, SOFTWARE)

  await broker.pause()
  const written = counted(test.produce('orders', 0, batchOf(['of a client']), { wire: writer }))
  const newcomer = counted((await test.connect()).send(API_KEY.API_VERSIONS, 3, SOFTWARE))
  await broker.produce('orders', ['of the test'])
  await t.rejects(broker.waitForMessages('orders', 2, { timeoutMs: 200 }), { name: 'WaitTimeout' })
  t.equal(answers, 0)

  await broker.unpause()
  t.equal(valuesOf((await parked).records)[0], 'of the test')
  t.match(await written, { errorCode: 0, baseOffset: 1 })
  t.match(await newcomer, { errorCode: 0 })

  for (const end of [broker.clear, broker.reset, broker.restart]) {
    await broker.pause()
    await end()
    t.match(await (await test.connect()).send(API_KEY.API_VERSIONS, 3, SOFTWARE), { errorCode: 0 })
  }
  await broker.pause()
})

t.test('what a client has sent during a pause does not outlast a clear or a reset', async (t) => {
  const test = await TestBroker.start(t, { topics: { orders: {} } })
  const { broker } = test
  for (const end of [broker.clear, broker.reset, () => broker.unpause().then(() => broker.clear())]) {
    const wire = await test.connect('writer')
    await wire.send(API_KEY.API_VERSIONS, 3, SOFTWARE)
    await broker.pause()
    const written = Promise.all(['a', 'b', 'c'].map((value) => test.produce('orders', 0, batchOf([value]), { wire })))
    await t.rejects(broker.waitForIdle({ groups: [], timeoutMs: 150 }), /the broker is paused.*unpause\(\)/)
    await end()
    await written
    t.same(await broker.messages('orders'), [])
  }
  await broker.pause()
  const idle = broker.waitForIdle({ groups: [] })
  await broker.unpause()
  await t.resolves(idle)
})

t.test('reads and writes of the test go on over a restart, also through HTTP', async (t) => {
  await using broker = await startBroker({ topics: { orders: { seed: ['seeded'] }, audit: {} }, controls: 0 })
  let isRestarting = true
  const restart = broker.restart().finally(() => {
    isRestarting = false
  })
  const repeat = async (call: () => Promise<unknown>): Promise<number> => {
    let calls = 0
    for (; isRestarting; calls++) await Promise.all([call(), new Promise(setImmediate)])
    return calls
  }
  const both = [broker, connect(broker.controlsUrl)]
  const reads = both.flatMap((controls) => [
    repeat(async () => deepEqual(values(await controls.messages('orders')), ['seeded'])),
    repeat(() => controls.waitForMessages('orders', ({ value }) => value === 'seeded')),
  ])
  const writes = both.map((controls) => repeat(() => controls.produce('audit', ['a'])))
  await Promise.all([restart, ...reads, ...writes])
  const [local, remote] = await Promise.all(writes)
  t.equal((await broker.messages('audit')).length, local! + remote!)
})

t.test('a process restarts its broker, and still stops cleanly', async (t) => {
  const program = new Program({ args: ['start', '--owned', '--port=0', '--controls=0', '--topic=orders'] })
  const { controls, bootstrap } = JSON.parse(await program.waitFor('it was ready', ({ stdout }) => stdout || null))
  await connect(controls).produce('orders', ['kept'])
  t.match(await run(['control', 'restart', '--at', controls]), { code: 0 })
  const consumed = await run(['kafka-get-offsets', '--bootstrap-server', bootstrap, '--topic', 'orders'])
  t.equal(consumed.stdout, 'orders:0:1\n')
  program.child.stdin!.end()
  t.same(await program.exited, { code: 0, signal: null })
  t.notMatch(program.stderr, / (warn|error) /)
})

t.test('the log still tells what happens after a restart', async (t) => {
  const program = new Program({ args: ['start', '--port=0', '--controls=0'] })
  const url = await program.waitFor('it was ready', ({ stdout }) => /controls.*?(http:\S+)/i.exec(stdout)?.[1])
  const controls = connect(url)
  for (const topic of ['first', 'second']) {
    await controls.restart()
    await controls.produce(topic, ['a'])
    await t.resolves(
      program.waitFor('it told of the topic', ({ stderr }) => stderr.includes(`topic ${topic} was created`)),
    )
  }
  await program.kill()
})

t.test('a cluster refuses the controls of a single broker', async (t) => {
  await using cluster = await startCluster({ controls: 0 })
  await t.rejects(connect(cluster.controlsUrl).pause(), /pause is for a single broker.*its nodes/)
})
