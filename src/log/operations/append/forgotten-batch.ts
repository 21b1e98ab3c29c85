import type { ProducerBatch } from '../../../../protocol/checkpoint/earlier-batches.ts'
import type { BatchView } from '../../../../protocol/records/batch.ts'
import { MIB } from '../../../base/byte-size.ts'
import type { Reading } from '../../files/disk-reader.ts'
import { walk } from '../../segment/locate.ts'
import type { Segment } from '../../segment/segment.ts'
import { SuspectedDamage } from '../../segment/suspected-damage.ts'
import type { LogState } from '../../state/log-state.ts'
import { producerBatchOf } from '../../state/producers/producer-entry.ts'

/** Batches that were in flight together lie close together. The search blocks the event loop, so it ends here. */
const SEARCHED_BYTES = 8 * MIB

/** Searches the log for a retried batch that a producer snapshot without its `.batches` file has left out (ADR 43). */
export function findForgotten(log: LogState, retry: BatchView): ProducerBatch | undefined {
  const { producers, segments } = log
  const end = producers.producers.get(retry.producerId)?.oldestAfter(retry)?.lastOffset
  if (end === undefined || end >= (producers.snapshots.latest() ?? 0)) return undefined
  let leftBytes = SEARCHED_BYTES
  function* search(segment: Segment): Reading<ProducerBatch | undefined> {
    const to = (yield* segment.locate(end!))?.position ?? segment.writtenBytes
    const from = segment.offsetIndex.lastPositionUpTo(to - leftBytes)
    leftBytes -= to - from
    const found = yield* walk(segment, from, (stored, at) => at >= to || isSame(stored, retry))
    return found && isSame(found.batch, retry) ? producerBatchOf(found.batch) : undefined
  }
  try {
    for (const segment of segments.all.filter(({ baseOffset }) => baseOffset <= end).toReversed()) {
      const found = log.guard(() => segment.readSync(search(segment)))
      if (found !== undefined || leftBytes <= 0) return found
    }
  } catch (error) {
    if (!(error instanceof SuspectedDamage)) throw error
  }
  return undefined
}

const isSame = (stored: BatchView, retry: BatchView): boolean =>
  stored.hasProducerId &&
  stored.producerId === retry.producerId &&
  stored.producerEpoch === retry.producerEpoch &&
  stored.baseSequence === retry.baseSequence &&
  stored.lastSequence === retry.lastSequence
