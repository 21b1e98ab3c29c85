import type { DenyRule } from '../../protocol/denial.ts'
import { ErrorCode, ProtocolError } from '../../protocol/errors.ts'
import { shortened } from '../base/bounded.ts'
import { canonicalAddress } from '../base/ip-address.ts'
import { ACL_CODES, type Acl } from '../metadata/acls.ts'
import type { SecurityImage } from '../metadata/image.ts'
import { MapFollower } from '../metadata/map-follower.ts'
import { type AclClient, AclIndex } from './acl-index.ts'
import { type SecurityConfig, superUsersOf } from './config.ts'
import { type Principal, principalText } from './principal.ts'

const { OPERATION, PATTERN_TYPE, RESOURCE_TYPE } = ACL_CODES
/** An operation that a request may need permission for. `ALL` is excluded, because it occurs only in ACLs. */
export type Operation = Exclude<keyof typeof OPERATION, 'ANY' | 'ALL' | 'LAST'>
export type ResourceType = Exclude<keyof typeof RESOURCE_TYPE, 'ANY' | 'LAST'>

/** The wildcard principal, with which an ACL applies to every user. */
const EVERY_USER = 'User:*'

export interface Requester {
  readonly principal: Principal
  readonly host: string
}

export interface AuthorizerOptions {
  /** Principals such as `User:alice` that may do everything. */
  readonly superUsers: ReadonlySet<string>
  /** Whether resources without ACLs are open to every client (allow.everyone.if.no.acl.found). */
  readonly allowsUnlisted: boolean
  /** Current ACLs; undefined until this node has read all of them. */
  acls(): SecurityImage['acls'] | undefined
}

/** Creates the configured authorizer. Returns undefined if every client may do everything. */
export function authorizerOf(config: SecurityConfig, acls: AuthorizerOptions['acls']): Authorizer | undefined {
  if (config['authorizer.class.name'] === '') return undefined
  return new Authorizer({
    superUsers: new Set(superUsersOf(config['super.users'])),
    allowsUnlisted: config['allow.everyone.if.no.acl.found'],
    acls,
  })
}

/** Authorizes requests by the ACLs in the cluster metadata, like Apache Kafka's StandardAuthorizer (KIP-801). */
export class Authorizer {
  readonly #options: AuthorizerOptions
  readonly #follower = new MapFollower<Acl, AclIndex>(new AclIndex())

  constructor(options: AuthorizerOptions) {
    this.#options = options
  }

  /**
   * Returns whether the requester may perform the operation on the resource. Until the ACLs have been loaded, this
   * method throws a ProtocolError for everyone except super users.
   */
  isAllowed(requester: Requester, operation: Operation, resourceType: ResourceType, name: string): boolean {
    const index = this.#currentIndex()
    if (this.#isSuperUser(requester)) return true
    const client = aclClientOf(requester)
    const decision = loaded(index).decide(client, OPERATION[operation], RESOURCE_TYPE[resourceType], name)
    return decision === 'allowed' || (decision === 'no acls' && this.#options.allowsUnlisted)
  }

  /**
   * Returns whether the operation is allowed on at least one resource of this type, such as WRITE on some topic
   * (KIP-679). The resource need not exist.
   */
  isAllowedSomewhere(requester: Requester, operation: Operation, resourceType: ResourceType): boolean {
    const index = this.#currentIndex()
    if (this.#isSuperUser(requester)) return true
    const acls = loaded(index)
    const type = RESOURCE_TYPE[resourceType]
    if (this.#options.allowsUnlisted && acls.allowsUnlistedResource(type)) return true
    return acls.isAllowedSomewhere(aclClientOf(requester), OPERATION[operation], type)
  }

  get isLoaded(): boolean {
    return this.#options.acls() !== undefined
  }

  /** Returns the rule by which an operation is denied, or undefined if it only lacks one that allows it. */
  denyRuleOf(requester: Requester, operation: Operation, type: ResourceType, name: string): DenyRule | undefined {
    const acl = this.#currentIndex()?.denying(aclClientOf(requester), OPERATION[operation], RESOURCE_TYPE[type], name)
    return (
      acl && {
        principal: shortened(acl.principal),
        host: acl.host,
        operation: acl.operation === OPERATION.ALL ? 'ALL' : operation,
        name: shortened(acl.resourceName),
        isPrefix: acl.patternType === PATTERN_TYPE.PREFIXED,
      }
    )
  }

  #isSuperUser({ principal }: Requester): boolean {
    return this.#options.superUsers.has(principalText(principal))
  }

  /**
   * Brings the ACL index up to date and returns it. This method is called even for super users, although they bypass
   * ACLs. If it were not, the ACLs that a super user creates would pile up, and the next request from an ordinary user
   * would have to index them all.
   */
  #currentIndex(): AclIndex | undefined {
    const acls = this.#options.acls()
    return acls && this.#follower.indexOf(acls as ReadonlyMap<string, Acl>)
  }
}

function loaded(index: AclIndex | undefined): AclIndex {
  // Apache Kafka sends the same error code when its authorizer is not ready (AuthorizerNotReadyException).
  if (index === undefined) throw new ProtocolError(ErrorCode.UNKNOWN_SERVER_ERROR, 'the ACLs are not loaded yet')
  return index
}

const aclClientOf = ({ principal, host }: Requester): AclClient => ({
  principals: [principalText(principal), EVERY_USER],
  host: canonicalAddress(host),
})
