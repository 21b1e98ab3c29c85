import { DiskError } from '../../base/disk.ts'
import { fileIn } from '../../base/file-in.ts'
import type { Logger } from '../../base/logger.ts'
import type { System } from '../../base/ports.ts'
import type { Scheduler } from '../../base/scheduling/scheduler.ts'
import { SLOW_DISK_MS } from '../../controller/step-back/diagnosis.ts'
import type { Volume } from '../../log/shared/space/volume.ts'

const PROBE_FILE = '.disk-probe'
const SECTOR = new Uint8Array(512)
/** The wait for a sync is counted in timers of this length, so that a busy or paused process adds nothing to it. */
const TICK_MS = 25
const MIN_SAMPLES = 3
/** A fast disk that takes no records is probed at one of this many polls. */
const QUIET_POLLS = 5

export interface DiskProbeOptions {
  readonly system: Pick<System, 'clock' | 'disk'>
  readonly tasks: Scheduler
  readonly logger: Logger
  /** Samples count for this long, and a sync that takes this long is stuck. */
  readonly windowMs: number
}

/** Times a small write and its sync. Unlike the node's own calls, that is the same work on every node at any load. */
export class DiskProbe {
  readonly volume: Volume
  readonly #options: DiskProbeOptions
  readonly #samples: { readonly atMs: number; readonly tookMs: number }[] = []
  #running: { tookMs: number } | undefined
  #seenWrites = 0
  #seenRequests = 0
  #quietPolls = 0
  #reported: 'fast' | 'slow' | 'stuck' = 'fast'

  constructor(volume: Volume, options: DiskProbeOptions) {
    this.volume = volume
    this.#options = options
  }

  get isStuck(): boolean {
    return (this.#running?.tookMs ?? 0) >= this.#options.windowMs
  }

  get isSlow(): boolean {
    return this.lowMs >= SLOW_DISK_MS
  }

  /** The time that three quarters of the recent probes have reached. */
  get lowMs(): number {
    if (this.isStuck) return Math.round(this.#running!.tookMs)
    return this.#samples.length < MIN_SAMPLES ? 0 : this.#quantile(0.25)
  }

  /** The time that a quarter of the recent probes have reached, or the running one. */
  get highMs(): number {
    return Math.max(this.#quantile(0.75), Math.round(this.#running?.tookMs ?? 0))
  }

  #quantile(share: number): number {
    const sorted = this.#samples.map(({ tookMs }) => tookMs).sort((one, other) => one - other)
    return Math.round(sorted[Math.floor(share * sorted.length)] ?? 0)
  }

  /** Begins a probe unless one is running. A fast disk without writes is left asleep, unless it is compared. */
  poll(isCompared: boolean): void {
    this.#logChange()
    const { writes, requests } = this.volume
    const isQuiet = requests === this.#seenRequests && this.highMs < SLOW_DISK_MS
    const isIdle = isQuiet && !isCompared && writes === this.#seenWrites
    if (this.#running !== undefined || isIdle || (isQuiet && ++this.#quietPolls < QUIET_POLLS)) return
    this.#seenWrites = writes
    this.#seenRequests = requests
    this.#quietPolls = 0
    void this.#probe()
  }

  async #probe(): Promise<void> {
    const { clock, disk } = this.#options.system
    const running = { tookMs: 0 }
    this.#running = running
    try {
      const startMs = clock.monotonicMs()
      const file = disk.open(fileIn(this.volume.dir, PROBE_FILE), { create: true })
      try {
        file.write(0, [SECTOR])
        running.tookMs = clock.monotonicMs() - startMs
        this.#countTicks(running)
        await file.syncAsync()
      } finally {
        file.close()
      }
      this.#add(running.tookMs, clock.monotonicMs())
    } catch (error) {
      if (!(error instanceof DiskError)) throw error
      // A disk that fails is not slow. The logs meet the error themselves.
      this.#samples.length = 0
    }
    this.#running = undefined
  }

  #countTicks(running: { tookMs: number }): void {
    this.#options.tasks.after(TICK_MS, () => {
      if (this.#running !== running) return
      running.tookMs += TICK_MS
      this.#countTicks(running)
    })
  }

  #add(tookMs: number, atMs: number): void {
    const samples = this.#samples
    samples.push({ atMs, tookMs })
    while (samples.length > MIN_SAMPLES && samples[0]!.atMs < atMs - this.#options.windowMs) samples.shift()
  }

  #logChange(): void {
    const state = this.isStuck ? 'stuck' : this.isSlow ? 'slow' : 'fast'
    if (state === this.#reported) return
    this.#reported = state
    const fields = { dir: this.volume.dir, writeAndSyncMs: this.lowMs }
    if (state === 'fast') this.#options.logger.info('the disk is fast again', fields)
    else this.#options.logger.warn(`the disk is ${state}: check the device, and what else uses it`, fields)
  }
}
