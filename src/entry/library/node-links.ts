import { type Network, NetworkError, type Socket } from '../../base/network.ts'
import type { Timers } from '../../base/time.ts'

/**
 * Manages the connections between the nodes of an in-process cluster, so that tests can cut them. The connections of
 * clients are not affected.
 */
export class NodeLinks {
  readonly #network: Network
  readonly #timers: Timers
  readonly #nodeOfPort = new Map<number, number>()
  readonly #isolated = new Set<number>()
  /** Called after each `heal`, for the attempts to connect that wait. */
  readonly #attempts = new Set<() => void>()
  readonly #sockets = new Set<{ readonly ends: readonly [from: number, to: number]; readonly socket: Socket }>()

  constructor(network: Network, timers: Timers) {
    this.#network = network
    this.#timers = timers
  }

  /** Remembers which node listens on a port. */
  register(port: number, nodeId: number): void {
    this.#nodeOfPort.set(port, nodeId)
  }

  /** Returns the Network through which one node connects to the other nodes. */
  of(nodeId: number): Network {
    return {
      listen: (address, onSocket, options) => this.#network.listen(address, onSocket, options),
      connect: async (address, options) => {
        const to = this.#nodeOfPort.get(address.port)
        if (to === undefined || to === nodeId) return this.#network.connect(address, options)
        if (this.#isCut(nodeId, to)) await this.#healed(nodeId, to, options.timeoutMs)
        const socket = await this.#network.connect(address, options)
        return this.#tracked(nodeId, to, socket)
      },
    }
  }

  /** Closes the connections between a node and all other nodes. New connections time out until `heal` is called. */
  isolate(nodeId: number): void {
    this.#isolated.add(nodeId)
    for (const { ends, socket } of [...this.#sockets]) if (ends.includes(nodeId)) socket.destroy()
  }

  heal(nodeId: number): void {
    this.#isolated.delete(nodeId)
    for (const retry of this.#attempts) retry()
  }

  isIsolated(nodeId: number): boolean {
    return this.#isolated.has(nodeId)
  }

  #isCut(from: number, to: number): boolean {
    return this.#isolated.has(from) || this.#isolated.has(to)
  }

  /** Rejects after the timeout, as an attempt to connect to an unreachable host does, unless the link is healed. */
  #healed(from: number, to: number, timeoutMs: number): Promise<void> {
    return new Promise((resolve, reject) => {
      const timer = this.#timers.after(timeoutMs, () => {
        this.#attempts.delete(retry)
        reject(new NetworkError('ETIMEDOUT', `no connection within ${Math.round(timeoutMs)} ms: the node is isolated`))
      })
      const retry = (): void => {
        if (this.#isCut(from, to)) return
        this.#attempts.delete(retry)
        timer.cancel()
        resolve()
      }
      this.#attempts.add(retry)
    })
  }

  #tracked(from: number, to: number, socket: Socket): Socket {
    const entry = { ends: [from, to] as const, socket }
    this.#sockets.add(entry)
    if (this.#isCut(from, to)) socket.destroy()
    return {
      remote: socket.remote,
      local: socket.local,
      get queuedBytes() {
        return socket.queuedBytes
      },
      handle: (handlers) =>
        socket.handle({
          ...handlers,
          onData: (chunk) => handlers.onData(chunk),
          onDrain: () => handlers.onDrain(),
          onClose: (error) => {
            this.#sockets.delete(entry)
            handlers.onClose(error)
          },
        }),
      write: (chunks, onTaken) => socket.write(chunks, onTaken),
      pause: () => socket.pause(),
      resume: () => socket.resume(),
      end: () => socket.end(),
      destroy: () => socket.destroy(),
    }
  }
}
