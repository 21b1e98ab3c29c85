import { once } from 'node:events'
import net from 'node:net'
import { Writable } from 'node:stream'
import { setTimeout as sleep } from 'node:timers/promises'

const SLICE_BYTES = 4096

/** Forwards a port of 127.0.0.1 to another. */
export class TcpProxy {
  /** If it is 0, `start` chooses one. */
  port: number
  target: number
  /** The speed in each direction, for connections that begin while it is finite. */
  bytesPerSecond = Number.POSITIVE_INFINITY
  readonly #sockets = new Set<net.Socket>()
  readonly #server = net.createServer({ noDelay: true }, (near) => {
    const far = net.connect({ host: '127.0.0.1', port: this.target, noDelay: true })
    this.#forward(near, far)
    this.#forward(far, near)
  })

  constructor(port: number, target: number) {
    this.port = port
    this.target = target
  }

  #forward(from: net.Socket, to: net.Socket): void {
    this.#sockets.add(from)
    from.on('error', () => to.destroy()).on('close', () => this.#sockets.delete(from))
    from.pipe(this.bytesPerSecond === Number.POSITIVE_INFINITY ? to : this.#paced(to))
  }

  #paced(to: net.Socket): Writable {
    const pass = async (bytes: Buffer) => {
      for (let at = 0; at < bytes.length && !to.destroyed; at += SLICE_BYTES) {
        const slice = bytes.subarray(at, at + SLICE_BYTES)
        const delayMs = (1000 * slice.length) / this.bytesPerSecond
        if (delayMs >= 1) await sleep(delayMs)
        to.write(slice)
      }
    }
    return new Writable({
      write: (bytes, _, done) => void pass(bytes).then(() => done()),
      final: (done) => done(void to.end()),
    })
  }

  async start(): Promise<this> {
    await once(this.#server.listen(this.port, '127.0.0.1'), 'listening')
    this.port = (this.#server.address() as net.AddressInfo).port
    return this
  }

  /** Closes the port and all connections, as the end of a proxy's process does. */
  stop(): void {
    this.#server.close()
    for (const socket of this.#sockets) socket.destroy()
  }
}
