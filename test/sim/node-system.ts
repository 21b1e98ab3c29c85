import type { Chunk } from '../../src/base/chunks.ts'
import type { Disk, DiskFile } from '../../src/base/disk.ts'
import type { Listening, Network, Socket, SocketHandlers } from '../../src/base/network.ts'
import type { System } from '../../src/base/ports.ts'
import type { Clock, Timers } from '../../src/base/time.ts'
import type { ManualTime } from '../../src/testing/manual-time.ts'
import type { MemoryDisk } from '../../src/testing/memory-disk.ts'
import type { MemoryBucket } from '../../src/testing/memory-object-store.ts'
import type { SeededRandom } from '../../src/testing/seeded-random.ts'
import type { PausableCalls } from './pausable-calls.ts'

export interface NodeSystemOptions {
  time: ManualTime
  network: Network
  disk: MemoryDisk
  bucket: MemoryBucket
  /** Host name, which is written into lock files. */
  host: string
  random: SeededRandom
  calls: PausableCalls
  firstCorrelationId: number
  /** Speed of the machine's clock, relative to simulated time. */
  clockRate: number
  /** The amount by which the machine's wall clock initially differs from simulated time. */
  wallOffsetMs: number
  /** Duration of the next asynchronous disk operation, such as an fsync or a read that is not cached. */
  diskMs(): number
  delivered(bytes: number): void
  /** Called before a file or directory is renamed. */
  renaming(from: string, to: string): void
  written(path: string, buffers: readonly Uint8Array[]): void
}

/**
 * Added to every timer's delay, so that a rounding error never makes the timer fire early. Code that wakes just before
 * its deadline would set the timer again, and could do so forever.
 */
const ROUNDING_MS = 1e-6

/**
 * Simulates the operating system of one machine. The clock drifts, the disk has latency, and all callbacks are held
 * back while the process is paused.
 */
export class NodeSystem implements System {
  readonly clock: Clock
  readonly timers: Timers
  readonly random: SeededRandom
  readonly disk: Disk
  readonly network: Network
  readonly openObjectStore: System['openObjectStore']
  readonly firstCorrelationId: number

  constructor(options: NodeSystemOptions) {
    const { time, network, random, calls, clockRate, wallOffsetMs, diskMs, delivered } = options
    const startMs = time.wallMs() - time.monotonicMs() + wallOffsetMs
    this.clock = {
      wallMs: () => Math.floor(startMs + time.monotonicMs() * clockRate),
      monotonicMs: () => time.monotonicMs() * clockRate,
    }
    this.timers = {
      after: (delayMs, task) => time.after(Math.max(0, delayMs) / clockRate + ROUNDING_MS, () => calls.run(task)),
      soon: (task) => time.soon(() => calls.run(task)),
    }
    this.random = random
    this.firstCorrelationId = options.firstCorrelationId
    this.openObjectStore = async () => options.bucket.open(this.timers, options.host)
    this.network = pausableNetwork(network, calls, delivered)
    this.disk = slowDisk(options, () => new Promise((done) => this.timers.after(diskMs(), done)))
  }
}

function pausableNetwork(network: Network, calls: PausableCalls, delivered: (bytes: number) => void): Network {
  const wrap = (socket: Socket) => new PausableSocket(socket, calls, delivered)
  return {
    listen: (address, onSocket, options): Promise<Listening> =>
      network.listen(address, (socket) => calls.run(() => onSocket(wrap(socket))), options),
    connect: (address, options) =>
      new Promise((resolve, reject) => {
        network.connect(address, options).then(
          (socket) => calls.run(() => resolve(wrap(socket))),
          (error) => calls.run(() => reject(error)),
        )
      }),
  }
}

class PausableSocket implements Socket {
  readonly #socket: Socket
  readonly #calls: PausableCalls
  readonly #delivered: (bytes: number) => void

  constructor(socket: Socket, calls: PausableCalls, delivered: (bytes: number) => void) {
    this.#socket = socket
    this.#calls = calls
    this.#delivered = delivered
  }

  get remote() {
    return this.#socket.remote
  }

  get local() {
    return this.#socket.local
  }

  acceptsRange(bytes: number): boolean {
    return this.#socket.acceptsRange?.(bytes) ?? false
  }

  get queuedBytes(): number {
    return this.#socket.queuedBytes
  }

  handle({ onData, onDrain, onClose }: SocketHandlers): void {
    const calls = this.#calls
    this.#socket.handle({
      onData: (chunk) => {
        this.#delivered(chunk.length)
        // The chunk is valid only until this callback returns, but `calls.run` may queue the call of `onData` for
        // later. So `onData` gets a copy.
        const copy = Buffer.from(chunk)
        calls.run(() => onData(copy))
      },
      onDrain: () => calls.run(onDrain),
      onClose: (error) => calls.run(() => onClose(error)),
    })
  }

  write(chunks: readonly Chunk[], onTaken?: () => void): boolean {
    return this.#calls.isHalted || this.#socket.write(chunks, onTaken)
  }

  pause(): void {
    this.#socket.pause()
  }

  resume(): void {
    this.#socket.resume()
  }

  end(): void {
    this.#socket.end()
  }

  destroy(): void {
    this.#socket.destroy()
  }
}

/**
 * Returns a disk that delays its asynchronous operations. An operation takes effect only after the delay, and is lost
 * if the node crashes before then.
 */
function slowDisk({ disk, host, renaming, written }: NodeSystemOptions, wait: () => Promise<void>): Disk {
  return {
    open: (path, options) => slowFile(disk.open(path, options), wait, written),
    exists: (path) => disk.exists(path),
    stat: (path) => disk.stat(path),
    makeDir: (path) => disk.makeDir(path),
    list: (path) => disk.list(path),
    listAsync: async (path) => {
      await wait()
      return disk.list(path)
    },
    rename: (from, to) => {
      renaming(from, to)
      disk.rename(from, to)
    },
    remove: (path) => disk.remove(path),
    setModified: (path, modifiedMs) => disk.setModified(path, modifiedMs),
    removeTree: (path, maxFiles) => disk.removeTree(path, maxFiles),
    readFile: (path) => disk.readFile(path),
    replaceFile: (path, data, options) => disk.replaceFile(path, data, options),
    syncDir: (path) => disk.syncDir(path),
    syncDirAsync: async (path) => {
      await wait()
      disk.syncDir(path)
    },
    space: (path) => disk.space(path),
    lock: (path) => disk.lock(path, host),
  }
}

function slowFile(file: DiskFile, wait: () => Promise<void>, written: NodeSystemOptions['written']): DiskFile {
  return {
    path: file.path,
    underlying: file.underlying,
    size: () => file.size(),
    write: (position, buffers) => {
      file.write(position, buffers)
      written(file.path, buffers)
    },
    read: (position, into) => file.read(position, into),
    readAsync: async (position, into) => {
      await wait()
      return file.read(position, into)
    },
    truncate: (size) => file.truncate(size),
    sync: () => file.sync(),
    syncAsync: async () => {
      await wait()
      file.sync()
    },
    close: () => file.close(),
  }
}
