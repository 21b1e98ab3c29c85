// This file contains all uses of `net.Socket._handle`, which is private to Node (ADR 6). Call `provesHandleAccess`
// before any other function of this file.
import { once } from 'node:events'
import { fstatSync, writeSync } from 'node:fs'
import net from 'node:net'

interface HandleHolder {
  _handle?: { fd?: number; useUserBuffer?: unknown } | null
}

/**
 * The timeout of the self-test `provesHandleAccess`, in ticks of an interval timer. Unlike a plain timeout, this
 * tolerates a blocked event loop, because a long block counts as only one tick.
 */
const PROOF_TICKS = 20
const TICK_MS = 50

/**
 * Replaces an accepted socket with a paused socket that has the option `onread`, which net.Server does not offer. The
 * handle moves to the new socket, as it does when child_process passes on a socket.
 */
export function withOnread(accepted: net.Socket, onread: net.OnReadOpts): net.Socket {
  const holder = accepted as HandleHolder
  const options = { handle: holder._handle, pauseOnCreate: true, readable: true, writable: true, onread }
  const socket = new net.Socket(options as unknown as net.SocketConstructorOpts)
  if ((socket as HandleHolder)._handle !== holder._handle) throw new Error('net.Socket ignores the option handle')
  // Detach the handle from `accepted`, so that destroying `accepted` does not close the connection. Destroying
  // `accepted` is still needed to update the server's connection count.
  holder._handle = null
  accepted.destroy()
  return socket
}

/**
 * Returns the descriptor of a plain TCP socket. Never pass a TLS socket: bytes written to its descriptor would not be
 * encrypted.
 */
export function descriptorOf(socket: net.Socket): number | undefined {
  const fd = (socket as HandleHolder)._handle?.fd ?? -1
  return fd < 0 ? undefined : fd
}

/**
 * Tries `withOnread` and `descriptorOf` on a loopback connection, and returns whether both work in this runtime. If
 * they do not, the process never uses sendfile.
 */
export async function provesHandleAccess(): Promise<boolean> {
  const server = net.createServer({ pauseOnConnect: true })
  const sockets: net.Socket[] = []
  let timer: NodeJS.Timeout | undefined
  try {
    await once(server.listen({ host: '127.0.0.1', port: 0, exclusive: true }), 'listening')
    return await new Promise<boolean>((resolve, reject) => {
      const watched = (socket: net.Socket) => {
        sockets.push(socket.on('error', reject))
        return socket
      }
      let ticks = 0
      timer = setInterval(() => ++ticks === PROOF_TICKS && resolve(false), TICK_MS)
      server.on('error', reject)
      server.on('connection', (accepted) => echoes(watched(accepted), watched).then(resolve, reject))
      const echo = watched(net.connect((server.address() as net.AddressInfo).port, '127.0.0.1'))
      echo.on('data', (chunk) => echo.write(chunk))
    })
  } catch {
    return false
  } finally {
    clearInterval(timer)
    server.close()
    for (const socket of sockets) socket.destroy()
  }
}

/**
 * Tests direct socket access: writes a byte to the socket's file descriptor, and returns whether the peer's echo
 * arrives through the `onread` option of net.Socket.
 */
function echoes(accepted: net.Socket, watched: (socket: net.Socket) => net.Socket): Promise<boolean> {
  return new Promise((resolve) => {
    if (typeof (accepted as HandleHolder)._handle?.useUserBuffer !== 'function') return resolve(false)
    const [sent, received] = [Buffer.of(1), Buffer.of(0)]
    const callback = () => {
      resolve(received.equals(sent))
      return false
    }
    const socket = watched(withOnread(accepted, { buffer: () => received, callback }))
    const fd = descriptorOf(socket)
    if (fd === undefined || !fstatSync(fd).isSocket()) return resolve(false)
    writeSync(fd, sent)
    socket.on('data', () => resolve(false)).resume()
  })
}
