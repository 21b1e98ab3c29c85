// CONTROL_SEEDS=200 runs more seeds, from PROPERTY_SEED on. Every fourth seed has a cluster.
import { setTimeout as sleep } from 'node:timers/promises'
import { Kafka, logLevel } from 'kafkajs'
import t, { type Test } from 'tap'
import { OrderedTasks } from '../../../src/base/scheduling/ordered-tasks.ts'
import { type RunningCluster, startBroker, startCluster } from '../../../src/index.ts'
import { SeededRandom } from '../../../src/testing/seeded-random.ts'
import { calmKafkajs } from '../../journal/truth/consumers.ts'
import { seedsFor } from '../../property-seed.ts'
import {
  CLUSTER_STEPS,
  compareWithModel,
  GROUP,
  initialModel,
  PATIENT,
  type Scene,
  START,
  STEPS,
  startDownNode,
  TOPICS,
  waitForIdle,
} from './control-sequences.ts'
import { QUICK } from './setup.ts'

const SEEDS = Number(process.env.CONTROL_SEEDS ?? 4)
const STEPS_PER_SEED = 15
const CLICK_INTERVAL_MS = 50
const OPTIONS = { topics: TOPICS, logLevel: 'error' } as const
// The session outlasts the pauses of a busy machine, but ends well within the 10 seconds of a wait for a leader.
const OF_CLUSTER = {
  'min.insync.replicas': 2,
  'offsets.topic.num.partitions': 3,
  'transaction.state.log.num.partitions': 3,
  'broker.session.timeout.ms': 5000,
}

const clientOf = ({ bootstrapServers }: { readonly bootstrapServers: string }, clientId = 'billing'): Kafka =>
  new Kafka({
    clientId,
    brokers: bootstrapServers.split(','),
    logLevel: logLevel.NOTHING,
    connectionTimeout: 10_000,
    retry: { initialRetryTime: 10, maxRetryTime: 300, retries: 15 },
  })

async function startClients(t: Test, running: { readonly bootstrapServers: string }, fromBeginning: boolean) {
  const [producer, clicks] = [clientOf(running, 'shop').producer(), clientOf(running, 'site').producer()]
  const consumer = clientOf(running).consumer({
    groupId: GROUP,
    ...QUICK,
    sessionTimeout: 6000,
    rebalanceTimeout: 6000,
  })
  const received = new Set<string>()
  await Promise.all([producer.connect(), clicks.connect(), consumer.subscribe({ topic: 'orders', fromBeginning })])
  await consumer.run({ eachMessage: async ({ message }) => void received.add(String(message.value)) })
  const turns = new OrderedTasks<'clicks'>()
  let isRunning = true
  const clicking = (async () => {
    for (; isRunning; await sleep(CLICK_INTERVAL_MS))
      await turns.run('clicks', () => clicks.send({ topic: 'clicks', messages: [{ value: 'click' }] })).catch(() => {})
  })()
  t.teardown(async () => {
    isRunning = false
    await clicking
    await Promise.all([producer, clicks, consumer].map((client) => client.disconnect()))
  })
  const transactionalProducer = (transactionalId: string) => {
    const payments = clientOf(running, 'payments').producer({ transactionalId, maxInFlightRequests: 1 })
    t.teardown(() => payments.disconnect())
    return payments
  }
  const withoutClicks: Scene['withoutClicks'] = (task) => turns.run('clicks', task)
  return { producer, received, transactionalProducer, withoutClicks }
}

for (const seed of seedsFor(SEEDS)) {
  t.test(`each control has its effect when it resolves, beside running clients (seed ${seed})`, async (t) => {
    t.teardown(calmKafkajs())
    const random = new SeededRandom(seed)
    const pick: Scene['pick'] = (items) => random.pick(items)
    const isCluster = seed % 4 === 0
    const controls = await (isCluster
      ? startCluster({ ...OPTIONS, config: OF_CLUSTER, controllers: pick([0, 1]) })
      : startBroker(OPTIONS))
    t.teardown(() => controls.stop())
    // kafkajs joins again when a leader moves, and would then jump to the end of each partition without a commit.
    const scene: Scene = {
      controls,
      ...(await startClients(t, controls, isCluster)),
      pick,
      model: initialModel(),
      snapshots: new Map([[START, initialModel()]]),
      writes: 0,
    }
    await controls.waitForGroup(GROUP, PATIENT)
    await controls.snapshot(START)
    const drawn: string[] = []
    try {
      while (drawn.length < STEPS_PER_SEED) {
        const [name, step] = pick(Object.entries(isCluster ? pick([STEPS, CLUSTER_STEPS]) : STEPS))
        drawn.push(name)
        await step(scene, controls as RunningCluster)
        await compareWithModel(scene)
      }
      await startDownNode(scene)
      await waitForIdle(scene)
      t.pass(drawn.join(', '))
    } catch (error) {
      t.fail(`${drawn.join(', ')}: ${(error as Error).stack}`)
    }
  })
}
