import type { ClientConnection } from '../request.ts'
import type { Clock, Timers } from '../time.ts'
import { endOfTurn, pause } from '../time.ts'
import { SLICE_MS } from './turn-times.ts'

/**
 * If one iteration of the event loop takes longer than this, the loop is assumed to have other work, such as client
 * requests.
 */
const IDLE_TURN_MS = 0.05
/**
 * How long a background task treats the event loop as busy after noticing other work there, such as client requests.
 * During that period, the task sleeps between its time slices.
 */
const BUSY_MS = 100

/** Splits long work into short time slices, so that the event loop can serve clients between them. */
export class Slices {
  readonly #clock: Clock
  readonly #timers: Timers
  readonly #sliceMs: number
  /**
   * A multiplier for the length of a time slice, which gives urgent work more CPU time. A value above 1 also turns off
   * the sleep between slices.
   */
  urgency = 1
  #startMs: number
  /** The last time that the event loop was found busy with other work. */
  #othersMs = Number.NEGATIVE_INFINITY

  constructor(system: { readonly clock: Clock; readonly timers: Timers }, sliceMs: number = SLICE_MS.usual) {
    this.#clock = system.clock
    this.#timers = system.timers
    this.#sliceMs = sliceMs
    this.#startMs = this.#clock.monotonicMs()
  }

  /**
   * Begins a new time slice. Call this method if you have yielded to the event loop without using `pause` or `rest`.
   */
  begin(): void {
    this.#startMs = this.#clock.monotonicMs()
  }

  /** True when the current time slice is used up. The caller should then call `pause`. */
  get isOver(): boolean {
    return this.#clock.monotonicMs() - this.#startMs >= this.#sliceMs * this.urgency
  }

  /**
   * Pauses a long task between two time slices, so that other work can run. The pause is a little longer if the event
   * loop has recently been busy.
   */
  async rest(): Promise<void> {
    // The first `await` lets the current iteration of the event loop finish. The second `await` then spans one complete
    // iteration, whose duration shows whether the loop has other work.
    await this.#soon()
    if (this.urgency > 1) return this.begin()
    const restingMs = this.#clock.monotonicMs()
    await this.#soon()
    const nowMs = this.#clock.monotonicMs()
    if (nowMs - restingMs > IDLE_TURN_MS) this.#othersMs = nowMs
    if (nowMs - this.#othersMs < BUSY_MS) await this.pause(1)
    else this.begin()
  }

  #soon(): Promise<void> {
    return endOfTurn(this.#timers)
  }

  /** Pauses the work for a request. Many long requests would each take a slice of every turn, so they queue like new ones. */
  async giveWay(connection: Pick<ClientConnection, 'resume'> | undefined, apiKey: number): Promise<void> {
    await pause(this.#timers, 0)
    if (connection?.resume) await new Promise<void>((resolve) => connection.resume!(apiKey, resolve))
    this.begin()
  }

  /** Sleeps for at least `pauseMs`, so that the event loop can do other work. Then begins a new time slice. */
  async pause(pauseMs = this.#sliceMs): Promise<void> {
    await pause(this.#timers, pauseMs)
    this.begin()
  }
}
