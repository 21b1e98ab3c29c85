import { ByteRate } from '../../../base/scheduling/byte-rate.ts'
import { Scheduler } from '../../../base/scheduling/scheduler.ts'
import type { Clock, Timers } from '../../../base/time.ts'

export class RoundCancelled extends Error {
  override name = 'RoundCancelled'
}

/** A small node finishes early, so that a restart does not find it in the same segment again and again. */
const MIN_BYTES_PER_MS = 1024
/** The share of the interval in which a round is planned to end. The rest is for logs that grow meanwhile. */
const PLANNED_SHARE = 0.9
/** How much faster than its usual pace a round may read after the node was down. */
const MAX_CATCH_UP = 4
/** Time that was lost to a stall is made up in a burst of at most this length. */
const MAX_BURST_MS = 100
const PACED_READ_BYTES = 128 * 1024
const URGENT_READ_BYTES = 2 * 1024 * 1024

interface Schedule {
  readonly startedMs: number
  readonly intervalMs: number
  /** True after a restart, which makes the round begin its segment again. */
  readonly isResumed: boolean
}

/** Counts the bytes of one round, and spreads them over its interval. */
export class ScrubPace {
  checkedBytes = 0
  totalBytes = 0
  readonly readBytes: number
  readonly #system: { readonly clock: Clock; readonly timers: Timers }
  readonly #rate: ByteRate | undefined
  readonly #scheduler: Scheduler

  /** Without a schedule, the round reads as fast as it can. */
  constructor(system: { readonly clock: Clock; readonly timers: Timers }, schedule?: Schedule) {
    this.#system = system
    this.#scheduler = new Scheduler(system.timers, () => new RoundCancelled())
    this.#rate = schedule && new ByteRate(system.clock, () => 1000 * this.#bytesPerMs(schedule))
    this.readBytes = schedule === undefined ? URGENT_READ_BYTES : PACED_READ_BYTES
  }

  /** Counts bytes as checked, and resolves when the next read is due. @throws RoundCancelled */
  async advance(bytes: number): Promise<void> {
    this.ensureRunning()
    this.checkedBytes += bytes
    this.#rate?.charge(bytes, MAX_BURST_MS)
    const owedMs = this.#rate?.owedMs()
    if (owedMs) await this.pause(owedMs)
  }

  #bytesPerMs({ startedMs, intervalMs, isResumed }: Schedule): number {
    const plannedMs = PLANNED_SHARE * intervalMs
    const usual = this.totalBytes / plannedMs
    const leftMs = Math.max(1, startedMs + plannedMs - this.#system.clock.wallMs())
    const needed = (this.totalBytes - this.checkedBytes) / leftMs
    return Math.max(MIN_BYTES_PER_MS * (isResumed ? MAX_CATCH_UP : 1), usual, Math.min(needed, MAX_CATCH_UP * usual))
  }

  /** @throws RoundCancelled */
  async pause(delayMs: number): Promise<void> {
    await this.#scheduler.pause(delayMs)
    this.ensureRunning()
  }

  ensureRunning(): void {
    if (this.#scheduler.isStopped) throw new RoundCancelled()
  }

  cancel(): void {
    this.#scheduler.stop()
  }
}
