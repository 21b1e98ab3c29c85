/**
 * DescribeAcls: v0-3
 *
 * Behavior:
 * - Returns the ACLs that match a filter, grouped by resource. It reads this node's copy of the metadata (KIP-140).
 * - Returns SECURITY_DISABLED if authorizer.class.name is not set, because ACLs would have no effect.
 *
 * Version notes:
 * - v1 adds pattern types (KIP-290). v3 adds the resource type USER (KIP-373). Apache Kafka 4 serves v1 and later.
 */
import { DescribeAclsRequest, DescribeAclsResponse } from '../../protocol/api/29-describe-acls.ts'
import { ErrorCode } from '../../protocol/errors.ts'
import { type AclFilter, aclFilter, aclsNamedBy, aclsOf, matchesAcl, problemOfAclFilter } from '../metadata/acls.ts'
import type { MetadataImage } from '../metadata/image.ts'
import { aclErrorMessage } from './acl-changes.ts'
import { handlerFor } from './handler.ts'
import type { Services } from './services.ts'

type Resource = (typeof DescribeAclsResponse.Input)['resources'][number]

const { NONE, INVALID_REQUEST, SECURITY_DISABLED } = ErrorCode

export const describeAcls = (services: Services) =>
  handlerFor(DescribeAclsRequest, DescribeAclsResponse, {
    versions: [0, 3],
    requiredClusterAccess: 'DESCRIBE',
    listeners: ['broker', 'controller'],

    handle(request) {
      if (services.authorizer === undefined) return answer(SECURITY_DISABLED)
      const filter = aclFilter(request)
      const problem = problemOfAclFilter(filter)
      if (problem !== undefined) return answer(INVALID_REQUEST, [], problem)
      return answer(NONE, matching(services.image(), filter), null)
    },

    refuse: (_request, errorCode) => answer(errorCode),
  })

function matching(image: MetadataImage, filter: AclFilter): Resource[] {
  const resources = new Map<
    string,
    { resourceType: number; resourceName: string; patternType: number; acls: Entry[] }
  >()
  for (const acl of aclsNamedBy(image, filter) ?? aclsOf(image)) {
    if (!matchesAcl(acl, filter)) continue
    const { id: _, resourceType, resourceName, patternType, ...entry } = acl
    const key = `${resourceType}:${patternType}:${resourceName}`
    const known = resources.get(key)
    if (known) known.acls.push(entry)
    else resources.set(key, { resourceType, resourceName, patternType, acls: [entry] })
  }
  return [...resources.values()]
}

type Entry = Resource['acls'][number]

const answer = (errorCode: ErrorCode, resources: Resource[] = [], message = aclErrorMessage(errorCode)) => ({
  throttleTimeMs: 0,
  errorCode,
  errorMessage: message,
  resources,
})
