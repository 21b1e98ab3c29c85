// Tells how a node authorizes, and finds ACLs that it ignores.
import type { AuthorizerEvidence } from '../../../protocol/observations.ts'
import type { MetadataImage } from '../../metadata/image.ts'
import { type SecurityConfig, superUsersOf } from '../../security/config.ts'
import { MANUAL } from './mismatch.ts'

export const authorizerEvidence = (config: SecurityConfig, { security }: MetadataImage): AuthorizerEvidence => ({
  isOn: config['authorizer.class.name'] !== '',
  hasAcls: security.acls.size > 0,
  superUsers: [...new Set(superUsersOf(config['super.users']))].sort(),
  allowsUnlisted: config['allow.everyone.if.no.acl.found'],
})

export const IGNORED_ACLS =
  'The cluster has ACLs, but this node has no authorizer.class.name, so it allows every request that it handles, ' +
  `also as the active controller. Unless ACLs are meant to be off, set that key and super.users as on the other nodes. ${MANUAL}`
