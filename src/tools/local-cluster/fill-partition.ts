import type { BatchView } from '../../../protocol/records/batch.ts'
import type { Offset } from '../../base/brand.ts'
import type { Partition } from '../../replica/partition.ts'
import type { ClusterView } from './cluster-view.ts'

/**
 * While batches are being restored into a partition, appending pauses whenever the followers lag by this many bytes.
 * This keeps the followers in the ISR, and lets the leader serve their fetches from memory.
 */
const MAX_BYTES_AHEAD = 8 * 1024 * 1024
const REPLICATED_WITHIN_MS = 60_000

/** The error that is thrown when something else changes a partition while stored batches are being restored into it. */
export class FillError extends Error {}

export interface StoredBatches {
  readonly topic: string
  readonly partition: number
  /**
   * The log start offset of the saved partition. It need not be the base offset of the first batch in `chunks`:
   * DeleteRecords can move the log start into the middle of a batch, and compaction can remove the oldest batches.
   */
  readonly startOffset: number
  /** Where the log ends before the batches are appended. The default is 0. */
  readonly logEndOffset?: number
  /**
   * The batches to restore, in offset order. The log takes ownership of their buffers, so the caller must not reuse
   * them.
   */
  readonly chunks: Iterable<readonly BatchView[]> | AsyncIterable<readonly BatchView[]>
}

/**
 * Appends saved record batches to a new partition at their original offsets. The batches come from a test's in-memory
 * snapshot or from files written by `odradek dump`. The partition's leader must run in this process, and the followers
 * fetch from it as usual. Resolves when all in-sync replicas have the batches.
 *
 * @throws FillError, WaitTimeout
 */
export async function fillPartition(view: ClusterView, stored: StoredBatches): Promise<Partition> {
  const { topic, partition: index, startOffset, chunks } = stored
  const { partition, broker } = await view.leaderOf(topic, index)
  const { leaderEpoch } = partition
  let end = stored.logEndOffset ?? 0
  const ensureUndisturbed = () => {
    if (!partition.isLeader || partition.leaderEpoch !== leaderEpoch)
      throw new FillError(`${topic}-${index} lost its leader or its disk while it was being filled`)
  }
  const append = (batches: readonly BatchView[]) => {
    ensureUndisturbed()
    if (partition.log.logEndOffset !== end)
      throw new FillError(`a client wrote to ${topic}-${index} while it was being filled`)
    partition.fill(batches, startOffset as Offset)
    broker.replicas.writer.add(partition)
    end = partition.log.logEndOffset
  }
  const replicated = (offset: number) => {
    const look = () => {
      ensureUndisturbed()
      return partition.highWatermark >= offset ? true : undefined
    }
    return view.waits.until(look, () => `${topic}-${index} is not replicated`, { timeoutMs: REPLICATED_WITHIN_MS })
  }
  let [pacedTo, bytesAhead] = [0, 0]
  for await (const batches of chunks) {
    append(batches)
    for (const batch of batches) bytesAhead += batch.sizeInBytes
    if (bytesAhead < MAX_BYTES_AHEAD / 2) continue
    await replicated(pacedTo)
    pacedTo = end
    bytesAhead = 0
  }
  // There were no batches to write. An empty append still moves the empty log forward to `startOffset`.
  if (end === 0 && startOffset > 0) append([])
  await replicated(end)
  partition.log.advanceLogStart(startOffset)
  return partition
}
