import type { PacingEvidence } from '../../../../protocol/observations.ts'
import { RecentMap } from '../../../base/bounded.ts'
import type { Clock } from '../../../base/time.ts'

/** The backlog at which a burst is held, in the disk's time. */
const BURST_MS = 4000
/** The same for a lasting load, whose backlog the kernel writes all at once every 30 s or so. */
const STEADY_MS = 250
/** In `unitBytes`: the least steady backlog, and how far a writer may be ahead of its share. */
const SIZES = { minSteady: 4, grace: 1 / 8 }
/** The share of the disk's work that goes into bringing the backlog of a burst down to the steady one. */
const DRAIN_SHARE = 1 / 2
/** The least that each of the two classes gets of the disk's work. Their sum is below 1, which bounds the backlog. */
const SHARES = { inSync: 3 / 4, others: 1 / 8 }
/** The `excess` from which followers in the ISR are held too. */
const OVERRUN = 5
/** Holds with shorter pauses between them are reported as one. */
const EPISODE_GAP_MS = 10_000
const NAMED = { kept: 100, reported: 3 }

export interface PacedWriter {
  /** Writes with the same key count together. */
  readonly key: object
  /** How `doctor` calls the writer. */
  readonly name: string
  /** True for a follower in the ISR. It is held last, so that it keeps up with a leader on an equal disk. */
  readonly isInSync?: boolean
  /** The hold ends soon after this returns false, also if the disk is stuck. */
  isWanted(): boolean
}

interface Backlog {
  readonly backlogBytes: number
  readonly bytesPerMs: number
  readonly unitBytes: number
}

interface Debt {
  readonly writer: PacedWriter
  bytes: number
  hold?: Promise<void> | undefined
  release?: () => void
}

interface Episode {
  readonly startMs: number
  readonly heldBeforeMs: number
  writtenBytes: number
  readonly writers: RecentMap<string, { readonly name: string; bytes: number; lastMs: number }>
}

/**
 * Holds the largest writers of a volume whose write-back has fallen behind (ADR 2). Each write then becomes a debt of
 * its writer, and the disk's progress pays all debts in equal parts. A writer below its equal share never waits.
 */
export class Pacer {
  /** The backlog above which writers are held. */
  limitBytes = 0
  readonly #volume: Backlog
  readonly #clock: Clock
  readonly #maxBurstBytes: number
  readonly #inSync = new Map<object, Debt>()
  readonly #others = new Map<object, Debt>()
  /** What the disk has written since the backlog was last gone. */
  #busyBytes = 0
  #holds = 0
  #heldMs = 0
  /** When a hold has last begun or ended. */
  #changedMs = Number.NEGATIVE_INFINITY
  #episode: Episode | undefined

  constructor(volume: Backlog, clock: Clock, maxBurstBytes: number) {
    this.#volume = volume
    this.#clock = clock
    this.#maxBurstBytes = maxBurstBytes
    this.#updateLimit(0)
  }

