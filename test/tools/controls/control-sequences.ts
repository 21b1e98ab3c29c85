// Each step calls a control, and changes a plain model in the same way. No step sleeps or retries.
import assert from 'node:assert/strict'
import type { Producer } from 'kafkajs'
import type { RunningCluster, TestControls } from '../../../src/index.ts'

export const GROUP = 'billing'
const PARTITIONS = [0, 1, 2]
const BROKERS = [1, 2, 3]
export const PATIENT = { timeoutMs: 60_000 }
const AT_ONCE = { timeoutMs: 0 }
const DAY_MS = 86_400_000
/** This snapshot is taken before the first step. */
export const START = 'start'

/** The group reads `orders`, and a producer never stops writing to `clicks`. */
export const TOPICS = {
  orders: { partitions: 3 },
  stock: {
    partitions: 3,
    config: { 'cleanup.policy': 'compact' },
    seed: [{ partition: 2, key: 'seed', value: 'seed' }],
  },
  clicks: { partitions: 2 },
}
const MODELLED = ['orders', 'stock'] as const
type Topic = (typeof MODELLED)[number]

interface Model {
  /** For each partition, the value at each offset, or null if it has been removed. */
  readonly logs: Record<Topic, (string | null)[][]>
  daysAhead: number
}

export const initialModel = (): Model => ({ logs: { orders: [[], [], []], stock: [[], [], ['seed']] }, daysAhead: 0 })

export interface Scene {
  readonly controls: TestControls
  readonly producer: Producer
  readonly received: ReadonlySet<string>
  transactionalProducer(transactionalId: string): Producer
  /** Holds the producer of `clicks` back during a task. */
  withoutClicks(task: () => Promise<void>): Promise<void>
  pick<Item>(items: readonly Item[]): Item
  model: Model
  readonly snapshots: Map<string | undefined, Model>
  writes: number
  /** The one broker that is down. */
  downId?: number | undefined
}

export async function compareWithModel({ controls, model }: Scene): Promise<void> {
  for (const topic of MODELLED) {
    const stored = (await controls.messages(topic)).map(({ partition, offset, value }) => [partition, offset, value])
    const expected = model.logs[topic].flatMap((log, partition) =>
      log.flatMap((value, offset) => (value === null ? [] : [[partition, offset, value]])),
    )
    assert.deepEqual(stored.sort(), expected.sort(), `${topic} has ${stored.join(' ')}, not ${expected.join(' ')}`)
  }
  assert.equal(Math.abs(Math.round((controls.clock.now.getTime() - Date.now()) / DAY_MS)), model.daysAhead)
}

function nextRecord(scene: Scene, topic: Topic, partition = scene.pick(PARTITIONS)) {
  const value = `record-${scene.writes++}`
  return { record: { partition, key: value, value }, offset: scene.model.logs[topic][partition]!.push(value) - 1 }
}

async function produce(scene: Scene, topic: Topic): Promise<void> {
  const { record, offset } = nextRecord(scene, topic)
  assert.deepEqual(await scene.controls.produce(topic, [record]), [{ partition: record.partition, offset }])
  await assertWritten(scene, { topic }, record.partition, offset)
}

async function assertWritten({ controls }: Scene, filter: object, partition: number, offset: number): Promise<void> {
  const writes = await controls.activity.events({ ...filter, kind: 'wrote' })
  const isThere = writes.some((one) => one.partition === partition && one.start <= offset && offset < one.end)
  assert.ok(isThere, `no event has the write of offset ${offset} to partition ${partition}`)
}

/** Writes an order with the application's producer. */
async function send(scene: Scene): Promise<void> {
  const { record, offset } = nextRecord(scene, 'orders')
  await scene.producer.send({ topic: 'orders', messages: [record] })
  await assertWritten(scene, { topic: 'orders', clientId: 'shop' }, record.partition, offset)
}

const ordersOf = ({ model }: Scene): string[] => model.logs.orders.flat().flatMap((value) => value ?? [])

function assertReceived(scene: Scene): void {
  assert.deepEqual(
    ordersOf(scene).filter((value) => !scene.received.has(value)),
    [],
  )
}

export async function waitForIdle(scene: Scene): Promise<void> {
  await scene.controls.waitForIdle({ groups: [GROUP], quietMs: 0, ...PATIENT })
  assertReceived(scene)
}

