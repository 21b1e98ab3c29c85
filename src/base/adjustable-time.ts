import type { Clock, Timer, Timers } from './time.ts'

interface Pending {
  readonly dueMs: number
  readonly task: () => void
  timer: Timer
}

/** One adjustment of the wall clock: after the real time `sinceMs`, the clock is ahead by `aheadMs`. */
interface Step {
  readonly sinceMs: number
  readonly aheadMs: number
  readonly keepsSessions?: boolean
}

/**
 * Tests can make the clock jump forward, and the clock keeps a history of its jumps. This is the initial history: the
 * clock has always been 0 ms ahead of real time.
 */
export const REAL_TIME: readonly Step[] = [{ sinceMs: Number.NEGATIVE_INFINITY, aheadMs: 0 }]

/**
 * Determines which clock jumps affect a timer. Ordinary timers have the kind `all`, and are affected by all jumps. The
 * session timeouts of group members have the kind `sessions`. A test can exempt those timeouts from a jump, so that the
 * members do not expire.
 */
type TimerKind = 'all' | 'sessions'

/** Records how far a test has set the time forward. Several clocks can share one instance. */
export class ClockShift {
  /**
   * The history of the wall clock's forward jumps, oldest first. REAL_TIME means no jumps. To roll the clock back,
   * restore an earlier value of this field.
   */
  steps = REAL_TIME
  /** How far the monotonic clocks are ahead of real time. Unlike the wall clock, they are never set back. */
  readonly monotonicAheadMs: Record<TimerKind, number> = { all: 0, sessions: 0 }

  get aheadMs(): number {
    return this.steps.at(-1)!.aheadMs
  }

  /**
   * Sets the wall clock and the monotonic clocks forward by `ms`.
   * @param realMs the real time at which the clocks jump. This time is stored so that records created before the jump
   *   can be identified later.
   * @param keepSessions if true, the clock for session timeouts does not jump, so no group member expires
   */
  add(ms: number, realMs: number, keepSessions = false): void {
    this.steps = [...this.steps, { sinceMs: realMs, aheadMs: this.aheadMs + ms, keepsSessions: keepSessions }]
    this.monotonicAheadMs.all += ms
    if (!keepSessions) this.monotonicAheadMs.sessions += ms
  }

  /** Returns how far the clock was ahead at a real time. The millisecond of a jump counts as before the jump. */
  aheadAt(realMs: number): number {
    return this.steps.findLast(({ sinceMs }) => sinceMs < realMs)!.aheadMs
  }
}

/** A clock and timers that follow real time, and that a test can set forward. */
export class AdjustableTime implements Clock, Timers {
  readonly #clock: Clock
  readonly #timers: Timers
  readonly #pending = new Set<Pending>()
  readonly #shift: ClockShift
  readonly #kind: TimerKind

  constructor(system: { readonly clock: Clock; readonly timers: Timers }, shift: ClockShift, kind: TimerKind = 'all') {
    this.#clock = system.clock
    this.#timers = system.timers
    this.#shift = shift
    this.#kind = kind
  }

  wallMs(): number {
    return this.#clock.wallMs() + this.#shift.aheadMs
  }

  monotonicMs(): number {
    return this.#clock.monotonicMs() + this.#shift.monotonicAheadMs[this.#kind]
  }

  /**
   * Returns the age of a record with this timestamp, including any time that a test has skipped since the record was
   * created.
   */
  ageMs(timestampMs: number): number {
    // Work out which clock the timestamp came from. Producers normally use the real clock. A timestamp that is later
    // than the real time is assumed to come from this adjustable clock, which a test can set ahead.
    const realMs = this.#clock.wallMs()
    // Tests can make this clock jump ahead, but producers still stamp their records with the real time. Subtract the
    // jumps made before the record was produced. Otherwise a record produced just after a one-hour jump would look an
    // hour old.
    const aheadMs = timestampMs > realMs ? 0 : this.#shift.aheadAt(timestampMs)
    return this.wallMs() - timestampMs - aheadMs
  }

  jumpedSince(wallMs: number): number {
    return this.#shift.steps.reduce((sum, { sinceMs, aheadMs, keepsSessions }, index, steps) => {
      const counts = sinceMs + aheadMs > wallMs && !(keepsSessions && this.#kind === 'sessions')
      return counts ? sum + aheadMs - steps[index - 1]!.aheadMs : sum
    }, 0)
  }

  standstillSince(wallMs: number): number {
    const step = this.#shift.steps.findLast(({ sinceMs, aheadMs }) => sinceMs + aheadMs <= wallMs)!
    return this.#clock.standstillSince?.(wallMs - step.aheadMs) ?? 0
  }

  after(delayMs: number, task: () => void): Timer {
    const cancel = () => {
      pending.timer.cancel()
      this.#pending.delete(pending)
    }
    const run = () => {
      this.#pending.delete(pending)
      task()
    }
    const pending: Pending = {
      dueMs: this.monotonicMs() + delayMs,
      task: run,
      timer: this.#timers.after(delayMs, run),
    }
    this.#pending.add(pending)
    return { cancel }
  }

  soon(task: () => void): void {
    this.#timers.soon(task)
  }

  /**
   * Call this after setting the clock forward. Tasks that are now overdue run once each, earliest first. The other
   * tasks are rescheduled, since they are now due sooner.
   */
  runDue(): void {
    const nowMs = this.monotonicMs()
    for (const pending of [...this.#pending].sort((one, other) => one.dueMs - other.dueMs)) {
      // An earlier task may have cancelled this one.
      if (!this.#pending.has(pending)) continue
      pending.timer.cancel()
      if (pending.dueMs <= nowMs) pending.task()
      else pending.timer = this.#timers.after(pending.dueMs - nowMs, pending.task)
    }
  }
}
