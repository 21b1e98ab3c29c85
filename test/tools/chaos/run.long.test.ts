import { setTimeout as pause } from 'node:timers/promises'
import { Kafka, logLevel, Partitioners } from 'kafkajs'
import t, { type Test } from 'tap'
import { type RunningCluster, startCluster } from '../../../src/entry/library/start-cluster.ts'
import { ChaosRun } from '../../../src/tools/chaos/run.ts'
import { until } from '../../until.ts'
import { Scene } from './recorded-cluster.ts'

/** Sends records with acks=1 until the returned function is called. That function resolves with the acknowledged keys. */
async function startShop({ bootstrapServers }: RunningCluster): Promise<() => Promise<string[]>> {
  const retry = { retries: 20, initialRetryTime: 50, maxRetryTime: 300 }
  const kafka = new Kafka({ clientId: 'shop', brokers: bootstrapServers.split(','), logLevel: logLevel.NOTHING, retry })
  const producer = kafka.producer({ createPartitioner: Partitioners.DefaultPartitioner })
  await producer.connect()
  const acknowledged: string[] = []
  let isRunning = true
  const sending = (async () => {
    for (let key = 0; isRunning; key++) {
      const sent = producer.send({ topic: 'orders', acks: 1, messages: [{ key: String(key), value: 'a book' }] })
      if (await sent.catch(() => false)) acknowledged.push(String(key))
      await pause(50)
    }
    await producer.disconnect()
    return acknowledged
  })()
  return () => {
    isRunning = false
    return sending
  }
}

async function cluster(t: Test): Promise<RunningCluster> {
  const running = await startCluster({ topics: { orders: 1 } })
  t.teardown(() => running.stop())
  return running
}

const areAllRunning = (running: RunningCluster) => [1, 2, 3].every((id) => running.node(id).isRunning)

t.test('the chaos report lists exactly the records that a producer with acks=1 has lost', async (t) => {
  const running = await cluster(t)
  await running.chaos({ seed: 1, duration: '8s' })
  const stop = await startShop(running)
  const { verdicts, text } = await running.verdict()
  const acknowledged = await stop()
  const stored = (await running.messages('orders')).map(({ key }) => key)
  const lost = acknowledged.filter((key) => !stored.includes(key))
  t.ok(lost.length > 0, 'the leader that was cut off has lost records')
  t.same(
    verdicts.flatMap(({ kind, records }) => (kind === 'lost' ? records.map(({ key }) => key) : [])),
    lost,
  )
  t.match(text, /s {2}broker \d, the leader of orders-0, was cut off and then killed; broker \d took over/)
  t.ok(areAllRunning(running))
})

t.test(
  'after a chaos run has taken a node down, reset() starts the node again, whereas stop() leaves all nodes stopped',
  async (t) => {
    const running = await cluster(t)
    const stop = await startShop(running)
    await running.chaos({ seed: 1, duration: '1h' })
    await until(() => !areAllRunning(running))
    await running.reset()
    t.ok(areAllRunning(running))

    await running.chaos({ seed: 1, duration: '1h' })
    const refused = t.rejects(running.verdict(), /the cluster was stopped during the chaos run/)
    await until(() => !areAllRunning(running))
    await Promise.all([stop(), running.stop(), refused])
    t.notOk([1, 2, 3].some((id) => running.node(id).isRunning))
  },
)

t.test(
  'even if a chaos run has a very short progress timeout (40 ms), its report gives a positive duration for the stall of a consumer',
  async (t) => {
    const scene = await Scene.open(t)
    // ChaosRun requires three nodes. This run injects no failures, so one broker can stand for all of them.
    const nodes = [1, 2, 3].map(() => scene.cluster.nodes[0]!.forTests())
    const target = { observed: scene.cluster.observed!, faults: scene.controls.faults, nodes, hasOwnMinIsr: false }
    scene.recorder = new ChaosRun(target, { patience: '40ms' }).recorder
    for (const key of 'ab') await scene.send([key])
    scene.fail()
    await scene.fetch(0)
    await scene.commit(1)
    scene.recorder.healed()
    await until(async () => (await scene.summary()).length)
    t.match((await scene.recorder.judge()).verdicts, [{ text: /made no progress for 0\.02 s/ }])
  },
)

t.test('a chaos run kills the only controller of a cluster, and goes on when it is back', async (t) => {
  const running = await startCluster({ controllers: 1, topics: { orders: 1 } })
  t.teardown(() => running.stop())
  await running.chaos({ seed: 13, duration: '12s', allow: ['lost', 'doubled'] })
  const stop = await startShop(running)
  const { text } = await running.verdict()
  await stop()
  t.match(text, 'node 3000, the active controller, was killed; the cluster had no controller until it was back')
  t.ok(areAllRunning(running) && running.node(3000).isRunning)
})
