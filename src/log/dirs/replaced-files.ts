import { asDiskError, DiskError, type DiskFile, REPLACED, withFile } from '../../base/disk.ts'
import type { Log } from '../log.ts'
import type { Segment } from '../segment/segment.ts'
import type { LogEnvironment } from '../shared/environment.ts'

/** A periodic check looks at this many logs with new records, and as many in turn. Each costs two system calls. */
const LOGS_PER_CHECK = 200
const COMPARE_BYTES = 1024 * 1024

/**
 * Notices when another program, such as git, replaces or removes an active segment. Writes to the open file
 * would go on to succeed, and be gone when it is closed. The check writes nothing unless it finds such a file.
 */
export class ReplacedFiles {
  readonly #environment: LogEnvironment
  readonly #logs: () => IterableIterator<Log>
  /** The logs with records that are newer than their last check, those that have waited longest first. */
  readonly #written = new Set<Log>()
  #round: Iterator<Log, undefined> | undefined

  constructor(environment: LogEnvironment, logs: () => IterableIterator<Log>) {
    this.#environment = environment
    this.#logs = logs
  }

  noteWrite(log: Log): void {
    this.#written.add(log)
  }

  /**
   * Returns the logs that write to a file that has lost its name. What only such a file has is set aside.
   *
   * @param always logs that do not wait for their turn
   */
  find(always: readonly Log[], scope: 'due' | 'all'): Map<Log, DiskError> {
    const errors = new Map<Log, DiskError>()
    const check = (log: Log) => {
      const error = errors.get(log) ?? this.#check(log)
      if (error) errors.set(log, error)
    }
    for (const log of [...always, ...(scope === 'all' ? this.#logs() : this.#due())]) check(log)
    // The caller is about to close all files of the directory.
    if (errors.size > 0) for (const log of this.#logs()) check(log)
    return errors
  }

  /** Logs that take writes have turns of their own, since only they can lose more. */
  #due(): Set<Log> {
    const due = new Set(this.#written.values().take(LOGS_PER_CHECK))
    this.#round ??= this.#logs()
    // `take` would close the iterator.
    const others = Array.from({ length: LOGS_PER_CHECK }, () => this.#round!.next().value).filter(
      (log) => log !== undefined,
    )
    if (others.length < LOGS_PER_CHECK) this.#round = undefined
    for (const log of others) if (log.segments.at(-1)?.sizeBytes) due.add(log)
    return due
  }

  #check(log: Log): DiskError | undefined {
    this.#written.delete(log)
    if (log.isClosed) return undefined
    const active = log.segments.at(-1)!
    if (!this.#environment.files.hasLostName(active.path)) return undefined
    this.#save(log, active)
    return new DiskError(REPLACED, `another program has replaced or removed ${active.path}`)
  }

  #save(log: Log, segment: Segment): void {
    const { files, setAside, logger } = this.#environment
    const { path: file, baseOffset, writtenBytes } = segment
    const end = log.writtenEndOffset
    try {
      files.use(file, (open) => {
        if (writtenBytes === 0 || this.#isCopiedAtPath(open, segment)) return
        const copy = { from: 0, to: writtenBytes, open }
        setAside.keep(log.dir, { start: baseOffset, end, reason: 'replaced' }, [{ file, baseOffset, copy }])
      })
    } catch (error) {
      logger.error('cannot save the records of a file that was replaced', { file, reason: asDiskError(error).message })
    }
  }

  #isCopiedAtPath(open: DiskFile, { path, writtenBytes }: Segment): boolean {
    const { disk } = this.#environment
    if ((disk.stat(path)?.size ?? 0) < writtenBytes) return false
    return withFile(disk.open(path, { readOnly: true }), (named) => {
      for (let at = 0; at < writtenBytes; at += COMPARE_BYTES) {
        const length = Math.min(COMPARE_BYTES, writtenBytes - at)
        if (!partOf(open, at, length).equals(partOf(named, at, length))) return false
      }
      return true
    })
  }
}

function partOf(file: DiskFile, position: number, length: number): Buffer {
  const bytes = Buffer.alloc(length)
  file.read(position, bytes)
  return bytes
}
