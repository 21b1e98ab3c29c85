import t from 'tap'
import { ZERO_UUID } from '../../protocol/wire/uuid.ts'
import { Cluster, ROUNDS_MS } from './cluster.ts'
import { batch, PRODUCE_VERSION } from './world.ts'

const VALUE_BYTES = 100_000

function produce(c: Cluster, topic = 't') {
  const entries = [{ topic, topicId: ZERO_UUID, partition: 0, records: batch(VALUE_BYTES) }]
  const request = { acks: 1, timeoutMs: 1000, origin: 'client', apiVersion: PRODUCE_VERSION, entries } as const
  return c.settled(c.node(1).replicas.append(request))
}

t.test('a follower keeps diverged records if the room for their copy goes during the truncation', async (t) => {
  const c = await Cluster.start({ brokers: 2 })
  c.createTopic('t', { replicas: [1, 2] })
  await produce(c)
  await c.run(ROUNDS_MS)
  c.pause(2)
  await produce(c)
  const { disk, logs } = c.node(1)
  const { log } = c.node(1).partition()
  log.highWatermark = 2
  disk.observer = ({ path }) => {
    if (path.includes('.diverged.')) disk.capacityBytes = 2.5 * VALUE_BYTES
  }
  c.change({ leader: 2, isr: [2] })
  c.resume(2)
  await c.run(ROUNDS_MS)
  t.same([log.logEndOffset, logs.environment.setAside.list(), disk.capacityBytes], [2, [], 2.5 * VALUE_BYTES])
  disk.observer = undefined
  disk.capacityBytes = undefined
  await c.run(ROUNDS_MS)
  t.equal(log.logEndOffset, 1)
  t.match(logs.environment.setAside.list(), [{ reason: 'diverged', bytes: log.sizeBytes }])
})

t.test('a leader that stops waiting for tiered storage keeps the records that it then takes', async (t) => {
  const c = await Cluster.start({ brokers: 1 })
  c.createTopic('t', { replicas: [1] })
  await produce(c)
  const partition = c.node(1).partition()
  await c.settled(partition.log.flush())
  partition.awaitsStore = true
  const moving = partition.continueAfter({ logStartOffset: 9, offset: 9, epochs: [], producerSnapshot: undefined })
  partition.awaitsStore = false
  await produce(c)
  await c.settled(moving)
  t.match(partition.log, { logStartOffset: 0, logEndOffset: 2 })
})

t.test('the limit of a log directory removes nothing if a deletion makes room during its search', async (t) => {
  const c = await Cluster.start({ brokers: 1 })
  for (const topic of ['t', 'u']) {
    c.createTopic(topic, { replicas: [1] })
    await produce(c, topic)
  }
  const logs = ['t', 'u'].map((topic) => c.node(1).partition(topic).log)
  // Each step then uses up a slice.
  let nowMs = c.time.monotonicMs()
  const { restore } = t.capture(c.time, 'monotonicMs', () => (nowMs += 2))
  const applying = c.node(1).logs.limit.apply(logs, 1.5 * VALUE_BYTES)
  restore()
  c.deleteTopic('u')
  await c.settled(applying)
  t.equal(logs[0]!.logStartOffset, 0)
})
