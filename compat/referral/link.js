import { once } from 'node:events'
import net from 'node:net'

/** A proxy between nodes that can stop passing requests on, without closing anything. */
export class Link {
  /** The port on this machine to which it leads. */
  target
  #server = net.createServer((socket) => this.#pass(socket))
  #sockets = new Set()
  #drops = () => false

  async open() {
    await once(this.#server.listen(0, '127.0.0.1'), 'listening')
    return this
  }

  get address() {
    return `127.0.0.1:${this.#server.address().port}`
  }

  /** Drops the requests for whose client id and API `drops` returns true. */
  cut(drops = () => true) {
    this.#drops = (frame) => drops(frame.toString('utf8', 14, 14 + frame.readInt16BE(12)), frame.readInt16BE(4))
  }

  close() {
    for (const socket of this.#sockets) socket.destroy()
    this.#server.close()
  }

  #pass(from) {
    const to = net.connect(this.target, '127.0.0.1')
    let rest = Buffer.alloc(0)
    from.on('data', (bytes) => {
      rest = Buffer.concat([rest, bytes])
      while (rest.length >= 4 && rest.length >= 4 + rest.readInt32BE(0)) {
        const frame = rest.subarray(0, 4 + rest.readInt32BE(0))
        rest = rest.subarray(frame.length)
        if (!this.#drops(frame)) to.write(frame)
      }
    })
    to.pipe(from)
    for (const socket of [from, to]) {
      this.#sockets.add(socket.setNoDelay())
      socket.on('error', () => {})
      socket.on('close', () => {
        this.#sockets.delete(socket)
        from.destroy()
        to.destroy()
      })
    }
  }
}
