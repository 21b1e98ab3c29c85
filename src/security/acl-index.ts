import { type AddressRange, isInRange, parseAddressRange } from '../base/address-range.ts'
import { addressBytes, canonicalAddress } from '../base/ip-address.ts'
import { ACL_CODES, type Acl } from '../metadata/acls.ts'
import type { MapIndex } from '../metadata/map-follower.ts'

const { PATTERN_TYPE, OPERATION, PERMISSION, WILDCARD } = ACL_CODES

/**
 * Maps an operation to the other operations that imply it (KIP-11, KIP-133). For example, an ACL that allows READ also
 * allows DESCRIBE. This does not apply to denials: an ACL that denies READ does not deny DESCRIBE.
 */
const ALLOWED_BY: ReadonlyMap<number, ReadonlySet<number>> = new Map([
  [OPERATION.DESCRIBE, new Set<number>([OPERATION.READ, OPERATION.WRITE, OPERATION.DELETE, OPERATION.ALTER])],
  [OPERATION.DESCRIBE_CONFIGS, new Set<number>([OPERATION.ALTER_CONFIGS])],
])

/** A client as ACLs identify it: by its principals and its host. */
export interface AclClient {
  /** The principals by which an ACL can refer to this client, such as `User:alice` and `User:*`. */
  readonly principals: readonly string[]
  readonly host: string
}

/**
 * The result of checking the ACLs for an operation. `no acls` means that the resource has no ACLs at all, for any
 * client.
 */
export type AclDecision = 'allowed' | 'denied' | 'no acls'

interface Rule {
  readonly acl: Acl
  readonly name: string
  readonly isPrefix: boolean
  /**
   * The hosts to which the ACL applies: an IP address, a range of addresses, or `*`. Any other text matches no client.
   */
  readonly host: string
  /** The parsed address range if `host` is a range such as 10.0.0.0/8 (KIP-1276), or else undefined. */
  readonly range: AddressRange | undefined
  readonly operation: number
  readonly allows: boolean
}

type ByPrincipal = Map<string, Rule[]>

/** ACLs of one resource type. */
class TypeIndex {
  readonly literal = new Map<string, ByPrincipal>()
  readonly prefixed = new Map<string, ByPrincipal>()
  readonly byPrincipal = new Map<string, Set<Rule>>()
  /**
   * Maps each prefix length to the number of prefixed ACLs with that length. To find the ACLs for a resource name, the
   * authorizer only needs to look up prefixes of these lengths.
   */
  readonly #prefixLengths = new Map<number, number>()

  add(rule: Rule): void {
    const { name, isPrefix, acl } = rule
    const byName = isPrefix ? this.prefixed : this.literal
    const ofResource: ByPrincipal = byName.get(name) ?? new Map()
    const rules = ofResource.get(acl.principal)
    if (rules) rules.push(rule)
    else byName.set(name, ofResource.set(acl.principal, [rule]))
    this.byPrincipal.set(acl.principal, (this.byPrincipal.get(acl.principal) ?? new Set<Rule>()).add(rule))
    if (isPrefix) this.#countPrefix(name, 1)
  }

  /**
   * Removes an ACL. A resource that loses its last ACL is dropped from the index, so that
   * `allow.everyone.if.no.acl.found` applies to it again.
   */
  remove(acl: Acl): void {
    const { resourceName: name, principal } = acl
    const isPrefix = acl.patternType === PATTERN_TYPE.PREFIXED
    const byName = isPrefix ? this.prefixed : this.literal
    const ofResource = byName.get(name)!
    const rules = ofResource.get(principal)!
    const place = rules.findIndex((rule) => rule.acl === acl)
    const ofPrincipal = this.byPrincipal.get(principal)!
    ofPrincipal.delete(rules.splice(place, 1)[0]!)
    if (ofPrincipal.size === 0) this.byPrincipal.delete(principal)
    if (rules.length === 0) ofResource.delete(principal)
    if (ofResource.size === 0) byName.delete(name)
    if (isPrefix) this.#countPrefix(name, -1)
  }

  #countPrefix({ length }: string, change: number): void {
    const count = (this.#prefixLengths.get(length) ?? 0) + change
    if (count === 0) this.#prefixLengths.delete(length)
    else this.#prefixLengths.set(length, count)
  }

