import { once } from 'node:events'
import net from 'node:net'

/** Forwards a port of 127.0.0.1 to another. */
export class TcpProxy {
  /** If it is 0, `start` chooses one. */
  port: number
  target: number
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
    from.pipe(to)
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
