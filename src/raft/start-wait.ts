import type { Election } from './election.ts'

/**
 * Makes a voter that starts after a crash wait for the pre-votes of all other voters. The disks of a majority may have
 * come back as earlier copies, as from snapshots, and then only the remaining voter has the committed records (ADR 24).
 */
export class StartWait {
  readonly #waitMs: number
  #untilMs: number
  #isExtended = false

  constructor(waitMs: number, nowMs: number) {
    this.#waitMs = waitMs
    this.#untilMs = nowMs + waitMs
  }

  /** Returns the time until which a pre-vote that a majority has granted is not enough, or undefined if it is. */
  holdsUntilMs(election: Election, nowMs: number): number | undefined {
    return nowMs < this.#untilMs && !election.isUnanimous ? this.#untilMs : undefined
  }

  /** Gives a voter that may have a longer log the whole time for its own election, even if it has started late. */
  refused(nowMs: number): void {
    if (this.#isExtended || nowMs >= this.#untilMs) return
    this.#isExtended = true
    this.#untilMs = nowMs + this.#waitMs
  }

  /** Called when the quorum has a leader. Later elections are failovers, which must not wait. */
  end(): void {
    this.#untilMs = Number.NEGATIVE_INFINITY
  }
}
