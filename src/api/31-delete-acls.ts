/**
 * DeleteAcls: v0-3
 *
 * Behavior:
 * - The controller removes the ACLs that match the filters (KIP-140).
 * - Returns SECURITY_DISABLED for each filter if authorizer.class.name is not set, because ACLs would have no effect.
 *
 * Version notes:
 * - v1 adds pattern types (KIP-290). v3 adds the resource type USER (KIP-373). Apache Kafka 4 serves v1 and later.
 */
import { DeleteAclsRequest, DeleteAclsResponse } from '../../protocol/api/31-delete-acls.ts'
import { aclChangeHandler } from './acl-changes.ts'
import type { Services } from './services.ts'

export const deleteAcls = (services: Services) =>
  aclChangeHandler(services, DeleteAclsRequest, DeleteAclsResponse, {
    versions: [0, 3],
    change: (request) => services.controller.settings.deleteAcls(request),
    refuse: ({ filters }, errorCode, errorMessage) => ({
      throttleTimeMs: 0,
      filterResults: filters.map(() => ({ errorCode, errorMessage, matchingAcls: [] })),
    }),
  })
