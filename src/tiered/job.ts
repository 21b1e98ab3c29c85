import type { LogFields } from '../base/logger.ts'
import type { TaskQueue } from '../base/scheduling/task-queue.ts'
import { SegmentChanged } from '../log/operations/scrub/segment-scrub.ts'
import type { TieringContext } from './context.ts'
import { isFailure } from './failures.ts'

/** Work that is repeated in each round, and never runs twice at once. */
export class Job {
  /** Why the last run has failed. */
  problem: string | undefined
  readonly #context: TieringContext
  readonly #warning: string
  readonly #fields: LogFields
  #running: Promise<void> | undefined
  #failures = 0

  constructor(context: TieringContext, warning: string, fields: LogFields = {}) {
    this.#context = context
    this.#warning = warning
    this.#fields = fields
  }

  get isRunning(): boolean {
    return this.#running !== undefined
  }

  /** Returns the run that is under way, or begins one. It never rejects. */
  run(work: () => Promise<void>): Promise<void> {
    this.#running ??= this.#run(work)
    return this.#running
  }

  async #run(work: () => Promise<void>): Promise<void> {
    const { logger, scheduler, onFatal } = this.#context
    try {
      await Promise.resolve().then(work)
      this.succeeded()
    } catch (error) {
      if (scheduler.isStopped || error instanceof SegmentChanged) return
      if (!isFailure(error)) return onFatal(error)
      this.problem = error.message
      // Each change of a leader can cause one failure. Lasting ones are logged at growing intervals.
      const isLogged = ++this.#failures > 1 && Number.isInteger(Math.log2(this.#failures))
      logger[isLogged ? 'warn' : 'debug'](this.#warning, { ...this.#fields, reason: error.message })
    } finally {
      this.#running = undefined
    }
  }

  succeeded(): void {
    this.problem = undefined
    this.#failures = 0
  }
}

/** Runs `work` when the queue has room. */
export const inQueue = <T>(queue: TaskQueue, work: () => Promise<T>): Promise<T> =>
  new Promise((resolve, reject) => queue.add(() => work().then(resolve, reject)))
