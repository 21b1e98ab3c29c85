import { ownCopy } from '../base/own-copy.ts'
import type { AclEntry } from './acls.ts'
import type { AclsByName } from './acls-by-name.ts'
import { quotaEntityOf, quotaKey } from './client-quotas.ts'
import type { SecurityImage } from './image.ts'
import type { PersistentMap } from './persistent-map.ts'
import type { RecordValue } from './record.ts'

/**
 * Collects changes to quotas, SCRAM credentials, ACLs and delegation tokens. Each replayed record creates a new
 * immutable map, which is cheap enough because few entries change at a time.
 */
export class SecurityDelta {
  #quotas: PersistentMap<ReadonlyMap<string, number>>
  #scram: PersistentMap<unknown>
  #acls: PersistentMap<AclEntry>
  #aclsByName: AclsByName
  #tokens: PersistentMap<unknown>

  constructor(image: SecurityImage) {
    this.#quotas = image.quotas as PersistentMap<ReadonlyMap<string, number>>
    this.#scram = image.scram as PersistentMap<unknown>
    this.#acls = image.acls as PersistentMap<AclEntry>
    this.#aclsByName = image.aclsByName
    this.#tokens = image.tokens as PersistentMap<unknown>
  }

  setQuota({ entity, key, value, remove }: RecordValue<'ClientQuotaRecord'>): void {
    const name = quotaKey(quotaEntityOf(entity))
    const values = new Map(this.#quotas.get(name))
    if (remove) values.delete(key)
    else values.set(key, value)
    this.#quotas = values.size === 0 ? this.#quotas.without(name) : this.#quotas.with(name, values)
  }

  setScram(record: RecordValue<'UserScramCredentialRecord'>): void {
    const [salt, storedKey, serverKey] = [record.salt, record.storedKey, record.serverKey].map(ownCopy)
    this.#scram = this.#scram.with(scramKey(record), { ...record, salt, storedKey, serverKey })
  }

  removeScram(record: { name: string; mechanism: number }): void {
    this.#scram = this.#scram.without(scramKey(record))
  }

  setAcl(record: AclEntry): void {
    this.removeAcl(record)
    this.#acls = this.#acls.with(record.id, record)
    this.#aclsByName = this.#aclsByName.with(record)
  }

  removeAcl({ id }: { id: string }): void {
    const acl = this.#acls.get(id)
    if (acl === undefined) return
    this.#acls = this.#acls.without(id)
    this.#aclsByName = this.#aclsByName.without(acl)
  }

  setToken(record: RecordValue<'DelegationTokenRecord'>): void {
    this.#tokens = this.#tokens.with(record.tokenId, record)
  }

  removeToken({ tokenId }: { tokenId: string }): void {
    this.#tokens = this.#tokens.without(tokenId)
  }

  apply(): SecurityImage {
    return {
      quotas: this.#quotas,
      scram: this.#scram,
      acls: this.#acls,
      aclsByName: this.#aclsByName,
      tokens: this.#tokens,
    }
  }
}

/** Returns the key under which the metadata image stores a SCRAM credential. */
export const scramKey = ({ name, mechanism }: { name: string; mechanism: number }): string => `${mechanism}:${name}`
