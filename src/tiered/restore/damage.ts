// Finds the damaged segments of which a dump has records. No others are read, since a store may have terabytes.
import type { Offsets } from '../../../protocol/offsets.ts'
import { type BatchView, NO_LEADER_EPOCH } from '../../../protocol/records/batch.ts'
import { TaskQueue } from '../../base/scheduling/task-queue.ts'
import type { TieringContext } from '../context.ts'
import { inQueue } from '../job.ts'
import { Catalog, type RemoteSegment } from '../metadata/catalog.ts'
import { epochAt, gapsIn, piecesFrom, sharedEnd } from '../metadata/lineage.ts'
import { loadTxnIndex } from '../read/cached-store.ts'
import { type Salvage, salvage } from '../scrub/salvage.ts'
import { verifySegment } from '../scrub/verify.ts'
import { batchesOf } from './additions.ts'
import { outside, type PartitionInDump } from './dumped-records.ts'
import { extentOf, type FoundPartition, reasonOfLoss } from './survey.ts'

const SEGMENTS_AT_A_TIME = 8

export interface Damage {
  readonly segment: RemoteSegment
  readonly reason: string
  /** The segment that takes its place, unless the dump alone does: its intact batches, and those of the dump. */
  readonly mended?: Salvage
  /** The retained offsets that neither it, nor another segment, nor the dump has. */
  readonly lost: readonly Offsets[]
}

/** Verifies the segments of which the dump has a retained offset. */
export async function findDamage(
  context: TieringContext,
  found: FoundPartition,
  dumped: PartitionInDump,
): Promise<Damage[]> {
  const { catalog, start } = found
  const touched = catalog.finished.filter(
    ({ startOffset, endOffset }) => Math.max(start, dumped.start, startOffset) < Math.min(dumped.end, endOffset + 1),
  )
  const { topic, partition } = catalog.partition
  if (touched.length > 0)
    context.logger.info('verifying the segments that overlap the dump', { topic, partition, segments: touched.length })
  const queue = new TaskQueue(SEGMENTS_AT_A_TIME)
  const verdicts = touched.map(async (segment) => {
    const reason = await inQueue(queue, () => reasonOfLoss(verifySegment(context, segment)))
    return reason === undefined ? [] : [{ segment, reason }]
  })
  const damaged = (await Promise.all(verdicts)).flat()
  const intact = catalogWithout(catalog, damaged)
  const damage: Damage[] = []
  for (const one of damaged) damage.push({ ...one, ...(await mend(context, found, intact, one.segment, dumped)) })
  return damage
}

async function mend(
  context: TieringContext,
  { catalog, epochs, start }: FoundPartition,
  intact: Catalog,
  segment: RemoteSegment,
  dumped: PartitionInDump,
): Promise<Pick<Damage, 'mended' | 'lost'>> {
  const lacking = (ranges: readonly Offsets[]) =>
    ranges.flatMap((range) => outside({ start: Math.max(start, range.start), end: range.end }, dumped))
  const needed = gapsIn(intact, epochs, segment.startOffset, sharedEnd(segment, epochs, segment.startOffset))
  if (lacking(needed).length === 0) return { lost: [] }
  async function* fill(hole: Offsets): AsyncGenerator<BatchView> {
    // The segment may be the last, and then needs a batch at its end as a tail does.
    for await (const batch of batchesOf({ ...hole, dumped, isTail: true, open: [] }, segment.maxTimestampMs)) {
      batch.setPartitionLeaderEpoch(epochAt(epochs, batch.baseOffset) ?? NO_LEADER_EPOCH)
      yield batch
    }
  }
  const wreck = { log: catalog, epochs, segment, start: needed[0]!.start, end: needed.at(-1)!.end }
  const mended = await salvage(context, wreck, fill)
  // Without its transaction index, what is open at a hole would count as aborted, even if the dump has it.
  if (mended.lost.length > 0 && !segment.txnIndexEmpty && (await reasonOfLoss(loadTxnIndex(context, segment))))
    return { lost: lacking(needed) }
  return { mended, lost: lacking(mended.lost) }
}

function catalogWithout(catalog: Catalog, damage: readonly Pick<Damage, 'segment'>[]): Catalog {
  const damaged = new Set(damage.map(({ segment }) => segment))
  const rest = new Catalog(catalog.partition)
  for (const segment of catalog.finished) if (!damaged.has(segment)) rest.assume(segment)
  return rest
}

/**
 * Returns the partition as if the damaged segments that are not mended were missing. Their leader epochs still tell
 * which log is meant.
 */
export async function withoutDamage(
  context: TieringContext,
  found: FoundPartition,
  damage: readonly Damage[],
): Promise<FoundPartition> {
  const dropped = damage.filter(({ mended }) => mended === undefined)
  if (dropped.length === 0) return found
  const catalog = catalogWithout(found.catalog, dropped)
  const { epochs, start } = found
  return { ...found, ...(await extentOf(context, catalog, epochs, start, piecesFrom(catalog, epochs, start).at(-1))) }
}
