import { randomBytes } from 'node:crypto'
import { once } from 'node:events'
import { writeFileSync } from 'node:fs'
import net from 'node:net'
import { join } from 'node:path'
import { buffer } from 'node:stream/consumers'
import fc from 'fast-check'
import t from 'tap'
import type { FileRange } from '../../../src/base/chunks.ts'
import { createSystemDisk } from '../../../src/base/system/disk.ts'
import { descriptorOf } from '../../../src/base/system/socket-handle.ts'
import { SocketWriter } from '../../../src/base/system/socket-writer.ts'
import { MIN_STEP_BYTES } from '../../../src/base/system/steps.ts'

const CONTENT = randomBytes(1 << 20)
const path = join(t.testdir(), 'content')
writeFileSync(path, CONTENT)
const file = createSystemDisk().open(path)
t.teardown(() => file.close())

function rangeOf(position: number, length: number, more: Partial<FileRange> = {}): FileRange {
  return { isExternal: true, file, position, length, onUnreadable() {}, release() {}, ...more }
}

/** Returns a writer, and the socket of its peer, which does not read yet. */
async function connected() {
  const server = net.createServer().listen(0, '127.0.0.1')
  await once(server, 'listening')
  const peer = net.connect((server.address() as net.AddressInfo).port, '127.0.0.1')
  const [socket] = (await once(server, 'connection')) as [net.Socket]
  server.close()
  socket.on('error', () => {})
  return { socket, peer, writer: new SocketWriter(socket, () => MIN_STEP_BYTES, descriptorOf(socket)) }
}

t.test('file ranges and buffers arrive in the order of their writes, also if the socket is ended early', async (t) => {
  const piece = fc.record({ isRange: fc.boolean(), position: fc.nat(500_000), length: fc.nat(200_000) })
  const writes = fc.array(fc.array(piece, { minLength: 1, maxLength: 4 }), { minLength: 1, maxLength: 4 })
  const inMemory = ({ position, length }: { position: number; length: number }) =>
    CONTENT.subarray(position, position + length)
  const property = fc.asyncProperty(writes, fc.boolean(), async (pieces, endsEarly) => {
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
  await t.resolves(fc.assert(property, { seed: 1, numRuns: 40 }))
})

t.test('a range that ends beyond its file is reported as unreadable, and the connection is closed', async (t) => {
  const { writer, peer } = await connected()
  let reports = 0
  const range = rangeOf(CONTENT.length - 100, 200, { onUnreadable: () => reports++ })
  writer.write([range, Buffer.from('next response')], () => t.fail('the write has not finished'))
  const received = await buffer(peer)
  t.same(received, CONTENT.subarray(-100).subarray(0, received.length))
  t.equal(reports, 1)
})
