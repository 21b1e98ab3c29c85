import type { AlterClientQuotasRequest, AlterClientQuotasResponse } from '../../protocol/api/49-alter-client-quotas.ts'
import { ErrorCode } from '../../protocol/errors.ts'
import type { MetadataRecord } from '../../protocol/metadata/index.ts'
import { QUOTA_ENTITY, type QuotaEntity, quotaEntityOf, quotaEntityParts, quotaKey } from '../metadata/client-quotas.ts'
import type { MetadataImage } from '../metadata/image.ts'
import { record } from '../metadata/record.ts'
import { type Decision, MAX_RECORDS } from './ports.ts'
import { Refusal } from './refusal.ts'

type Response = typeof AlterClientQuotasResponse.Input
type Entry = AlterClientQuotasRequest['entries'][number]

const { USER, CLIENT_ID, IP } = QUOTA_ENTITY

/** Java's Long.MAX_VALUE, the largest value of a byte rate quota. */
const LONG_MAX = 2 ** 63
const BANDWIDTH_KEYS: ReadonlyMap<string, number> = new Map([
  ['producer_byte_rate', LONG_MAX],
  ['consumer_byte_rate', LONG_MAX],
  ['request_percentage', Number.POSITIVE_INFINITY],
  ['controller_mutation_rate', Number.POSITIVE_INFINITY],
])
const IP_KEYS: ReadonlyMap<string, number> = new Map([['connection_creation_rate', 2 ** 31 - 1]])
/**
 * A quota that must be an integer may differ from a whole number by this much, to allow for floating-point rounding.
 */
const EPSILON = 1e-6

/** Sets and removes quotas (KIP-546). Each entity is changed completely or not at all. */
export function alterClientQuotas(
  image: MetadataImage,
  { entries, validateOnly }: AlterClientQuotasRequest,
): Decision<Response> {
  const byKey = Map.groupBy(entries, ({ entity }) => quotaKey(quotaEntityOf(entity)))
  const records: MetadataRecord[] = []
  const answers = [...byKey.values()].map((same) => {
    const decided = same.length > 1 ? duplicate : alterEntity(image, same[0]!)
    const fits = decided instanceof Refusal || records.length + decided.length <= MAX_RECORDS
    const problem = decided instanceof Refusal ? decided : fits ? undefined : tooMany
    if (problem === undefined) records.push(...(decided as MetadataRecord[]))
    const { code, message } = problem ?? { code: ErrorCode.NONE, message: null }
    // As in Apache Kafka, the response lists an entity's parts sorted by type (client-id before user), whatever their
    // order in the request.
    return { errorCode: code, errorMessage: message, entity: quotaEntityParts(quotaEntityOf(same[0]!.entity)) }
  })
  return { records: validateOnly ? [] : records, response: { throttleTimeMs: 0, entries: answers } }
}

const invalid = (message: string): Refusal => new Refusal(ErrorCode.INVALID_REQUEST, message)
const duplicate = invalid('the request names this entity more than once')
const tooMany = invalid(`the request changes more than ${MAX_RECORDS} quotas`)

function alterEntity({ security }: MetadataImage, { entity: parts, ops }: Entry): MetadataRecord[] | Refusal {
  const entity = quotaEntityOf(parts)
  if (entity.size < parts.length) return invalid('the entity names a type more than once')
  const keys = keysOf(entity)
  if (keys instanceof Refusal) return keys
  if (new Set(ops.map(({ key }) => key)).size < ops.length) return invalid('the request changes a quota more than once')
  const current = security.quotas.get(quotaKey(entity))
  const records: MetadataRecord[] = []
  for (const { key, value, remove } of ops) {
    const problem = remove ? undefined : problemOfValue(keys, key, value)
    if (problem !== undefined) return invalid(problem)
    const changes = remove ? current?.has(key) === true : current?.get(key) !== value
    const change = { entity: quotaEntityParts(entity), key, value: remove ? 0 : value, remove }
    if (changes) records.push(record('ClientQuotaRecord', 0, change))
  }
  return records
}

/**
 * Returns the quota keys that may be set for an entity, each with its maximum value, or an error if the entity is
 * invalid.
 */
function keysOf(entity: QuotaEntity): ReadonlyMap<string, number> | Refusal {
  if (entity.size === 0) return invalid('the entity is empty')
  for (const [type, name] of entity) {
    if (type !== USER && type !== CLIENT_ID && type !== IP) return invalid(`unknown entity type ${type}`)
    if (name === '') return invalid(`the name of the ${type} is empty`)
  }
  if (!entity.has(IP)) return BANDWIDTH_KEYS
  if (entity.size > 1) return invalid(`${IP} cannot be combined with other entity types`)
  const address = entity.get(IP) ?? null
  if (address !== null && !isAddress(address)) return invalid(`${address} is neither an IP address nor a host name`)
  return IP_KEYS
}

function problemOfValue(keys: ReadonlyMap<string, number>, key: string, value: number): string | undefined {
  const most = keys.get(key)
  if (most === undefined) return `quota ${key} is not valid for this entity`
  if (!(value > 0)) return `quota ${key} must be greater than 0`
  if (most === Number.POSITIVE_INFINITY) return undefined
  if (value > most) return `quota ${key} must be at most ${most}`
  return Math.abs(value - Math.trunc(value + EPSILON)) > EPSILON ? `quota ${key} must be a whole number` : undefined
}

/** Returns whether the text has the syntax of a network address. Host names are not resolved. */
function isAddress(text: string): boolean {
  if (text.includes(':')) return URL.canParse(`http://[${text}]/`)
  if (/^[\d.]+$/.test(text)) return /^\d+(\.\d+){3}$/.test(text) && text.split('.').every((byte) => Number(byte) < 256)
  return /^[a-z\d]([a-z\d.-]*[a-z\d])?$/i.test(text)
}
