/**
 * A wall clock and a monotonic clock, both in milliseconds. The monotonic clock never goes back, so use it to measure
 * durations.
 */
export interface Clock {
  wallMs(): number
  monotonicMs(): number
  /**
   * Returns the age of a record with this timestamp. Only a test clock that can jump forward needs this method.
   * Producers keep using the real time, so after a one-hour jump, `wallMs() - timestampMs` would make a new record look
   * an hour old.
   */
  ageMs?(timestampMs: number): number
  /** Returns how far a test has set this clock forward since it showed that wall-clock time. */
  jumpedSince?(wallMs: number): number
  /** Returns how much of the time since a wall-clock time the monotonic clock has left out (see `RunningTime`). */
  standstillSince?(wallMs: number): number
}

export const ageMs = (clock: Clock, timestampMs: number): number =>
  clock.ageMs?.(timestampMs) ?? clock.wallMs() - timestampMs

/**
 * Returns a function for the time that has passed since this call, including standstills. Use it for a lease or a token,
 * whose age another process judges.
 */
export function stopwatch(clock: Clock): () => number {
  const [startMs, wallMs] = [clock.monotonicMs(), clock.wallMs()]
  return () => clock.monotonicMs() - startMs + (clock.standstillSince?.(wallMs) ?? 0)
}

/** A scheduled task. Cancelling it does nothing if it has already run or has already been cancelled. */
export interface Timer {
  cancel(): void
}

/** Schedules tasks for later. All delayed work goes through this interface, so that a simulator can control time. */
export interface Timers {
  /** Runs `task` once, after at least `delayMs`. Does not keep the process alive. */
  after(delayMs: number, task: () => void): Timer
  /**
   * Runs `task` at the end of the current iteration of the event loop, after that iteration's input has been handled.
   * Callers use this to batch work.
   */
  soon(task: () => void): void
}

/** Resolves after at least `delayMs`. */
export const pause = (timers: Timers, delayMs: number): Promise<void> =>
  new Promise((resolve) => void timers.after(delayMs, resolve))

/** Resolves at the end of the current iteration of the event loop. */
export const endOfTurn = (timers: Pick<Timers, 'soon'>): Promise<void> => new Promise((resolve) => timers.soon(resolve))
