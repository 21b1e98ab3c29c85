import path from 'node:path'
import { type Disk, unlessFailed } from '../../base/disk.ts'
import { fileIn } from '../../base/file-in.ts'
import type { Log } from '../log.ts'

const FILE = 'log-end-checkpoint'
const MAX_BYTES = 16 * 1024 * 1024

function endOf({ logEndOffset, segments }: Log): string {
  const { baseOffset, sizeBytes, maxTimestamp } = segments.at(-1)!
  return [logEndOffset, baseOffset, sizeBytes, sizeBytes > 0 ? maxTimestamp.timestamp : -1].join()
}

/** Notes how the logs of a directory end at a stop, so that the next start notices those that were replaced (ADR 30). */
export function noteLogEnds(disk: Disk, logDir: string, logs: readonly Log[]): void {
  const own = logs.filter(({ dir, failure }) => path.dirname(dir) === logDir && failure === undefined)
  unlessFailed(undefined, () => {
    const lines = own.map((log) => `${path.basename(log.dir)} ${log.logStartOffset} ${endOf(log)}\n`)
    if (lines.length > 0) disk.replaceFile(fileIn(logDir, FILE), lines.join(''), { sync: false })
  })
}

/** Returns the logs of a directory that have records, and begin later or end otherwise than its last stop has noted. */
export function changedLogs(disk: Disk, logDir: string, logs: readonly Log[]): Log[] {
  const file = fileIn(logDir, FILE)
  const text = unlessFailed('', () =>
    (disk.stat(file)?.size ?? Infinity) > MAX_BYTES ? '' : String(disk.readFile(file)),
  )
  const noted = new Map(Array.from(text.matchAll(/^(\S+) (\d+) (\S+)\n/gm), (line) => [fileIn(logDir, line[1]!), line]))
  return logs.filter((log) => {
    const [, , start, end] = noted.get(log.dir) ?? []
    return end !== undefined && log.sizeBytes > 0 && (log.logStartOffset > Number(start) || endOf(log) !== end)
  })
}

/** Call it when the start has acted on the note, and before the logs take records. */
export function forgetLogEnds(disk: Disk, logDir: string): void {
  if (!disk.exists(fileIn(logDir, FILE))) return
  disk.remove(fileIn(logDir, FILE))
  disk.syncDir(logDir)
}
