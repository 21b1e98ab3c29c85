// What a restore adds to the stored records of a partition: those of a dump, and markers for the transactions whose own
// are lost.
import { decodeProducerSnapshot, type ProducerEntry } from '../../../protocol/checkpoint/producer-snapshot.ts'
import type { Offsets } from '../../../protocol/offsets.ts'
import { BatchView } from '../../../protocol/records/batch.ts'
import { buildBatch } from '../../../protocol/records/build.ts'
import { buildMarker, parseMarker } from '../../../protocol/records/control.ts'
import { readRecords } from '../../../protocol/records/record.ts'
import { assert } from '../../base/assert.ts'
import type { TieringContext } from '../context.ts'
import { unlessLost } from '../failures.ts'
import { pieceAt } from '../metadata/lineage.ts'
import { loadSnapshot } from '../scrub/verify.ts'
import type { PartitionInDump } from './dumped-records.ts'
import type { FoundPartition } from './survey.ts'

export interface OpenTransaction extends ProducerEntry {
  readonly isCommit: boolean
  /** True if it is aborted only because its marker is lost. */
  readonly isInDoubt: boolean
}

/** Offsets that the store lacks: a gap, or the tail behind its end. */
export interface Addition extends Offsets {
  readonly isTail: boolean
  readonly dumped: PartitionInDump | undefined
  /** The stored transactions that are open at `start`, the aborted ones first. */
  readonly open: readonly OpenTransaction[]
  /** How many records the dump has in these offsets. */
  readonly records: number
}

/** Returns the additions in the order of their offsets. */
export async function planAdditions(
  context: TieringContext,
  found: FoundPartition,
  dumped: PartitionInDump | undefined,
): Promise<Addition[]> {
  const additions: Addition[] = []
  for (const gap of found.gaps) additions.push({ ...(await examine(context, found, gap, dumped)), isTail: false })
  if (dumped === undefined) return additions
  const tail = await examine(context, found, { start: found.end, end: Math.max(found.end, dumped.end) }, dumped)
  // A leader aborts open transactions by itself.
  if (tail.start < tail.end || tail.open.some(({ isCommit }) => isCommit)) additions.push({ ...tail, isTail: true })
  return additions
}

/** Returns the transactions that are open at the end of the stored segment with this offset. */
async function openAtEndOf(context: TieringContext, { catalog, epochs }: FoundPartition, offset: number) {
  const segment = pieceAt(catalog, epochs, offset)?.segment
  const snapshot = await unlessLost(segment && loadSnapshot(context, segment))
  return (snapshot ? decodeProducerSnapshot(snapshot) : []).filter((one) => one.currentTxnFirstOffset >= 0)
}

async function examine(context: TieringContext, found: FoundPartition, range: Offsets, dumped?: PartitionInDump) {
  const { start, end } = range
  const entries = start > found.start ? await openAtEndOf(context, found, start - 1) : []
  // In a dump that begins later, the producer's first batch could be of its next transaction.
  const undecided = new Map((dumped && dumped.start <= start ? entries : []).map((one) => [one.producerId, one]))
  const committed = new Set<number>()
  let records = 0
  const from = Math.min(start, ...[...undecided.values()].map((one) => one.currentTxnFirstOffset))
  for await (const batch of dumped?.batches(from) ?? []) {
    if (batch.baseOffset >= end && undecided.size === 0) break
    if (batch.lastOffset >= start && batch.lastOffset < end) records += recordsFrom(start, batch)?.recordCount ?? 0
    const { producerId, baseOffset } = batch
    if (baseOffset < (undecided.get(producerId)?.currentTxnFirstOffset ?? Number.POSITIVE_INFINITY)) continue
    undecided.delete(producerId)
    if (!batch.isControl || [...readRecords(batch)].some((one) => parseMarker(one)?.isCommit)) committed.add(producerId)
  }
  const spanning = new Map(
    (entries.length > 0 ? await openAtEndOf(context, found, end) : []).map((one) => [
      one.producerId,
      one.currentTxnFirstOffset,
    ]),
  )
  const open = entries.map((entry) => {
    const { producerId, currentTxnFirstOffset: first } = entry
    // The later segments decide about a transaction that outlasts a gap, whatever marker the gap has.
    const isCommit = committed.has(producerId) || spanning.get(producerId) === first
    const isSeen = dumped && dumped.start <= start && !undecided.has(producerId)
    const isOmitted = dumped && dumped.start <= first && first < dumped.end
    return { ...entry, isCommit, isInDoubt: !isCommit && !isSeen && !isOmitted }
  })
  return { start, end, dumped, records, open: open.sort((one, other) => Number(one.isCommit) - Number(other.isCommit)) }
}

/** Returns the part of a batch from `start` on, unless it has no records. DeleteRecords can cut a batch. */
function recordsFrom(start: number, batch: BatchView): BatchView | undefined {
  if (batch.isControl || batch.recordCount === 0) return undefined
  if (batch.baseOffset >= start) return batch
  const records = [...readRecords(batch)]
    .filter(({ offset }) => offset >= start)
    .map((record) => ({ ...record, offsetDelta: record.offset - start }))
  const { timestampType, maxTimestamp } = batch
  return records[0] && BatchView.at(buildBatch({ baseOffset: start, timestampType, maxTimestamp, records }))
}

/**
 * Yields the batches for the offsets from `from` on. The records lose their producers, so a marker may take any free
 * offset before or after them. A gap may have too few of those, while the tail grows as needed.
 */
export async function* batchesOf(
  addition: Omit<Addition, 'records'>,
  timestamp: number,
  from = addition.start,
): AsyncGenerator<BatchView> {
  const { end, isTail, dumped } = addition
  const open = [...addition.open]
  let next = from
  function* markersBelow(offset: number): Generator<BatchView> {
    while (open.length > 0 && next < offset) {
      const { producerId, epoch: producerEpoch, coordinatorEpoch, isCommit } = open.shift()!
      yield BatchView.at(
        buildMarker({ producerId, producerEpoch, coordinatorEpoch, isCommit, timestamp, baseOffset: next++ }),
      )
    }
  }
  for await (const whole of dumped?.batches(from) ?? []) {
    if (whole.lastOffset >= end) break
    const batch = recordsFrom(from, whole)
    if (batch === undefined) continue
    yield* markersBelow(batch.baseOffset)
    assert(batch.baseOffset >= next, 'the batches of a dump ascend')
    next = batch.nextOffset
    batch.clearProducer()
    yield batch
  }
  yield* markersBelow(isTail ? Number.POSITIVE_INFINITY : end)
  if (!isTail || next >= end) return
  // Consumers reach the end of a log only through a batch at its last offset. This marker ends no transaction.
  const last = BatchView.at(buildMarker({ ...NEUTRAL, timestamp, baseOffset: end - 1 }))
  last.clearProducer()
  yield last
}

const NEUTRAL = { isCommit: true, producerId: 0, producerEpoch: 0, coordinatorEpoch: 0 }
