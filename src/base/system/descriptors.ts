import fs from 'node:fs'

/** Shares of the descriptor limit; the rest is for everything else, such as checkpoints. */
const SHARES = { connections: 5 / 8, segmentFiles: 1 / 8 }

/** Below any real limit; with fewer connections the limit need not be read. */
const ALWAYS_ALLOWED = 100

/** Number of descriptors kept in reserve, for when the process or the machine runs out of them. */
const SPARES = 16
const REFILL_AFTER_MS = 1000

let limit: number | undefined

/** Returns the descriptor limit. Node raises its soft limit to the hard one. */
function descriptorLimit(): number {
  if (limit !== undefined) return limit
  if (process.platform === 'linux') {
    limit = Number(/^Max open files\s+(\d+)/m.exec(fs.readFileSync('/proc/self/limits', 'utf8'))?.[1])
  } else if (process.platform !== 'win32') {
    const report = process.report.getReport() as { userLimits?: { open_files?: { soft?: number | string } } }
    limit = Number(report.userLimits?.open_files?.soft)
  }
  // NaN if the limit is "unlimited" or unknown.
  if (!limit) limit = Number.POSITIVE_INFINITY
  return limit
}

/** Returns whether another connection would use descriptors that the logs need. */
export function isFullOfConnections(open: number): boolean {
  return open >= ALWAYS_ALLOWED && open >= descriptorLimit() * SHARES.connections
}

export const descriptorLimitText = (): string =>
  `the limit of this process is ${descriptorLimit()} open files (ulimit -n)`

/** Returns how many segment files may stay open; undefined if finding out would slow down the start. */
export function maxSegmentFiles(): number | undefined {
  return process.platform === 'linux' ? Math.floor(descriptorLimit() * SHARES.segmentFiles) : undefined
}

const spares: number[] = []
let refill: NodeJS.Timeout | undefined

/** Opens the reserve descriptors, once per process. */
export function keepSpareDescriptors(): void {
  if (refill !== undefined || process.platform === 'win32') return
  try {
    while (spares.length < SPARES) spares.push(fs.openSync('/dev/null', 'r'))
  } catch {
    refillLater()
  }
}

/**
 * Returns whether a failed action can be retried: descriptors had run out (EMFILE, or ENFILE for the whole machine),
 * which is no disk failure, and a reserve descriptor was closed for it.
 */
export function hasFreedDescriptor(error: unknown): boolean {
  const { code } = error as NodeJS.ErrnoException
  const spare = code === 'EMFILE' || code === 'ENFILE' ? spares.pop() : undefined
  if (spare === undefined) return false
  fs.closeSync(spare)
  refillLater()
  return true
}

function refillLater(): void {
  refill ??= setTimeout(() => {
    refill = undefined
    keepSpareDescriptors()
  }, REFILL_AFTER_MS).unref()
}
