import type { Offsets } from '../../../protocol/offsets.ts'
import { DiskError } from '../../../src/base/disk.ts'
import { ConfigError, resolveConfig } from '../../../src/node/config/config.ts'
import { acceptStorageLoss } from '../../../src/node/storage/accept-storage-loss.ts'
import type { SeededRandom } from '../../../src/testing/seeded-random.ts'
import type { SimNode } from '../sim-node.ts'
import type { World } from '../world.ts'
import type { Damage } from './damage.ts'
import { ELECTION_WAIT_MS, PLAIN_TOPIC } from './plan.ts'
import { BROKER_PORT, partitionOf, SICK_NODE_INCIDENTS } from './sick-nodes.ts'
import { DATA_DIR, logOfSegment, METADATA_LOG } from './stored-records.ts'

const STOP_LIMIT_MS = 1500
/** Matches the checkpoints of a log directory, and all files of the plain topic that hold no records. */
const SIDE_FILE = new RegExp(`^${DATA_DIR}/([^/]+-checkpoint|${PLAIN_TOPIC}-0/(?!\\d+\\.log).+)$`)
/** Matches the checkpoints of a log directory and of all its logs, their indexes, producer snapshots and marks. */
const ANY_SIDE_FILE = /(-checkpoint|index|\.snapshot|-segment-\d+)$/
/** An earlier copy of these is well-formed, and contradicts the batches. */
const LIST_OF_LOG = /\/(segment-gap|leader-epoch)-checkpoint$/

export interface Scene {
  readonly world: World
  readonly random: SeededRandom
  readonly damage: Damage
  /** In random order. */
  readonly nodes: readonly [SimNode, SimNode, SimNode]
}

/** Each incident ends with all nodes started. */
export const INCIDENTS: Readonly<Record<string, (scene: Scene) => Promise<void>>> = {
  ...SICK_NODE_INCIDENTS,

  'running nodes': async (scene) => {
    for (const node of scene.nodes) {
      damageSome(scene, node)
      await scene.world.sleep(scene.random.below(500))
    }
  },

  'one stopped node': async (scene) => {
    const [stopped, running] = scene.nodes
    await takeDown(scene, stopped)
    if (scene.random.below(3) === 0) scene.damage.toTree(stopped, 'lost segments')
    damageSome(scene, stopped)
    damageSome(scene, running)
    await scene.world.sleep(scene.random.below(1000))
    await start(scene, stopped)
  },

  'power failure of all nodes': async (scene) => {
    const { nodes, damage } = scene
    for (const node of nodes) damage.cutPower(node)
    for (const node of nodes) damageSome(scene, node)
    for (const node of nodes) await start(scene, node)
  },

  'a damaged and an outdated node start first': async (scene) => {
    const { world, random, damage } = scene
    const [outdated, damaged, complete] = scene.nodes
    await takeDown(scene, outdated)
    await world.sleep(1000 + random.below(1000))
    await Promise.all([takeDown(scene, damaged), takeDown(scene, complete)])
    if (random.below(4) === 0) damage.toTree(damaged, random.pick(['empty disk', 'earlier disk'] as const))
    else if (random.below(2) === 0) damage.toFile(damaged, (path) => logOfSegment(path) === METADATA_LOG)
    damageSome(scene, damaged)
    await Promise.all([start(scene, outdated), start(scene, damaged)])
    if (random.below(5) === 0) {
      damage.noteLongAbsence(complete)
      await world.sleep(ELECTION_WAIT_MS + 1500)
    }
    await world.sleep(1000 + random.below(1000))
    await start(scene, complete)
  },

  'the files beside the last copy': async (scene) => {
    const { random, damage } = scene
    const [keeper, ...others] = scene.nodes
    for (const node of scene.nodes) await takeDown(scene, node)
    const segments = segmentsOf(keeper)
    const segment = segments[random.below(segments.length || 1)]
    for (const node of others) damage.toFile(node, (path) => path === segment)
    for (const file of keeper.disk.paths().filter((path) => SIDE_FILE.test(path)))
      if (random.below(4) > 0) damage.toFile(keeper, (path) => path === file)
    for (const node of scene.nodes) await start(scene, node)
  },

  'truncated batches return': async (scene) => {
    const { world, random, damage, nodes } = scene
    const leader = nodes.find(({ id }) => id === partitionOf(world).leader) ?? nodes[0]
    for (const { host } of nodes)
      if (host !== leader.host) world.network.block(host, { host: leader.host, port: BROKER_PORT })
    await world.sleep(300 + random.below(300))
    leader.kill('written')
    const uncommitted = leader.disk.copy()
    world.network.healAll()
    await world.sleep(2000)
    await start(scene, leader)
    await world.sleep(500 + random.below(2500))
    const isStopped = random.below(2) === 0
    if (isStopped) await takeDown(scene, leader)
    damage.loseOverwrites(leader, uncommitted)
    if (isStopped) await start(scene, leader)
  },

  'accept-loss while the last copy is away': acceptLossEarly,

  'lost disks': async (scene) => {
    const [survivor, ...others] = scene.nodes
    const lost = others.slice(scene.random.below(2))
    await Promise.all(lost.map((node) => takeDown(scene, node)))
    for (const node of lost) scene.damage.toTree(node, 'empty disk')
    if (lost.length === 1) damageSome(scene, survivor)
    await Promise.all(lost.map((node) => start(scene, node)))
  },
}

