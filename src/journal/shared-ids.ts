import { listed } from '../base/words.ts'
import { clientKey } from '../clients/identity.ts'
import { type ClusterEvent, groupIdsOf, topicsOf } from './events.ts'

type OfReader = ClusterEvent<'began' | 'received'>

/**
 * Knows the groups that have read a topic under one client id and host. Which of them a reader serves is inferred from
 * offsets and times, and a client may commit or fetch any offset. So no such choice is proof.
 */
export class SharedIds {
  /** By topic and client. An entry outlasts its topic and its members, as their connections may. */
  readonly #groupIds = new Map<string, Set<string>>()
  /** A ShareFetch names its group. */
  readonly #shareGroupIds = new Set<string>()

  take(event: OfReader | ClusterEvent<'assigned'>): void {
    if (event.kind === 'received' && event.isShareFetch) this.#shareGroupIds.add(event.groupIds[0]!)
    for (const topic of topicsOf(event)) {
      const key = `${topic} ${clientKey(event)}`
      const known = this.#groupIds.get(key) ?? new Set<string>()
      for (const groupId of groupIdsOf(event)) known.add(groupId)
      this.#groupIds.set(key, known)
    }
  }

  /** Returns a note if one of these events may have been wrongly given to the group, or wrongly denied to it. */
  doubtOf(groupId: string, events: readonly OfReader[]): string | undefined {
    for (const event of events) {
      const known = this.#groupIds.get(`${event.topic} ${clientKey(event)}`)
      if (!known?.has(groupId) || (event.kind === 'received' && event.isShareFetch)) continue
      const sharing = [...known].filter((id) => !this.#shareGroupIds.has(id))
      if (sharing.length > 1 && sharing.includes(groupId) && sharing.some((id) => !event.groupIds.includes(id)))
        return `inferred, since ${listed(sharing.sort())} share the client id ${event.clientId}`
    }
    return undefined
  }
}
