import { DiskError } from '../../src/base/disk.ts'
import type { MemoryDisk } from '../../src/testing/memory-disk.ts'

/** Marks a disk error as injected by the simulator. Such errors have this symbol as their `cause`. */
export const INJECTED = Symbol('planned')

/** Reason why a node cannot use one of its log directories at start-up. */
export type DirFault = 'not mounted' | 'missing' | 'EIO' | 'EACCES' | 'EROFS' | 'ENOSPC'

export const DIR_FAULTS: readonly DirFault[] = ['not mounted', 'missing', 'EIO', 'EACCES', 'EROFS', 'ENOSPC']

/**
 * Returns whether this fault makes the node start with an empty log directory. With 'not mounted' the node finds the
 * directory empty, and with 'missing' the node creates the directory anew.
 */
export const isEmptying = (fault: DirFault): boolean => fault === 'not mounted' || fault === 'missing'

const NEEDS_SPACE: readonly string[] = ['create', 'write', 'makeDir']

/**
 * Makes a log directory unusable, and returns a function that restores the directory and its content. Call this only
 * while no process is using the disk.
 */
export function breakDir(disk: MemoryDisk, dir: string, fault: DirFault): () => void {
  if (isEmptying(fault)) {
    const volume = disk.unmount(dir)
    if (fault === 'missing') disk.removeTree(dir)
    return () => disk.mount(dir, volume)
  }
  disk.hook = ({ kind, path }) => {
    if (!`${path}/`.startsWith(`${dir}/`) || (fault === 'ENOSPC' && !NEEDS_SPACE.includes(kind))) return undefined
    return new DiskError(fault, `cannot ${kind} ${path}: ${fault}`, INJECTED)
  }
  return () => {
    disk.hook = undefined
  }
}
