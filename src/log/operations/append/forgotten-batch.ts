import type { ProducerBatch } from '../../../../protocol/checkpoint/earlier-batches.ts'
import type { BatchView } from '../../../../protocol/records/batch.ts'
import { MIB } from '../../../base/byte-size.ts'
import type { Reading } from '../../files/disk-reader.ts'
import { walk } from '../../segment/locate.ts'
import { isValidAt } from '../../segment/scan-segment.ts'
import type { Segment } from '../../segment/segment.ts'
import { SuspectedDamage } from '../../segment/suspected-damage.ts'
import type { LogState } from '../../state/log-state.ts'
import { producerBatchOf } from '../../state/producers/producer-entry.ts'
import type { ProducerState } from '../../state/producers/producer-state.ts'

/** Batches that were in flight together lie close together. The search blocks the event loop, so it ends here. */
const SEARCHED_BYTES = 8 * MIB

/** Searches the log for a retried batch that a producer snapshot without its `.batches` file has left out (ADR 43). */
export function findForgotten(log: LogState, retry: BatchView): ProducerBatch | undefined {
  const { producers, segments } = log
  const end = searchEnd(producers, retry)
  if (end === 0) return undefined
  let leftBytes = SEARCHED_BYTES
  function* search(segment: Segment): Reading<ProducerBatch | undefined> {
    const { offsetIndex, writtenBytes } = segment
    const from = offsetIndex.lastPositionUpTo(offsetIndex.lookup(end).position - leftBytes)
    // With a sparse index the search begins too early, and may not reach `end`.
    const isPast = (stored: BatchView, at: number) => stored.lastOffset >= end || at - from > 2 * SEARCHED_BYTES
    const found = yield* walk(segment, from, (stored, at) => isPast(stored, at) || isSame(stored, retry))
    leftBytes -= (found?.position ?? writtenBytes) - from
    if (found === undefined || isPast(found.batch, found.position)) return undefined
    const known = producerBatchOf(found.batch)
    return (yield* isValidAt(found.position, writtenBytes)) ? known : undefined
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

/** Returns the offset below which the batch may lie, or 0 if the producer state would know it. */
function searchEnd({ producers, unlistedTo }: ProducerState, retry: BatchView): number {
  const entry = unlistedTo === 0 ? undefined : producers.get(retry.producerId)
  if (entry?.epoch !== retry.producerEpoch) return 0
  // An accepted loss has taken the only known batch, unless a marker has begun this epoch.
  if (entry.batches.length === 0) return retry.isTransactional && retry.baseSequence === 0 ? 0 : unlistedTo
  const end = entry.oldestAfter(retry)?.lastOffset ?? unlistedTo
  return end < unlistedTo ? end : 0
}

const isSame = (stored: BatchView, retry: BatchView): boolean =>
  stored.hasProducerId &&
  stored.producerId === retry.producerId &&
  stored.producerEpoch === retry.producerEpoch &&
  stored.baseSequence === retry.baseSequence &&
  stored.lastSequence === retry.lastSequence
