import { sleep, until } from '../../test/soak/waiting.ts'
import { round } from '../numbers.ts'
import { createTopic } from '../workload.ts'
import { BACKFILL, backfill, type Producer, readBack, reassign, storedMb } from './backfill.ts'
import { beside } from './bystanders.ts'
import type { Stage } from './stage.ts'
import { syncedWrites } from './synced-writes.ts'
import { besideBackup, quickDisk, quickReplica, wholeFiles } from './unpaced.ts'

export interface Case {
  /** Without it, the nodes use the machine's own disk. */
  readonly volume?: {
    readonly mbPerSecond: number
    readonly writeMs: number
    /** The requests that the device's queue takes. */
    readonly queue?: number
    readonly isOverlay?: boolean
  }
  /** The default is 3. */
  readonly nodes?: number
  readonly comparedWith?: 'apache' | 'unpaced'
  measure(stage: Stage): Promise<object>
}

const SLOW = { mbPerSecond: 20, writeMs: 0 }
const PARTITIONS = 6
const SHARED = { mbPerSecond: 40, writeMs: 0, queue: 128 }

export const CASES: Readonly<Record<string, Case>> = {
  backfill: {
    volume: SLOW,
    comparedWith: 'apache',
    measure: (stage) => besideBackfill(stage, 'librdkafka', PARTITIONS),
  },
  java: { volume: SLOW, measure: (stage) => besideBackfill(stage, 'Java', 100) },
  'acks-1': { volume: SLOW, measure: (stage) => besideBackfill(stage, 'librdkafka with acks=1', PARTITIONS) },
  'new-replica': { volume: SLOW, measure: newReplica },
  'controller-kill': {
    volume: SLOW,
    measure: (stage) => besideBackfill(stage, 'librdkafka', PARTITIONS, killController),
  },
  synced: { volume: { mbPerSecond: 125, writeMs: 1 }, comparedWith: 'apache', measure: syncedWrites },
  backup: { volume: SHARED, nodes: 1, comparedWith: 'unpaced', measure: besideBackup('conv=fdatasync') },
  'direct-backup': { volume: SHARED, nodes: 1, comparedWith: 'unpaced', measure: besideBackup('oflag=direct') },
  'whole-files': {
    volume: { mbPerSecond: 125, writeMs: 10, isOverlay: true },
    nodes: 1,
    comparedWith: 'unpaced',
    measure: wholeFiles,
  },
  'quick-1': { nodes: 1, comparedWith: 'unpaced', measure: quickDisk(1) },
  'quick-1000': { nodes: 1, comparedWith: 'unpaced', measure: quickDisk(1000) },
  'quick-replica': { nodes: 2, comparedWith: 'unpaced', measure: quickReplica },
}

async function besideBackfill(
  stage: Stage,
  producer: Producer,
  partitions: number,
  fault?: Case['measure'],
): Promise<object> {
  await stage.client.createTopic(BACKFILL, partitions, 3)
  const figures = await beside(stage, async () => {
    const [filled, ofFault] = await Promise.all([backfill(stage, producer), fault?.(stage)])
    return { ...filled, ...ofFault }
  })
  await readBack(stage, figures.records)
  return figures
}

async function killController({ nodes, client, seconds }: Stage): Promise<object> {
  await sleep((1000 * seconds) / 3)
  const old = await client.controller()
  await nodes.node(old.leader).kill()
  const startMs = performance.now()
  await until(
    60_000,
    'no controller was elected',
    () => client.controller(),
    ({ epoch, leader }) => epoch > old.epoch && leader >= 0,
  )
  return { electionMs: round(performance.now() - startMs, 0) }
}

/** Node 3 copies what a backfill has written to nodes 1 and 2. */
async function newReplica(stage: Stage): Promise<object> {
  await createTopic(stage.nodes.bootstrap[0]!, BACKFILL, PARTITIONS, [1, 2])
  const { records } = await backfill(stage, 'librdkafka')
  const figures = await beside(stage, async () => {
    const startMs = performance.now()
    await reassign(stage, PARTITIONS, [1, 2, 3])
    return { mbPerSecond: round((1000 * storedMb(stage)) / (performance.now() - startMs), 1), records }
  })
  await reassign(stage, PARTITIONS, [3])
  await readBack(stage, records)
  return figures
}
