import type { DirEntry, DiskFile } from '../../src/base/disk.ts'
import { endOfTurn } from '../../src/base/time.ts'
import type { ManualTime } from '../../src/testing/manual-time.ts'
import type { MemoryDisk } from '../../src/testing/memory-disk.ts'

/** The time that synchronous work appears to take, so that slices end as on a real disk. */
const OPERATION_MS = 0.05
const BYTES_PER_MS = 512 * 1024

export interface Cost {
  /** Each entry of a listing counts as one. */
  operations: number
  /** The bytes read and written, and those that a sync has to write out. */
  bytes: number
}

/**
 * Makes a disk count what it does synchronously in each turn of the event loop. Asynchronous calls cost nothing, and
 * end in a later turn.
 */
export class CountingDisk {
  /** The most that one turn has done since `reset`. */
  worstTurn: Cost = { operations: 0, bytes: 0 }
  /** All bytes that were read since `reset`, also asynchronously. */
  readBytes = 0
  readonly #time: ManualTime
  readonly #unsyncedBytes = new Map<string, number>()
  #turn: Cost | undefined
  #workedMs = 0
  #isAsync = false

  /** Call it before the files are opened. */
  constructor(disk: MemoryDisk, time: ManualTime) {
    this.#time = time
    const monotonicMs = time.monotonicMs.bind(time)
    time.monotonicMs = () => monotonicMs() + this.#workedMs
    const { open, list, readFile, stat, exists } = disk
    disk.observer = ({ kind, path, bytes }) => {
      const unsynced = this.#unsyncedBytes.get(path) ?? 0
      if (kind === 'write') this.#unsyncedBytes.set(path, unsynced + bytes)
      if (kind === 'sync') this.#unsyncedBytes.delete(path)
      this.#count(1, kind === 'write' ? bytes : kind === 'sync' ? unsynced : 0)
    }
    disk.open = (path, options) => this.#counted(this.#file(open.call(disk, path, options)))
    disk.stat = (path) => this.#counted(stat.call(disk, path))
    disk.exists = (path) => this.#counted(exists.call(disk, path))
    disk.readFile = (path) => {
      const bytes = readFile.call(disk, path)
      this.#read(bytes.length)
      return bytes
    }
    disk.list = (path): DirEntry[] => {
      const entries = list.call(disk, path)
      this.#count(entries.length, 0)
      return entries
    }
    disk.listAsync = (path) => this.#later(() => disk.list(path))
    disk.syncDirAsync = (path) => this.#later(() => disk.syncDir(path))
  }

  reset(): void {
    this.worstTurn = { operations: 0, bytes: 0 }
    this.readBytes = 0
  }

  #file(file: DiskFile): DiskFile {
    const { read } = file
    file.read = (position, into) => this.#read(read.call(file, position, into))
    file.readAsync = (position, into) => this.#later(() => file.read(position, into))
    file.syncAsync = () => this.#later(() => file.sync())
    return file
  }

  async #later<T>(call: () => T): Promise<T> {
    this.#isAsync = true
    try {
      return call()
    } finally {
      this.#isAsync = false
      await endOfTurn(this.#time)
    }
  }

  #read(bytes: number): number {
    this.readBytes += bytes
    this.#count(1, bytes)
    return bytes
  }

  #counted<T>(result: T): T {
    this.#count(1, 0)
    return result
  }

  #count(operations: number, bytes: number): void {
    if (this.#isAsync) return
    if (this.#turn === undefined) {
      this.#turn = { operations: 0, bytes: 0 }
      this.#time.soon(() => {
        this.#turn = undefined
      })
    }
    this.#turn.operations += operations
    this.#turn.bytes += bytes
    this.#workedMs += operations * OPERATION_MS + bytes / BYTES_PER_MS
    this.worstTurn.operations = Math.max(this.worstTurn.operations, this.#turn.operations)
    this.worstTurn.bytes = Math.max(this.worstTurn.bytes, this.#turn.bytes)
  }
}
