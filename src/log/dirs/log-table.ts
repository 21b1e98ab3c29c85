import { partitionDirName } from '../file-names.ts'
import type { Log } from '../log.ts'

/** The open logs of a node, by the name of their partition. */
export class LogTable {
  readonly current = new Map<string, Log>()
  /**
   * The future logs, at most one per partition. While a replica moves to another log directory, its future log is the
   * copy that is being built in the destination directory (KIP-113).
   */
  readonly futures = new Map<string, Log>()
  /**
   * If two logs of one partition are found at startup, this map holds the log that was found second.
   * `resolveDuplicates` decides which log to keep.
   */
  readonly duplicates = new Map<string, Log>()
  /** Caches the number of logs in each log directory, by path. The cache is cleared when a log is deleted or moved. */
  #counts: Map<string, number> | undefined;

  *every(): Generator<Log, void, undefined> {
    yield* this.current.values()
    yield* this.futures.values()
    yield* this.duplicates.values()
  }

  get countsByDir(): ReadonlyMap<string, number> {
    this.#counts ??= new Map(
      Map.groupBy(this.every(), (log) => log.parentDir)
        .entries()
        .map(([dir, logs]) => [dir, logs.length]),
    )
    return this.#counts
  }

  addNew(log: Log): void {
    this.current.set(partitionDirName(log), log)
    this.#counts?.set(log.parentDir, (this.#counts.get(log.parentDir) ?? 0) + 1)
  }

  forgetCounts(): void {
    this.#counts = undefined
  }
}
