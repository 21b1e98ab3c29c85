import type { System } from '../base/ports.ts'
import { SHARED_MS } from '../base/scheduling/turn-times.ts'

/**
 * Most of a request's work runs in promise reactions. After a task has begun, this many rounds of them pass before the
 * clock is read. A longer chain overlaps with the next task, and counts a little later.
 */
const REACTION_ROUNDS = 16
/** One event can wake many requests before any reaction has run. So only this many go on without the queue. */
const MAX_WOKEN_A_TURN = 32
/** The connections of an ended process must be seen to close together (ADR 29), but a crowd can close at once too. */
const MAX_LAST_A_TURN = 16

interface Lane {
  /** Requests that have begun go first. Otherwise all would begin, and hold their memory until the last has ended. */
  readonly begun: Set<() => void>
  readonly fresh: Set<() => void>
  /** The lane with the lowest value goes next. */
  usedMs: number
}

/**
 * Limits the time that clients get in each turn of the event loop, so that timers and the requests of other nodes run
 * in time (ADR 35). What has to wait is queued by API, and the APIs get equal time.
 */
export class ClientTurns {
  readonly #system: Pick<System, 'clock' | 'timers'>
  readonly #isLimited: boolean
  readonly #lanes = new Map<number, Lane>()
  /** When clients' work began in this turn. */
  #startMs: number | undefined
  #limitMs: number = SHARED_MS.clients
  /** Since when the queue has stood still. */
  #waitingSinceMs = 0
  #woken = 0
  #lastRequests = 0
  #hasAccepted = false
  #isInTask = false
  #isDraining = false
  #isClosed = false

  constructor(system: Pick<System, 'clock' | 'timers'>, isLimited = true) {
    this.#system = system
    this.#isLimited = isLimited
  }

  /** Returns whether a client's request may start now. Otherwise the caller must `wait`. */
  admits(): boolean {
    return !this.#isLimited || ((this.#lanes.size === 0 || this.#isInTask) && this.#hasTime())
  }

  /** Runs `task` in a later turn, or when the tasks before it have left time. */
  wait(apiKey: number, task: () => void, kind: 'fresh' | 'begun' = 'fresh'): void {
    if (this.#isClosed) return void this.#system.timers.soon(task)
    const lane = this.#lanes.get(apiKey) ?? {
      begun: new Set(),
      fresh: new Set(),
      usedMs: this.#next()?.[1].usedMs ?? 0,
    }
    if (this.#lanes.size === 0) this.#waitingSinceMs = this.#system.clock.monotonicMs()
    this.#lanes.set(apiKey, lane)
    lane[kind].add(task)
    this.#begin()
  }

  /** Continues a request that has waited for something else: at once, or when it is its turn. */
  resume(apiKey: number, task: () => void): void {
    if (this.#isClosed || !this.#isLimited || (this.admits() && ++this.#woken <= MAX_WOKEN_A_TURN)) task()
    else this.wait(apiKey, task, 'begun')
  }

  /** Returns whether the last request of a closed connection may pass the queue. */
  admitsLast(): boolean {
    this.#begin()
    return ++this.#lastRequests <= MAX_LAST_A_TURN
  }

  noteAccepted(): void {
    this.#hasAccepted = this.#lanes.size > 0
  }

  /** Runs all that waits, since what it reads is about to be closed. */
  close(): void {
    this.#isClosed = true
    const tasks = [...this.#lanes.values()].flatMap((lane) => [...lane.begun, ...lane.fresh])
    this.#lanes.clear()
    for (const task of tasks) task()
  }

  #hasTime(): boolean {
    return this.#begin() || this.#system.clock.monotonicMs() - this.#startMs! < this.#limitMs
  }

  /** Starts the clients' time of this turn. Returns false if it had started. */
  #begin(): boolean {
    if (this.#startMs !== undefined) return false
    this.#startMs = this.#system.clock.monotonicMs()
    this.#system.timers.soon(this.#endTurn)
    return true
  }

  readonly #endTurn = (): void => {
    const othersMs = this.#lanes.size > 0 ? this.#system.clock.monotonicMs() - this.#waitingSinceMs : 0
    this.#startMs = undefined
    this.#woken = 0
    this.#lastRequests = 0
    const leastMs = this.#hasAccepted ? SHARED_MS.clientsWhileAccepting : SHARED_MS.clients
    this.#limitMs = Math.max(leastMs, Math.min(othersMs, SHARED_MS.clientsBesideLongWork))
    this.#hasAccepted = false
    if (this.#lanes.size > 0 && !this.#isDraining) void this.#drain()
  }

  async #drain(): Promise<void> {
    const { clock } = this.#system
    this.#isDraining = true
    // The other tasks of the turn's end, such as writes to the logs, come first and do not count.
    await undefined
    if (this.#startMs !== undefined) this.#startMs = clock.monotonicMs()
    for (let next = this.#next(); next !== undefined && this.#hasTime(); next = this.#next()) {
      const [apiKey, lane] = next
      const tasks = lane.begun.size > 0 ? lane.begun : lane.fresh
      const [task] = tasks
      const startMs = clock.monotonicMs()
      tasks.delete(task!)
      this.#isInTask = true
      task!()
      this.#isInTask = false
      for (let round = 0; round < REACTION_ROUNDS; round++) await undefined
      lane.usedMs += clock.monotonicMs() - startMs
      if (lane.begun.size + lane.fresh.size === 0) this.#lanes.delete(apiKey)
    }
    this.#waitingSinceMs = clock.monotonicMs()
    this.#isDraining = false
  }

  #next(): [apiKey: number, lane: Lane] | undefined {
    let next: [number, Lane] | undefined
    for (const entry of this.#lanes) if (next === undefined || entry[1].usedMs < next[1].usedMs) next = entry
    return next
  }
}
