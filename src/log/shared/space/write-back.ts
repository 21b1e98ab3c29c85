import { MIB } from '../../../base/byte-size.ts'
import { asDiskError, DiskError } from '../../../base/disk.ts'
import type { Logger } from '../../../base/logger.ts'
import type { System } from '../../../base/ports.ts'
import type { Timer } from '../../../base/time.ts'
import type { Segment } from '../../segment/segment.ts'
import { DiskSpeed } from './disk-speed.ts'
import { Pacer } from './pacer.ts'
import { PacingSwitch } from './pacing-switch.ts'

/** In MiB, or in `WorkLimits.pacingUnitBytes`. */
const SIZES = {
  /** This much of each segment is left to the operating system, so that quiet partitions cause no calls. */
  quiet: 1 / 4,
  /** A multiple of each system's page size. */
  page: 1 / 8,
  minWindow: 1,
  /** The speed that is assumed of a disk until it is measured. */
  firstPerMs: 0.03,
}
/** So that a burst keeps its speed, this much of the disk's work stays in the page cache, for at most `delayMs`. */
const DEFERRED = { workMs: 2000, delayMs: 5000 }
/** The disk's queue gets this much work at a time. Every other sync waits behind it, up to three times. */
const WINDOW_MS = 40
const MAX_CALLS = 32
/** The kernel keeps at most about this many bursts in the page cache. */
const BURSTS_IN_CACHE = 4

export interface WriteBackOptions {
  readonly dir: string
  readonly system: Pick<System, 'clock' | 'timers' | 'limits' | 'disk'>
  readonly logger: Logger
  /** What the page cache takes for this volume before the kernel intervenes. */
  readonly maxBurstBytes: number
}

/** The log of a segment. */
interface Owner {
  readonly isClosed: boolean
  fail(error: DiskError): void
}

interface Queued {
  readonly log: Owner
  /** Its part of the backlog. */
  bytes: number
}

/** A sync that waits until the write-back has reached `end`. */
interface Wanted {
  readonly segment: Segment
  readonly end: number
  readonly log: Owner
  resolve(): void
  reject(error: DiskError): void
}

/** Writes the dirty pages of one volume's segments to the disk, in steps that keep its queue short (ADR 2). */
export class WriteBack {
  readonly pacer: Pacer
  readonly switch: PacingSwitch
  readonly unitBytes: number
  readonly #system: Pick<System, 'clock' | 'timers'>
  /** In the order of their turns. */
  readonly #queued = new Map<Segment, Queued>()
  #wanted: Wanted[] = []
  #queuedBytes = 0
  #runningBytes = 0
  readonly #maxBurstBytes: number
  #delayTimer: Timer | undefined
  /** True from the end of the delay until the backlog is gone. */
  #isDue = false
  #deferredBytes = 0
  readonly #speed: DiskSpeed

  constructor({ dir, system, logger, maxBurstBytes }: WriteBackOptions) {
    this.#system = system
    this.unitBytes = system.limits?.pacingUnitBytes ?? MIB
    this.#speed = new DiskSpeed(system, SIZES.firstPerMs * this.unitBytes)
    this.#maxBurstBytes = system.limits?.pacingUnitBytes ?? maxBurstBytes
    this.pacer = new Pacer(this, system.clock, this.#maxBurstBytes)
    const maxDirtyBytes = BURSTS_IN_CACHE * maxBurstBytes
    this.switch = new PacingSwitch({ dir, system, logger, unitBytes: this.unitBytes, maxDirtyBytes })
  }

  /** The bytes that are not on the disk yet, without the quiet part of each segment. */
  get backlogBytes(): number {
    return this.#queuedBytes + this.#runningBytes
  }

  get bytesPerMs(): number {
    return this.#speed.bytesPerMs
  }

  get #windowBytes(): number {
    return Math.max(SIZES.minWindow * this.unitBytes, WINDOW_MS * this.bytesPerMs)
  }

  #updateDeferral(): void {
    this.#deferredBytes = this.#isDue
      ? 0
      : Math.min(DEFERRED.workMs * this.bytesPerMs, this.#maxBurstBytes / 2, this.pacer.limitBytes / 2)
  }

