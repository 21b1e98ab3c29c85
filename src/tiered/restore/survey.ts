// Finds what the store has of a partition. It reads the manifests, and records only of segments that lack one.
import type { Offsets } from '../../../protocol/offsets.ts'
import type { TaskQueue } from '../../base/task-queue.ts'
import type { TieringContext } from '../context.ts'
import { isLoss, unlessLost } from '../failures.ts'
import { inQueue } from '../job.ts'
import { Catalog, type RemoteSegment } from '../metadata/catalog.ts'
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
}

export async function surveyPartition(
  context: TieringContext,
  of: StoredPartition,
  listed: readonly ListedSegment[],
  queue: TaskQueue,
): Promise<FoundPartition> {
  const catalog = new Catalog(of)
  const inUse = listed.filter(({ sizes }) => !sizes.has(SET_ASIDE))
  const flaws = (await Promise.all(inUse.map((one) => inQueue(queue, () => addTo(context, catalog, one))))).flat()
  // A running owner notes a new log start before it deletes segments, so this order explains all that have vanished.
  const start = await inQueue(queue, () => readLogStart(context.store.objects, of))
  const stored = storedLog(catalog)
  // The first epoch also stands for the offsets whose segments are lost.
  const [first = { epoch: 0, startOffset: start }, ...later] = stored?.epochs ?? []
  const epochs = [{ ...first, startOffset: Math.min(start, first.startOffset) }, ...later]
  const last = stored && { segment: stored.last, end: stored.last.endOffset + 1 }
  return { ...(await inQueue(queue, () => extentOf(context, catalog, epochs, start, last))), flaws }
}

/** Describes a stored log that ends with the piece `last`. */
export async function extentOf(
  context: TieringContext,
  catalog: Catalog,
  epochs: Epochs,
  start: number,
  last: Piece | undefined,
): Promise<Omit<FoundPartition, 'flaws'>> {
  const end = Math.max(start, last?.end ?? 0)
  const flawOfEnd = start < end ? await reasonOfLoss(loadSnapshot(context, last!.segment)) : undefined
  return { catalog, epochs, start, end, gaps: gapsIn(catalog, epochs, start, end), flawOfEnd }
}

async function addTo(context: TieringContext, catalog: Catalog, listed: ListedSegment): Promise<Flaw[]> {
  const { store } = context
  const hasManifest = listed.sizes.has(MANIFEST)
  try {
    const segment = await describe(context, listed, hasManifest)
    const problem = problemOfListed(store, segment, listed)
    if (problem !== undefined) throw damaged(segment, problem)
    catalog.assume(segment)
    return []
  } catch (error) {
    if (!isLoss(error)) throw error
    const isWhole = error.code !== 'missing' && store.needed.every((suffix) => listed.sizes.has(suffix))
    return [{ startOffset: listed.startOffset, reason: error.message, hasManifest, isWhole }]
  }
}

async function describe(context: TieringContext, listed: ListedSegment, hasManifest: boolean): Promise<RemoteSegment> {
  const { store } = context
  if (store.addManifest === undefined) return { ...(await store.describe(listed)), customMetadata: null }
  const described = hasManifest ? await unlessLost(store.describe(listed)) : undefined
  return described ? { ...described, customMetadata: null } : describeByReading(context, listed)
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
