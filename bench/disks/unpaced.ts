// The cases that compare pacing with its absence, where it has nothing to gain.
import { rmSync } from 'node:fs'
import { join } from 'node:path'
import { API_KEY } from '../../protocol/api/index.ts'
import { Program } from '../../test/node/broker-process.ts'
import { expect } from '../../test/soak/content.ts'
import { sleep } from '../../test/soak/waiting.ts'
import { Connection } from '../connection.ts'
import { round } from '../numbers.ts'
import { touchPageCache } from '../throughput.ts'
import { batchOf, createTopic, PRODUCE_VERSION } from '../workload.ts'
import { BACKFILL, reassign } from './backfill.ts'
import type { Stage } from './stage.ts'

const BATCH = batchOf(64 * 1024)
const BATCHES_IN_REQUEST = 4
const IN_FLIGHT = 5
const QUICK_MB = 1500
const REPLICA = { partitions: 6, mb: 1000 }

interface Load {
  readonly partitions: number
  readonly mbPerSecond?: number
  readonly seconds?: number
  readonly mb?: number
}

/** Writes to the partitions of node 1 in turn. After a hold it makes up for what it has missed, as a client's buffer would. */
async function produce({ nodes }: Stage, load: Load): Promise<{ mbPerSecond: number | null }> {
  const { partitions, mbPerSecond = Infinity, seconds = Infinity, mb = Infinity } = load
  await createTopic(nodes.bootstrap[0]!, BACKFILL, partitions, [1])
  const connections = await Connection.openMany(nodes.bootstrap[0]!, IN_FLIGHT)
  const startMs = performance.now()
  const elapsedSeconds = () => (performance.now() - startMs) / 1000
  let batches = 0
  const sentMb = () => (batches * BATCH.length) / 1e6
  const next = () => ({ index: batches++ % partitions, records: BATCH })
  const send = async (connection: Connection) => {
    while (sentMb() < mb && elapsedSeconds() < seconds) {
      const earlyMs = 1000 * (sentMb() / mbPerSecond - elapsedSeconds())
      const partitionData = Array.from({ length: Math.min(partitions, BATCHES_IN_REQUEST) }, next)
      if (earlyMs > 0) await sleep(earlyMs)
      const request = { acks: 1, timeoutMs: 30_000, topicData: [{ name: BACKFILL, partitionData }] }
      const { responses } = await connection.call(API_KEY.PRODUCE, PRODUCE_VERSION, request)
      const failed = responses[0]!.partitionResponses.find(({ errorCode }) => errorCode !== 0)
      expect(failed === undefined, () => `Produce has failed with error ${failed!.errorCode}`)
    }
  }
  await Promise.all(connections.map(send))
  for (const connection of connections) connection.close()
  return { mbPerSecond: round(sentMb() / elapsedSeconds(), 1) }
}

/** @param flag how `dd` writes its endless backup beside a producer of 10 MB/s */
export const besideBackup = (flag: string) => async (stage: Stage) => {
  const file = join(stage.nodes.node(1).property('log.dirs'), '../backup')
  const script = 'while dd if=/dev/zero of="$0" bs=16M count=64 $1 & wait $!; do :; done'
  const backup = new Program({ command: ['bash', '-c', `trap 'kill $!; wait' EXIT; ${script}`, file, flag] })
  try {
    return await produce(stage, { partitions: 20, mbPerSecond: 10, seconds: stage.seconds })
  } finally {
    backup.signal('SIGTERM')
    await backup.exited
    rmSync(file, { force: true })
  }
}

export const wholeFiles = (stage: Stage) => produce(stage, { partitions: 100, mbPerSecond: 25, seconds: stage.seconds })

export const quickDisk = (partitions: number) => (stage: Stage) => {
  touchPageCache(1.2e6 * QUICK_MB)
  return produce(stage, { partitions, mb: QUICK_MB })
}

export async function quickReplica(stage: Stage): Promise<object> {
  await produce(stage, REPLICA)
  touchPageCache(1.2e6 * REPLICA.mb)
  const startMs = performance.now()
  await reassign(stage, REPLICA.partitions, [1, 2])
  return { mbPerSecond: round((1000 * REPLICA.mb) / (performance.now() - startMs), 1) }
}
