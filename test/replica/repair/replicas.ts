import { ErrorCode } from '../../../protocol/errors.ts'
import type { BatchView } from '../../../protocol/records/batch.ts'
import { TaskQueue } from '../../../src/base/scheduling/task-queue.ts'
import { digestOf } from '../../../src/log/operations/scrub/digest.ts'
import type { PartitionAnswer } from '../../../src/replica/ports.ts'
import type { PeerReader } from '../../../src/replica/repair/peer-reader.ts'
import { storedAt, World } from '../world.ts'

/**
 * Returns broker 1's replica of a partition that broker 2 leads, and a reader of the other replicas that a test can
 * change. Each string is the log of one broker, with a batch for each letter.
 */
export const replicasWith = (...contents: string[]) =>
  replicasOf(...contents.map((values) => [...values].map((value, offset) => storedAt(offset, 0, value))))

/** The same, from the batches of each log. */
export async function replicasOf(...copies: BatchView[][]) {
  const w = await World.start()
  const replicas = copies.map((_, place) => place + 1)
  w.createTopic('t', { partitions: copies.length, replicas, leader: 2 })
  for (const [index, copy] of copies.entries()) {
    const { log } = w.partition('t', index)
    for (const { bytes } of copy) log.appendAsFollower(bytes, { leaderEpoch: 0 })
    await log.write()
    log.highWatermark = log.logEndOffset
  }
  const peers: Partial<PeerReader> = {
    ownReads: new TaskQueue(1),
    of: () => replicas.slice(1),
    othersOf: () => replicas.slice(1),
    read: async (id, _partition, offset) => ({
      batches: copies[id - 1]!.filter(({ lastOffset }) => lastOffset >= offset).slice(0, 2),
      resumesAt: -1,
    }),
    digest: (id, _partition, range) => digestOf(w.partition('t', id - 1).log, range),
    probe: async () => ({ errorCode: ErrorCode.NONE, divergingEpoch: { epoch: -1, endOffset: -1 } }) as PartitionAnswer,
  }
  return { w, partition: w.partition('t'), peers: peers as PeerReader }
}
