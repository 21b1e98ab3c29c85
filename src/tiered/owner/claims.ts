// A claim is an object by which a cluster shows that it still uses the store, with all that a restore needs besides the
// segments. Claims are never overwritten: the one with the highest counter holds, so that a late upload does no harm.
import { crc32c } from '../../../protocol/checksum.ts'
import { groupBy } from '../../base/group-by.ts'
import { type ObjectStore, ObjectStoreError } from '../../base/object-store.ts'
import { type Random, randomUuid } from '../../base/random.ts'
import { problemOfTopicName } from '../../metadata/topic-names.ts'
import { isLoss, unavailable } from '../failures.ts'

const FOLDER = 'odradek/owners/'
const COUNTER_DIGITS = 12
const MAX_CLAIM_BYTES = 128 * 1024 * 1024
/** A running cluster may be late with its claim by this many renewals. */
export const PATIENCE = 2.5

export interface ClaimedTopic {
  readonly name: string
  readonly id: string
  readonly partitions: number
  readonly replicationFactor: number
  readonly configs: Readonly<Record<string, string>>
}

export interface ClaimContent {
  /** The cluster's id, and then those of the clusters from which it was restored. */
  readonly clusterIds: readonly string[]
  readonly topics: readonly ClaimedTopic[]
  /** `retention.ms` and `retention.bytes` of each topic, since the defaults of another cluster could delete its records. */
  readonly retention: Readonly<Record<string, readonly string[]>>
  /** The highest one of all partitions. */
  readonly leaderEpoch: number
  /** The first data directory of each broker. */
  readonly homes: Readonly<Record<number, string>>
  readonly atMs: number
  /** The time until the next claim, or 0 if the cluster has stopped. */
  readonly renewalMs: number
}

export interface Claim {
  /** The id of the cluster's `__remote_log_metadata`. */
  readonly owner: string
  /** A counter and a random part. The cluster's metadata has it before the store does. */
  readonly name: string
  /** The checksum of the topics, which tells without a download whether they have changed. */
  readonly topicsCrc: number
}

export interface Owner {
  readonly claim: Claim
  readonly content: ClaimContent
}

const keyOf = ({ owner, name, topicsCrc }: Claim): string => `${FOLDER}${owner}/${name}.${topicsCrc}.json`

export const checksumOf = (value: unknown): number => crc32c(Buffer.from(JSON.stringify(value))) >>> 0

export function nameAfter(names: readonly string[], random: Random): string {
  const counter = names.reduce((most, name) => Math.max(most, Number.parseInt(name, 10) || 0), 0) + 1
  return `${String(counter).padStart(COUNTER_DIGITS, '0')}-${Buffer.from(randomUuid(random), 'base64url').toString('hex')}`
}

/** Returns the claims of one owner, or of all, oldest first. */
export async function listClaims(store: ObjectStore, of?: string): Promise<Claim[]> {
  const claims: Claim[] = []
  for await (const { key } of store.list(of === undefined ? FOLDER : `${FOLDER}${of}/`)) {
    const [, owner, name, crc] = /^([\w-]{22})\/(\d{12}-[\da-f]{32})\.(\d+)\.json$/.exec(key.slice(FOLDER.length)) ?? []
    if (owner !== undefined) claims.push({ owner, name: name!, topicsCrc: Number(crc) })
  }
  return claims.sort((one, other) => (one.name < other.name ? -1 : 1))
}

/** Returns the newest claim of each cluster that uses the store. */
export async function newestClaims(store: ObjectStore): Promise<Claim[]> {
  return [...groupBy(await listClaims(store), ({ owner }) => owner).values()].map((all) => all.at(-1)!)
}

export async function writeClaim(store: ObjectStore, owner: string, name: string, content: ClaimContent) {
  const claim = { owner, name, topicsCrc: checksumOf(content.topics) }
  await store.put(keyOf(claim), [Buffer.from(JSON.stringify({ format: 1, content, crc32c: checksumOf(content) }))])
}

export async function readClaim(store: ObjectStore, claim: Claim): Promise<ClaimContent> {
  const bytes = await store.get(keyOf(claim), MAX_CLAIM_BYTES)
  const damaged = (cause?: unknown) =>
    new ObjectStoreError('damaged', `${keyOf(claim)} in ${store.name} is damaged, or of a later release`, cause)
  try {
    const { format, content, crc32c: stated } = JSON.parse(bytes.toString())
    // Names and ids become paths in the store.
    const isLegal = ({ name, id }: ClaimedTopic) => problemOfTopicName(name) === undefined && /^[\w-]{22}$/.test(id)
    if (format === 1 && stated === checksumOf(content) && content.topics.every(isLegal)) return content
  } catch (cause) {
    throw damaged(cause)
  }
  throw damaged()
}

export const deleteClaim = (store: ObjectStore, claim: Claim): Promise<void> => store.delete(keyOf(claim))

/** Returns the clusters other than `own` that have topics in the store. It leaves out those whose claim is damaged. */
export async function otherOwners(store: ObjectStore, own: string | undefined): Promise<Owner[]> {
  const owners: Owner[] = []
  for (const claim of await newestClaims(store)) {
    if (claim.owner === own) continue
    const content = await readClaim(store, claim).catch((error: unknown) => {
      if (!isLoss(error)) throw error
      if (error.code === 'missing') throw unavailable(`${keyOf(claim)} in ${store.name} was replaced while it was read`)
      return undefined
    })
    if (content?.topics.length) owners.push({ claim, content })
  }
  return owners
}

/** Names the first topics of a claim. */
export function topicsText({ topics }: ClaimContent): string {
  const names = topics.map(({ name }) => name)
  return (names.length > 3 ? [...names.slice(0, 3), '...'] : names).join(', ')
}
