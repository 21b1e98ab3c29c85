import path from 'node:path'
import { asDiskError, type DiskError, isBusy } from '../../base/disk.ts'
import { pause } from '../../base/time.ts'
import { parseDirName, suffixedDirName } from '../file-names.ts'
import { type DiskWork, removeTree } from '../files/disk-work.ts'
import type { Log } from '../log.ts'
import type { LogEnvironment } from '../shared/environment.ts'
import type { HostCore } from './host.ts'
import { idOfOriginal, isOriginal, setAsideIfOriginal } from './moved-originals.ts'

/** The pause before the next attempt to rename a directory that is in use. */
const RETRY_MS = 10
/**
 * A directory may be impossible to rename or remove while it is in use. After trying for this long, the broker logs an
 * error. From then on, it also waits this long between attempts.
 */
const PATIENCE_MS = 10_000

/** A log is `moved` if its replica is now on another broker, or in another log directory. */
export type Retirement = 'delete' | 'moved' | 'stray'

/**
 * Calls `rename`, and retries for a limited time if the directory is in use. When the time is up, throws the last
 * error. Any other error is thrown at once.
 */
export async function whenNotBusy({ timers }: LogEnvironment, rename: () => void): Promise<void> {
  for (let waitedMs = 0; ; waitedMs += RETRY_MS) {
    try {
      return rename()
    } catch (error) {
      if (!isBusy(error) || waitedMs >= PATIENCE_MS) throw error
    }
    await pause(timers, RETRY_MS)
  }
}

/**
 * Renames the directories of deleted, replaced and stray logs. Deleted and replaced logs are then removed after a
 * delay, while stray logs are kept. On Windows, a directory cannot be renamed or removed while one of its files is
 * open, so this class may have to wait for reads and syncs to finish.
 */
export class RetiredLogs {
  readonly #host: HostCore
  readonly #renaming = new Set<Promise<void>>()
  /**
   * The partition directories that have been renamed and await deletion. Each directory maps to its log if that log is
   * still open for readers, and to undefined otherwise.
   */
  readonly #deleting = new Map<string, Log | undefined>()
  /** The moved logs that wait for their rename, unless their topic has been deleted meanwhile. */
  readonly #moved = new Set<Log>()
  /** The originals of moved logs whose topic has been deleted, so that they are not set aside. */
  readonly #erased = new Set<string>()
  /** The first entry is running. One at a time, so that two never work on the same directory. */
  readonly #queue: DiskWork[] = []

  constructor(host: HostCore) {
    this.#host = host
  }

  /**
   * The directories of deleted and stray logs are renamed in the background. This promise resolves when all pending
   * renames have finished or timed out. The getter returns undefined if no rename is pending.
   */
  get renaming(): Promise<unknown> | undefined {
    return this.#renaming.size === 0 ? undefined : Promise.all(this.#renaming)
  }

  /**
   * Returns the new path for the directory of a retired log. The path contains a random id and ends in `-delete` or
   * `-stray`.
   */
  pathFor(log: Log, kind: Retirement): string {
    const { environment } = this.#host
    const hex =
      kind === 'moved' ? idOfOriginal(environment, log.logEndOffset) : environment.random.bytes(16).toString('hex')
    return path.join(path.dirname(log.dir), suffixedDirName(log, hex, kind === 'stray' ? kind : 'delete'))
  }

