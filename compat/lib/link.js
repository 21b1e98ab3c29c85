import { once } from 'node:events'
import net from 'node:net'

/** A proxy that can stop passing requests on, without closing anything. */
export class Link {
  /** The port on this machine to which it leads. */
  target
  #server = net.createServer((socket) => this.#pass(socket))
  #sockets = new Set()
  #damaged = new Set()
  #drops = () => false
  #isOpaque

  /** An opaque link passes any bytes, such as those of TLS, and cannot be cut. */
  constructor({ target, isOpaque = false } = {}) {
    this.target = target
    this.#isOpaque = isOpaque
  }

  async open(port = 0) {
    await once(this.#server.listen(port, '127.0.0.1'), 'listening')
    return this
  }

  get address() {
    return `127.0.0.1:${this.#server.address().port}`
  }

  /** Drops the requests for whose client id and API `drops` returns true. */
  cut(drops = () => true) {
    this.#drops = (frame) => drops(frame.toString('utf8', 14, 14 + frame.readInt16BE(12)), frame.readInt16BE(4))
  }

  /** Also ends the connections that have lost a request. */
  heal() {
    this.#drops = () => false
    for (const socket of this.#damaged) socket.destroy()
    this.#damaged.clear()
  }

  close() {
    for (const socket of this.#sockets) socket.destroy()
    this.#server.close()
  }

  #pass(from) {
    const to = net.connect(this.target, '127.0.0.1')
    let rest = Buffer.alloc(0)
    const passFrames = (bytes) => {
      rest = Buffer.concat([rest, bytes])
      while (rest.length >= 4 && rest.length >= 4 + rest.readInt32BE(0)) {
        const frame = rest.subarray(0, 4 + rest.readInt32BE(0))
        rest = rest.subarray(frame.length)
        if (this.#drops(frame)) this.#damaged.add(from)
        else to.write(frame)
      }
    }
    if (this.#isOpaque) from.pipe(to)
    else from.on('data', passFrames)
    to.pipe(from)
    for (const socket of [from, to]) {
      this.#sockets.add(socket.setNoDelay())
      socket.on('error', () => {})
      socket.on('close', () => {
        this.#sockets.delete(socket)
        from.destroySoon()
        to.destroySoon()
      })
    }
  }
}
