// Describes, creates and deletes ACLs. Resource types, pattern types, operations and permissions are given as the
// numeric codes in ACL_CODES.
import { API_KEY } from '../../../protocol/api/index.ts'
import { ACL_CODES, type Acl } from '../../metadata/acls.ts'
import { check, type Sender } from './client.ts'
import type { Outcome } from './outcomes.ts'

const { RESOURCE_TYPE, PATTERN_TYPE, OPERATION, PERMISSION } = ACL_CODES

/** A filter that matches each ACL whose fields equal the fields set here. An empty filter matches all ACLs. */
export type AclFilter = Partial<Acl>

const requestFilter = (filter: AclFilter) => ({
  resourceTypeFilter: filter.resourceType ?? RESOURCE_TYPE.ANY,
  resourceNameFilter: filter.resourceName ?? null,
  patternTypeFilter: filter.patternType ?? PATTERN_TYPE.ANY,
  principalFilter: filter.principal ?? null,
  hostFilter: filter.host ?? null,
  operation: filter.operation ?? OPERATION.ANY,
  permissionType: filter.permissionType ?? PERMISSION.ANY,
})

/**
 * Returns the ACLs that match the filter. Throws ClientError if the broker returns an error, such as SECURITY_DISABLED
 * when the cluster has no authorizer.
 */
export async function describeAcls(sender: Sender, filter: AclFilter = {}): Promise<Acl[]> {
  const { errorCode, errorMessage, resources } = await sender.send(API_KEY.DESCRIBE_ACLS, requestFilter(filter))
  check(errorCode, 'ACLs', errorMessage)
  return resources.flatMap(({ acls, ...resource }) => acls.map((entry) => ({ ...resource, ...entry })))
}

/** Creates the ACLs. Returns one outcome for each ACL, in the order of `acls`. */
export async function createAcls(sender: Sender, acls: readonly Acl[]): Promise<Outcome[]> {
  const creations = acls.map(({ patternType, ...acl }) => ({ ...acl, resourcePatternType: patternType }))
  const { results } = await sender.send(API_KEY.CREATE_ACLS, { creations })
  return results.map((result) => ({ ...result, about: 'ACL' }))
}

/**
 * Deletes and returns the ACLs that match any of the filters. An ACL that matches several filters is returned only
 * once. Throws ClientError if the broker returns an error.
 */
export async function deleteAcls(sender: Sender, filters: readonly AclFilter[]): Promise<Acl[]> {
  const { filterResults } = await sender.send(API_KEY.DELETE_ACLS, { filters: filters.map(requestFilter) })
  const deleted = new Map<string, Acl>()
  for (const { errorCode, errorMessage, matchingAcls } of filterResults) {
    check(errorCode, 'ACLs', errorMessage)
    for (const { errorCode, errorMessage, ...acl } of matchingAcls) {
      check(errorCode, 'ACLs', errorMessage)
      deleted.set(JSON.stringify(acl), acl)
    }
  }
  return [...deleted.values()]
}
