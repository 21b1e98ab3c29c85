// The part of a restore that only reads the store.
import type { Offsets } from '../../../protocol/offsets.ts'
import { ObjectStoreError } from '../../base/object-store.ts'
import { TaskQueue } from '../../base/task-queue.ts'
import type { TieringContext } from '../context.ts'
import { isLoss } from '../failures.ts'
import { inQueue } from '../job.ts'
import { Catalog } from '../metadata/catalog.ts'
import { type Epochs, gapsIn, type StoredLog, storedLog } from '../metadata/lineage.ts'
import {
  type ClaimedTopic,
  listClaims,
  newestClaims,
  type Owner,
  PATIENCE,
  readClaim,
  topicsText,
} from '../owner/claims.ts'
import { readLogStart } from '../owner/log-starts.ts'
import { loadSnapshot } from '../scrub/verify.ts'
import {
  baseName,
  type ListedSegment,
  MANIFEST,
  problemOfListed,
  type StoredPartition,
} from '../store/segment-store.ts'

const READS_AT_A_TIME = 16
const LOOK_MS = 1000

export const refusal = (reason: string): ObjectStoreError => new ObjectStoreError('refused', reason)

/** @param wanted the id of a cluster, or of its `__remote_log_metadata` */
export async function chooseOwner(context: TieringContext, wanted: string | undefined): Promise<Owner> {
  const { store } = context
  const all: Owner[] = []
  for (const claim of await newestClaims(store.objects)) {
    const content = await readClaim(store.objects, claim).catch(async (error: unknown) => {
      if (isLoss(error) && error.code === 'missing') throw stillRunning(context)
      if (isLoss(error) && wanted !== undefined && wanted !== claim.owner) return undefined
      throw error
    })
    if (content?.topics.length) all.push({ claim, content })
  }
  const chosen = all.filter(
    ({ claim, content }) => wanted === undefined || [claim.owner, content.clusterIds[0]].includes(wanted),
  )
  if (chosen.length === 1) return chosen[0]!
  const choices = all.map(
    ({ claim, content }) =>
      `--restore=${claim.owner} for ${topicsText(content)} as of ${new Date(content.atMs).toISOString()}`,
  )
  if (all.length > 0)
    throw refusal(
      `${store.name} has ${chosen.length > 0 ? 'several clusters' : `no cluster ${wanted}`}; give ${choices.join(', or ')}`,
    )
  const isEmpty = (await store.objects.list('')[Symbol.asyncIterator]().next()).done
  throw refusal(
    isEmpty
      ? `${store.name} is empty`
      : `${store.name} lists no tiered topics: they are deleted, or its objects are of another program or an earlier release`,
  )
}

const stillRunning = ({ store }: TieringContext) =>
  refusal(`${store.name} belongs to a cluster that is still running: stop that one first`)

/** Resolves when the owner has let the time for its next claim pass. */
export async function ensureAbandoned(context: TieringContext, { claim, content }: Owner): Promise<void> {
  const { store, clock, waits, logger } = context
  const limitMs = PATIENCE * content.renewalMs
  const waitMs = Math.min(limitMs, content.atMs + limitMs - clock.wallMs())
  if (waitMs > LOOK_MS)
    logger.info(`waiting ${Math.ceil(waitMs / 1000)} s to see whether the cluster of ${store.name} still runs`)
  for (
    const endMs = clock.monotonicMs() + waitMs;
    ;
    await waits.atMost(Math.min(LOOK_MS, endMs - clock.monotonicMs()))
  ) {
    const isOver = clock.monotonicMs() >= endMs
    if ((await listClaims(store.objects, claim.owner)).at(-1)?.name !== claim.name) throw stillRunning(context)
    if (isOver) return
  }
}

export interface FoundPartition {
  readonly catalog: Catalog
  readonly epochs: Epochs
  readonly start: number
  /** The offset of the next record. */
  readonly end: number
  readonly gaps: readonly Offsets[]
  /** Why records would be lost. */
  readonly problem: string | undefined
}

/** Reads the manifests, and no record. */
export async function surveyTopics(
  context: TieringContext,
  topics: readonly ClaimedTopic[],
): Promise<FoundPartition[]> {
  const [partitions, manifests] = [new TaskQueue(READS_AT_A_TIME), new TaskQueue(READS_AT_A_TIME)]
  const all = topics.flatMap(({ name: topic, id: topicId, partitions: length }) =>
    Array.from({ length }, (_, partition) => ({ topic, topicId, partition })),
  )
  return Promise.all(all.map((one) => inQueue(partitions, () => surveyPartition(context, one, manifests))))
}

interface Flaw {
  readonly startOffset: number
  readonly reason: string
}

async function surveyPartition(
  context: TieringContext,
  of: StoredPartition,
  queue: TaskQueue,
): Promise<FoundPartition> {
  const { store } = context
  const catalog = new Catalog(of)
  const start = await readLogStart(store.objects, of)
  const complete = (await store.list(of)).filter(({ sizes }) => sizes.has(MANIFEST))
  const flaws = (await Promise.all(complete.map((one) => inQueue(queue, () => addTo(context, catalog, one))))).flat()
  const stored = storedLog(catalog)
  const end = Math.max(start, (stored?.last.endOffset ?? -1) + 1)
  // The first epoch also stands for the offsets whose segments are lost.
  const epochs = (stored?.epochs ?? []).map((one, i) =>
    i > 0 ? one : { ...one, startOffset: Math.min(start, one.startOffset) },
  )
  const gaps = gapsIn(catalog, epochs, start, end)
  const reason =
    reasonOfLoss(flaws, gaps, stored, start) ?? (start < end ? await flawOfEnd(context, stored!) : undefined)
  return { catalog, epochs, start, end, gaps, problem: reason && `${of.topic}-${of.partition} ${reason}` }
}

async function addTo({ store }: TieringContext, catalog: Catalog, listed: ListedSegment): Promise<Flaw[]> {
  const { startOffset } = listed
  try {
    const segment = { ...(await store.describe(listed)), customMetadata: null }
    const problem = problemOfListed(store, segment, listed)
    if (problem !== undefined) return [{ startOffset, reason: `the segment ${baseName(listed)} ${problem}` }]
    catalog.assume(segment)
    return []
  } catch (error) {
    if (!isLoss(error)) throw error
    return [{ startOffset, reason: error.message }]
  }
}

/** A flaw does not matter if other segments have its records, or they are deleted. */
function reasonOfLoss(flaws: readonly Flaw[], [gap]: readonly Offsets[], stored: StoredLog | undefined, start: number) {
  if (gap !== undefined) {
    const flaw = flaws.findLast(({ startOffset }) => startOffset <= gap.start)
    return `lacks the offsets ${gap.start} to ${gap.end - 1}${flaw ? `, since ${flaw.reason}` : ' in the store'}`
  }
  const last = flaws.find(({ startOffset }) => startOffset > (stored?.last.startOffset ?? -1))
  return last && `lacks its offsets from ${Math.max(start, last.startOffset)} on, since ${last.reason}`
}

async function flawOfEnd(context: TieringContext, { last }: StoredLog): Promise<string | undefined> {
  try {
    await loadSnapshot(context, last)
    return undefined
  } catch (error) {
    if (!isLoss(error)) throw error
    return `does not know its open transactions, since ${error.message}`
  }
}
