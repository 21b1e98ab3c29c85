import { isDiskFull } from '../../../src/base/disk.ts'
import type { SimNode } from '../sim-node.ts'
import { must, Violation } from '../violation.ts'
import type { World } from '../world.ts'
import type { Scene } from './incidents.ts'
import { PLAIN_TOPIC, RESERVE_BYTES } from './plan.ts'

const WITHIN_MS = 25_000
export const BROKER_PORT = 9092

/** Incidents without damage. Each waits for the cluster's answer while the fault lasts. */
export const SICK_NODE_INCIDENTS: Readonly<Record<string, (scene: Scene) => Promise<void>>> = {
  'a leader is cut from its followers': async ({ world, random, nodes }) => {
    const sick = nodes.find(({ id }) => id === partitionOf(world).leader) ?? nodes[0]
    const isMutual = random.below(2) === 0
    for (const { host } of nodes.filter((node) => node !== sick)) {
      world.network.block(host, { host: sick.host, port: BROKER_PORT })
      if (isMutual) world.network.block(sick.host, { host, port: BROKER_PORT })
    }
    // The leadership may also go to a broker that has just recovered. This one then stays in the ISR.
    await waitUntil(world, `${sick.host} hands over`, () => partitionOf(world).leader !== sick.id)
    await writesGoOn(world)
    world.network.healAll()
  },

  'slow disk': async ({ world, random, nodes: [sick] }) => {
    sick.diskDelayMs = random.pick([400, 400, 3000])
    await writesGoOnWithout(world, sick)
    sick.diskDelayMs = 0
  },

  'full disks': async ({ world, random, nodes }) => {
    const full = random.below(2) === 0 ? nodes : nodes.slice(0, 1)
    const { explainsExit } = world
    world.explainsExit = (node, error) => {
      if (isDiskFull(error)) world.fail(new Violation('a full disk ends a node', `${node.host}: ${error.message}`))
      return explainsExit(node, error)
    }
    await fill(world, full, random.pick([0, RESERVE_BYTES / 2]))
    if (random.below(2) === 0 && !hasEnded(world.nodes)) {
      nodes[0].kill('written')
      await world.sleep(2)
      nodes[0].boot()
      await waitUntil(world, 'a node starts on a full disk', () => nodes[0].state === 'up')
    }
    if (full.length === 1) await writesGoOnWithout(world, nodes[0])
    else await world.sleep(random.below(1500))
    for (const { disk } of full) disk.capacityBytes = undefined
    await writesGoOn(world)
    world.explainsExit = explainsExit
  },
}

/** Gives the disks a size. When the nodes have their reserve files, another program takes all but `leftBytes`. */
async function fill(world: World, nodes: readonly SimNode[], leftBytes: number): Promise<void> {
  const volumes = () => nodes.map(({ components }) => components?.logs.environment.volumes.all[0])
  for (const { disk } of nodes) disk.capacityBytes = disk.usedBytes + 4 * RESERVE_BYTES
  const hasReserve = ({ disk, dirs }: SimNode) => disk.stat(`${dirs[0]}/.disk-reserve`)?.size === RESERVE_BYTES / 2
  await waitUntil(world, 'the reserve files are written', () => nodes.every(hasReserve))
  if (hasEnded(world.nodes)) return
  for (const { disk } of nodes) disk.capacityBytes = disk.usedBytes + leftBytes
  await waitUntil(world, 'the disks count as full', () => volumes().every((volume) => volume?.isFull))
}

export const partitionOf = ({ newestImage }: World) => newestImage!.topics.byName.get(PLAIN_TOPIC)!.partitions.get(0)!

async function writesGoOnWithout(world: World, { id, host }: SimNode): Promise<void> {
  await waitUntil(world, `${host} leaves the ISR`, () => !partitionOf(world).isr.includes(id))
  await writesGoOn(world)
}

async function writesGoOn(world: World): Promise<void> {
  const replicas = () =>
    world.nodes.flatMap((node) => node.components?.broker?.replicas.partition(PLAIN_TOPIC, 0) ?? [])
  const end = Math.max(...replicas().map(({ log }) => log.logEndOffset))
  await waitUntil(world, 'writes resume', () => replicas().some(({ highWatermark }) => highWatermark > end))
}

/** A node may still meet the damage of an earlier incident. This incident is then cut short for the operator. */
export const hasEnded = (nodes: readonly SimNode[]): boolean => nodes.some(({ state }) => state === 'down')

export async function waitUntil(
  world: World,
  what: string,
  holds: () => boolean,
  nodes: readonly SimNode[] = world.nodes,
): Promise<void> {
  // A slow leader that is alone in the ISR must first serve its followers, whose limit for a Fetch grows step by step.
  const withinMs = WITHIN_MS + 20 * Math.max(...nodes.map(({ diskDelayMs }) => diskDelayMs))
  const limitMs = world.time.monotonicMs() + withinMs
  while (!hasEnded(nodes) && !holds()) {
    must(world.time.monotonicMs() < limitMs, 'no progress', () => `not within ${withinMs} ms: ${what}`)
    await world.sleep(50)
  }
}
