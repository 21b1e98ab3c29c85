import type { NameEvidence } from '../../../protocol/observations.ts'
import type { Logger } from '../../base/logger.ts'
import { lookupProblemText } from '../../base/name-resolver.ts'
import type { LookupListener } from '../../base/network.ts'
import type { Clock } from '../../base/time.ts'

/** A node with working connections looks up nothing, so it cannot tell whether an older problem still exists. */
const REMEMBERED_MS = 60_000

/** Logs and remembers the names of other nodes whose last look-up was slow or has failed. */
export class NameProblems {
  readonly #clock: Clock
  readonly #logger: Logger
  readonly #problems = new Map<string, { readonly problem: string; readonly seenMs: number }>()

  constructor(clock: Clock, logger: Logger) {
    this.#clock = clock
    this.#logger = logger
  }

  get evidence(): NameEvidence[] {
    this.#expire()
    return Array.from(this.#problems, ([host, { problem }]) => ({ host, problem }))
  }

  readonly note: LookupListener = (host, problem) => {
    this.#expire()
    if (problem === undefined) {
      if (this.#problems.delete(host)) this.#logger.info(`DNS answers for the host name ${host} again`)
      return
    }
    if (this.#problems.get(host)?.problem !== problem)
      this.#logger.warn(`${lookupProblemText(host, problem)}; new connections use its last address, if it had one`)
    this.#problems.set(host, { problem, seenMs: this.#clock.monotonicMs() })
  }

  #expire(): void {
    const oldestMs = this.#clock.monotonicMs() - REMEMBERED_MS
    for (const [host, { seenMs }] of this.#problems) if (seenMs < oldestMs) this.#problems.delete(host)
  }
}
