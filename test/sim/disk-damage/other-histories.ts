import type { Offsets } from '../../../protocol/offsets.ts'
import type { BatchView } from '../../../protocol/records/batch.ts'
import type { SimNode } from '../sim-node.ts'
import { must } from '../violation.ts'
import { findDifferences } from './equal-replicas.ts'
import { acceptLossEarly, type Scene, segmentsOf } from './incidents.ts'
import { PLAIN_TOPIC } from './plan.ts'
import type { ReferenceLog } from './reference-log.ts'
import { hasEnded, waitUntil } from './sick-nodes.ts'
import { DATA_DIR, intactBatches, recordsOf, withOtherValues } from './stored-records.ts'

/**
 * These give a replica valid batches that are not the committed ones. It serves them until a round of the scrubber has
 * compared the replicas (ADR 31), so they begin with whole replicas, and name exactly those batches to the readers.
 */
export const VALID_BATCH_INCIDENTS: Readonly<Record<string, (scene: Scene, log: ReferenceLog) => Promise<void>>> = {
  'a foreign segment': async ({ world, random, nodes: [node] }, log) => {
    const closed = segmentsOf(node).slice(0, -2)
    if (closed.length === 0) return
    const path = random.pick(closed)
    const isStopped = random.below(2) === 0
    if (isStopped) node.kill('written')
    const bytes = withOtherValues(node.disk.peek(path))
    const foreign = new Set(Array.from(intactBatches(bytes), ({ crc }) => crc))
    log.injected = { kind: 'a foreign batch', has: (batch) => foreign.has(batch.crc) }
    node.disk.tamper(path, bytes)
    node.components?.logs.environment.tails.evictIdle(Number.POSITIVE_INFINITY)
    world.trace.note('nemesis', `foreign segment: ${node.host}:${path}`)
    node.boot()
  },

  'accept-loss is forced while the last copy is away': (scene, log) => {
    const givenUp: Offsets[] = []
    const has = (batch: BatchView): boolean =>
      recordsOf(batch).length === 0 &&
      givenUp.some(({ start, end }) => start < batch.nextOffset && batch.nextOffset <= end)
    log.injected = { kind: 'an empty batch of accept-loss --force', has, offsets: givenUp }
    return acceptLossEarly(scene, { force: true, givenUp })
  },
}

export interface RestoreScene extends Scene {
  /** Returns whether the node has all committed records that are still needed. */
  isComplete(node: SimNode): boolean
  /** Called when the cluster has gone back in time. It starts new clients. */
  onRestored(): void
  moveMetadataAway(node: SimNode): void
}

/**
 * Restores two nodes from backups. They start as they did after the backup, and so use the same leader epochs for other
 * records. The third node then returns with the former ones, and must not join the ISR with them.
 */
export async function restoreTwoNodes(scene: RestoreScene): Promise<void> {
  const { world, random, nodes } = scene
  const [third, ...restored] = nodes
  const killAll = (): void => {
    for (const node of nodes) node.kill('written')
  }
  const logOf = ({ components }: SimNode) => components?.broker?.replicas.partition(PLAIN_TOPIC, 0)?.log
  const inSync = (some: readonly SimNode[]): boolean =>
    some.every((node) => node.state === 'up' && node.components!.broker!.replicas.partition(PLAIN_TOPIC, 0)?.isInSync)
  const start = async (some: readonly SimNode[]): Promise<void> => {
    await world.sleep(2)
    for (const node of some) node.boot()
    await waitUntil(world, 'the nodes are in sync', () => inSync(some), some)
  }
  // Partitions would wait for a node that has died in their ISR, or that is an eligible leader.
  third.kill('written')
  const hasLeft = ({ components }: SimNode): boolean =>
    [...(components?.loader.image.topics.byName.values() ?? [])].every(({ partitions }) =>
      [...partitions.values()].every(({ isr, elr }) => !isr.includes(third.id) && elr.length === 0),
    )
  await waitUntil(world, `${third.host} has left the ISRs`, () => restored.every(hasLeft), restored)
  killAll()
  const backups = restored.map(({ disk }) => disk.copy())
  await start(restored)
  if (hasEnded(restored)) return
  await start([third])
  await world.sleep(500 + random.below(1500))
  await waitUntil(world, `${third.host} has all records`, () => scene.isComplete(third))
  if (hasEnded([third])) return
  const { latestEpoch, logEndOffset } = logOf(third)!
  killAll()
  for (const [index, { disk }] of restored.entries()) {
    disk.lose(DATA_DIR)
    disk.mount(DATA_DIR, backups[index]!.unmount(DATA_DIR))
  }
  scene.onRestored()
  await start(restored)
  const isBeyond = () => restored.every((node) => (logOf(node)?.highWatermark ?? 0) > logEndOffset)
  await waitUntil(world, 'the restored nodes have more records', isBeyond, restored)
  if (logOf(restored[0])?.latestEpoch === latestEpoch) world.count('restores that use a leader epoch again')
  scene.moveMetadataAway(third)
  await start([third])
  const [difference] = findDifferences(nodes, `${PLAIN_TOPIC}-0`)
  must(difference === undefined, 'a replica with other records has joined the ISR', () => difference!)
}
