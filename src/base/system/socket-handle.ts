// This file contains all code that uses `net.Socket._handle`, which is private to Node (ADR 6). Call
// `provesHandleAccess` first, to check that this code works in the current runtime.
import { once } from 'node:events'
import { fstatSync, writeSync } from 'node:fs'
import net from 'node:net'

interface HandleHolder {
  _handle?: {
    fd?: number
    useUserBuffer?: unknown
    writeQueueSize?: number
    _parent?: { writeQueueSize?: number }
  } | null
}

/**
 * The timeout of the self-test for Node's private socket handles. The timeout is counted in timer ticks instead of
 * milliseconds, so that a blocked event loop cannot make the test fail: even a long stall counts as only one tick.
 */
const PROOF_TICKS = 20
const TICK_MS = 50

/**
 * Replaces an accepted socket with one that uses Node's `onread` option, which net.Server cannot set. The connection's
 * native handle is moved to the new socket, a technique that child_process also uses. The new socket starts paused.
 */
export function withOnread(accepted: net.Socket, onread: net.OnReadOpts): net.Socket {
  const holder = accepted as HandleHolder
  const options = { handle: holder._handle, pauseOnCreate: true, readable: true, writable: true, onread }
  const socket = new net.Socket(options as unknown as net.SocketConstructorOpts)
  if ((socket as HandleHolder)._handle !== holder._handle) throw new Error('net.Socket ignores the option handle')
  // The handle now belongs to the new socket. Remove the handle from the old socket, so that destroying the old socket
  // does not close the connection. The old socket must be destroyed to keep the server's connection count right.
  holder._handle = null
  accepted.destroy()
  return socket
}

/** Returns what the operating system has not taken of the running write, also under TLS; 0 if the runtime hides that. */
export function restOfWrite(socket: net.Socket): number {
  const handle = (socket as HandleHolder)._handle
  return (handle?._parent ?? handle)?.writeQueueSize ?? 0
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
 * Using sendfile requires access to socket internals, such as the file descriptor. This function tests on a loopback
 * connection whether the runtime allows that. If not, sendfile stays off.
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
 * Returns whether low-level socket access works in this runtime. The check writes one byte straight to the file
 * descriptor, and expects the peer's echo in the socket's `onread` callback.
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