  /** Yields the sets of ACLs whose resource pattern matches this name. Each set is a map keyed by principal. */
  *of(name: string): Generator<ByPrincipal> {
    const literal = this.literal.get(name)
    if (literal) yield literal
    const wildcard = name === WILDCARD ? undefined : this.literal.get(WILDCARD)
    if (wildcard) yield wildcard
    for (const length of this.#prefixLengths.keys()) {
      const prefixed = length <= name.length ? this.prefixed.get(name.slice(0, length)) : undefined
      if (prefixed) yield prefixed
    }
  }
}

const NONE: readonly Rule[] = []

/** Index of all ACLs of the cluster, by resource and principal. */
export class AclIndex implements MapIndex<Acl> {
  readonly #types = new Map<number, TypeIndex>()

  add(acl: Acl): void {
    const type = this.#types.getOrInsertComputed(acl.resourceType, () => new TypeIndex())
    type.add({
      acl,
      name: acl.resourceName,
      isPrefix: acl.patternType === PATTERN_TYPE.PREFIXED,
      host: canonicalAddress(acl.host),
      range: parseAddressRange(acl.host),
      operation: acl.operation,
      allows: acl.permissionType === PERMISSION.ALLOW,
    })
  }

  remove(acl: Acl): void {
    this.#types.get(acl.resourceType)!.remove(acl)
  }

  /**
   * Decides whether a client may do an operation on a resource. A DENY entry takes precedence over all ALLOW entries.
   */
  decide({ principals, host }: AclClient, operation: number, resourceType: number, name: string): AclDecision {
    let decision: AclDecision = 'no acls'
    for (const byPrincipal of this.#types.get(resourceType)?.of(name) ?? []) {
      if (decision === 'no acls') decision = 'denied'
      for (const principal of principals) {
        for (const rule of byPrincipal.get(principal) ?? NONE) {
          if (!matchesHost(rule, host) || !matchesOperation(rule, operation)) continue
          if (!rule.allows) return 'denied'
          decision = 'allowed'
        }
      }
    }
    return decision
  }

  /** Returns a DENY entry that forbids the operation, if there is one. */
  denying({ principals, host }: AclClient, operation: number, resourceType: number, name: string): Acl | undefined {
    return [...(this.#types.get(resourceType)?.of(name) ?? [])]
      .flatMap((byPrincipal) => principals.flatMap((principal) => byPrincipal.get(principal) ?? NONE))
      .find((rule) => !rule.allows && matchesHost(rule, host) && matchesOperation(rule, operation))?.acl
  }

  /**
   * Returns whether a resource of this type could have no ACLs at all. That is impossible once there is a wildcard
   * (`*`) ACL.
   */
  allowsUnlistedResource(resourceType: number): boolean {
    return this.#types.get(resourceType)?.literal.has(WILDCARD) !== true
  }

  /**
   * Returns whether the operation is allowed on at least one resource of this type, whether or not that resource exists
   * (KIP-679).
   */
  isAllowedSomewhere({ principals, host }: AclClient, operation: number, resourceType: number): boolean {
    const byPrincipal = this.#types.get(resourceType)?.byPrincipal
    const rules = principals
      .flatMap((principal) => [...(byPrincipal?.get(principal) ?? NONE)])
      .filter((rule) => matchesHost(rule, host) && (rule.operation === operation || rule.operation === OPERATION.ALL))
    const denied = rules.filter(({ allows }) => !allows)
    if (denied.some(isWildcard)) return false
    const names = new Set(denied.flatMap(({ name, isPrefix }) => (isPrefix ? [] : name)))
    const prefixes = new Set(denied.flatMap(({ name, isPrefix }) => (isPrefix ? name : [])))
    return rules.some((rule) => {
      if (!rule.allows) return false
      return isWildcard(rule) || !((!rule.isPrefix && names.has(rule.name)) || startsWithOne(rule.name, prefixes))
    })
  }
}

const isWildcard = ({ name, isPrefix }: Rule): boolean => !isPrefix && name === WILDCARD

const matchesHost = (rule: Rule, host: string): boolean =>
  rule.host === WILDCARD ||
  rule.host === host ||
  (rule.range !== undefined && isInRange(addressBytes(host), rule.range))

function matchesOperation(rule: Rule, operation: number): boolean {
  if (rule.operation === operation || rule.operation === OPERATION.ALL) return true
  return rule.allows && ALLOWED_BY.get(operation)?.has(rule.operation) === true
}

function startsWithOne(name: string, prefixes: ReadonlySet<string>): boolean {
  for (let length = 1; prefixes.size > 0 && length <= name.length; length++)
    if (prefixes.has(name.slice(0, length))) return true
  return false
}
