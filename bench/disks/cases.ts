import { API_KEY } from '../../protocol/api/index.ts'
import { sleep, until } from '../../test/soak/waiting.ts'
import { round } from '../numbers.ts'
import { createTopic } from '../workload.ts'
import { BACKFILL, backfill, type Producer, readBack, storedMb } from './backfill.ts'
import { beside } from './bystanders.ts'
import type { Stage } from './stage.ts'
import { syncedWrites } from './synced-writes.ts'

interface Case {
  readonly volume: { readonly mbPerSecond: number; readonly writeMs: number }
  /** Whether Apache Kafka runs it too. */
  readonly isCompared?: boolean
  measure(stage: Stage): Promise<object>
}

const SLOW = { mbPerSecond: 20, writeMs: 0 }
const PARTITIONS = 6
const CATCH_UP_WITHIN_MS = 600_000

export const CASES: Readonly<Record<string, Case>> = {
  backfill: { volume: SLOW, isCompared: true, measure: (stage) => besideBackfill(stage, 'librdkafka', PARTITIONS) },
  java: { volume: SLOW, measure: (stage) => besideBackfill(stage, 'Java', 100) },
  'acks-1': { volume: SLOW, measure: (stage) => besideBackfill(stage, 'librdkafka with acks=1', PARTITIONS) },
  'new-replica': { volume: SLOW, measure: newReplica },
  'controller-kill': {
    volume: SLOW,
    measure: (stage) => besideBackfill(stage, 'librdkafka', PARTITIONS, killController),
  },
  synced: { volume: { mbPerSecond: 125, writeMs: 1 }, isCompared: true, measure: syncedWrites },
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
  const { nodes, client } = stage
  await createTopic(nodes.bootstrap[0]!, BACKFILL, PARTITIONS, [1, 2])
  const { records } = await backfill(stage, 'librdkafka')
  const reassign = async (replicas: number[]): Promise<void> => {
    const partitions = Array.from({ length: PARTITIONS }, (_, partitionIndex) => ({ partitionIndex, replicas }))
    const request = { timeoutMs: CATCH_UP_WITHIN_MS, topics: [{ name: BACKFILL, partitions }] }
    await client.any((peer) => peer.send(API_KEY.ALTER_PARTITION_REASSIGNMENTS, request))
    await until(
      CATCH_UP_WITHIN_MS,
      'the reassignment did not end',
      () => client.partitions([BACKFILL]),
      (all) => all.every(({ isr }) => isr.length === replicas.length),
    )
  }
  const figures = await beside(stage, async () => {
    const startMs = performance.now()
    await reassign([1, 2, 3])
    return { mbPerSecond: round((1000 * storedMb(stage)) / (performance.now() - startMs), 1), records }
  })
  await reassign([3])
  await readBack(stage, records)
  return figures
}
