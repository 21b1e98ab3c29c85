/**
 * The user, client id or IP address that a quota applies to, as a map from entity type to name, sorted by type. A null
 * name stands for the default entity of that type (KIP-546).
 */
export type QuotaEntity = ReadonlyMap<string, string | null>

export const QUOTA_ENTITY = { USER: 'user', CLIENT_ID: 'client-id', IP: 'ip' } as const

interface EntityPart {
  readonly entityType: string
  readonly entityName: string | null
}

export const quotaEntityOf = (parts: readonly EntityPart[]): QuotaEntity =>
  new Map(
    parts
      .map(({ entityType, entityName }) => [entityType, entityName] as const)
      .sort(([one], [other]) => (one < other ? -1 : 1)),
  )

/** Returns the key under which the metadata image stores the quotas of an entity. */
export const quotaKey = (entity: QuotaEntity): string => JSON.stringify([...entity])

/** Converts a string made by `quotaKey` back to the quota entity. */
export const entityOfQuotaKey = (key: string): QuotaEntity => new Map(JSON.parse(key) as [string, string | null][])

/** Converts a quota entity to the list of type and name pairs that requests and metadata records use. */
export const quotaEntityParts = (entity: QuotaEntity): { entityType: string; entityName: string | null }[] =>
  [...entity].map(([entityType, entityName]) => ({ entityType, entityName }))
