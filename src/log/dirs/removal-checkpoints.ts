import type { Scheduler } from '../../base/scheduling/scheduler.ts'
import type { Timers } from '../../base/time.ts'
import { type Checkpoints, OFFSET_CHECKPOINTS } from './checkpoints.ts'

/**
 * The minimum time between two rewrites of the checkpoint files. Each file lists all logs, so frequent rewrites would
 * slow down the deletion of thousands of logs.
 */
const PAUSE_MS = 1000

/**
 * Removes the entries of deleted logs from the checkpoint files. An entry must be gone before a log with the same name
 * is created, or the new log would inherit the old offsets. The entries are removed early, in the background, so that
 * creating a log need not wait for the files to be rewritten.
 */
export class RemovalCheckpoints {
  readonly #checkpoints: Checkpoints
  readonly #timers: Timers
  readonly #tasks: Scheduler
  #hasRemovals = false
  /** True from the planning of a write until the end of the pause after it. */
  #isBusy = false

  constructor(checkpoints: Checkpoints, timers: Timers, tasks: Scheduler) {
    this.#checkpoints = checkpoints
    this.#timers = timers
    this.#tasks = tasks
  }

  logRemoved(): void {
    this.#hasRemovals = true
    if (!this.#isBusy) this.#writeSoon()
  }

  #writeSoon(): void {
    this.#isBusy = this.#hasRemovals
    if (!this.#hasRemovals) return
    this.#timers.soon(() => {
      this.#hasRemovals = false
      this.#isBusy = !this.#tasks.isStopped
      if (this.#tasks.isStopped) return
      for (const name of OFFSET_CHECKPOINTS) void this.#checkpoints.writeIfRoom(name)
      this.#tasks.after(PAUSE_MS, () => this.#writeSoon())
    })
  }
}
