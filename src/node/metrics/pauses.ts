import { performance } from 'node:perf_hooks'
import { pushBounded } from '../../base/bounded.ts'
import type { Logger } from '../../base/logger.ts'
import { counter, gauge, type Metric } from '../../base/metrics.ts'
import { systemTimers } from '../../base/system/time.ts'
import type { Timer, Timers } from '../../base/time.ts'

const TICK_MS = 250
const TICKS_PER_MINUTE = 60_000 / TICK_MS
const PAUSE_MS = 1000

interface ProcessTimes {
  readonly nowMs: number
  /** The time in which the event loop was not waiting for events. */
  readonly activeMs: number
  readonly cpuMs: number
}

function processTimes(): ProcessTimes {
  const { user, system } = process.cpuUsage()
  return {
    nowMs: performance.now(),
    activeMs: performance.eventLoopUtilization().active,
    cpuMs: (user + system) / 1000,
  }
}

/** Measures the delay of the event loop with a timer, and logs each pause of more than a second. */
export class PauseWatch {
  readonly #logger: Pick<Logger, 'warn'>
  readonly #timers: Timers
  readonly #read: () => ProcessTimes
  readonly #delaysMs: number[] = []
  #pauses = 0
  #timer: Timer

  constructor(logger: Pick<Logger, 'warn'>, timers: Timers = systemTimers, read = processTimes) {
    this.#logger = logger
    this.#timers = timers
    this.#read = read
    this.#timer = this.#tickAfter(read())
  }

  metrics(): Metric[] {
    const longest = Math.max(0, ...this.#delaysMs) / 1000
    return [
      gauge('odradek_event_loop_delay_seconds', 'Longest delay of the event loop in the last minute.', longest),
      counter('odradek_event_loop_pauses_total', 'Pauses of the event loop of more than a second.', this.#pauses),
    ]
  }

  close(): void {
    this.#timer.cancel()
  }

  #tickAfter(before: ProcessTimes): Timer {
    return this.#timers.after(TICK_MS, () => {
      const now = this.#read()
      this.#timer = this.#tickAfter(now)
      const lateMs = now.nowMs - before.nowMs - TICK_MS
      // A long turn may have begun before the timer was due. A suspended process is late without being active.
      const durationMs = Math.round(Math.max(lateMs, now.activeMs - before.activeMs))
      pushBounded(this.#delaysMs, durationMs > PAUSE_MS ? durationMs : lateMs, TICKS_PER_MINUTE)
      if (durationMs <= PAUSE_MS) return
      this.#pauses++
      const cpuMs = Math.round(now.cpuMs - before.cpuMs)
      this.#logger.warn('the event loop has paused, and no request was answered meanwhile', { durationMs, cpuMs })
    })
  }
}
