import { spawnSync } from 'node:child_process'
import fs from 'node:fs'

/**
 * The shares of the descriptor limit that connections and segment files may use. The rest is for other files, such as
 * checkpoints.
 */
const SHARES = { connections: 5 / 8, reserveForNodes: 1 / 16, segmentFiles: 1 / 8 }

/**
 * The open-file limit to assume if the real limit is unknown. The value is the limit of the C runtime on Windows, which
 * does not count sockets.
 */
const ASSUMED_FILES = 8192

/** Number of descriptors kept in reserve, for when the process or the machine runs out of them. */
const SPARES = 16
const REFILL_AFTER_MS = 1000

let limit: number | undefined

/**
 * Returns how many file descriptors the process may have open, or Infinity if the limit is unknown or there is no
 * limit. The soft and hard limits need not be told apart, because Node raises the soft limit to the hard limit at
 * startup.
 */
function descriptorLimit(): number {
  limit ??= process.platform === 'win32' ? Number.POSITIVE_INFINITY : (limitInProc() ?? limitOfShell())
  return limit
}

function limitInProc(): number | undefined {
  if (process.platform !== 'linux') return undefined
  try {
    return Number(/^Max open files\s+(\d+)/m.exec(fs.readFileSync('/proc/self/limits', 'utf8'))?.[1]) || undefined
  } catch {
    return undefined
  }
}

/**
 * Reads the descriptor limit from a child shell, which inherits it. On macOS and the BSDs the kernel has a second
 * limit, kern.maxfilesperproc, and the lower of the two is returned. `process.report` is not used, because it blocks
 * while it looks up the host name of each socket's peer.
 */
function limitOfShell(): number {
  try {
    const { stdout } = spawnSync('/bin/sh', ['-c', 'ulimit -n; sysctl -n kern.maxfilesperproc'], {
      env: { PATH: '/usr/sbin:/sbin' },
      encoding: 'utf8',
    })
    return Math.min(...(stdout?.match(/^\d+$/gm) ?? []).map(Number))
  } catch {
    // The limit is treated as unknown if the shell cannot be run, for example because the permission model of Node or
    // Deno forbids child processes.
    return Number.POSITIVE_INFINITY
  }
}

/**
 * Returns whether connections have used up their share of the file descriptors. The other descriptors are reserved for
 * log files, and for the connections of other nodes.
 */
export const isFullOfConnections = (open: number): boolean => open >= descriptorLimit() * SHARES.connections

export const isReserveUsedUp = (open: number): boolean =>
  open >= descriptorLimit() * (SHARES.connections + SHARES.reserveForNodes)

export const descriptorLimitText = (): string =>
  `the limit of this process is ${descriptorLimit()} open files (ulimit -n)`

/** Returns how many segment files may stay open. */
export function maxSegmentFiles(): number {
  const files = Number.isFinite(descriptorLimit()) ? descriptorLimit() : ASSUMED_FILES
  return Math.floor(files * SHARES.segmentFiles)
}

const spares: number[] = []
let refill: NodeJS.Timeout | undefined

/** Opens a few spare file descriptors, which can be closed later if the process runs out. Repeated calls do nothing. */
export function keepSpareDescriptors(): void {
  if (refill !== undefined || process.platform === 'win32') return
  try {
    while (spares.length < SPARES) spares.push(fs.openSync('/dev/null', 'r'))
  } catch {
    refillLater()
  }
}

/**
 * If `error` means "out of file descriptors" (EMFILE or ENFILE), closes one of the spare descriptors that the process
 * holds for this emergency. Returns true if a descriptor was freed, in which case the caller can retry instead of
 * reporting a disk failure.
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
