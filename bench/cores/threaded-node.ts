/**
 * Runs a node whose socket work or log writes are in other threads, only to measure what that would gain:
 *
 *   node threaded-node.js sockets|disk SERVER_PROPERTIES
 *
 * Both leave out what a product would need and pay for: sockets have no back pressure, and records are acknowledged
 * before they are written.
 */
import { once } from 'node:events'
import fs from 'node:fs'
import { Worker } from 'node:worker_threads'
import type { Disk } from '../../src/base/disk.ts'
import type { Network, SocketHandlers } from '../../src/base/network.ts'
import { hold, release } from '../../src/base/slabs.ts'
import { createSystem } from '../../src/base/system/create-system.ts'
import { createLogger } from '../../src/base/system/logger.ts'
import { readPropertiesFile } from '../../src/node/config/config.ts'
import { setUp } from '../../src/node/config/options.ts'
import { Node } from '../../src/node/node.ts'
import { banner } from '../../src/process/banner.ts'
import { nodeAddresses } from '../../src/process/ready-line.ts'
import type { SocketEvent } from './socket-thread.ts'

/** Above this number of writes in the thread pool, the event loop writes itself. */
const MAX_WRITES = 64

const listenInThread: Network['listen'] = async (address, onSocket) => {
  const thread = new Worker(new URL('./socket-thread.js', import.meta.url), { workerData: address })
  const [bound] = await once(thread, 'message')
  const handlers = new Map<number, SocketHandlers>()
  thread.on('message', (event: SocketEvent) => {
    const { id } = event
    if (event.kind === 'data') return handlers.get(id)!.onData(Buffer.from(event.bytes.buffer))
    if (event.kind === 'close') return handlers.get(id)!.onClose()
    const end = () => thread.postMessage({ id })
    onSocket({
      remote: event.remote,
      local: event.local,
      queuedBytes: 0,
      handle: (given) => void handlers.set(id, given),
      write: (chunks, onTaken) => {
        thread.postMessage({ id, bytes: new Uint8Array(Buffer.concat(chunks)) })
        onTaken?.()
        return true
      },
      pause: () => {},
      resume: () => {},
      end,
      destroy: end,
    })
  })
  return { bound, close: async () => void (await thread.terminate()) }
}

function writeInThreadPool(disk: Disk): void {
  const open = disk.open.bind(disk)
  let writes = 0
  disk.open = (path, options) => {
    const file = open(path, options)
    if (!path.endsWith('.log') || path.includes('__cluster_metadata')) return file
    const fd = fs.openSync(path, 'r+')
    const write = file.write.bind(file)
    file.write = (position, buffers) => {
      if (writes >= MAX_WRITES) return write(position, buffers)
      writes++
      buffers.forEach(hold)
      fs.writev(fd, buffers, position, (error) => {
        if (error) throw error
        writes--
        buffers.forEach(release)
      })
    }
    return file
  }
}

const [threaded, properties] = process.argv.slice(2)
const system = createSystem()
if (threaded === 'sockets') system.network.listen = listenInThread
else writeInThreadPool(system.disk)
const setup = setUp({ file: readPropertiesFile(properties!) })
const node = new Node(system, setup, createLogger(), (error) => {
  throw error
})
await node.start()
process.stdout.write(banner(node, nodeAddresses(node, setup.config.values), setup))
