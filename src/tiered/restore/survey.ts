// Finds what the store has of a partition. It reads the manifests, and records only of segments that lack one.
import type { Offsets } from '../../../protocol/offsets.ts'
import type { TaskQueue } from '../../base/scheduling/task-queue.ts'
import type { TieringContext } from '../context.ts'
import { isLoss, unlessLost } from '../failures.ts'
import { inQueue } from '../job.ts'
import { Catalog } from '../metadata/catalog.ts'
import { type Epochs, gapsIn, type Piece, storedLog } from '../metadata/lineage.ts'
import { readLogStart } from '../owner/log-starts.ts'
import { loadSnapshot } from '../scrub/verify.ts'
import {
  type ListedSegment,
  MANIFEST,
  problemOfListed,
  SET_ASIDE,
  type StoredPartition,
} from '../store/segment-store.ts'
import { damaged } from '../verified-batches.ts'
import { describeByReading } from './describe-by-reading.ts'

/** A segment that cannot be used. */
interface Flaw {
  readonly startOffset: number
  readonly reason: string
  readonly hasManifest: boolean
  /** Whether the store lists all the objects that it needs. */
  readonly isWhole: boolean
}

export interface FoundPartition {
  readonly catalog: Catalog
  /** They cover all offsets from `start` on. */
  readonly epochs: Epochs
  readonly start: number
  /** The offset after the last stored record. */
  readonly end: number
  readonly gaps: readonly Offsets[]
  /** By start offset. A flaw does not matter if other segments have its records, or they are deleted. */
  readonly flaws: readonly Flaw[]
  /** Why the transactions that are open at `end` are not known. */
  readonly flawOfEnd: string | undefined
  /** The earliest upload that a manifest notes, or infinity. */
  readonly firstUploadMs: number
}

export async function surveyPartition(
  context: TieringContext,
  of: StoredPartition,
  listed: readonly ListedSegment[],
  queue: TaskQueue,
): Promise<FoundPartition> {
  const catalog = new Catalog(of)
  const inUse = listed.filter(({ sizes }) => !sizes.has(SET_ASIDE))
  const added = await Promise.all(inUse.map((one) => inQueue(queue, () => addTo(context, catalog, one))))
  const flaws = added.flatMap(({ flaw }) => flaw ?? [])
  const firstUploadMs = added.reduce((first, { uploadMs = first }) => Math.min(first, uploadMs), Infinity)
  // A running owner notes a new log start before it deletes segments, so this order explains all that have vanished.
  const start = await inQueue(queue, () => readLogStart(context.store.objects, of))
  const stored = storedLog(catalog)
  // The first epoch also stands for the offsets whose segments are lost.
  const [first = { epoch: 0, startOffset: start }, ...later] = stored?.epochs ?? []
  const epochs = [{ ...first, startOffset: Math.min(start, first.startOffset) }, ...later]
  const last = stored && { segment: stored.last, end: stored.last.endOffset + 1 }
  return { ...(await inQueue(queue, () => extentOf(context, catalog, epochs, start, last))), flaws, firstUploadMs }
}

/** Describes a stored log that ends with the piece `last`. */
export async function extentOf(
  context: TieringContext,
  catalog: Catalog,
  epochs: Epochs,
  start: number,
  last: Piece | undefined,
): Promise<Omit<FoundPartition, 'flaws' | 'firstUploadMs'>> {
  const end = Math.max(start, last?.end ?? 0)
  const flawOfEnd = start < end ? await reasonOfLoss(loadSnapshot(context, last!.segment)) : undefined
  return { catalog, epochs, start, end, gaps: gapsIn(catalog, epochs, start, end), flawOfEnd }
}

async function addTo(
  context: TieringContext,
  catalog: Catalog,
  listed: ListedSegment,
): Promise<{ uploadMs?: number | undefined; flaw?: Flaw }> {
  const { store } = context
  const hasManifest = listed.sizes.has(MANIFEST)
  try {
    const described = await manifestOf(context, listed, hasManifest)
    const segment = described ? { ...described, customMetadata: null } : await describeByReading(context, listed)
    const problem = problemOfListed(store, segment, listed)
    if (problem !== undefined) throw damaged(segment, problem)
    catalog.assume(segment)
    return { uploadMs: described?.eventTimestampMs }
  } catch (error) {
    if (!isLoss(error)) throw error
    const isWhole = error.code !== 'missing' && store.needed.every((suffix) => listed.sizes.has(suffix))
    return { flaw: { startOffset: listed.startOffset, reason: error.message, hasManifest, isWhole } }
  }
}

/** Returns undefined if the manifest is lost, and the layout can do without it. */
async function manifestOf({ store }: TieringContext, listed: ListedSegment, hasManifest: boolean) {
  if (store.addManifest === undefined) return store.describe(listed)
  return hasManifest ? unlessLost(store.describe(listed)) : undefined
}

/** Returns undefined if the read succeeds. */
export async function reasonOfLoss(read: Promise<unknown>): Promise<string | undefined> {
  try {
    await read
    return undefined
  } catch (error) {
    if (!isLoss(error)) throw error
    return error.message
  }
}
