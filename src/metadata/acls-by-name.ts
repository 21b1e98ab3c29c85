import type { Acl, AclEntry } from './acls.ts'
import { PersistentMap } from './persistent-map.ts'

/**
 * Holds the ACLs of one resource name, as a map from each pair of principal and host to a short list of ACLs. Each list
 * is sorted by ACL id.
 */
type OfName = PersistentMap<readonly AclEntry[]>

const clientKey = ({ principal, host }: Acl): string => `${principal} ${host}`

/** An immutable index of ACLs by resource name, so that a request for a few ACLs need not scan all ACLs. */
export class AclsByName {
  static readonly EMPTY = new AclsByName(PersistentMap.empty())
  readonly #names: PersistentMap<OfName>

  private constructor(names: PersistentMap<OfName>) {
    this.#names = names
  }

  /** Returns the entries with this resource name, of all resource types and pattern types. */
  named(resourceName: string): AclEntry[] {
    return [...(this.#names.get(resourceName)?.values() ?? [])].flat()
  }

  /**
   * Returns a short list of ACLs that could be duplicates of `acl`. The list includes every ACL with the same resource
   * name, principal and host.
   */
  similarTo(acl: Acl): readonly AclEntry[] {
    return this.#names.get(acl.resourceName)?.get(clientKey(acl)) ?? []
  }

  with(acl: AclEntry): AclsByName {
    const entries = [...this.similarTo(acl), acl].sort((one, other) => (one.id < other.id ? -1 : 1))
    return this.#replace(acl, entries)
  }

  without(acl: AclEntry): AclsByName {
    const entries = this.similarTo(acl).filter(({ id }) => id !== acl.id)
    return this.#replace(acl, entries)
  }

  #replace(acl: Acl, entries: readonly AclEntry[]): AclsByName {
    const name = acl.resourceName
    const old: OfName = this.#names.get(name) ?? PersistentMap.empty()
    const ofName = entries.length === 0 ? old.without(clientKey(acl)) : old.with(clientKey(acl), entries)
    return new AclsByName(ofName.size === 0 ? this.#names.without(name) : this.#names.with(name, ofName))
  }
}
