/**
 * CreateAcls: v0-3
 *
 * Behavior:
 * - The controller creates each ACL separately; creating an existing ACL succeeds (KIP-140).
 * - Returns SECURITY_DISABLED for each ACL if authorizer.class.name is not set, because ACLs would have no effect.
 *
 * Version notes:
 * - v1 adds pattern types (KIP-290). v3 adds the resource type USER (KIP-373). Apache Kafka 4 serves v1 and later.
 */
import { CreateAclsRequest, CreateAclsResponse } from '../../protocol/api/30-create-acls.ts'
import { aclChangeHandler } from './acl-changes.ts'
import type { Services } from './services.ts'

export const createAcls = (services: Services) =>
  aclChangeHandler(services, CreateAclsRequest, CreateAclsResponse, {
    versions: [0, 3],
    change: (request) => services.controller.settings.createAcls(request),
    refuse: ({ creations }, errorCode, errorMessage) => ({
      throttleTimeMs: 0,
      results: creations.map(() => ({ errorCode, errorMessage })),
    }),
  })