async function afterReplacement(scene: Scene, model: Model): Promise<void> {
  scene.model = model
  await compareWithModel(scene)
  await scene.controls.waitForPartition('clicks', 1, AT_ONCE)
  assert.equal((await scene.controls.waitForGroup(GROUP, PATIENT)).members.length, 1)
  assert.notDeepEqual(scene.controls.activity.groupEvents(GROUP), [])
}

export const STEPS: Record<string, (scene: Scene) => Promise<void>> = {
  produceOrder: (scene) => produce(scene, 'orders'),
  produceStock: (scene) => produce(scene, 'stock'),
  waitForIdle,
  async waitForAllToIdle(scene) {
    await send(scene)
    await scene.withoutClicks(() => scene.controls.waitForIdle(PATIENT))
    assertReceived(scene)
  },
  async waitForMatch(scene) {
    const { record, offset } = nextRecord(scene, 'stock')
    const [found] = await Promise.all([
      scene.controls.waitForMessages('stock', ({ key }) => key === record.key, PATIENT),
      scene.controls.produce('stock', [record]),
    ])
    assert.deepEqual(
      found.map((one) => [one.partition, one.offset]),
      [[record.partition, offset]],
    )
  },
  async waitForNoLag(scene) {
    await produce(scene, 'orders')
    await scene.controls.waitForNoLag(GROUP, PATIENT)
    assertReceived(scene)
  },
  async fault(scene) {
    const { controls } = scene
    const { faults } = controls
    const only = { topic: 'orders', times: 1 }
    const fault = scene.pick([
      () => faults.error('Produce', 'NOT_ENOUGH_REPLICAS', only),
      () => faults.delay('Produce', 1, only),
      () => faults.disconnect('Produce', only),
    ])()
    await send(scene)
    await fault.hit(AT_ONCE)
    assert.ok(controls.activity.requests({ api: 'Produce', clientId: 'shop' }).length > 0)
    await controls.waitForMessages('orders', ordersOf(scene).length, AT_ONCE)
  },
  async endFault(scene) {
    const { faults, activity } = scene.controls
    const fault = faults.error('Produce', 'MESSAGE_TOO_LARGE', { topic: 'orders' })
    const refused = scene.producer.send({ topic: 'orders', messages: [{ value: 'refused' }] })
    await assert.rejects(refused, { type: 'MESSAGE_TOO_LARGE' })
    assert.deepEqual(faults.list(), [fault])
    scene.pick([() => fault.remove(), () => faults.clear()])()
    assert.deepEqual(faults.list(), [])
    await send(scene)
    assert.ok(activity.clients().some(({ clientId }) => clientId === 'shop'))
  },
  async transaction(scene) {
    const { controls, model, pick } = scene
    const { record, offset } = nextRecord(scene, 'orders')
    const id = `of-${record.value}`
    const producer = scene.transactionalProducer(id)
    await producer.connect()
    const transaction = await producer.transaction()
    await transaction.send({ topic: 'orders', messages: [record] })
    const stateOf = () => controls.activity.transactions().find(({ transactionalId }) => transactionalId === id)?.state
    const openOffsets = () => controls.activity.producers().flatMap(({ openSinceOffset }) => openSinceOffset ?? [])
    assert.deepEqual([stateOf(), openOffsets()], ['Ongoing', [offset]])
    await assert.rejects(controls.clear(AT_ONCE), { name: 'WaitTimeout' })
    await assert.rejects(controls.waitForIdle({ groups: [GROUP], quietMs: 0, timeoutMs: 100 }), { name: 'WaitTimeout' })
    const [end, isCleared] = [pick(['commit', 'abort'] as const), pick([true, false])]
    const log = model.logs.orders[record.partition]!
    if (end === 'abort') log[offset] = null
    // The marker takes an offset.
    log.push(null)
    if (isCleared) for (const one of model.logs.orders) one.fill(null)
    const waiting = isCleared ? controls.clear({ topics: ['orders'], ...PATIENT }) : waitForIdle(scene)
    await Promise.all([waiting, transaction[end]()])
    assert.deepEqual(openOffsets(), [])
    if (!isCleared) assert.equal(stateOf(), end === 'commit' ? 'CompleteCommit' : 'CompleteAbort')
    await producer.disconnect()
  },
  async clear(scene) {
    const { controls, model, pick } = scene
    const topics = pick<Topic[] | undefined>([undefined, ['orders'], ['stock']])
    // The delay leaves the consumer below the new log start.
    controls.faults.delay('Fetch', 20)
    for (const _ of PARTITIONS) await produce(scene, 'orders')
    await controls.clear({ topics })
    const { faults, activity } = controls
    const left = [faults.list(), activity.requests(), activity.groupEvents(), activity.transactions()]
    assert.deepEqual([...left, await activity.events()], [[], [], [], [], []])
    for (const topic of topics ?? MODELLED) for (const log of model.logs[topic]) log.fill(null)
    await produce(scene, 'orders')
  },
  async reset(scene) {
    await scene.controls.reset()
    await afterReplacement(scene, initialModel())
  },
  async snapshot(scene) {
    await waitForIdle(scene)
    const name = scene.pick([undefined, 'named'])
    await scene.controls.snapshot(name)
    scene.snapshots.set(name, structuredClone(scene.model))
  },
  async restore(scene) {
    const name = scene.pick([undefined, 'named', ...scene.snapshots.keys()])
    const snapshot = scene.snapshots.get(name)
    if (snapshot === undefined) return assert.rejects(scene.controls.restore(name), /there is no snapshot/)
    await scene.controls.restore(name)
    await afterReplacement(scene, structuredClone(snapshot))
  },
  async advance(scene) {
    await waitForIdle(scene)
    await scene.controls.clock.advance('8d', { keepSessions: true })
    scene.model.daysAhead += 8
    for (const log of scene.model.logs.orders) log.fill(null)
  },
  async findings({ controls, downId }) {
    const kinds = (await controls.findings()).map(({ kind }) => kind)
    assert.ok(
      !kinds.includes('records-deleted') && (downId !== undefined || !kinds.includes('broker-down')),
      `${kinds}`,
    )
  },
}

