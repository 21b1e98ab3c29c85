import { encodeProducerSnapshot } from '../../../protocol/checkpoint/producer-snapshot.ts'
import type { BatchView } from '../../../protocol/records/batch.ts'
import type { OffsetPosition } from '../../log/segment/indexes/offset-index.ts'
import type { AbortedTxn } from '../../log/segment/indexes/txn-index.ts'
import type { TieringContext } from '../context.ts'
import { epochAt } from '../metadata/lineage.ts'
import { storeSalvage } from '../scrub/give-up.ts'
import { INDEX_INTERVAL_BYTES } from '../scrub/salvage.ts'
import { type Addition, batchesOf, type OpenTransaction } from './additions.ts'
import { repeated } from './repeated.ts'
import type { FoundPartition } from './survey.ts'

/** A segment is put together in memory. */
const SEGMENT_BYTES = 16 * 1024 * 1024
/** The indexes of a segment have offsets of 31 bits. */
const SEGMENT_OFFSETS = 2 ** 30

/**
 * Uploads an addition as segments, and puts them into the partition's catalog. Each has the transactions that are still
 * open at its end, so a restore that is interrupted plans the rest from there.
 */
export async function storeAddition(context: TieringContext, found: FoundPartition, addition: Addition): Promise<void> {
  const { catalog, epochs } = found
  const open = new Map(addition.open.map((one) => [one.producerId, one]))
  let draft = new Draft(addition.start)
  const storeUpTo = async (offset: number) => {
    while (draft.start < offset) {
      const { start, ...content } = draft
      const end = Math.min(offset, Math.max(draft.end, start + SEGMENT_OFFSETS))
      const wreck = { log: catalog, epochs, segment: undefined, start, end }
      const snapshot = encodeProducerSnapshot([...open.values()])
      catalog.assume(await repeated(context, () => storeSalvage(context, { ...content, wreck, snapshot })))
      draft = new Draft(end)
    }
  }
  const close = ({ producerId, currentTxnFirstOffset: firstOffset, isCommit }: OpenTransaction, lastOffset: number) => {
    open.delete(producerId)
    const lastStableOffset = Math.min(lastOffset + 1, ...[...open.values()].map((one) => one.currentTxnFirstOffset))
    if (!isCommit) draft.aborts.push({ producerId, firstOffset, lastOffset, lastStableOffset })
  }
  for await (const batch of batchesOf(addition, Math.floor(context.environment.clock.wallMs()))) {
    if (draft.sizeBytes >= SEGMENT_BYTES || batch.nextOffset - draft.start > SEGMENT_OFFSETS)
      await storeUpTo(batch.baseOffset)
    batch.setPartitionLeaderEpoch(epochAt(epochs, batch.baseOffset)!)
    draft.add(batch)
    if (batch.hasProducerId) close(open.get(batch.producerId)!, batch.baseOffset)
  }
  // These have found no free offset. A response ends with its segment, so consumers do without their markers.
  for (const transaction of [...open.values()]) close(transaction, addition.end - 1)
  await storeUpTo(Math.max(addition.end, draft.end))
}

class Draft {
  readonly start: number
  readonly parts: Buffer[] = []
  readonly index: OffsetPosition[] = []
  readonly aborts: AbortedTxn[] = []
  end: number
  sizeBytes = 0
  maxTimestampMs = 0

  constructor(start: number) {
    this.start = start
    this.end = start
  }

  add({ bytes, lastOffset, maxTimestamp }: BatchView): void {
    if (this.sizeBytes - (this.index.at(-1)?.position ?? 0) > INDEX_INTERVAL_BYTES)
      this.index.push({ offset: lastOffset, position: this.sizeBytes })
    this.parts.push(bytes)
    this.end = lastOffset + 1
    this.sizeBytes += bytes.length
    this.maxTimestampMs = Math.max(this.maxTimestampMs, Math.min(maxTimestamp, Number.MAX_SAFE_INTEGER))
  }
}
