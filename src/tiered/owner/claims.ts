// A claim is an object by which a cluster shows that it still uses the store, with all that a restore needs besides the
// segments. Claims are never overwritten: the one with the highest counter holds, so that a late upload does no harm.
// A slow copy of the store misses such short-lived names, so the content is also kept as a list under a name that stays.
import { crc32c } from '../../../protocol/checksum.ts'
import {
  checkShape,
  count,
  listOf,
  oneOf,
  optional,
  positiveInt32,
  recordOf,
  type Shape,
  text,
  uuid,
} from '../../base/json/shape.ts'
import { isObject } from '../../base/json/value.ts'
import { type ObjectStore, ObjectStoreError } from '../../base/object-store.ts'
import { type Random, randomUuid } from '../../base/random.ts'
import { problemOfTopicName } from '../../metadata/topic-names.ts'
import { isLoss, unavailable } from '../failures.ts'

const FOLDER = 'odradek/owners/'
const LIST_FOLDER = 'odradek/topics/'
const COUNTER_DIGITS = 12
/** These limits allow some 50,000 topics, and bound the memory that a wrong claim can cost. */
const MAX_CLAIM_BYTES = 16 * 1024 * 1024
const MAX_JSON_VALUES = 1_000_000
const MAX_PARTITIONS = 200_000
/** How many of the topics that have left it a claim lists. */
export const MAX_GONE = 500
/** A running cluster may be late with its claim by this many renewals. */
export const PATIENCE = 2.5
/** A take-over skips this many counters, so that it outranks the claims that a running owner writes meanwhile. */
export const TAKE_OVER_LEAD = 1000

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
  /** The ids of the last topics that have left the claim, and why. Earlier releases note none. */
  readonly gone?: Readonly<Record<string, 'deleted' | 'untiered'>>
  /** The highest one of all partitions. */
  readonly leaderEpoch: number
  /** The first data directory of each broker. */
  readonly homes: Readonly<Record<number, string>>
  readonly atMs: number
  /** The time until the next claim, or 0 if the cluster has stopped. */
  readonly renewalMs: number
}

/** What a claim says about the cluster's topics. */
export type ClaimedState = Omit<ClaimContent, 'homes' | 'atMs' | 'renewalMs'>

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

export const counterOf = (name = ''): number => Number.parseInt(name, 10) || 0

export function nameAfter(names: readonly string[], random: Random, lead = 1): string {
  const counter = names.reduce((most, name) => Math.max(most, counterOf(name)), 0) + lead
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
async function newestClaims(store: ObjectStore): Promise<Claim[]> {
  return [...Map.groupBy(await listClaims(store), ({ owner }) => owner).values()].map((all) => all.at(-1)!)
}

export async function writeClaim(store: ObjectStore, owner: string, name: string, content: ClaimContent) {
  const claim = { owner, name, topicsCrc: checksumOf(content.topics) }
  await store.put(keyOf(claim), encoded(content))
}

export const readClaim = (store: ObjectStore, claim: Claim): Promise<ClaimContent> => readContent(store, keyOf(claim))

const listKeyOf = (owner: string): string => `${LIST_FOLDER}${owner}.json`

export const writeTopicList = (store: ObjectStore, owner: string, content: ClaimContent): Promise<void> =>
  store.put(listKeyOf(owner), encoded(content))

export const readTopicList = (store: ObjectStore, owner: string): Promise<ClaimContent> =>
  readContent(store, listKeyOf(owner))

/** Returns the clusters that have a claim or a list of topics. */
export async function listOwners(store: ObjectStore): Promise<string[]> {
  const owners = new Set((await listClaims(store)).map(({ owner }) => owner))
  for await (const { key } of store.list(LIST_FOLDER)) {
    const owner = key.slice(LIST_FOLDER.length, -'.json'.length)
    if (uuid(owner) && key === listKeyOf(owner)) owners.add(owner)
  }
  return [...owners]
}

const encoded = (content: ClaimContent): Buffer[] => [
  Buffer.from(JSON.stringify({ format: 1, content, crc32c: checksumOf(content) })),
]

const upTo = (most: number) => (value: unknown) => count(value) && (value as number) <= most

const CONTENT_SHAPE: Shape = {
  clusterIds: (value) => listOf(text)(value) && (value as unknown[]).length > 0,
  topics: [
    {
      // Names and ids become paths in the store.
      name: (value) => typeof value === 'string' && problemOfTopicName(value) === undefined,
      id: uuid,
      partitions: positiveInt32,
      replicationFactor: (value) => value !== 0 && upTo(2 ** 15 - 1)(value),
      configs: recordOf(text),
    },
  ],
  retention: recordOf((value) => listOf(text)(value) && (value as unknown[]).length === 2),
  gone: optional(recordOf(oneOf(['deleted', 'untiered']))),
  leaderEpoch: upTo(10 ** 9 / 2),
  homes: recordOf(text),
  atMs: upTo(8.64e15),
  renewalMs: (value) => typeof value === 'number' && value >= 0,
}

async function readContent(store: ObjectStore, key: string): Promise<ClaimContent> {
  const bytes = await store.get(key, MAX_CLAIM_BYTES)
  try {
    return decodeContent(bytes)
  } catch (cause) {
    const reason = cause instanceof SyntaxError ? 'it is not JSON' : (cause as Error).message
    throw new ObjectStoreError('damaged', `${key} in ${store.name} cannot be used: ${reason}`, cause)
  }
}

const BEGINS_VALUE = new Set(Buffer.from(',[{'))

function decodeContent(bytes: Buffer): ClaimContent {
  if (bytes.reduce((sum, byte) => sum + Number(BEGINS_VALUE.has(byte)), 0) > MAX_JSON_VALUES)
    throw new Error('it has too many values')
  const json: unknown = JSON.parse(bytes.toString())
  if (!isObject(json) || json.format !== 1 || !isObject(json.content))
    throw new Error('it is no lease, or one of a later release')
  if (json.crc32c !== checksumOf(json.content)) throw new Error('its checksum is wrong')
  checkShape(json.content, CONTENT_SHAPE)
  const content = json.content as unknown as ClaimContent
  const { topics, retention } = content
  if (topics.some(({ name }) => !Object.hasOwn(retention, name))) throw new Error('it lacks the retention of a topic')
  if ((['name', 'id'] as const).some((key) => new Set(topics.map((topic) => topic[key])).size < topics.length))
    throw new Error('it has a topic twice')
  if (topics.reduce((sum, { partitions }) => sum + partitions, 0) > MAX_PARTITIONS)
    throw new Error(`it has more than ${MAX_PARTITIONS} partitions`)
  return content
}

export const deleteClaim = (store: ObjectStore, claim: Claim): Promise<void> => store.delete(keyOf(claim))

/** Returns the clusters other than `own` that have topics in the store. It leaves out those whose claim is damaged. */
export async function otherOwners(
  store: ObjectStore,
  own: string | undefined,
  isWanted = (_claim: Claim): boolean => true,
): Promise<Owner[]> {
  const owners: Owner[] = []
  for (const claim of await newestClaims(store)) {
    if (claim.owner === own || !isWanted(claim)) continue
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
