import type { Disk } from '../../base/disk.ts'

/**
 * Lets many logs share one fsync of their parent directory. Callers that arrive while an fsync is running all wait for
 * a single follow-up fsync.
 */
export class DirSyncs {
  readonly #disk: Disk
  readonly #running = new Map<string, Promise<void>>()
  readonly #next = new Map<string, Promise<void>>()

  #started = 0
  /** The number of the last completed fsync of each directory. */
  readonly #completed = new Map<string, number>()

  constructor(disk: Disk) {
    this.#disk = disk
  }

  /** Stands for the present in a later call of `sync`. */
  get mark(): number {
    return this.#started
  }

  /** Resolves when the entries that the directory `dir` had at the time of `mark` would survive a power failure. */
  sync(dir: string, mark = this.mark): Promise<void> {
    if ((this.#completed.get(dir) ?? 0) > mark) return Promise.resolve()
    const running = this.#running.get(dir)
    if (running === undefined) return this.#start(dir)
    const start = () => {
      this.#next.delete(dir)
      return this.#start(dir)
    }
    return this.#next.getOrInsertComputed(dir, () => running.then(start, start))
  }

  #start(dir: string): Promise<void> {
    const done = () => this.#running.delete(dir)
    const number = ++this.#started
    const running = this.#disk.syncDirAsync(dir)
    this.#running.set(dir, running)
    running.then(() => done() && this.#completed.set(dir, number), done)
    return running
  }
}
