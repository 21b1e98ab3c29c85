import type { DiskError, DiskFile } from '../../../../src/base/disk.ts'
import { pause } from '../../../../src/base/time.ts'
import type { ManualTime } from '../../../../src/testing/manual-time.ts'
import type { MemoryDisk } from '../../../../src/testing/memory-disk.ts'

export const MIB = 1024 * 1024

/** Gives the segment files of a disk a page cache and a limited speed, and counts their dirty bytes. */
export class SlowVolume {
  bytesPerMs: number
  /** False for a file system that can only sync whole files. */
  writesRanges = true
  /** Fails the next call. */
  error: DiskError | undefined
  /** What another program writes to the device in each millisecond. The node gets `bytesPerMs` beside it. */
  neighbourBytesPerMs = 0
  calls = 0
  /** The end of the last range that was written back. */
  lastStepEnd = 0
  writtenBytes = 0
  dirtyBytes = 0
  maxDirtyBytes = 0
  /** The most bytes that one sync of a whole file had to write. */
  maxSyncBytes = 0
  readonly #time: ManualTime
  readonly #dirty = new Map<string, number>()
  #idleAtMs = 0

  /** Call it before the files are opened. */
  constructor(disk: MemoryDisk, time: ManualTime, bytesPerMs: number) {
    this.#time = time
    this.bytesPerMs = bytesPerMs
    let others = { bytes: 0, atMs: time.monotonicMs() }
    const traffic = () => {
      const atMs = time.monotonicMs()
      others = { bytes: others.bytes + (atMs - others.atMs) * this.neighbourBytesPerMs, atMs }
      return others.bytes + this.writtenBytes
    }
    Object.assign(disk, { trafficOf: () => traffic })
    const { open } = disk
    disk.open = (path, options) => {
      const file = open.call(disk, path, options)
      if (path.includes('.log') && !path.includes('__cluster_metadata')) this.#slowDown(file)
      return file
    }
  }

  #slowDown(file: DiskFile): void {
    const { write, path } = file
    const dirty = () => this.#dirty.get(path) ?? 0
    file.write = (position, buffers) => {
      write.call(file, position, buffers)
      const bytes = buffers.reduce((sum, { length }) => sum + length, 0)
      this.#dirty.set(path, dirty() + bytes)
      this.dirtyBytes += bytes
      this.maxDirtyBytes = Math.max(this.maxDirtyBytes, this.dirtyBytes)
    }
    file.writeBack = (position, length) => {
      this.lastStepEnd = position + length
      return this.writesRanges ? this.#write(path, Math.min(length, dirty())) : undefined
    }
    file.syncAsync = () => {
      this.maxSyncBytes = Math.max(this.maxSyncBytes, dirty())
      return this.#write(path, dirty())
    }
  }

  async #write(path: string, bytes: number): Promise<void> {
    const [nowMs, error] = [this.#time.monotonicMs(), this.error]
    this.error = undefined
    this.calls++
    this.#dirty.set(path, (this.#dirty.get(path) ?? 0) - bytes)
    this.#idleAtMs = Math.max(this.#idleAtMs, nowMs) + bytes / this.bytesPerMs
    if (bytes > 0) await pause(this.#time, this.#idleAtMs - nowMs)
    if (error !== undefined) throw error
    this.dirtyBytes -= bytes
    this.writtenBytes += bytes
  }
}
