import { dirname } from 'node:path/posix'
import type { MemoryDisk } from '../../src/testing/memory-disk.ts'

/**
 * Runs `fail`, and returns the segment files from which it has taken unsynced bytes while a later segment has kept some.
 * No start can tell such a hole from other damage (ADR 23).
 */
export function holesLeftBy(fail: () => void, disk: MemoryDisk): string[] {
  const segmentSizes = () =>
    new Map(disk.paths().flatMap((path) => (path.endsWith('.log') ? [[path, disk.stat(path)!.size] as const] : [])))
  const before = segmentSizes()
  fail()
  const after = [...segmentSizes()]
  const hasLater = (path: string) =>
    after.some(([other, size]) => size > 0 && other > path && dirname(other) === dirname(path))
  return after.filter(([path, size]) => size < (before.get(path) ?? 0) && hasLater(path)).map(([path]) => path)
}