/** The only incident of a run in which no node may report damaged or lost records. */
export async function damageSideFiles(scene: Scene): Promise<void> {
  const { random, damage } = scene
  const nodes = scene.nodes.slice(random.below(3))
  for (const node of nodes) await takeDown(scene, node)
  for (const node of nodes) {
    if (random.below(2) === 0)
      for (const list of node.disk.paths().filter((path) => LIST_OF_LOG.test(path)))
        damage.toFile(node, (path) => path === list, 'earlier file')
    else for (let left = 1 + random.below(10); left > 0; left--) damage.toFile(node, (path) => ANY_SIDE_FILE.test(path))
  }
  for (const node of nodes) await start(scene, node)
}

/** Adds the offsets that the command gives up to `givenUp`. */
export async function acceptLossEarly(scene: Scene, { force = false, givenUp = [] as Offsets[] } = {}): Promise<void> {
  const { world, damage } = scene
  const [keeper, impatient, other] = scene.nodes
  await takeDown(scene, keeper)
  const [oldest] = segmentsOf(keeper)
  for (const node of [impatient, other]) damage.toFile(node, (path) => path === oldest)
  void impatient.components?.scrubber.runNow()
  await world.sleep(500 + scene.random.below(1500))
  impatient.kill('written')
  const config = resolveConfig({ flags: impatient.flags }).values
  const print = (line: string): void => {
    const [, first, last] = /(\d+) to (\d+) are given up$/.exec(line) ?? []
    if (first === undefined) return
    givenUp.push({ start: Number(first), end: Number(last) + 1 })
    world.count('accept-loss: gave up records that an absent replica has')
  }
  const options = { config, topic: PLAIN_TOPIC, execute: true, force, print }
  await acceptStorageLoss(impatient.commandSystem(), options).catch((error: unknown) => {
    if (!(error instanceof ConfigError || error instanceof DiskError)) throw error
    world.count('accept-loss: refused')
  })
  for (const node of [impatient, keeper]) await start(scene, node)
}

/** The segment files of the plain topic, oldest first. */
export const segmentsOf = ({ disk }: SimNode): string[] =>
  disk
    .paths()
    .filter((path) => logOfSegment(path) === `${PLAIN_TOPIC}-0`)
    .sort()

function damageSome({ random, damage }: Scene, node: SimNode): void {
  for (let left = 1 + random.below(4); left > 0; left--) damage.any(node)
}

async function takeDown({ world, random, damage }: Scene, node: SimNode): Promise<void> {
  const how = random.below(3)
  if (how === 0) damage.cutPower(node)
  if (how === 1) node.stop(STOP_LIMIT_MS)
  while (node.state === 'stopping') await world.sleep(20)
  node.kill('written')
  damage.backUp(node)
}

/** Sometimes starts the node twice, as in a crash loop, so that it must remember what the first start has found. */
async function start({ world, random }: Scene, node: SimNode): Promise<void> {
  node.boot()
  await world.sleep(2 + random.below(200))
  if (random.below(6) > 0) return
  node.kill('written')
  node.boot()
}
