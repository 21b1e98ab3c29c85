import { basename, dirname } from 'node:path/posix'
import type { MemoryDisk } from '../../src/testing/memory-disk.ts'

/** A segment that has lost its end, and the base offset of the next one that has bytes. */
export interface Hole {
  readonly file: string
  readonly baseOffset: number
  readonly nextOffset: number
}

const baseOffsetOf = (file: string): number => Number.parseInt(basename(file), 10)

/**
 * Runs `fail`, and returns the segments from which it has taken unsynced bytes while a later segment has kept some. No
 * start can tell such a hole from other damage (ADR 23).
 */
export function holesLeftBy(fail: () => void, disk: MemoryDisk): Hole[] {
  const segmentSizes = () => {
    const files = disk.paths().filter((path) => path.endsWith('.log'))
    return new Map(files.sort().map((file) => [file, disk.stat(file)!.size]))
  }
  const before = segmentSizes()
  fail()
  const after = [...segmentSizes()]
  return after.flatMap(([file, size]) => {
    if (size >= (before.get(file) ?? 0)) return []
    const [next] = after.find(([other, bytes]) => bytes > 0 && other > file && dirname(other) === dirname(file)) ?? []
    return next === undefined ? [] : { file, baseOffset: baseOffsetOf(file), nextOffset: baseOffsetOf(next) }
  })
}