  get #steadyBytes(): number {
    const { bytesPerMs, unitBytes } = this.#volume
    return Math.max(Math.min(STEADY_MS * bytesPerMs, this.#maxBurstBytes / OVERRUN), SIZES.minSteady * unitBytes)
  }

  #updateLimit(writtenBytes: number): void {
    const { backlogBytes, bytesPerMs } = this.#volume
    this.#busyBytes = backlogBytes === 0 ? 0 : this.#busyBytes + writtenBytes
    const burstBytes = Math.min(BURST_MS * bytesPerMs, this.#maxBurstBytes) - DRAIN_SHARE * this.#busyBytes
    // The limit falls gradually also if the disk proves slower than it seemed, as when its burst credits run out.
    const grantedBytes = Math.min(this.limitBytes - DRAIN_SHARE * writtenBytes, backlogBytes)
    this.limitBytes = Math.max(burstBytes, grantedBytes, this.#steadyBytes)
  }

  /** How far the backlog is above its limit, in steady backlogs. */
  get #excess(): number {
    return (this.#volume.backlogBytes - this.limitBytes) / this.#steadyBytes
  }

  /** While this is false, `charge` does nothing. */
  get isBehind(): boolean {
    return this.#volume.backlogBytes > this.limitBytes
  }

  /** True if the holds so far have not kept the backlog near its limit. */
  get isOverrun(): boolean {
    return this.#excess > OVERRUN
  }

  /** The time in which at least one writer was held. */
  get heldMs(): number {
    return this.#heldMs + (this.#holds > 0 ? this.#clock.monotonicMs() - this.#changedMs : 0)
  }

  /** Counts a write that has been made. If a promise is returned, the writer's next write must wait for it. */
  charge(writer: PacedWriter, bytes: number): Promise<void> | undefined {
    if (!(writer.isInSync ? this.isOverrun : this.isBehind)) return undefined
    const debts = writer.isInSync ? this.#inSync : this.#others
    const debt = { ...debts.get(writer.key), writer, bytes: (debts.get(writer.key)?.bytes ?? 0) + bytes }
    debts.set(writer.key, debt)
    if (debt.bytes <= SIZES.grace * this.#volume.unitBytes) return undefined
    this.#note(writer.name, bytes)
    debt.hold ??= new Promise((resolve) => {
      debt.release = resolve
      this.#countHolds(1)
    })
    return debt.hold
  }

  wroteBack(bytes: number): void {
    if (this.#episode !== undefined) this.#episode.writtenBytes += bytes
    this.#updateLimit(bytes)
    const excess = this.#excess
    // The share falls as the backlog grows, which leaves room for the writes that are not held. It begins above 1, so
    // that a lasting load stays above the limit: below it all debts are dropped, which favours large requests.
    if (excess > 0) this.#repay(this.#others, bytes * Math.max(1.5 - excess / 2, SHARES.others))
    else this.#drop(this.#others, () => true)
    if (excess > OVERRUN) this.#repay(this.#inSync, bytes * SHARES.inSync)
    else this.#drop(this.#inSync, () => true)
  }

  releaseUnwanted(): void {
    for (const debts of [this.#inSync, this.#others]) this.#drop(debts, (writer) => !writer.isWanted())
  }

  #drop(debts: Map<object, Debt>, selects: (writer: PacedWriter) => boolean): void {
    for (const [key, debt] of debts) {
      if (!selects(debt.writer)) continue
      debts.delete(key)
      this.#release(debt)
    }
  }

  /**
   * What a small debt leaves of its part goes to the larger ones. A held writer gets its whole part, if need be as a
   * credit: with small requests it could not have run up a larger debt.
   */
  #repay(debts: Map<object, Debt>, bytes: number): void {
    const demand = (debt: Debt): number => (debt.hold ? bytes : Math.max(0, debt.bytes))
    let [leftBytes, count] = [bytes, debts.size]
    for (const debt of [...debts.values()].sort((one, other) => demand(one) - demand(other))) {
      const paid = Math.min(demand(debt), leftBytes / count--)
      leftBytes -= paid
      debt.bytes -= paid
      if (debt.bytes <= SIZES.grace * this.#volume.unitBytes) this.#release(debt)
      if (debt.bytes === 0) debts.delete(debt.writer.key)
    }
  }

  #release(debt: Debt): void {
    if (debt.hold === undefined) return
    debt.hold = undefined
    debt.release?.()
    this.#countHolds(-1)
  }

  #countHolds(change: number): void {
    this.#heldMs = this.heldMs
    this.#changedMs = this.#clock.monotonicMs()
    this.#holds += change
  }

  get hasHeldLately(): boolean {
    return this.#holds > 0 || this.#clock.monotonicMs() - this.#changedMs < EPISODE_GAP_MS
  }

  get #currentEpisode(): Episode | undefined {
    return this.hasHeldLately ? this.#episode : undefined
  }

  #note(name: string, bytes: number): void {
    const nowMs = this.#clock.monotonicMs()
    this.#episode = this.#currentEpisode ?? {
      startMs: nowMs,
      heldBeforeMs: this.#heldMs,
      writtenBytes: 0,
      writers: new RecentMap(NAMED.kept),
    }
    const { writers } = this.#episode
    writers.set(name, { name, bytes: (writers.get(name)?.bytes ?? 0) + bytes, lastMs: nowMs })
  }

  /** Undefined unless writers have been held lately. */
  get evidence(): PacingEvidence | undefined {
    const episode = this.#currentEpisode
    if (episode === undefined) return undefined
    const recent = episode.writers.values().filter(({ lastMs }) => lastMs > this.#changedMs - EPISODE_GAP_MS)
    const largest = recent.sort((one, other) => other.bytes - one.bytes).slice(0, NAMED.reported)
    const forMs = Math.max(1, Math.round(this.#clock.monotonicMs() - episode.startMs))
    return {
      forMs,
      heldMs: Math.round(this.heldMs - episode.heldBeforeMs),
      bytesPerSecond: Math.round((1000 * episode.writtenBytes) / forMs),
      writers: largest.map(({ name }) => name),
    }
  }
}
