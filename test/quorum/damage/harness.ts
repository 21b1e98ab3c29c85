import { batches } from '../../../protocol/records/batch.ts'
import { silentLogger } from '../../../src/base/logger.ts'
import { freshFeatureRecords } from '../../../src/controller/features.ts'
import { createLogEnvironment } from '../../../src/log/shared/environment.ts'
import { record } from '../../../src/metadata/record.ts'
import type { RecoveryOptions } from '../../../src/quorum/damage/recover.ts'
import { addressesOf } from '../../../src/quorum/setup.ts'
import { MemoryDisk } from '../../../src/testing/memory-disk.ts'
import { type ClusterOptions, DIR, LOG_DIR, QuorumCluster, type QuorumNode, topic } from '../cluster.ts'

export const SEGMENT = `${LOG_DIR}/${'0'.repeat(20)}.log`
export const SNAPSHOT_EACH_BATCH = { 'metadata.log.max.record.bytes.between.snapshots': 1 }

/** Commits one batch for each name, with a topic and its partition. */
export async function create(cluster: QuorumCluster, ...names: string[]): Promise<void> {
  const { quorum } = await cluster.elected()
  for (const name of names) {
    const created = topic(name)
    const { topicId } = created.value as { topicId: string }
    const state = { replicas: [1, 2, 3], isr: [1, 2, 3], leader: 2, leaderEpoch: 4, partitionEpoch: 5 }
    const partition = record('PartitionRecord', 0, {
      topicId,
      partitionId: 0,
      addingReplicas: [],
      removingReplicas: [],
      ...state,
    })
    void quorum.append([created, partition])
    await cluster.time.run(30)
  }
}

/** Returns a running quorum that has the topics a, b and c. */
export async function running(options: ClusterOptions = {}) {
  const cluster = new QuorumCluster({
    ...options,
    config: { 'controller.quorum.retry.backoff.ms': 250, ...options.config },
  })
  cluster.startAll()
  const leader = await cluster.elected()
  void leader.quorum.append(freshFeatureRecords())
  await create(cluster, 'a', 'b', 'c')
  await cluster.settled()
  const [second, third] = cluster.nodes.filter((node) => node !== leader) as [QuorumNode, QuorumNode]
  return { cluster, leader, second, third }
}

export function killAll(cluster: QuorumCluster): void {
  for (const node of cluster.nodes) node.kill()
}

/** Empties a node's disk. Unlike a new disk, it keeps its directory id. */
export function wipe(node: QuorumNode): void {
  const { directoryId } = node
  node.kill()
  node.replaceDisk()
  node.directoryId = directoryId
}

export function diskWith(files: ReadonlyMap<string, Buffer>): MemoryDisk {
  const disk = new MemoryDisk()
  disk.makeDir(LOG_DIR)
  for (const dir of ['/disk', DIR]) disk.syncDir(dir)
  for (const [file, bytes] of files) disk.replaceFile(file, bytes, { sync: true })
  return disk
}

/** Returns the files of the log, without preallocated space. */
export const filesOf = (disk: MemoryDisk): Map<string, Buffer> =>
  new Map(disk.paths().flatMap((file) => (file.startsWith(`${LOG_DIR}/`) ? [[file, disk.peek(file)] as const] : [])))

export const snapshotsOf = (disk: MemoryDisk): string[] =>
  [...filesOf(disk).keys()].filter((file) => file.endsWith('.checkpoint')).sort()

export function flip(disk: MemoryDisk, file: string, position: number, mask = 2): void {
  const bytes = disk.peek(file)
  bytes[position]! ^= mask
  disk.tamper(file, bytes)
}

/** Returns the position of a batch of the first segment. A negative index counts from the end. */
export const batchAt = (disk: MemoryDisk, index: number): number => [...batches(disk.peek(SEGMENT))].at(index)!.start

/** Ways to damage a file at a position. */
export const DAMAGE: Record<string, (disk: MemoryDisk, file: string, at: number) => void> = {
  'a flipped offset': (disk, file, at) => flip(disk, file, at + 7, 64),
  'a flipped length': (disk, file, at) => flip(disk, file, at + 9),
  'a flipped epoch': (disk, file, at) => flip(disk, file, at + 15, 8),
  'a flipped value': (disk, file, at) => flip(disk, file, at + 30),
  zeros: (disk, file, at) =>
    disk.tamper(file, Buffer.from(disk.peek(file).map((byte, i) => (i >= at && i < at + 40 ? 0 : byte)))),
  'a cut': (disk, file, at) => disk.tamper(file, disk.peek(file).subarray(0, at)),
  'a lost file': (disk, file) => disk.lose(file),
  'a read error': (disk, file, at) => disk.failReads(file, { start: at, end: at + 1 }),
}

export const environmentOf = ({ time, random }: QuorumCluster, disk: MemoryDisk) =>
  createLogEnvironment({ clock: time, timers: time, random, disk }, silentLogger)

export const recoveryOf = (cluster: QuorumCluster, node: QuorumNode, from: string[] = []): RecoveryOptions => ({
  environment: environmentOf(cluster, node.disk),
  dir: DIR,
  local: { id: node.id, directoryId: node.directoryId },
  staticVoters: addressesOf(cluster.config).staticVoters,
  from,
  freshRecords: freshFeatureRecords,
})

/** Runs `action`, whose process is killed before its disk operation number `step`. Returns false if it ends sooner. */
export function isKilledAt(disk: MemoryDisk, step: number, action: () => void): boolean {
  const killed = new Error('killed')
  let steps = 0
  disk.hook = () => (steps++ >= step ? killed : undefined)
  try {
    action()
  } catch (error) {
    if (steps <= step) throw error
  }
  disk.hook = undefined
  return steps > step
}
