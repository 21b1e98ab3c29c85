import { API_KEY } from '../../../protocol/api/index.ts'
import { check, type Sender } from './client.ts'

const MATCH = { EXACT: 0, DEFAULT: 1 } as const

/** The name that Kafka's tools print for the default quota entity. In the protocol, the name of that entity is null. */
export const DEFAULT_ENTITY = '<default>'

/**
 * Identifies the clients to which a quota applies. An entity names a user, a client id, a pair of user and client id,
 * or an IP address.
 */
export type QuotaEntity = readonly { readonly entityType: string; readonly entityName: string | null }[]

export interface EntityQuotas {
  readonly entity: QuotaEntity
  readonly values: readonly { readonly key: string; readonly value: number }[]
}

export const entityText = (entity: QuotaEntity): string =>
  entity.map(({ entityType, entityName }) => `${entityType} ${entityName ?? DEFAULT_ENTITY}`).join(', ')

/**
 * Returns the quotas of each entity that matches every component of the filter, such as a user name and a client id.
 * Throws ClientError if the broker returns an error.
 */
export async function describeQuotas(sender: Sender, filter: QuotaEntity = []): Promise<EntityQuotas[]> {
  const components = filter.map(({ entityType, entityName: match }) => {
    return { entityType, matchType: match === null ? MATCH.DEFAULT : MATCH.EXACT, match }
  })
  const response = await sender.send(API_KEY.DESCRIBE_CLIENT_QUOTAS, { components, strict: false })
  check(response.errorCode, 'Quotas', response.errorMessage)
  return response.entries ?? []
}

/** Sets quotas of an entity. The value null removes a quota. Throws ClientError if the request fails. */
export async function alterQuotas(
  sender: Sender,
  entity: QuotaEntity,
  changes: readonly { readonly key: string; readonly value: number | null }[],
): Promise<void> {
  const ops = changes.map(({ key, value }) => ({ key, value: value ?? 0, remove: value === null }))
  const { entries } = await sender.send(API_KEY.ALTER_CLIENT_QUOTAS, {
    entries: [{ entity, ops }],
    validateOnly: false,
  })
  for (const { errorCode, errorMessage } of entries) check(errorCode, `Quotas of ${entityText(entity)}`, errorMessage)
}
