import type { Logger } from '../../../base/logger.ts'
import type { System } from '../../../base/ports.ts'
import { Neighbours } from './neighbours.ts'

/** A disk is quick if it writes `units` at this speed while no writer is held. It is measured again after `forMs`. */
const QUICK = { unitsPerMs: 0.2, units: 128, forMs: 30_000 }

const REASONS = {
  'whole files': 'this system can sync only whole files',
  'unknown device': "the node cannot see what else uses the volume's device",
  neighbours: 'other work keeps the device busy; pacing returns when this node alone outruns it',
  quick: 'the disk is quick; pacing returns if it becomes slow',
}
type Reason = keyof typeof REASONS

export interface PacingSwitchOptions {
  readonly dir: string
  readonly system: Pick<System, 'clock' | 'disk'>
  readonly logger: Logger
  readonly unitBytes: number
  readonly maxDirtyBytes: number
}

/** Decides whether pacing can help on a volume. While it cannot, the operating system does the writing (ADR 2). */
export class PacingSwitch {
  readonly #options: PacingSwitchOptions
  readonly #reported = new Set<Reason>()
  #offBecause: Reason | undefined
  #offSinceMs = 0
  #hasBegun = false
  #neighbours: Neighbours | undefined
  #quickBytes = 0

  constructor(options: PacingSwitchOptions) {
    this.#options = options
  }

  get isOn(): boolean {
    return this.#offBecause === undefined
  }

  /** Counts a write to any file of the volume. */
  wrote(bytes: number): void {
    this.#neighbours?.wrote(bytes)
  }

  /** @param isBehind whether writers are being held */
  update(isBehind: boolean): void {
    if (!this.#hasBegun) this.#begin()
    this.#neighbours?.maybeSample()
    if (this.isOn && isBehind && this.#neighbours?.areBusy) this.turnOff('neighbours')
    else if (this.#isReasonGone) this.#offBecause = undefined
  }

  stepEnded(bytes: number, bytesPerMs: number, hasHeldLately: boolean): void {
    const { unitBytes } = this.#options
    const isQuick = this.isOn && !hasHeldLately && bytesPerMs >= QUICK.unitsPerMs * unitBytes
    this.#quickBytes = isQuick ? this.#quickBytes + bytes : 0
    if (this.#quickBytes >= QUICK.units * unitBytes) this.turnOff('quick')
  }

  turnOff(reason: Reason): void {
    const { system, logger, dir } = this.#options
    this.#offBecause = reason
    this.#offSinceMs = system.clock.monotonicMs()
    this.#quickBytes = 0
    if (!this.#reported.has(reason)) logger.info(`writes are not paced: ${REASONS[reason]}`, { dir })
    this.#reported.add(reason)
  }

  get #isReasonGone(): boolean {
    if (this.#offBecause === 'neighbours') return this.#neighbours!.areOutrun
    return this.#offBecause === 'quick' && this.#options.system.clock.monotonicMs() - this.#offSinceMs >= QUICK.forMs
  }

  /** The directory may not exist before its first write. */
  #begin(): void {
    const { system, dir, maxDirtyBytes } = this.#options
    this.#hasBegun = true
    const traffic = system.disk.trafficOf(dir)
    if (traffic === undefined) this.turnOff('unknown device')
    else this.#neighbours = new Neighbours(system.clock, traffic, maxDirtyBytes)
  }
}
