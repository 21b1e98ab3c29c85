import { DiskError, type DiskFile, REPLACED } from '../../base/disk.ts'
import type { LogEnvironment } from '../environment.ts'
import type { Log } from '../log.ts'
import type { Segment } from '../segment.ts'

/** A periodic check looks at this many logs with new records, and as many without. Each costs two system calls. */
const LOGS_PER_CHECK = 200
const COMPARE_BYTES = 1024 * 1024

/**
 * Notices when another program, such as git, replaces or removes an active segment. Writes to the open file
 * would go on to succeed, and be gone when it is closed. The check writes nothing unless it finds such a file.
 */
export class ReplacedFiles {
  readonly #environment: LogEnvironment
  /** The end offset of each log at its last check. */
  readonly #checkedTo = new WeakMap<Log, number>()
  #turn = 0

  constructor(environment: LogEnvironment) {
    this.#environment = environment
  }

  /**
   * Returns the logs that write to a file that has lost its name. What only such a file has is set aside.
   *
   * @param always logs that do not wait for their turn
   */
  find(logs: readonly Log[], always: readonly Log[], scope: 'due' | 'all'): Map<Log, DiskError> {
    const errors = new Map<Log, DiskError>()
    const check = (log: Log) => {
      const error = errors.get(log) ?? this.#check(log)
      if (error) errors.set(log, error)
    }
    for (const log of [...always, ...(scope === 'all' ? logs : this.#due(logs))]) check(log)
    // The caller is about to close all files of the directory.
    if (errors.size > 0) logs.forEach(check)
    return errors
  }

  /** Logs that take writes have turns of their own, since only they can lose more. */
  #due(logs: readonly Log[]): Log[] {
    const turn = this.#turn++
    const share = (all: readonly Log[]) => {
      const turns = Math.ceil(all.length / LOGS_PER_CHECK)
      return all.filter((_, at) => at % turns === turn % turns)
    }
    const [written, idle]: [Log[], Log[]] = [[], []]
    for (const log of logs) {
      const end = log.writtenEndOffset
      if (end !== this.#checkedTo.get(log)) written.push(log)
      else if (end > 0) idle.push(log)
    }
    return [...share(written), ...share(idle).filter((log) => log.segments.at(-1)!.sizeBytes > 0)]
  }

  #check(log: Log): DiskError | undefined {
    if (log.isClosed) return undefined
    this.#checkedTo.set(log, log.writtenEndOffset)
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
      if (!(error instanceof DiskError)) throw error
      logger.error('cannot save the records of a file that was replaced', { file, reason: error.message })
    }
  }

  #isCopiedAtPath(open: DiskFile, { path, writtenBytes }: Segment): boolean {
    const { disk } = this.#environment
    if ((disk.stat(path)?.size ?? 0) < writtenBytes) return false
    const named = disk.open(path, { readOnly: true })
    try {
      for (let at = 0; at < writtenBytes; at += COMPARE_BYTES) {
        const length = Math.min(COMPARE_BYTES, writtenBytes - at)
        if (!partOf(open, at, length).equals(partOf(named, at, length))) return false
      }
      return true
    } finally {
      named.close()
    }
  }
}

function partOf(file: DiskFile, position: number, length: number): Buffer {
  const bytes = Buffer.alloc(length)
  file.read(position, bytes)
  return bytes
}
