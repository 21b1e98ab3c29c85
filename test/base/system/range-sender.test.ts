import { pbkdf2, randomBytes } from 'node:crypto'
import { once } from 'node:events'
import { fstatSync, writeFileSync, writeSync } from 'node:fs'
import net from 'node:net'
import { join } from 'node:path'
import { buffer } from 'node:stream/consumers'
import * as fc from 'fast-check'
import t from 'tap'
import type { FileRange } from '../../../src/base/chunks.ts'
import type { DiskFile } from '../../../src/base/disk.ts'
import { createSystemDisk, type SystemFile } from '../../../src/base/system/disk.ts'
import { hasSendfile, sendfile } from '../../../src/base/system/sendfile.ts'
import { descriptorOf } from '../../../src/base/system/socket-handle.ts'
import { SocketWriter } from '../../../src/base/system/socket-writer.ts'
import { MIN_STEP_BYTES, noteReceived } from '../../../src/base/system/steps.ts'
import { loopTurn } from '../../../src/base/system/time.ts'
import { temporaryDir } from '../../temporary-dir.ts'

const CONTENT = randomBytes(1 << 20)
const path = join(temporaryDir(), 'content')
writeFileSync(path, CONTENT)
const file = createSystemDisk().open(path)
t.teardown(() => file.close())

function rangeOf(position: number, length: number, more: Partial<FileRange> = {}): FileRange {
  return {
    isExternal: true,
    file,
    position,
    length,
    onUnreadable() {},
    nextOffset: () => undefined,
    release() {},
    ...more,
  }
}

/**
 * Opens a TCP connection. Returns both sockets and a SocketWriter for the server's end. The client's end, `peer`, does
 * not read yet.
 */
async function connected() {
  const server = net.createServer().listen(0, '127.0.0.1')
  await once(server, 'listening')
  const peer = net.connect((server.address() as net.AddressInfo).port, '127.0.0.1')
  const [socket] = (await once(server, 'connection')) as [net.Socket]
  server.close()
  socket.on('error', () => {})
  return { socket, peer, writer: new SocketWriter(socket, () => MIN_STEP_BYTES, descriptorOf(socket)) }
}

t.test(
  'file ranges and buffers arrive in the order in which they were written, even if end() is called before they have been sent',
  async (t) => {
    const piece = fc.record({ isRange: fc.boolean(), position: fc.nat(500_000), length: fc.nat(200_000) })
    const writes = fc.array(fc.array(piece, { minLength: 1, maxLength: 4 }), { minLength: 1, maxLength: 4 })
    const inMemory = ({ position, length }: { position: number; length: number }) =>
      CONTENT.subarray(position, position + length)
    const property = fc.property(writes, fc.boolean(), async (pieces, endsEarly) => {
      const { writer, peer } = await connected()
      const received = buffer(peer)
      const taken = pieces.map((ofWrite) => {
        const chunks = ofWrite.map((piece) => (piece.isRange ? rangeOf(piece.position, piece.length) : inMemory(piece)))
        return new Promise<void>((resolve) => writer.write(chunks, resolve))
      })
      if (!endsEarly) await Promise.all(taken)
      writer.end()
      await Promise.all(taken)
      return (await received).equals(Buffer.concat(pieces.flat().map(inMemory))) && writer.queuedBytes === 0
    })
    await t.resolves(fc.assert(property, { numRuns: 40 }))
  },
)

t.test(
  'a file range that extends past the end of the file is reported as unreadable, and the connection is closed',
  async (t) => {
    const { writer, peer } = await connected()
    let reports = 0
    const range = rangeOf(CONTENT.length - 100, 200, { onUnreadable: () => reports++ })
    writer.write([range, Buffer.from('next response')], () => t.fail('the write has not finished'))
    const received = await buffer(peer)
    t.same(received, CONTENT.subarray(-100).subarray(0, received.length))
    t.equal(reports, 1)
  },
)

t.test(
  'a file range that is larger than the socket buffers arrives whole, and sendfile avoids copying most of it into memory',
  async (t) => {
    const { writer, peer } = await connected()
    let copiedBytes = 0
    const read = (position: number, into: Uint8Array) => {
      copiedBytes += into.length
      return file.read(position, into)
    }
    const counting = { path, underlying: file, read, readAsync: async (at, into) => read(at, into) } as DiskFile
    writer.write(Array(12).fill(rangeOf(0, CONTENT.length, { file: counting })))
    writer.end()
    while (copiedBytes === 0) await loopTurn()
    t.ok((await buffer(peer)).equals(Buffer.concat(Array(12).fill(CONTENT))))
    t.equal(copiedBytes < 3 * CONTENT.length, hasSendfile())
  },
)

t.test(
  'a peer that closes its sending side while it is receiving a file range still receives the whole range',
  async (t) => {
    const { socket, writer, peer } = await connected()
    writer.write(Array(12).fill(rangeOf(0, CONTENT.length)))
    socket.on('end', () => writer.end()).resume()
    peer.end()
    await once(socket, 'end')
    t.equal((await buffer(peer)).length, 12 * CONTENT.length)
  },
)

t.test('a file that is closed during a read on the thread pool keeps its descriptor until the read ends', async (t) => {
  const closing = createSystemDisk().open(path) as SystemFile
  const descriptor = await closing.whileOpen(async (fd) => {
    closing.close()
    t.equal(fstatSync(fd).size, CONTENT.length)
    return fd
  })
  t.throws(() => fstatSync(descriptor), { code: 'EBADF' })
  await t.rejects(closing.readAsync(0, Buffer.alloc(1)), { code: 'EBADF' })
})

t.test(
  'a sendfile call that is queued in the thread pool still delivers its bytes if the socket is destroyed before the call runs',
  async (t) => {
    if (!hasSendfile()) return t.pass('sendfile is not available', { skip: true })
    const { socket, peer } = await connected()
    // These pbkdf2 calls fill the libuv thread pool, so that the sendfile call below has to wait for a thread.
    for (let i = 0; i < 8; i++) pbkdf2('secret', 'salt', 5000, 8, 'sha256', () => {})
    const sent = (file as SystemFile).whileOpen((fd) => sendfile(descriptorOf(socket)!, fd, 0, 1000))
    socket.destroy()
    t.equal(await sent, 1000)
    t.same(await buffer(peer), CONTENT.subarray(0, 1000))
  },
)

t.test('cached records are sent at once, also while other clients are active', async (t) => {
  if (!hasSendfile()) return t.pass('sendfile is not available', { skip: true })
  const fresh = join(t.testdir(), 'fresh')
  writeFileSync(fresh, CONTENT)
  const cached = createSystemDisk().open(fresh)
  const { writer, socket, peer } = await connected()
  const nowMs = performance.now()
  t.capture(performance, 'now', () => nowMs)
  await cached.readAsync(0, Buffer.alloc(1000))
  for (const connection of [-1, -2]) noteReceived(connection, false)
  writer.write([rangeOf(0, 1000, { file: cached })])
  writeSync(descriptorOf(socket)!, 'later')
  writer.end()
  t.same(await buffer(peer), Buffer.concat([CONTENT.subarray(0, 1000), Buffer.from('later')]))
  cached.close()
})
