import { SEGMENT_STATE } from '../../protocol/tiered/index.ts'
import type { Log } from '../log/log.ts'
import type { Partition } from '../replica/partition.ts'
import type { TieringContext } from './context.ts'
import { isLoss } from './failures.ts'
import type { RemoteSegment } from './metadata/catalog.ts'
import { belongsTo } from './metadata/lineage.ts'
import { loadTxnIndex } from './read/cached-store.ts'
import { damaged } from './verified-batches.ts'

const SEGMENTS_AT_A_TIME = 8

/**
 * Applies local retention, and returns whether segments have left the disk. Their copies are read first: the store may
 * have lost them since the upload, or the leader may use another store, such as a directory on its own machine.
 */
export async function offload(context: TieringContext, partition: Partition): Promise<boolean> {
  const { log, truncations } = partition
  const isUnchanged = () =>
    log.isTiered && !log.isClosed && partition.truncations === truncations && !context.waits.isClosed
  await log.logStartSaved
  if (!isUnchanged()) return false
  const wantedEnd = log.tiering.planOffload(SEGMENTS_AT_A_TIME)
  const copies: RemoteSegment[] = []
  let end = log.localLogStartOffset
  let bytes = 0
  try {
    while (end < wantedEnd) {
      const copy = await confirmedCopy(context, log, end)
      if (copy === undefined) break
      copies.push(copy)
      end = copy.endOffset + 1
    }
  } finally {
    const areListed = copies.every((copy) => context.metadata.known(log).stateOf(copy) === SEGMENT_STATE.COPY_FINISHED)
    if (isUnchanged() && areListed) bytes = log.tiering.offloadBelow(Math.min(end, wantedEnd))
  }
  return bytes > 0
}

async function confirmedCopy(context: TieringContext, log: Log, offset: number): Promise<RemoteSegment | undefined> {
  const { store, metadata } = context
  const catalog = metadata.known(log)
  let loss: unknown
  for (const segment of catalog.holding(offset)) {
    if (!belongsTo(segment, log)) continue
    try {
      // One byte cannot refute what a reader has found.
      if (catalog.losses.get(segment) === 'damaged') throw damaged(segment, `is damaged in ${store.name}`)
      if (segment.sizeBytes > 0) await store.read(segment, segment.sizeBytes - 1, Buffer.alloc(1))
      if (!segment.txnIndexEmpty) await loadTxnIndex(context, segment)
      catalog.losses.delete(segment)
      return segment
    } catch (error) {
      if (!isLoss(error)) throw error
      if (!catalog.losses.has(segment)) catalog.losses.set(segment, 'missing')
      loss = error
    }
  }
  if (loss !== undefined) throw loss
  return undefined
}
