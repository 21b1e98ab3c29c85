import path from 'node:path'
import { BoundedMap } from '../../base/bounded.ts'
import { asDiskError } from '../../base/disk.ts'
import { fileIn } from '../../base/file-in.ts'
import { futureDirName, partitionDirName } from '../file-names.ts'
import type { Log } from '../log.ts'
import type { Host } from './host.ts'
import { createLog, ensureNameFree } from './log-creator.ts'
import { whenNotBusy } from './retired-logs.ts'

/**
 * AlterReplicaLogDirs can choose a log directory for a replica that does not exist yet. The broker remembers up to this
 * many of these choices, and forgets the oldest first.
 */
const MAX_REQUESTED_DIRS = 100_000

/** Begins and completes the moves of logs between log directories (KIP-113). `FutureReplica` copies the records. */
export class LogMoves {
  readonly #host: Host
  /**
   * For each partition, the log directory in which its replica is to be created. AlterReplicaLogDirs can choose the
   * directory before the replica exists (KIP-113).
   */
  readonly requestedDirs = new BoundedMap<string, string>(MAX_REQUESTED_DIRS)

  constructor(host: Host) {
    this.#host = host
  }

  /** Remembers the log directory that AlterReplicaLogDirs has requested for a replica that does not exist yet. */
  requestDir(topic: string, partition: number, dir: string): void {
    this.requestedDirs.set(partitionDirName({ topic, partition }), dir)
  }

  /**
   * Creates an empty future log in another log directory. The future log replaces `current` once it has caught up.
   *
   * @throws DiskError if the log cannot be created
   */
  createFuture(current: Log, dir: string): Log {
    const { topic, partition, topicId, config } = current
    const name = futureDirName(current, this.#host.environment.random.bytes(16).toString('hex'))
    const log = createLog(this.#host, fileIn(dir, name), { topic, partition, topicId, config })
    this.#host.table.futures.set(partitionDirName(log), log)
    current.compaction.cancel()
    this.#host.table.forgetCounts()
    return log
  }

  /**
   * Completes a move between log directories by replacing the current log with its caught-up copy, the future log.
   * This takes two renames. First the current log is renamed for deletion, and then the future log gets the partition's
   * name. In this order, a crash never leaves two logs with the same name. If the second rename fails, the first is
   * undone. The old log stays readable until its files are removed.
   * @throws DiskError if a disk operation fails. The call may be retried if `isBusy(error)` is true.
   * @throws ProtocolError KAFKA_STORAGE_ERROR if either directory is offline
   */
  replaceWithFuture(topic: string, partition: number): Log {
    const name = partitionDirName({ topic, partition })
    const [current, future] = [this.#host.table.current.get(name)!, this.#host.table.futures.get(name)!]
    const home = current.dir
    const target = fileIn(path.dirname(future.dir), name)
    ensureNameFree(this.#host, target, { isRenamed: true })
    future.inherit(current)
    current.relocate(this.#host.retired.pathFor(current, 'moved'))
    try {
      future.relocate(target)
    } catch (error) {
      this.#host.guardDir(home, () => current.relocate(home))
      throw error
    }
    this.#host.table.futures.delete(name)
    this.#host.table.current.set(name, future)
    this.#host.table.forgetCounts()
    this.#host.retired.removeLater(current.dir, current)
    for (const kind of ['recoveryPoint', 'logStart', 'compaction'] as const) void this.#host.checkpoints.write(kind)
    return future
  }

  /**
   * At startup, finishes the moves between log directories that a crash interrupted. A crash can leave a partition with
   * only its future log (the copy in the destination directory). That copy becomes the partition's log if the cluster
   * metadata already assigns the replica to the destination.
   */
  async promoteFutures(isAssignedDirectory: (future: Log, dirId: string | undefined) => boolean): Promise<void> {
    for (const [name, future] of [...this.#host.table.futures]) {
      if (this.#host.table.current.has(name) || !isAssignedDirectory(future, this.#host.dirOf(future)?.id)) continue
      this.#host.logger.info('completing an interrupted move to another log directory', { dir: future.dir })
      try {
        await whenNotBusy(this.#host.environment, () => future.relocate(fileIn(path.dirname(future.dir), name)))
        this.#host.table.futures.delete(name)
        this.#host.table.current.set(name, future)
      } catch (error) {
        this.#host.failDir(future.dir, asDiskError(error))
      }
    }
  }
}
