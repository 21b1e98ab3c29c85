import type { Chunk } from '../../src/base/chunks.ts'
import type { Disk, DiskFile } from '../../src/base/disk.ts'
import type { Listening, Network, Socket, SocketHandlers } from '../../src/base/network.ts'
import { poisoning } from '../../src/base/poison.ts'
import type { System, WorkerThread } from '../../src/base/ports.ts'
import type { Clock, Timers } from '../../src/base/time.ts'
import type { MemoryDisk, MemoryFile } from '../../src/testing/memory-disk.ts'
import type { MemoryBucket } from '../../src/testing/memory-object-store.ts'
import type { SeededRandom } from '../../src/testing/seeded-random.ts'
import type { ProcessTime } from './busy-time.ts'
import type { PausableCalls } from './pausable-calls.ts'

poisoning.isOn = true

export interface NodeSystemOptions {
  time: ProcessTime
  limits: System['limits']
  newThread(timers: Timers): WorkerThread<never, unknown>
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
  /** What the machine's wall clock showed when the simulation began. */
  startMs: number
  /** Duration of the next asynchronous disk operation, such as an fsync or a read that is not cached. */
  diskMs(path: string): number
  /** Whether the next such operation takes effect at its start, and not at its end. */
  actsEarly(): boolean
  delivered(bytes: number): void
  /** Called before a file or directory is renamed. */
  renaming(from: string, to: string): void
  /** Called before a directory is created or renamed. */
  changingFolder?(): void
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
  readonly openThread: System['openThread']
  readonly firstCorrelationId: number
  readonly limits: System['limits']

  constructor(options: NodeSystemOptions) {
    const { time, network, random, calls, clockRate, startMs, delivered } = options
    this.clock = {
      wallMs: () => Math.floor(startMs + time.monotonicMs() * clockRate),
      monotonicMs: () => time.monotonicMs() * clockRate,
    }
    this.timers = {
      after: (delayMs, task) => time.after(Math.max(0, delayMs) / clockRate + ROUNDING_MS, () => calls.run(task)),
      soon: (task) => time.soon(() => calls.run(task)),
    }
    this.random = random
    this.limits = options.limits
    this.firstCorrelationId = options.firstCorrelationId
    this.openObjectStore = async () => options.bucket.open(this.timers, options.host)
    this.openThread = (() => options.newThread(this.timers)) as System['openThread']
    this.network = pausableNetwork(network, calls, delivered)
    this.disk = slowDisk(options, delayedBy(this.timers, options))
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

  handle({ onData, onDrain, onClose, space }: SocketHandlers): void {
    const calls = this.#calls
    let into: Buffer | undefined
    const deliver = (bytes: Buffer) => {
      for (let at = 0; at < bytes.length; into = space?.()) {
        const part = into?.subarray(0, bytes.copy(into, 0, at)) ?? bytes.subarray(at)
        at += part.length
        onData(part)
      }
    }
    this.#socket.handle({
      onData: (chunk) => {
        this.#delivered(chunk.length)
        // The chunk is valid only until this callback returns, but `calls.run` may queue the call of `onData` for
        // later. So `onData` gets a copy.
        const copy = Buffer.from(chunk)
        calls.run(() => deliver(copy))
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

type Delayed = <T>(path: string, operation: () => T) => Promise<T>

/**
 * A sync that acts at its end is lost if the node crashes meanwhile. A read that acts at its start misses what is
 * written meanwhile. A disk promises neither.
 */
export function delayedBy(
  timers: Timers,
  { diskMs, actsEarly }: Pick<NodeSystemOptions, 'diskMs' | 'actsEarly'>,
): Delayed {
  return async (path, operation) => {
    const wait = () => new Promise<void>((done) => timers.after(diskMs(path), done))
    if (!actsEarly()) {
      await wait()
      return operation()
    }
    try {
      return operation()
    } finally {
      await wait()
    }
  }
}

/** Returns a disk that delays its asynchronous operations. */
export function slowDisk(
  {
    disk,
    host,
    renaming,
    changingFolder,
    written,
  }: Pick<NodeSystemOptions, 'disk' | 'host' | 'renaming' | 'changingFolder' | 'written'>,
  delayed: Delayed,
): Disk {
  return {
    open: (path, options) => slowFile(disk.open(path, options), delayed, written),
    exists: (path) => disk.exists(path),
    stat: (path) => disk.stat(path),
    makeDir: (path) => {
      if (!disk.exists(path)) changingFolder?.()
      disk.makeDir(path)
    },
    list: (path) => disk.list(path),
    listAsync: (path) => delayed(path, () => disk.list(path)),
    rename: (from, to) => {
      renaming(from, to)
      if (disk.stat(from)?.isDirectory) changingFolder?.()
      disk.rename(from, to)
    },
    remove: (path) => disk.remove(path),
    setModified: (path, modifiedMs) => disk.setModified(path, modifiedMs),
    removeTree: (path, maxFiles) => disk.removeTree(path, maxFiles),
    readFile: (path) => disk.readFile(path),
    replaceFile: (path, data, options) => disk.replaceFile(path, data, options),
    syncDir: (path) => disk.syncDir(path),
    syncDirAsync: async (path) => delayed(path, disk.beginDirSync(path)),
    space: (path) => disk.space(path),
    trafficOf: (path) => disk.trafficOf(path),
    lock: (path) => disk.lock(path, host),
  }
}

function slowFile(file: DiskFile, delayed: Delayed, written: NodeSystemOptions['written']): DiskFile {
  // A write-back makes nothing durable.
  file.underlying.writeBack ??= () => delayed(file.path, () => {})
  return {
    path: file.path,
    underlying: file.underlying,
    size: () => file.size(),
    write: (position, buffers) => {
      file.write(position, buffers)
      written(file.path, buffers)
    },
    read: (position, into) => file.read(position, into),
    readAsync: (position, into) => delayed(file.path, () => file.read(position, into)),
    truncate: (size) => file.truncate(size),
    sync: () => file.sync(),
    syncAsync: async () => delayed(file.path, (file.underlying as MemoryFile).beginSync()),
    close: () => file.close(),
  }
}
