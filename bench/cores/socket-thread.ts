import { parentPort, workerData } from 'node:worker_threads'
import type { HostPort, Socket } from '../../src/base/network.ts'
import { systemNetwork } from '../../src/base/system/network.ts'

/** The thread of threaded-node.ts that owns one listener and its sockets. Buffers change threads without a copy. */
export type SocketEvent =
  | { kind: 'open'; id: number; remote: HostPort; local: HostPort }
  | { kind: 'data'; id: number; bytes: Uint8Array }
  | { kind: 'close'; id: number }

const port = parentPort!
const sockets: Socket[] = []
const post = (event: SocketEvent, transfer: ArrayBuffer[] = []) => port.postMessage(event, transfer)

const { bound } = await systemNetwork.listen(workerData as HostPort, (socket) => {
  const id = sockets.push(socket) - 1
  post({ kind: 'open', id, remote: socket.remote, local: socket.local })
  socket.handle({
    onData: (chunk) => {
      const bytes = new Uint8Array(chunk)
      post({ kind: 'data', id, bytes }, [bytes.buffer])
    },
    onDrain: () => {},
    onClose: () => post({ kind: 'close', id }),
  })
})
port.postMessage(bound)
port.on('message', ({ id, bytes }: { id: number; bytes?: Uint8Array }) => {
  if (bytes === undefined) sockets[id]!.end()
  else sockets[id]!.write([bytes])
})
