import { randomBytes } from 'node:crypto'
import { once } from 'node:events'
import net from 'node:net'
import { buffer } from 'node:stream/consumers'
import * as fc from 'fast-check'
import t from 'tap'
import { descriptorOf } from '../../../src/base/system/socket-handle.ts'
import { SocketWriter } from '../../../src/base/system/socket-writer.ts'
import { MIN_STEP_BYTES } from '../../../src/base/system/steps.ts'

const CONTENT = randomBytes(1 << 20)

/**
 * Returns a writer that writes at most `stepBytes` at a time, and a promise of all the bytes that its peer receives.
 */
async function connected(stepBytes = MIN_STEP_BYTES) {
  const server = net.createServer().listen(0, '127.0.0.1')
  await once(server, 'listening')
  const received = buffer(net.connect((server.address() as net.AddressInfo).port, '127.0.0.1'))
  const [socket] = (await once(server, 'connection')) as [net.Socket]
  server.close()
  return { socket, writer: new SocketWriter(socket, () => stepBytes, descriptorOf(socket)), received }
}

t.test(
  'a large socket write is sent in several chunks, counts as queued until all of them are sent, and ends with a drain event',
  async (t) => {
    const { writer, received } = await connected()
    t.equal(writer.write([CONTENT]), false)
    t.equal(writer.queuedBytes, CONTENT.length - MIN_STEP_BYTES)
    await new Promise<void>((resolve) => {
      writer.onDrain = resolve
    })
    t.equal(writer.queuedBytes, 0)
    writer.end()
    t.ok((await received).equals(CONTENT))
  },
)

t.test('writes of any size arrive in order, and a buffer may be changed once its write callback has run', async (t) => {
  const size = fc.oneof(fc.constantFrom(0, 1, MIN_STEP_BYTES, 3 * MIN_STEP_BYTES), fc.nat(400_000))
  const writes = fc.array(fc.array(size, { minLength: 1, maxLength: 4 }), { minLength: 1, maxLength: 5 })
  const property = fc.property(writes, fc.boolean(), async (sizes, endsEarly) => {
    const { writer, received } = await connected()
    const chunks = sizes.map((ofWrite) => ofWrite.map((bytes) => Buffer.from(CONTENT.subarray(bytes, 2 * bytes))))
    const expected = Buffer.concat(chunks.flat())
    const taken = chunks.map(
      (ofWrite) => new Promise((resolve) => writer.write(ofWrite, () => resolve(ofWrite.map((one) => one.fill(0))))),
    )
    if (!endsEarly) await Promise.all(taken)
    writer.end()
    await Promise.all(taken)
    return (await received).equals(expected)
  })
  await t.resolves(fc.assert(property, { numRuns: 60 }))
})

t.test(
  'bytes that the operating system does not accept at once are queued, and later writes are sent after them',
  async (t) => {
    // Also test a write with too many buffers for one writev call. This case is skipped on Windows: SocketWriter does
    // not call writev there, and the Windows tests run under Wine, which rejects such a write.
    const many = process.platform === 'win32' ? [] : [Array(3000).fill(CONTENT.subarray(0, 333))]
    for (const chunks of [[CONTENT], [CONTENT.subarray(1), CONTENT], ...many]) {
      const { writer, received } = await connected(Number.POSITIVE_INFINITY)
      const written: Buffer[] = []
      while (writer.queuedBytes < 3 * CONTENT.length) {
        writer.write(chunks)
        written.push(...chunks)
      }
      writer.end()
      t.ok((await received).equals(Buffer.concat(written)))
    }
  },
)

t.test('a large write is never reported as sent if its socket is destroyed partway through', async (t) => {
  const { socket, writer, received } = await connected()
  writer.write([CONTENT], () => t.fail('taken'))
  socket.destroy()
  t.ok((await received).length <= MIN_STEP_BYTES)
})