  /**
   * Closes a log without flushing it, and renames its directory. If the directory is still in use, the rename is
   * retried later. The records of a moved log are set aside after the rename, or a kill would leave a log that lacks them.
   */
  retire(log: Log, kind: Retirement): void {
    const { environment, tasks } = this.#host
    if (kind === 'moved') this.#moved.add(log)
    const rename = () => {
      const target = this.pathFor(log, kind === 'moved' && !this.#moved.has(log) ? 'delete' : kind)
      log.relocate(target)
      if (kind !== 'stray') this.removeLater(target)
      if (this.#moved.delete(log)) this.#enqueue(this.#trySetAside(target, log))
    }
    log.abandon()
    if (this.#attempt(log.dir, rename) === undefined) return
    const renaming = whenNotBusy(environment, () => {
      if (!tasks.isStopped) rename()
    })
      .catch((error: unknown) => {
        if (!isBusy(error)) return this.#host.failDir(log.dir, asDiskError(error))
        this.#report('rename', log.dir, error)
        this.#keepTrying(log.dir, rename)
      })
      .finally(() => this.#renaming.delete(renaming))
    this.#renaming.add(renaming)
  }

  /**
   * Removes a directory after `log.segment.delete.delay.ms`. If the directory's log is still open for readers, the log
   * is closed just before the removal.
   */
  removeLater(dir: string, log?: Log): void {
    const { environment, tasks, config } = this.#host
    this.#deleting.set(dir, log)
    if (tasks.isStopped) return
    environment.removals.add(config['log.segment.delete.delay.ms'], () => this.#enqueue(this.#remove(dir)))
  }

  /** Removes the originals of moved logs now, which would otherwise be set aside after their topic is gone. */
  removeOriginals(isDeleted: (topic: string) => boolean): void {
    for (const log of this.#moved) if (isDeleted(log.topic)) this.#moved.delete(log)
    for (const [dir, log] of this.#deleting) {
      if (!isOriginal(dir) || !isDeleted(parseDirName(path.basename(dir))!.topic)) continue
      log?.abandon()
      this.#erased.add(dir)
      this.#enqueue(this.#remove(dir))
    }
  }

  /**
   * Closes the deleted logs that are still open, but does not remove their directories. The broker removes those
   * directories after it restarts.
   */
  close(): void {
    this.#host.environment.removals.cancel()
    for (const log of this.#deleting.values()) log?.abandon()
  }

  #enqueue(work: DiskWork): void {
    const { environment, tasks } = this.#host
    if (this.#queue.push(work) === 1)
      void environment.worker.run(this.#runQueue(), { isWanted: () => !tasks.isStopped })
  }

  *#runQueue(): DiskWork {
    while (this.#queue.length > 0) {
      yield* this.#queue[0]!
      yield
      this.#queue.shift()
    }
  }

  #setAside(dir: string, log: Log | undefined): DiskWork {
    return setAsideIfOriginal(this.#host.environment, dir, () => !this.#erased.has(dir), log?.logStartOffset)
  }

  /** Files that are in use wait for the removal of their directory. */
  *#trySetAside(dir: string, log: Log): DiskWork {
    try {
      yield* this.#setAside(dir, log)
    } catch (error) {
      if (!isBusy(error)) this.#host.failDir(dir, asDiskError(error))
    }
  }

  *#remove(dir: string, attempt = 1): DiskWork {
    const { environment, tasks } = this.#host
    const log = this.#deleting.get(dir)
    log?.abandon()
    try {
      yield* this.#setAside(dir, log)
      yield* removeTree(environment.disk, dir)
    } catch (error) {
      if (isBusy(error)) {
        if (attempt === 2) this.#report('remove', dir, error)
        tasks.after(PATIENCE_MS, () => this.#enqueue(this.#remove(dir, attempt + 1)))
        return
      }
      this.#host.failDir(dir, asDiskError(error))
    }
    this.#deleting.delete(dir)
    this.#erased.delete(dir)
  }

  #keepTrying(dir: string, action: () => void): void {
    this.#host.tasks.after(PATIENCE_MS, () => {
      if (this.#attempt(dir, action) !== undefined) this.#keepTrying(dir, action)
    })
  }

  /**
   * Runs a disk operation on a directory. If the directory is busy, the error is returned so that the caller can retry.
   * Other disk errors are reported to `failDir`.
   */
  #attempt(dir: string, action: () => void): DiskError | undefined {
    try {
      action()
    } catch (error) {
      if (isBusy(error)) return error
      this.#host.failDir(dir, asDiskError(error))
    }
    return undefined
  }

  #report(verb: string, dir: string, { code }: DiskError): void {
    const message = `cannot ${verb} the directory of a deleted log; close the program that uses it`
    this.#host.environment.logger.error(message, { dir, code })
  }
}
