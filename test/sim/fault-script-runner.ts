import type { SeededRandom } from '../../src/testing/seeded-random.ts'
import { figureEight } from './fault-scripts/figure-eight.ts'
import { interruptedCopy } from './fault-scripts/interrupted-copy.ts'
import { interruptedTruncation } from './fault-scripts/interrupted-truncation.ts'
import { lateFetch } from './fault-scripts/late-fetch.ts'
import { longAbsence } from './fault-scripts/long-absence.ts'
import { lostDirectory } from './fault-scripts/lost-directory.ts'
import { lostWrites } from './fault-scripts/lost-writes.ts'
import { outdatedSurvivor } from './fault-scripts/outdated-survivor.ts'
import { type Condition, type FaultScript, ScriptContext } from './fault-scripts/script-context.ts'
import { twoCandidates } from './fault-scripts/two-candidates.ts'
import { isFullyReplicated } from './fully-replicated.ts'
import type { Nemesis } from './nemesis.ts'
import type { Checker, World } from './world.ts'

/** The fault scripts that need no compacted topic. Each script injects a fixed sequence of faults. */
const SCRIPTS: readonly FaultScript[] = [twoCandidates, figureEight, lateFetch, lostWrites, lostDirectory]
/** A script is aborted if a condition that it waits for does not occur within this time. */
const WAIT_LIMIT_MS = 20_000
const MAX_PAUSE_MS = 15_000

/**
 * Runs a scripted sequence of faults from time to time. Before starting a script, the runner pauses the random faults
 * and waits until all replicas are in sync. The script yields the conditions that it wants to wait for, and the runner
 * checks them after every simulation step.
 */
export class FaultScriptRunner implements Checker {
  readonly #world: World
  readonly #nemesis: Nemesis
  readonly #random: SeededRandom
  readonly #script: FaultScript | undefined
  readonly #maxPauseMs: number
  #running: Iterator<Condition, void> | undefined
  #condition: Condition = () => true
  #limitMs = 0

  constructor(world: World, nemesis: Nemesis, { hasCleanup = false, hasDiskCrashes = false } = {}) {
    this.#world = world
    this.#nemesis = nemesis
    this.#random = world.random.fork()
    // These scripts need a compacted topic.
    const spare = hasCleanup ? [longAbsence, longAbsence, interruptedCopy] : []
    // Pick this run's fault script. The range is deliberately larger than the list, so that some runs get no script.
    const drawn = this.#random.below(2 * SCRIPTS.length)
    if (hasDiskCrashes) this.#script = drawn < SCRIPTS.length ? interruptedCopy : undefined
    else this.#script = [...SCRIPTS, ...spare][drawn]
    this.#maxPauseMs = hasDiskCrashes ? MAX_PAUSE_MS / 5 : MAX_PAUSE_MS
  }

  start(): void {
    const { faults, settings } = this.#world.traits
    const { endOfTruncation } = faults
    this.#world.checkers.push(this)
    if (endOfTruncation !== undefined) this.#begin(interruptedTruncation(endOfTruncation))
    else if (settings.uncleanForbiddenFor && faults.first === undefined) this.#begin(outdatedSurvivor)
    else this.#schedule()
  }

  /** Aborts a running script. */
  end(): void {
    this.#running = undefined
    const { checkers } = this.#world
    if (checkers.includes(this)) checkers.splice(checkers.indexOf(this), 1)
    this.#world.producersPaused = false
  }

  check(): void {
    if (this.#running === undefined) return
    if (this.#condition()) this.#advance()
    else if (this.#world.time.monotonicMs() > this.#limitMs) this.#finish('is aborted')
  }

  #schedule(): void {
    const script = this.#script
    if (script === undefined) return
    this.#world.time.after(this.#random.below(this.#maxPauseMs), () => {
      if (this.#world.checkers.includes(this)) this.#begin(script)
    })
  }

  #begin(script: FaultScript): void {
    this.#nemesis.pause()
    this.#running = this.#run(script)
    this.#advance()
  }

  *#run(script: FaultScript): Generator<Condition, void> {
    yield () => {
      // A node that was still stopping at the pause would otherwise stay down.
      this.#nemesis.bootStoppedNodes()
      return isFullyReplicated(this.#world)
    }
    const context = new ScriptContext(this.#world, this.#random)
    context.note(script.name)
    yield* script(context)
  }

  #advance(): void {
    const { done, value } = this.#running!.next()
    if (done) {
      this.#finish('is done')
      return
    }
    this.#condition = value
    this.#limitMs = this.#world.time.monotonicMs() + WAIT_LIMIT_MS
  }

  #finish(how: string): void {
    this.#world.trace.note('script', how)
    this.#running = undefined
    this.#world.producersPaused = false
    this.#nemesis.pause()
    this.#nemesis.resume()
    this.#schedule()
  }
}
