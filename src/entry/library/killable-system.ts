import type { Chunk } from '../../base/chunks.ts'
import { type Disk, DiskError, type DiskFile } from '../../base/disk.ts'
import type { Handshake, HostPort, Listening, Network, Socket, SocketHandlers } from '../../base/network.ts'
import type { ObjectStore } from '../../base/object-store.ts'
import type { System, WorkerThread } from '../../base/ports.ts'
import type { Timer, Timers } from '../../base/time.ts'

/**
 * Wraps the timers, network and disk of one node, so that the node can be killed at once, as with `kill -9`. After the
 * kill, no timer or socket callback runs and no disk operation completes. The node's listeners and files are closed,
 * its connections are reset, and its locks are released. Data that was already written is kept, and other nodes can
 * keep using the underlying system.
 */
export class KillableSystem implements System {
  readonly clock: System['clock']
  readonly random: System['random']
  readonly firstCorrelationId: System['firstCorrelationId']
  readonly limits: System['limits']
  readonly timers: Timers
  readonly socketCharge: System['socketCharge']
  readonly disk: Disk
  readonly network: Network
  readonly openObjectStore: System['openObjectStore']
  readonly openThread: System['openThread']
  /** The functions that `kill` calls to cancel timers, to close sockets, listeners and files, and to release locks. */
  readonly #cleanups = new Set<() => void>()
  #alive = true

