// Finds the damaged segments that a dump can replace. No others are read, since a store may have terabytes.
import { TaskQueue } from '../../base/task-queue.ts'
import type { TieringContext } from '../context.ts'
import { inQueue } from '../job.ts'
import { Catalog, type RemoteSegment } from '../metadata/catalog.ts'
import { piecesFrom } from '../metadata/lineage.ts'
import { verifySegment } from '../scrub/verify.ts'
import type { PartitionInDump } from './dumped-records.ts'
import { extentOf, type FoundPartition, reasonOfLoss } from './survey.ts'

const SEGMENTS_AT_A_TIME = 8

export interface Damage {
  readonly segment: RemoteSegment
  readonly reason: string
}

/** Verifies the segments of which the dump has all retained offsets. */
export async function findDamage(
  context: TieringContext,
  { catalog, start }: FoundPartition,
  dumped: PartitionInDump,
): Promise<Damage[]> {
  const covered = catalog.finished.filter(
    ({ startOffset, endOffset }) =>
      start <= endOffset && dumped.start <= Math.max(start, startOffset) && endOffset < dumped.end,
  )
  const { topic, partition } = catalog.partition
  if (covered.length > 0)
    context.logger.info('verifying the segments that the dump covers', { topic, partition, segments: covered.length })
  const queue = new TaskQueue(SEGMENTS_AT_A_TIME)
  const verdicts = covered.map(async (segment) => {
    const reason = await inQueue(queue, () => reasonOfLoss(verifySegment(context, segment)))
    return reason === undefined ? [] : [{ segment, reason }]
  })
  return (await Promise.all(verdicts)).flat()
}

/** Returns the partition as if the damaged segments were missing. Their leader epochs still tell which log is meant. */
export async function withoutDamage(
  context: TieringContext,
  found: FoundPartition,
  damage: readonly Damage[],
): Promise<FoundPartition> {
  if (damage.length === 0) return found
  const damaged = new Set(damage.map(({ segment }) => segment))
  const catalog = new Catalog(found.catalog.partition)
  for (const segment of found.catalog.finished) if (!damaged.has(segment)) catalog.assume(segment)
  const { epochs, start } = found
  return { ...found, ...(await extentOf(context, catalog, epochs, start, piecesFrom(catalog, epochs, start).at(-1))) }
}
