import { LOGIN, RECENT_MS, type Refusal } from '../../../protocol/observations.ts'
import { BoundedMap } from './bounded.ts'
import type { Failure } from './failure.ts'

const MAX_REFUSALS = 20
/**
 * Matches the names of the fencing errors. Normally a successful request resets a client's count of consecutive
 * failures. Fencing errors are exempt, because two producers that fence each other may share a client id. The successes
 * of one producer would then hide the failures of the other.
 */
const FENCING = /FENCED$|^INVALID_PRODUCER_EPOCH$/

/** Counts how often in a row the requests of one client have failed in the same way. */
export class Refusals {
  readonly #series = new BoundedMap<string, Refusal>(MAX_REFUSALS)

  get isEmpty(): boolean {
    return this.#series.size === 0
  }

  add(api: string, { isInjected, ...failure }: Failure, nowMs: number): void {
    if (isInjected) return
    const key = `${api} ${failure.error} ${failure.topic} ${failure.groupId} ${failure.transactionalId}`
    const known = this.#series.get(key)
    const { count = 0, sinceMs = nowMs } = known && nowMs - known.lastMs <= RECENT_MS ? known : {}
    this.#series.set(key, { ...failure, api, count: count + 1, sinceMs, lastMs: nowMs })
  }

  /**
   * Forgets the client's earlier failures of `api`, because a request of that API has now succeeded. A failure that
   * concerned a topic is forgotten only if `isAbout(topic)` says that the successful request was about that topic. A
   * failure that concerned a group is forgotten only if the successful request had the same `groupId`.
   */
  succeeded(api: string, isAbout: (topic: string) => boolean, groupId: unknown): void {
    for (const [key, one] of this.#series) {
      // A successful Metadata request proves that the client has logged in, so its failed logins are forgotten.
      if (one.api === LOGIN && api === 'Metadata') this.#series.delete(key)
      if (one.api !== api || FENCING.test(one.error)) continue
      const isSame = (one.topic === undefined || isAbout(one.topic)) && (one.groupId ?? groupId) === groupId
      if (isSame) this.#series.delete(key)
    }
  }

  recent(nowMs: number): Refusal[] {
    return [...this.#series.values()].filter(({ lastMs }) => nowMs - lastMs <= RECENT_MS)
  }
}
