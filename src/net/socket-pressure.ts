import type { SocketCharge } from '../base/ports.ts'
import type { Clock } from '../base/time.ts'

/** Sockets may take this part of what the processes leave. The pages that they send from files are pinned besides. */
const PART_OF_FREE = 1 / 2
/** They may always take this part of the limit. */
const LEAST_PART = 1 / 16
/** Below this level, sockets do not count. */
const IGNORED_LEVEL = 1 / 4
/** The kernel's figure includes its overhead and the other nodes of the cgroup, but also what producers have sent. */
const MAX_CHARGE_PER_BYTE = 3
/** The figure is read again after this time, or when this part of the room has been sent. */
const REREAD = { afterMs: 100, part: 1 / 16 }

/** Tells how near the socket buffers of consumers have brought a cgroup to its limit. */
export class SocketPressure {
  readonly #charge: SocketCharge
  readonly #clock: Clock
  #last: { readonly atMs: number; readonly socketBytes: number; readonly roomBytes: number } | undefined
  #sentSinceBytes = 0

  constructor(charge: SocketCharge, clock: Clock) {
    this.#charge = charge
    this.#clock = clock
  }

  sent(bytes: number): void {
    this.#sentSinceBytes += bytes
    if (this.#sentSinceBytes > REREAD.part * (this.#last?.roomBytes ?? 0)) this.forget()
  }

  forget(): void {
    this.#last = undefined
  }

  /**
   * Returns the used part of the room for sockets.
   * @param unconfirmedBytes the responses that consumers may not have read yet
   */
  levelWith(unconfirmedBytes: number): number {
    const mostBytes = MAX_CHARGE_PER_BYTE * unconfirmedBytes
    const { limitBytes } = this.#charge
    if (mostBytes < IGNORED_LEVEL * LEAST_PART * limitBytes) return 0
    if (this.#last === undefined || this.#clock.monotonicMs() - this.#last.atMs >= REREAD.afterMs) {
      const { socketBytes, processBytes } = this.#charge.read()
      const roomBytes = Math.max(PART_OF_FREE * (limitBytes - processBytes), LEAST_PART * limitBytes)
      // Taken after the read, or on a starved machine each figure would be outdated at once.
      this.#last = { atMs: this.#clock.monotonicMs(), socketBytes, roomBytes }
      this.#sentSinceBytes = 0
    }
    const level = Math.min(this.#last.socketBytes + this.#sentSinceBytes, mostBytes) / this.#last.roomBytes
    return level < IGNORED_LEVEL ? 0 : level
  }
}
