/**
 * DescribeClientQuotas: v0-1
 *
 * Behavior:
 * - Returns the quotas of the entities that match every component of the request's filter (KIP-546). With `strict`, an
 *   entity matches only if it has no entity types besides those in the filter.
 * - Returns INVALID_REQUEST if an entity type is empty or repeated, if a match value does not fit its match type, or if
 *   the entity type `ip` is combined with other types. Returns UNSUPPORTED_VERSION for an unknown entity type.
 *
 * Version notes:
 * - v1 uses the flexible encoding.
 */
import {
  DescribeClientQuotasRequest,
  DescribeClientQuotasResponse,
} from '../../protocol/api/48-describe-client-quotas.ts'
import { ErrorCode, errorMessage } from '../../protocol/errors.ts'
import { entityOfQuotaKey, QUOTA_ENTITY, type QuotaEntity, quotaEntityParts } from '../metadata/client-quotas.ts'
import { handlerFor } from './handler.ts'
import type { Services } from './services.ts'

type Component = DescribeClientQuotasRequest['components'][number]

const MATCH = { EXACT: 0, DEFAULT: 1, ANY: 2 } as const
const TYPES: readonly string[] = Object.values(QUOTA_ENTITY)

export const describeClientQuotas = (services: Services) =>
  handlerFor(DescribeClientQuotasRequest, DescribeClientQuotasResponse, {
    versions: [0, 1],
    requiredClusterAccess: 'DESCRIBE_CONFIGS',

    handle({ components, strict }) {
      const problem = problemOf(components)
      if (problem !== undefined) return { throttleTimeMs: 0, ...problem, entries: null }
      const found = [...services.image().security.quotas].flatMap(([key, values]) => {
        const entity = entityOfQuotaKey(key)
        if (!matches(entity, components, strict)) return []
        return { entity: quotaEntityParts(entity), values: [...values].map(([key, value]) => ({ key, value })) }
      })
      return { throttleTimeMs: 0, errorCode: ErrorCode.NONE, errorMessage: null, entries: found }
    },

    refuse: (_request, errorCode) => ({
      throttleTimeMs: 0,
      errorCode,
      errorMessage: errorMessage(errorCode),
      entries: null,
    }),
  })

function problemOf(components: readonly Component[]): { errorCode: ErrorCode; errorMessage: string } | undefined {
  const invalid = (errorMessage: string) => ({ errorCode: ErrorCode.INVALID_REQUEST, errorMessage })
  const types = new Set(components.map(({ entityType }) => entityType))
  if (types.has('')) return invalid('the filter has an empty entity type')
  if (types.size < components.length) return invalid('the filter names an entity type more than once')
  for (const { entityType, matchType, match } of components) {
    if (!TYPES.includes(entityType))
      return { errorCode: ErrorCode.UNSUPPORTED_VERSION, errorMessage: `the entity types are ${TYPES.join(', ')}` }
    if (matchType < MATCH.EXACT || matchType > MATCH.ANY) return invalid(`there is no match type ${matchType}`)
    if ((matchType === MATCH.EXACT) === (match === null))
      return invalid(`${entityType}: an exact match needs a name, and no other match takes one`)
  }
  const isMixed = types.has(QUOTA_ENTITY.IP) && types.size > 1
  return isMixed ? invalid('a filter for ip cannot be combined with user or client-id') : undefined
}

function matches(entity: QuotaEntity, components: readonly Component[], strict: boolean): boolean {
  // A strict filter must cover every part of the entity. For example, a strict filter on the user alone does not match
  // a quota for a user and a client id.
  if (strict && entity.size !== components.length) return false
  return components.every(({ entityType, matchType, match }) => {
    const name = entity.get(entityType)
    return name !== undefined && (matchType === MATCH.ANY || name === match)
  })
}