async function assertFullIsrs(cluster: RunningCluster): Promise<void> {
  for (const partition of PARTITIONS) await cluster.waitForPartition('orders', partition, { isr: BROKERS, ...AT_ONCE })
}

const pickRunning = ({ pick, downId }: Scene): number => pick(BROKERS.filter((id) => id !== downId))

export async function startDownNode(scene: Scene): Promise<void> {
  if (scene.downId === undefined) return
  const cluster = scene.controls as RunningCluster
  await cluster.node(scene.downId).start()
  scene.downId = undefined
  await assertFullIsrs(cluster)
}

const endOrStart = (end: 'kill' | 'stop') => (scene: Scene, cluster: RunningCluster) => {
  if (scene.downId !== undefined) return startDownNode(scene)
  scene.downId = pickRunning(scene)
  return cluster.node(scene.downId)[end]()
}

export const CLUSTER_STEPS: Record<string, (scene: Scene, cluster: RunningCluster) => Promise<void>> = {
  killOrStart: endOrStart('kill'),
  stopOrStart: endOrStart('stop'),
  async moveLeader(scene, cluster) {
    const [topic, partition, leader] = [scene.pick(MODELLED), scene.pick(PARTITIONS), pickRunning(scene)]
    await cluster.moveLeader(topic, partition, leader)
    await cluster.waitForPartition(topic, partition, { leader, ...AT_ONCE })
  },
  async stallAndRelease(scene, cluster) {
    const node = cluster.node(pickRunning(scene))
    await node.stall()
    assert.ok(node.isStalled)
    await Promise.all([produce(scene, 'orders'), node.release()])
  },
  async isolateAndHeal(scene, cluster) {
    const node = cluster.node(pickRunning(scene))
    node.isolate()
    await node.heal()
    if (scene.downId === undefined) await assertFullIsrs(cluster)
    await produce(scene, 'orders')
  },
  async isolateUntilFenced(scene, cluster) {
    await startDownNode(scene)
    const node = cluster.node(pickRunning(scene))
    node.isolate()
    const isr = BROKERS.filter((id) => id !== node.id)
    for (const partition of PARTITIONS) await cluster.waitForPartition('orders', partition, { isr, ...PATIENT })
    await produce(scene, 'orders')
    await compareWithModel(scene)
    await node.heal()
    await assertFullIsrs(cluster)
  },
  async resetWithNodes(scene, cluster) {
    cluster.node(pickRunning(scene)).isolate()
    await cluster.reset({ nodes: true })
    scene.downId = undefined
    await assertFullIsrs(cluster)
    await afterReplacement(scene, initialModel())
  },
}
