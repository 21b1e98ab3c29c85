import type { Clock } from '../../../base/time.ts'

const SAMPLE_MS = 500
/** Other traffic counts from this share of the device's work, once it has lasted this long. */
const BUSY = { share: 1 / 3, forMs: 2500 }
/** The node outruns the device when it is ahead by this much of the device's work. */
const AHEAD_MS = 2000

/** Compares what the node writes to a volume with all that its device does. The difference is the work of others. */
export class Neighbours {
  readonly #clock: Clock
  readonly #traffic: () => number
  readonly #maxDirtyBytes: number
  #last: { readonly atMs: number; readonly bytes: number }
  /** The node's writes that the device's traffic has not matched yet. */
  #aheadBytes = 0
  #busySinceMs: number | undefined
  /** The device's speed when others last kept it busy. */
  #bytesPerMs = 0

  /** @param maxDirtyBytes bounds the count, since a file that is removed in time never reaches the device */
  constructor(clock: Clock, traffic: () => number, maxDirtyBytes: number) {
    this.#clock = clock
    this.#traffic = traffic
    this.#maxDirtyBytes = maxDirtyBytes
    this.#last = { atMs: clock.monotonicMs(), bytes: traffic() }
  }

  get areBusy(): boolean {
    return this.#busySinceMs !== undefined && this.#last.atMs - this.#busySinceMs >= BUSY.forMs
  }

  /** True if the node alone writes more than the device takes, or if the device has stopped working for others. */
  get areOutrun(): boolean {
    return this.#aheadBytes > Math.min(AHEAD_MS * this.#bytesPerMs, this.#maxDirtyBytes / 2)
  }

  wrote(bytes: number): void {
    this.#aheadBytes = Math.min(this.#aheadBytes + bytes, this.#maxDirtyBytes)
  }

  maybeSample(): void {
    const [last, atMs] = [this.#last, this.#clock.monotonicMs()]
    if (atMs - last.atMs < SAMPLE_MS) return
    this.#last = { atMs, bytes: this.#traffic() }
    const bytes = this.#last.bytes - last.bytes
    if (bytes <= 0) return
    const isBusy = bytes - this.#aheadBytes > BUSY.share * bytes
    this.#aheadBytes = Math.max(0, this.#aheadBytes - bytes)
    this.#busySinceMs = isBusy ? (this.#busySinceMs ?? atMs) : undefined
    if (isBusy) this.#bytesPerMs = bytes / (atMs - last.atMs)
  }
}
