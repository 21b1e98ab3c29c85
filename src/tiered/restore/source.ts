// Finds the cluster that a restore continues, and what the store says about it.
import type { ObjectStore } from '../../base/object-store.ts'
import { randomUuid } from '../../base/random.ts'
import type { TieringContext } from '../context.ts'
import { isLoss, refusal, unlessLost } from '../failures.ts'
import {
  type Claim,
  type ClaimContent,
  listClaims,
  listOwners,
  PATIENCE,
  readClaim,
  readTopicList,
  topicsText,
} from '../owner/claims.ts'

const LOOK_MS = 1000
/** A running owner replaces its claim in each round, so a listed one may be gone when it is read. */
const READ_ATTEMPTS = 3
/** Stands for the topics that no cluster claims. */
export const UNCLAIMED = 'unclaimed'

export interface Source {
  /** The id of the cluster's `__remote_log_metadata`. It is a new one if the store has no trace of it. */
  readonly owner: string
  readonly newest: Claim | undefined
  /** Of the newest claim, or else of the latest earlier claim or list of topics that is intact. */
  readonly content: ClaimContent | undefined
  /** Why `content` is not that of the newest claim. */
  readonly flaw: string | undefined
}

export interface ChosenSource extends Source {
  /** The other clusters that share the store. */
  readonly others: readonly ClaimContent[]
  /** All clusters that the store knew when this one was chosen. */
  readonly owners: readonly string[]
}

const noClaim = ({ name }: ObjectStore): string => `${name} has no lease of this cluster`

async function readSource(store: ObjectStore, owner: string, attempts = READ_ATTEMPTS): Promise<Source> {
  const claims = await listClaims(store, owner)
  const newest = claims.pop()
  let flaw = noClaim(store)
  try {
    if (newest !== undefined) return { owner, newest, content: await readClaim(store, newest), flaw: undefined }
  } catch (error) {
    if (!isLoss(error)) throw error
    if (error.code === 'missing' && attempts > 1) return readSource(store, owner, attempts - 1)
    flaw = error.message
  }
  let content = await unlessLost(readTopicList(store, owner))
  for (const claim of claims) {
    const earlier = await unlessLost(readClaim(store, claim))
    if (earlier !== undefined && earlier.atMs > (content?.atMs ?? 0)) content = earlier
  }
  return { owner, newest, content, flaw }
}

/**
 * @param wanted the id of a cluster, or of its `__remote_log_metadata`
 * @param begun the owner that an interrupted restore has chosen
 */
export async function chooseSource(
  { store, random }: TieringContext,
  wanted: string | undefined,
  begun: string | undefined,
): Promise<ChosenSource> {
  const all: Source[] = []
  const owners = await listOwners(store.objects)
  for (const owner of owners) all.push(await readSource(store.objects, owner))
  const name = begun ?? wanted
  const named = all
    .filter(({ owner, content }) => name === undefined || [owner, content?.clusterIds[0]].includes(name))
    .sort((one, other) => (other.content?.atMs ?? 0) - (one.content?.atMs ?? 0))
  const mayHaveTopics = ({ content }: Source) => content?.topics.length !== 0
  const candidates = named.filter(mayHaveTopics)
  const isUnknown = named.length === 0 && begun === undefined && (wanted ?? UNCLAIMED) !== UNCLAIMED
  if (candidates.length > 1 || isUnknown) {
    const choices = all.filter(mayHaveTopics).map(choiceOf).join(', or ') || '--restore without an id'
    throw refusal(`${store.name} has ${isUnknown ? `no cluster ${wanted}` : 'several clusters'}; give ${choices}`)
  }
  const owner = begun ?? randomUuid(random)
  const source = candidates[0] ??
    named[0] ?? { owner, newest: undefined, content: undefined, flaw: noClaim(store.objects) }
  return { ...source, owners, others: all.flatMap((one) => (one === source ? [] : (one.content ?? []))) }
}

const choiceOf = ({ owner, content }: Source): string =>
  `--restore=${owner} for ` +
  (content
    ? `${topicsText(content)} as of ${new Date(content.atMs).toISOString()}`
    : 'a cluster whose lease is damaged')

/** A cluster that runs has a new claim after this time. */
export const patienceMs = ({ ownership }: TieringContext, { content }: Source): number =>
  PATIENCE * (content?.renewalMs || ownership.renewalMs)

/** Resolves when the owner has let the time for its next claim pass. */
export async function ensureAbandoned(context: TieringContext, source: ChosenSource): Promise<void> {
  const { store, clock, scheduler, logger } = context
  const { content, flaw } = source
  const limitMs = flaw === undefined && content!.renewalMs === 0 ? 0 : patienceMs(context, source)
  const waitMs = flaw === undefined ? Math.min(limitMs, content!.atMs + limitMs - clock.wallMs()) : limitMs
  if (waitMs > LOOK_MS)
    logger.info(`waiting ${Math.ceil(waitMs / 1000)} s to see whether the cluster of ${store.name} still runs`)
  for (
    const endMs = clock.monotonicMs() + waitMs;
    ;
    await scheduler.pause(Math.min(LOOK_MS, endMs - clock.monotonicMs()))
  ) {
    const isOver = clock.monotonicMs() >= endMs
    await ensureNoNewClaim(context, source)
    if (isOver) return
  }
}

export async function ensureNoNewClaim(
  { store }: TieringContext,
  { owner, owners, newest }: ChosenSource,
): Promise<void> {
  // A cluster that has left no trace could come back under any name.
  const isUnchanged = owners.includes(owner)
    ? (await listClaims(store.objects, owner)).at(-1)?.name === newest?.name
    : (await listOwners(store.objects)).every((one) => owners.includes(one))
  if (isUnchanged) return
  throw refusal(
    `${store.name} belongs to a cluster that is still running, and a restore would take it from that one: ` +
      'add --rehearse to only read the store, or stop that cluster for good',
  )
}
