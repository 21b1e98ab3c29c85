import type { Disk } from '../../base/disk.ts'

/**
 * Lets many logs share one fsync of their parent directory. Callers that arrive while an fsync is running all wait for
 * a single follow-up fsync.
 */
export class DirSyncs {
  readonly #disk: Disk
  readonly #running = new Map<string, Promise<void>>()
  readonly #next = new Map<string, Promise<void>>()

  constructor(disk: Disk) {
    this.#disk = disk
  }

  /** Resolves when the current entries of the directory `dir` would survive a power failure. */
  sync(dir: string): Promise<void> {
    const running = this.#running.get(dir)
    if (running === undefined) return this.#start(dir)
    let next = this.#next.get(dir)
    if (next === undefined) {
      const start = () => {
        this.#next.delete(dir)
        return this.#start(dir)
      }
      next = running.then(start, start)
      this.#next.set(dir, next)
    }
    return next
  }

  #start(dir: string): Promise<void> {
    const done = () => this.#running.delete(dir)
    const running = this.#disk.syncDirAsync(dir)
    this.#running.set(dir, running)
    running.then(done, done)
    return running
  }
}
