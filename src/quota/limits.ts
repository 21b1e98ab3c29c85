import { createHash } from 'node:crypto'
import { QUOTA_ENTITY, type QuotaEntity, quotaKey } from '../metadata/client-quotas.ts'
import type { SecurityImage } from '../metadata/image.ts'

const QUOTA_NAMES = [
  'producer_byte_rate',
  'consumer_byte_rate',
  'request_percentage',
  'controller_mutation_rate',
] as const
type QuotaName = (typeof QUOTA_NAMES)[number]

/** One quota as it applies to a client. */
export interface Limit {
  readonly perSecond: number
  /** The key of the rate meter that measures the usage of this quota. Clients with the same key share the quota. */
  readonly meter: string
}

export type Limits = Readonly<Partial<Record<QuotaName, Limit>>>

/**
 * User names and client ids become part of map keys, and a client id can be 32 kB long. Names longer than this are
 * therefore hashed.
 */
const MAX_NAME_LENGTH = 200

/**
 * The user part or the client-id part of a quota entity. A string is a name, null stands for Kafka's `<default>`, and
 * undefined means that the entity has no such part.
 */
type Part = string | null | undefined

/**
 * Returns the quotas that apply to a client, if any. For each kind of quota, the most specific match wins (KIP-55). A
 * quota for a user is shared by all of that user's clients. With a default quota, each user or client id gets the full
 * amount to itself.
 */
export function limitsOf(quotas: SecurityImage['quotas'], user: string, clientId: string): Limits | undefined {
  let limits: Partial<Record<QuotaName, Limit>> | undefined
  // As in Apache Kafka, an empty client id matches no client-id quota, not even the default client-id quota.
  const idParts: Part[] = clientId === '' ? [undefined] : [clientId, null, undefined]
  for (const userPart of [user, null, undefined]) {
    for (const idPart of idParts) {
      const values = quotas.get(quotaKey(entityOf(userPart, idPart)))
      if (values === undefined) continue
      const meter = meterKey(userPart === undefined ? '' : user, idPart === undefined ? '' : clientId)
      for (const name of QUOTA_NAMES.filter((name) => values.has(name))) {
        limits ??= {}
        limits[name] ??= { perSecond: values.get(name)!, meter }
      }
    }
  }
  return limits
}

function entityOf(user: Part, clientId: Part): QuotaEntity {
  const entity = new Map<string, string | null>()
  if (clientId !== undefined) entity.set(QUOTA_ENTITY.CLIENT_ID, clientId)
  if (user !== undefined) entity.set(QUOTA_ENTITY.USER, user)
  return entity
}

const shortName = (name: string): string =>
  name.length <= MAX_NAME_LENGTH ? name : `sha256:${createHash('sha256').update(name).digest('hex')}`

const meterKey = (user: string, clientId: string): string => JSON.stringify([shortName(user), shortName(clientId)])

/**
 * Extracts the user name and the client id from the key of a rate meter. A name is empty if the meter is shared by all
 * users or by all client ids.
 */
export function namesOfMeter(key: string): { user: string; clientId: string } {
  const [user, clientId] = JSON.parse(key) as [string, string]
  return { user, clientId }
}
