import { API_KEY, type ApiKey, type ApiOf } from '../../../protocol/api/index.ts'
import { buildBatch } from '../../../protocol/records/build.ts'
import { ZERO_UUID } from '../../../protocol/wire/uuid.ts'
import type { SeededRandom } from '../../../src/testing/seeded-random.ts'
import { attempt, type ClusterClient } from '../cluster-client.ts'
import { type Aim, crashAtDiskOperation } from '../disk-crashes.ts'
import { PLAIN_TOPIC } from '../disk-damage/plan.ts'
import type { SimNode } from '../sim-node.ts'
import type { World } from '../world.ts'
import { TIERED, type TieredPlan } from './plan.ts'
import type { StoreChecker } from './store-checker.ts'

const timeoutMs = 1000
export const FLIPPED = 'flipped bits'

const AIMS = {
  offload: { begins: /remote-range-checkpoint/, span: 16 },
  startFromStore: { begins: /^(remove|rename) .*\/events-0[^/]*\/\d+\.log$/, span: 45 },
} satisfies Record<string, Aim>

export interface Scene {
  readonly world: World
  readonly random: SeededRandom
  readonly plan: TieredPlan
  readonly admin: ClusterClient
  readonly checker: StoreChecker
  readonly leader: SimNode
  readonly follower: SimNode
}

/** What happens to the nodes while the store has a fault. The run starts the nodes that an incident leaves down. */
export const INCIDENTS: Readonly<Record<string, (scene: Scene) => Promise<void>>> = {
  'the leader is killed or stopped': async ({ world, random, leader }) => {
    if (random.below(2) === 0) leader.kill('written')
    else leader.stop(1500)
    await world.sleep(random.below(2000))
  },

  'the leader is paused or cut off': async ({ world, random, leader }) => {
    if (random.below(2) === 0) leader.pause()
    else for (const other of world.nodes) if (other !== leader) world.network.cut(leader.host, other.host)
    await world.sleep(2000 + random.below(1500))
    leader.resume()
    world.network.healAll()
  },

  'all nodes are killed': async ({ world }) => {
    for (const node of world.nodes) node.kill('written')
  },

  'a crash while a segment leaves the disk': async (scene) => {
    crashAt(scene, scene.random.pick(scene.world.nodes), AIMS.offload)
    await scene.world.sleep(1500)
  },

  'a follower falls behind the local start': async (scene) => {
    scene.follower.kill('written')
    await scene.world.sleep(2500)
    if (scene.random.below(2) === 0) crashAt(scene, scene.follower, AIMS.startFromStore)
  },

  "the leader's replica is removed and added again": async (scene) => {
    const { world, leader, random } = scene
    const others = world.nodes.map(({ id }) => id).filter((id) => id !== leader.id)
    for (const replicas of [others, [leader.id, ...others]]) {
      const topics = [{ name: PLAIN_TOPIC, partitions: [{ partitionIndex: 0, replicas }] }]
      const isAssigned = () => partitionIn(world, PLAIN_TOPIC)!.replicas.length === replicas.length
      await repeatUntil(scene, isAssigned, API_KEY.ALTER_PARTITION_REASSIGNMENTS, { timeoutMs, topics })
    }
    if (random.below(2) === 0) crashAt(scene, leader, AIMS.startFromStore)
  },

  'replicas move between directories, and records are deleted': async (scene) => {
    const { world, random, checker, plan, leader } = scene
    crashAt(scene, random.pick(world.nodes), AIMS.startFromStore)
    for (const node of world.nodes) {
      const dirs = [{ path: random.pick(node.dirs), topics: [{ name: PLAIN_TOPIC, partitions: [0] }] }]
      await ask(scene, node, API_KEY.ALTER_REPLICA_LOG_DIRS, { dirs })
    }
    const offset = plan.isTrimmed ? random.below(checker.log.end + 1) : 0
    checker.deletedTo = Math.max(checker.deletedTo, offset)
    const topics = [{ name: PLAIN_TOPIC, partitions: [{ partitionIndex: 0, offset }] }]
    await ask(scene, leader, API_KEY.DELETE_RECORDS, { topics, timeoutMs })
  },

  'a bit flips in a closed segment': async ({ world, random, leader }) => {
    await world.sleep(1000)
    const log = leader.components?.broker?.replicas.partition(PLAIN_TOPIC, 0)?.log
    const [closed, active] = log?.segments.slice(-2) ?? []
    // One flip in a run leaves an intact copy.
    if (!closed?.sizeBytes || !active || active.baseOffset > log!.highWatermark || world.counts[FLIPPED]) return
    const bytes = Buffer.from(leader.disk.peek(closed.path))
    bytes[random.below(closed.sizeBytes)]! ^= 1 << random.below(8)
    leader.disk.tamper(closed.path, bytes, closed.sizeBytes)
    world.count(FLIPPED)
  },

  'a topic is filled and deleted': async (scene) => {
    const { world, random, leader, follower } = scene
    const name = `brief${Math.floor(world.time.monotonicMs())}`
    const exists = () => partitionIn(world, name) !== undefined
    const configs = Object.entries(TIERED).map(([key, value]) => ({ name: key, value }))
    const assignments = [{ partitionIndex: 0, brokerIds: [leader.id, follower.id] }]
    const topics = [{ name, numPartitions: -1, replicationFactor: -1, assignments, configs }]
    await repeatUntil(scene, exists, API_KEY.CREATE_TOPICS, { topics, timeoutMs })
    for (let i = 0; i < 3; i++) {
      const records = buildBatch({
        records: [{ timestamp: Math.floor(world.time.wallMs()), key: null, value: Buffer.alloc(400) }],
      })
      const topicData = [
        { name, topicId: world.newestImage!.topics.byName.get(name)!.id, partitionData: [{ index: 0, records }] },
      ]
      await ask(scene, leader, API_KEY.PRODUCE, { acks: -1, timeoutMs, topicData })
    }
    await world.sleep(random.below(600))
    if (random.below(2) === 0) leader.kill('written')
    await repeatUntil(scene, () => !exists(), API_KEY.DELETE_TOPICS, {
      topics: [{ name, topicId: ZERO_UUID }],
      timeoutMs,
    })
  },
}

export const partitionIn = ({ newestImage }: World, topic: string) =>
  newestImage?.topics.byName.get(topic)?.partitions.get(0)

function crashAt({ world, random }: Scene, node: SimNode, aim: Aim): void {
  crashAtDiskOperation(world, node, { aim, random, onCrash() {} })
}

const ask = <Key extends ApiKey>({ admin }: Scene, { host }: SimNode, key: Key, body: ApiOf<Key>['request']['Input']) =>
  attempt(() => admin.request({ host, port: 9092 }, key, body))

async function repeatUntil<Key extends ApiKey>(
  scene: Scene,
  holds: () => boolean,
  key: Key,
  body: ApiOf<Key>['request']['Input'],
): Promise<void> {
  for (; !holds(); await scene.world.sleep(50)) await ask(scene, scene.follower, key, body)
}
