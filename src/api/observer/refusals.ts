import { denialKey } from '../../../protocol/denial.ts'
import { LOGIN, RECENT_MS, RETRY_PAUSE_MS, type Refusal } from '../../../protocol/observations.ts'
import { BoundedMap } from '../../base/bounded.ts'
import type { Failure } from '../witness/failure.ts'

const MAX_REFUSALS = 20
/**
 * Matches the names of fencing errors. Unlike other errors, a fencing error stays on record when the client's next
 * request succeeds. That request may come from a replacement with the same client id, so its success does not
 * mean that the problem is gone.
 */
const FENCING = /FENCED$|_INSTANCE_ID$|^INVALID_PRODUCER_EPOCH$/

/** Counts how many times in a row a client's requests have failed in the same way. */
export class Refusals {
  readonly #series = new BoundedMap<string, Refusal>(MAX_REFUSALS)
  /**
   * The denials since which the client has succeeded. It may have been corrected, or be another process with another
   * user. So such a denial is left out, unless it comes again.
   */
  readonly #overtaken = new WeakSet<Refusal>()

  get isEmpty(): boolean {
    return this.#series.size === 0
  }

  add(api: string, { isInjected, ...failure }: Failure, nowMs: number): void {
    if (isInjected) return
    const key = `${api} ${failure.error} ${failure.topic} ${failure.groupId} ${failure.transactionalId} ${denialKey(failure.denial)}`
    const known = this.#series.get(key)
    const { count = 0, sinceMs = nowMs } = known && nowMs - known.lastMs <= RECENT_MS ? known : {}
    this.#series.set(key, {
      ...failure,
      ...(known && (known.isShared || this.#overtaken.has(known)) && { isShared: true }),
      api,
      pauseMs: nowMs - (known?.lastMs ?? nowMs),
      count: count + 1,
      sinceMs,
      lastMs: nowMs,
    })
  }

  /**
   * Called when a request succeeds. Forgets the client's earlier failures for the same API, topic and group. Fencing
   * errors are kept.
   * @param isAbout tells whether the successful request named a given topic
   */
  succeeded(api: string, isAbout: (topic: string) => boolean, groupId: unknown, nowMs: number): void {
    for (const [key, one] of this.#series) {
      if (one.api !== api || FENCING.test(one.error)) continue
      if (one.topic !== undefined && !isAbout(one.topic)) continue
      const isOfGroup = (one.groupId ?? groupId) === groupId
      if (one.denial === undefined) {
        if (isOfGroup) this.#series.delete(key)
      } else if (isOfGroup || groupId === undefined) {
        if (nowMs - one.lastMs > RETRY_PAUSE_MS) this.#series.delete(key)
        else this.#overtaken.add(one)
      }
    }
  }

  /** Forgets the failed logins, unless they may still go on: another process can have the same client id. */
  loggedIn(nowMs: number): void {
    for (const [key, { api, lastMs }] of this.#series)
      if (api === LOGIN && nowMs - lastMs > RETRY_PAUSE_MS) this.#series.delete(key)
  }

  recent(nowMs: number): Refusal[] {
    return [...this.#series.values()].filter((one) =>
      this.#overtaken.has(one) ? one.isShared && nowMs - one.lastMs <= RETRY_PAUSE_MS : nowMs - one.lastMs <= RECENT_MS,
    )
  }
}
