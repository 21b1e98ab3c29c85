import type { MetadataImage } from './image.ts'
import type { RecordValue } from './record.ts'

/**
 * The numeric codes of ACL fields in requests and metadata records (KIP-140, KIP-290, KIP-373, KIP-939). The code 0
 * always means unknown.
 */
export const ACL_CODES = {
  RESOURCE_TYPE: { ANY: 1, TOPIC: 2, GROUP: 3, CLUSTER: 4, TRANSACTIONAL_ID: 5, DELEGATION_TOKEN: 6, USER: 7, LAST: 7 },
  /** MATCH occurs only in filters. It selects all ACLs that apply to the resource that the filter names. */
  PATTERN_TYPE: { ANY: 1, MATCH: 2, LITERAL: 3, PREFIXED: 4, LAST: 4 },
  OPERATION: {
    ANY: 1,
    ALL: 2,
    READ: 3,
    WRITE: 4,
    CREATE: 5,
    DELETE: 6,
    ALTER: 7,
    DESCRIBE: 8,
    CLUSTER_ACTION: 9,
    DESCRIBE_CONFIGS: 10,
    ALTER_CONFIGS: 11,
    IDEMPOTENT_WRITE: 12,
    CREATE_TOKENS: 13,
    DESCRIBE_TOKENS: 14,
    TWO_PHASE_COMMIT: 15,
    LAST: 15,
  },
  PERMISSION: { ANY: 1, DENY: 2, ALLOW: 3, LAST: 3 },
  /** A resource of type CLUSTER always has this name. */
  CLUSTER_NAME: 'kafka-cluster',
  /**
   * The wildcard in ACLs. As a host, it matches every host. As a resource name with the pattern type LITERAL, it
   * matches every resource.
   */
  WILDCARD: '*',
} as const

/** The operations that are valid for each resource type, as defined by the class AclEntry in Apache Kafka. */
export const SUPPORTED_OPERATIONS = {
  TOPIC: ['READ', 'WRITE', 'CREATE', 'DELETE', 'ALTER', 'DESCRIBE', 'DESCRIBE_CONFIGS', 'ALTER_CONFIGS'],
  GROUP: ['READ', 'DELETE', 'DESCRIBE', 'DESCRIBE_CONFIGS', 'ALTER_CONFIGS'],
  CLUSTER: ['CREATE', 'ALTER', 'DESCRIBE', 'CLUSTER_ACTION', 'DESCRIBE_CONFIGS', 'ALTER_CONFIGS', 'IDEMPOTENT_WRITE'],
  TRANSACTIONAL_ID: ['WRITE', 'DESCRIBE', 'TWO_PHASE_COMMIT'],
  DELEGATION_TOKEN: ['DESCRIBE'],
  USER: ['CREATE_TOKENS', 'DESCRIBE_TOKENS'],
} as const

const { RESOURCE_TYPE, PATTERN_TYPE, OPERATION, PERMISSION, WILDCARD } = ACL_CODES

/** An access control entry in the metadata image. */
export type AclEntry = RecordValue<'AccessControlEntryRecord'>
export type Acl = Omit<AclEntry, 'id'>

/** A filter that selects ACLs. A field that is null or has the code ANY matches everything. */
export interface AclFilter {
  readonly resourceType: number
  readonly resourceName: string | null
  readonly patternType: number
  readonly principal: string | null
  readonly host: string | null
  readonly operation: number
  readonly permissionType: number
}

/** An ACL filter in the form in which it arrives in a request. */
interface RequestedFilter {
  readonly resourceTypeFilter: number
  readonly resourceNameFilter: string | null
  readonly patternTypeFilter: number
  readonly principalFilter: string | null
  readonly hostFilter: string | null
  readonly operation: number
  readonly permissionType: number
}

export const aclFilter = ({ operation, permissionType, ...filter }: RequestedFilter): AclFilter => ({
  resourceType: filter.resourceTypeFilter,
  resourceName: filter.resourceNameFilter,
  patternType: filter.patternTypeFilter,
  principal: filter.principalFilter,
  host: filter.hostFilter,
  operation,
  permissionType,
})

/** Returns what is wrong with the filter; undefined if it is valid. */
export function problemOfAclFilter(filter: AclFilter): string | undefined {
  const known = (code: number, last: number) => code > 0 && code <= last
  if (!known(filter.resourceType, RESOURCE_TYPE.LAST) || !known(filter.patternType, PATTERN_TYPE.LAST))
    return 'unknown resource type or pattern type in the filter'
  const entry = known(filter.operation, OPERATION.LAST) && known(filter.permissionType, PERMISSION.LAST)
  return entry ? undefined : 'unknown operation or permission type in the filter'
}

export const aclsOf = ({ security }: MetadataImage): Iterable<AclEntry> =>
  security.acls.values() as MapIterator<unknown> as Iterable<AclEntry>

/** Returns a string that identifies an ACL by its content, so that two equal ACLs get the same string. */
export const aclKey = (acl: Acl): string =>
  JSON.stringify([
    acl.resourceType,
    acl.resourceName,
    acl.patternType,
    acl.principal,
    acl.host,
    acl.operation,
    acl.permissionType,
  ])

/**
 * Looks up ACLs by the filter's resource name, which avoids a scan of all ACLs. This works only if the filter asks for
 * one exact name. For other filters, returns undefined.
 */
export const aclsNamedBy = ({ security }: MetadataImage, filter: AclFilter): AclEntry[] | undefined =>
  filter.resourceName === null || filter.patternType === PATTERN_TYPE.MATCH
    ? undefined
    : security.aclsByName.named(filter.resourceName)

export function matchesAcl(acl: Acl, filter: AclFilter): boolean {
  const { resourceType, principal, host, operation, permissionType } = filter
  return (
    (resourceType === RESOURCE_TYPE.ANY || resourceType === acl.resourceType) &&
    matchesName(acl, filter) &&
    (principal === null || principal === acl.principal) &&
    (host === null || host === acl.host) &&
    (operation === OPERATION.ANY || operation === acl.operation) &&
    (permissionType === PERMISSION.ANY || permissionType === acl.permissionType)
  )
}

function matchesName(acl: Acl, { resourceName: name, patternType }: AclFilter): boolean {
  const asIs = patternType !== PATTERN_TYPE.ANY && patternType !== PATTERN_TYPE.MATCH
  if (asIs && patternType !== acl.patternType) return false
  if (name === null || name === acl.resourceName) return true
  if (patternType !== PATTERN_TYPE.MATCH) return false
  return acl.patternType === PATTERN_TYPE.PREFIXED ? name.startsWith(acl.resourceName) : acl.resourceName === WILDCARD
}