  /** Call it after each write to a segment. */
  add(segment: Segment, log: Owner): void {
    if (segment.dirtyBytes <= SIZES.quiet * this.unitBytes && !this.#queued.has(segment)) return
    this.switch.update(this.pacer.isBehind)
    if (!this.switch.isOn) {
      segment.skipWriteBack()
      if (this.#queued.size > 0) this.#fillWindow()
      return
    }
    segment.writeBack = this
    this.#count(segment, log)
    this.#delayTimer ??= this.#system.timers.after(DEFERRED.delayMs, () => {
      this.#isDue = true
      this.#fillWindow()
    })
    if (this.#queuedBytes >= this.#deferredBytes) this.#fillWindow()
  }

  /**
   * Writes a segment before all others, if its sync would otherwise fill the disk's queue. Rejects with ENOENT if the
   * segment is gone meanwhile, since another one may have its path by then.
   */
  beforeSync(segment: Segment): Promise<void> | undefined {
    const log = this.#queued.get(segment)?.log
    if (log === undefined || segment.dirtyBytes <= this.#windowBytes) return undefined
    return new Promise((resolve, reject) => {
      this.#wanted.push({ segment, end: segment.writtenBytes, log, resolve, reject })
      this.#fillWindow()
    })
  }

  #count(segment: Segment, log: Owner): void {
    const bytes = segment.isRemoved || log.isClosed ? 0 : Math.max(0, segment.dirtyBytes - SIZES.quiet * this.unitBytes)
    const queued = this.#queued.get(segment)
    this.#queuedBytes += bytes - (queued?.bytes ?? 0)
    if (bytes === 0) this.#queued.delete(segment)
    else if (queued === undefined) this.#queued.set(segment, { log, bytes })
    else queued.bytes = bytes
  }

  #fillWindow(): void {
    this.#updateDeferral()
    // With two calls in the window, the disk has work while the event loop takes the end of one.
    const stepBytes = Math.ceil(this.#windowBytes / 2)
    while (this.switch.isOn && this.#runningBytes < 1.5 * stepBytes && this.#speed.calls < MAX_CALLS) {
      const segment = this.#next()
      if (segment === undefined) break
      const { log } = this.#queued.get(segment)!
      // It may have been synced, cut or removed since it was counted.
      this.#count(segment, log)
      if (this.#queued.has(segment)) this.#write(segment, log, stepBytes)
    }
    if (!this.switch.isOn) this.#dropBacklog()
    if (this.#speed.calls > 0) return
    this.pacer.wroteBack(0)
    if (this.#queued.size > 0) return
    this.#delayTimer?.cancel()
    this.#delayTimer = undefined
    this.#isDue = false
  }

  #dropBacklog(): void {
    for (const segment of this.#queued.keys()) segment.skipWriteBack()
    this.#queued.clear()
    this.#queuedBytes = 0
    this.#settleWanted()
    this.pacer.wroteBack(0)
  }

  #settleWanted(): void {
    this.#wanted = this.#wanted.filter(({ segment, end, log, resolve, reject }) => {
      const isReached = !this.#queued.has(segment) || segment.writtenBytes - segment.dirtyBytes >= end
      if (segment.isRemoved || log.isClosed) reject(new DiskError('ENOENT', `${segment.path} was removed or closed`))
      else if (isReached) resolve()
      return !isReached
    })
  }

  #next(): Segment | undefined {
    this.#settleWanted()
    // A producer that waits for a short sync must not wait for the roll of another partition.
    if (this.#wanted.length > 1) this.#wanted.push(this.#wanted.shift()!)
    return (
      this.#wanted[0]?.segment ??
      (this.#queuedBytes < this.#deferredBytes ? undefined : this.#queued.keys().next().value)
    )
  }

  #write(segment: Segment, log: Owner, maxBytes: number): void {
    const { dirtyBytes } = segment
    const writing = segment.writeBackStep(maxBytes, SIZES.page * this.unitBytes)
    if (writing === undefined) {
      this.switch.turnOff('whole files')
      return
    }
    const bytes = dirtyBytes - segment.dirtyBytes
    this.#queuedBytes -= this.#queued.get(segment)!.bytes
    this.#queued.delete(segment)
    if (bytes > 0) this.#count(segment, log)
    this.#runningBytes += bytes
    const call = this.#speed.begin()
    const { timers } = this.#system
    const ended = (error?: unknown): void =>
      timers.soon(() => {
        if (error !== undefined) log.fail(asDiskError(error))
        this.#speed.end(call, bytes)
        this.#runningBytes -= bytes
        this.pacer.wroteBack(bytes)
        this.switch.stepEnded(bytes, this.bytesPerMs, this.pacer.hasHeldLately)
        this.#fillWindow()
      })
    writing.then(() => ended(), ended)
  }
}
