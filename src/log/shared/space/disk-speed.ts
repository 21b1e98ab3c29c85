import type { System } from '../../../base/ports.ts'
import type { Timer } from '../../../base/time.ts'

/** The speed is averaged over about this much of the disk's work. */
const AVERAGE_MS = 500
const TICK_MS = 10

/**
 * Measures the bytes that a disk writes while it has calls. A long turn of the event loop counts only if a call has
 * outlasted it. Otherwise a busy node would take its disk for slow, and hold writers for nothing.
 */
export class DiskSpeed {
  readonly #system: Pick<System, 'clock' | 'timers'>
  readonly #running = new Set<number>()
  #lastCall = 0
  #timer: Timer | undefined
  #countedToMs = 0
  /** The disk's time since the last call has ended. */
  #busyMs = 0
  #average: { readonly bytes: number; readonly ms: number }

  constructor(system: Pick<System, 'clock' | 'timers'>, assumedBytesPerMs: number) {
    this.#system = system
    this.#average = { bytes: TICK_MS * assumedBytesPerMs, ms: TICK_MS }
  }

  get bytesPerMs(): number {
    return this.#average.bytes / this.#average.ms
  }

  get calls(): number {
    return this.#running.size
  }

  /** Returns the number to pass to `end`. */
  begin(): number {
    if (this.calls === 0) {
      this.#countedToMs = this.#system.clock.monotonicMs()
      this.#tick()
    }
    this.#running.add(++this.#lastCall)
    return this.#lastCall
  }

  end(call: number, bytes: number): void {
    this.#countTime()
    this.#running.delete(call)
    if (this.calls === 0) this.#timer?.cancel()
    const weight = Math.exp(-this.#busyMs / AVERAGE_MS)
    this.#average = { bytes: weight * this.#average.bytes + bytes, ms: weight * this.#average.ms + this.#busyMs }
    this.#busyMs = 0
  }

  #tick(): void {
    this.#countTime()
    this.#timer = this.#system.timers.after(TICK_MS, () => this.#tick())
  }

  #countTime(): void {
    const { clock, timers } = this.#system
    const elapsedMs = clock.monotonicMs() - this.#countedToMs
    const doubtfulMs = Math.max(0, elapsedMs - 1.5 * TICK_MS)
    this.#countedToMs += elapsedMs
    this.#busyMs += elapsedMs - doubtfulMs
    if (doubtfulMs === 0) return
    const calls = [...this.#running]
    // The calls that have ended meanwhile are known after the next whole turn.
    const judge = () => {
      if (calls.some((call) => this.#running.has(call))) this.#busyMs += doubtfulMs
    }
    timers.soon(() => timers.soon(() => timers.soon(judge)))
  }
}
