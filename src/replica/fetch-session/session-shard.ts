import type { Random } from '../../base/random.ts'
import type { FetchEntry } from '../serve/fetch-entry.ts'
import { FetchSet } from '../serve/fetch-set.ts'
import {
  INITIAL_EPOCH,
  keyOf,
  NO_SESSION,
  nameWeightOfAll,
  nextSessionEpoch,
  note,
  type Session,
  type SessionRequest,
  type SessionResult,
} from './session.ts'

/** A session that has been unused for longer than this may be evicted to make room for any new session. */
export const SESSION_IDLE_MS = 120_000

/** One shard of the fetch session cache. Each shard has its own range of session ids and its own capacity. */
export class SessionShard {
  readonly sessions = new Map<number, Session>()
  evictions = 0
  readonly #firstId: number
  readonly #ids: number
  readonly #slots: number
  readonly #random: Random

  constructor(options: { firstId: number; ids: number; slots: number; random: Random }) {
    this.#firstId = options.firstId
    this.#ids = options.ids
    this.#slots = options.slots
    this.#random = options.random
  }

  open(request: SessionRequest, results: readonly SessionResult[], nowMs: number): number {
    const size = results.length
    if (this.sessions.size >= this.#slots && !this.#evict(request.fromFollower, size, nowMs)) return NO_SESSION
    const asked = new Map(request.partitions.map((partition) => [keyOf(partition), partition]))
    const partitions = new Map<string, FetchEntry>()
    const set = new FetchSet(partitions, true)
    for (const result of results) {
      const key = keyOf(result)
      const partition = asked.get(key)
      if (partition === undefined || partitions.has(key)) continue
      const entry = set.add(partition)
      note(entry, result)
      partitions.set(key, entry)
    }
    const id = this.#newId()
    this.sessions.set(id, {
      id,
      privileged: request.fromFollower,
      byTopicId: request.byTopicId,
      createdMs: nowMs,
      usedMs: nowMs,
      size,
      nameWeight: nameWeightOfAll(partitions.values()),
      epoch: nextSessionEpoch(INITIAL_EPOCH),
      partitions,
      set,
    })
    return id
  }

  close(id: number): void {
    this.sessions.get(id)?.set.close()
    this.sessions.delete(id)
  }

  /**
   * Tries to evict a fetch session to make room for a new one, and returns true on success. The first choice is a
   * session that has been idle for too long. The second choice is an active session that is less valuable than the new
   * one: followers rank above consumers, and large sessions above small ones.
   */
  #evict(privileged: boolean, size: number, nowMs: number): boolean {
    let idlest: Session | undefined
    let cheapest: Session | undefined
    for (const session of this.sessions.values()) {
      if (idlest === undefined || session.usedMs < idlest.usedMs) idlest = session
      // New sessions are protected from eviction, with one exception: a follower may evict a consumer's session of any
      // age.
      const settled = session.usedMs - session.createdMs > SESSION_IDLE_MS
      if (!settled && !(privileged && !session.privileged)) continue
      if (cheapest === undefined || compareWorth(session, cheapest) < 0) cheapest = session
    }
    if (idlest !== undefined && nowMs - idlest.usedMs > SESSION_IDLE_MS) {
      this.close(idlest.id)
      this.evictions += 1
      return true
    }
    if (cheapest === undefined || compareWorth({ privileged, size, id: 0 }, cheapest) < 0) return false
    this.close(cheapest.id)
    this.evictions += 1
    return true
  }

  dropIdle(nowMs: number): void {
    for (const session of this.sessions.values()) {
      if (nowMs - session.usedMs <= SESSION_IDLE_MS) continue
      this.close(session.id)
      this.evictions += 1
    }
  }

  #newId(): number {
    for (;;) {
      const id = this.#firstId + this.#random.below(this.#ids)
      if (id !== NO_SESSION && !this.sessions.has(id)) return id
    }
  }
}

type Worth = Pick<Session, 'privileged' | 'size' | 'id'>

function compareWorth(a: Worth, b: Worth): number {
  if (a.privileged !== b.privileged) return a.privileged ? 1 : -1
  return a.size - b.size || a.id - b.id
}