  constructor(system: System) {
    this.clock = system.clock
    this.random = system.random
    this.firstCorrelationId = system.firstCorrelationId
    this.limits = system.limits
    this.socketCharge = system.socketCharge
    this.timers = this.#killableTimers(system.timers)
    this.disk = this.#killableDisk(system.disk)
    this.network = this.#killableNetwork(system.network)
    const open = system.openObjectStore?.bind(system)
    this.openObjectStore = open && (async (location) => this.#killableStore(await this.#whileAlive(open(location))))
    const { openThread } = system
    this.openThread = openThread && ((program) => this.#killableThread(openThread(program)))
  }

  get alive(): boolean {
    return this.#alive
  }

  kill(): void {
    this.#alive = false
    for (const undo of [...this.#cleanups]) undo()
    this.#cleanups.clear()
  }

  /**
   * Forwards the result of a promise while this node is alive. After a kill the returned promise never settles, and a
   * result that arrives late is passed to `undo`.
   */
  #whileAlive<T>(result: Promise<T>, undo: (late: T) => void = () => {}): Promise<T> {
    return new Promise((resolve, reject) => {
      result.then(
        (value) => (this.#alive ? resolve(value) : undo(value)),
        (error) => {
          if (this.#alive) reject(error)
        },
      )
    })
  }

  #killableTimers(timers: Timers): Timers {
    const whileAlive = (task: () => void) => () => {
      if (this.#alive) task()
    }
    return {
      after: (delayMs, task): Timer => {
        if (!this.#alive) return NEVER
        // `kill` cancels this timer. Otherwise the timer's callback would keep the killed node and its buffers in
        // memory until the timer fires.
        const timer = timers.after(delayMs, () => this.#cleanups.delete(cancel) && task())
        const cancel = () => {
          this.#cleanups.delete(cancel)
          timer.cancel()
        }
        this.#cleanups.add(cancel)
        return { cancel }
      },
      soon: (task) => {
        if (this.#alive) timers.soon(whileAlive(task))
      },
    }
  }

  #killableNetwork(network: Network): Network {
    return {
      listen: async (address, onSocket, options) => {
        const adopt = (socket: Socket) => (this.#alive ? onSocket(this.#killableSocket(socket)) : socket.destroy())
        const listening = await this.#whileAlive(network.listen(address, adopt, options), (late) => late.close())
        return this.#killableListening(listening)
      },
      connect: async (address, options) => {
        const socket = await this.#whileAlive(network.connect(address, options), (late) => late.destroy())
        return this.#killableSocket(socket)
      },
    }
  }

  #killableListening(listening: Listening): Listening {
    const close = () => {
      this.#cleanups.delete(close)
      return listening.close()
    }
    this.#cleanups.add(close)
    return { bound: listening.bound, release: () => listening.release(), close }
  }

  #killableSocket(socket: Socket): Socket {
    const destroy = () => socket.destroy()
    this.#cleanups.add(destroy)
    return new KillableSocket(
      socket,
      () => this.#alive,
      () => this.#cleanups.delete(destroy),
    )
  }

  #killableStore(store: ObjectStore): ObjectStore {
    const close = () => {
      this.#cleanups.delete(close)
      store.close()
    }
    this.#cleanups.add(close)
    return {
      name: store.name,
      put: (key, content) => this.#whileAlive(store.put(key, content)),
      get: (key, maxBytes) => this.#whileAlive(store.get(key, maxBytes)),
      read: (key, position, into) => this.#whileAlive(store.read(key, position, into)),
      list: (folder) => {
        const objects = store.list(folder)[Symbol.asyncIterator]()
        return { [Symbol.asyncIterator]: () => ({ next: () => this.#whileAlive(objects.next()) }) }
      },
      delete: (key) => this.#whileAlive(store.delete(key)),
      close,
    }
  }

  #killableThread<Request, Response>(thread: WorkerThread<Request, Response>): WorkerThread<Request, Response> {
    const end = () => {
      this.#cleanups.delete(end)
      return thread.end()
    }
    this.#cleanups.add(end)
    return { call: (request) => this.#whileAlive(thread.call(request)), end }
  }

  #killableDisk(disk: Disk): Disk {
    const check = (path: string) => {
      if (!this.#alive) throw new DiskError('EKILLED', `the process that used ${path} is dead`)
    }
    const own = (undo: () => void): (() => void) => {
      const once = () => {
        if (this.#cleanups.delete(once)) undo()
      }
      this.#cleanups.add(once)
      return once
    }
    const checked =
      <Rest extends unknown[], Result>(operation: (path: string, ...rest: Rest) => Result) =>
      (path: string, ...rest: Rest): Result => {
        check(path)
        return operation(path, ...rest)
      }
    return {
      maxOpenFiles: disk.maxOpenFiles,
      open: checked((path, options) => this.#killableFile(disk.open(path, options), check, own)),
      exists: checked((path) => disk.exists(path)),
      stat: checked((path) => disk.stat(path)),
      makeDir: checked((path) => disk.makeDir(path)),
      list: checked((path) => disk.list(path)),
      listAsync: checked((path) => this.#whileAlive(disk.listAsync(path))),
      rename: checked((from, to: string) => disk.rename(from, to)),
      remove: checked((path) => disk.remove(path)),
      setModified: checked((path, modifiedMs: number) => disk.setModified(path, modifiedMs)),
      removeTree: checked((path, maxFiles?: number) => disk.removeTree(path, maxFiles)),
      readFile: checked((path) => disk.readFile(path)),
      replaceFile: checked((path, data: Buffer | string, options?: { sync?: boolean }) =>
        disk.replaceFile(path, data, options),
      ),
      syncDir: checked((path) => disk.syncDir(path)),
      space: checked((path) => disk.space(path)),
      trafficOf: (path) => disk.trafficOf(path),
      syncDirAsync: checked((path) => this.#whileAlive(disk.syncDirAsync(path))),
      lock: checked((path) => {
        const lock = disk.lock(path)
        return { ...lock, release: own(lock.release) }
      }),
    }
  }

  #killableFile(file: DiskFile, check: (path: string) => void, own: (undo: () => void) => () => void): DiskFile {
    const { path } = file
    const checked =
      <Args extends unknown[], Result>(operation: (...args: Args) => Result) =>
      (...args: Args): Result => {
        check(path)
        return operation(...args)
      }
    return {
      path,
      underlying: file.underlying,
      size: checked(() => file.size()),
      write: checked((position: number, buffers: readonly Uint8Array[]) => file.write(position, buffers)),
      read: checked((position: number, into: Uint8Array) => file.read(position, into)),
      readAsync: checked((position: number, into: Uint8Array) => this.#whileAlive(file.readAsync(position, into))),
      truncate: checked((size: number) => file.truncate(size)),
      sync: checked(() => file.sync()),
      syncAsync: checked(() => this.#whileAlive(file.syncAsync())),
      close: own(() => file.close()),
    }
  }
}

const NEVER: Timer = { cancel: () => {} }

/** A socket that stops calling its handlers once its node has been killed. */
class KillableSocket implements Socket {
  readonly remote: HostPort
  readonly local: HostPort
  readonly hostForPeer: string | undefined
  readonly usesReserve: boolean | undefined
  readonly #socket: Socket
  readonly #isAlive: () => boolean
  readonly #forget: () => void

  constructor(socket: Socket, isAlive: () => boolean, forget: () => void) {
    this.remote = socket.remote
    this.local = socket.local
    this.hostForPeer = socket.hostForPeer
    this.usesReserve = socket.usesReserve
    this.#socket = socket
    this.#isAlive = isAlive
    this.#forget = forget
  }

  handle({ onData, onDrain, onClose, space }: SocketHandlers): void {
    this.#socket.handle({
      onData: (chunk) => this.#isAlive() && onData(chunk),
      ...(space ? { space: () => (this.#isAlive() ? space() : undefined) } : {}),
      onDrain: () => this.#isAlive() && onDrain(),
      onClose: (error) => {
        this.#forget()
        if (this.#isAlive()) onClose(error)
      },
    })
  }

  onHandshake(done: (outcome: Handshake) => void): void {
    this.#socket.onHandshake?.((outcome) => this.#isAlive() && done(outcome))
  }

  write(chunks: readonly Chunk[], onTaken?: () => void): boolean {
    return this.#isAlive() ? this.#socket.write(chunks, onTaken) : true
  }

  acceptsRange(bytes: number): boolean {
    return this.#socket.acceptsRange?.(bytes) ?? false
  }

  get restOfWrite(): number | undefined {
    return this.#socket.restOfWrite
  }

  get queuedBytes(): number {
    return this.#socket.queuedBytes
  }

  pause(): void {
    this.#socket.pause()
  }

  resume(): void {
    this.#socket.resume()
  }

  end(): void {
    if (this.#isAlive()) this.#socket.end()
  }

  destroy(how?: 'reset'): void {
    this.#socket.destroy(how)
  }
}
