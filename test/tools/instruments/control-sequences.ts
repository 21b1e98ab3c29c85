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
  pick<Item>(items: readonly Item[]): Item
  model: Model
  snapshot?: Model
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
}

export const STEPS: Record<string, (scene: Scene) => Promise<void>> = {
  produceOrder: (scene) => produce(scene, 'orders'),
  produceStock: (scene) => produce(scene, 'stock'),
  waitForIdle,
  async waitForNoLag(scene) {
    await produce(scene, 'orders')
    await scene.controls.waitForNoLag(GROUP, PATIENT)
    assertReceived(scene)
  },
  async fault(scene) {
    const { controls, producer } = scene
    const { faults } = controls
    const only = { topic: 'orders', times: 1 }
    const fault = scene.pick([
      () => faults.error('Produce', 'NOT_ENOUGH_REPLICAS', only),
      () => faults.delay('Produce', 1, only),
      () => faults.disconnect('Produce', only),
    ])()
    await producer.send({ topic: 'orders', messages: [nextRecord(scene, 'orders').record] })
    await fault.hit(AT_ONCE)
    assert.ok(controls.activity.requests({ api: 'Produce', clientId: 'shop' }).length > 0)
    await controls.waitForMessages('orders', ordersOf(scene).length, AT_ONCE)
  },
  async clear(scene) {
    const { controls, model, pick } = scene
    const topics = pick<Topic[] | undefined>([undefined, ['orders'], ['stock']])
    // The delay leaves the consumer below the new log start.
    controls.faults.delay('Fetch', 20)
    for (const _ of PARTITIONS) await produce(scene, 'orders')
    await controls.clear({ topics })
    assert.deepEqual([controls.faults.list(), controls.activity.requests()], [[], []])
    for (const topic of topics ?? MODELLED) for (const log of model.logs[topic]) log.fill(null)
    await produce(scene, 'orders')
  },
  async reset(scene) {
    await scene.controls.reset()
    await afterReplacement(scene, initialModel())
  },
  async snapshot(scene) {
    await waitForIdle(scene)
    await scene.controls.snapshot()
    scene.snapshot = structuredClone(scene.model)
  },
  async restore(scene) {
    if (scene.snapshot === undefined) return assert.rejects(scene.controls.restore(), /there is no snapshot/)
    await scene.controls.restore()
    await afterReplacement(scene, structuredClone(scene.snapshot))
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
  async resetWithNodes(scene, cluster) {
    cluster.node(pickRunning(scene)).isolate()
    await cluster.reset({ nodes: true })
    scene.downId = undefined
    await assertFullIsrs(cluster)
    await afterReplacement(scene, initialModel())
  },
}
