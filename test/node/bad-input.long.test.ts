import { mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { connect, type Socket } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { pipeline } from 'node:stream/promises'
import { createGzip } from 'node:zlib'
import t, { type Test } from 'tap'
import { API_KEY, type ApiKey } from '../../protocol/api/index.ts'
import { BatchField, writeBatchCrc } from '../../protocol/records/batch.ts'
import { batchOf, rawRequest, requestBytes, SERVED, SOFTWARE, versionsOf, Wire } from '../api/harness.ts'
import { type RunningBroker, startBrokerProcess } from './broker-process.ts'

const MIB = 1024 * 1024

const home = mkdtempSync(join(tmpdir(), 'odradek-bad-'))
const broker = await startBrokerProcess({
  args: ['--data-dir', home, '--topic', 't:1', '-c', 'socket.listen.backlog.size=1000'],
})
/** A connection that is open during all tests. Bad input on other connections must not affect it. */
const bystander = await Wire.open(broker.port)
t.teardown(async () => {
  bystander.close()
  await broker.program.kill()
  rmSync(home, { recursive: true, force: true })
})

async function isHealthy(t: Test, { port, program }: RunningBroker = broker): Promise<void> {
  const { errorCode } = await bystander.send(API_KEY.API_VERSIONS, 3, SOFTWARE)
  t.equal(errorCode, 0, 'the old connection is served')
  const wire = await Wire.open(port)
  const topicData = [{ name: 't', partitionData: [{ index: 0, records: batchOf(['well']) }] }]
  const { responses } = await wire.send(API_KEY.PRODUCE, 9, { acks: 1, timeoutMs: 1000, topicData })
  t.equal(responses[0]?.partitionResponses[0]?.errorCode, 0, 'a new connection is served')
  wire.close()
  t.equal(program.exit, undefined)
}

const size = (bytes: number): Buffer => {
  const buffer = Buffer.alloc(4)
  buffer.writeInt32BE(bytes)
  return buffer
}

t.test('if a client sends an invalid request, the broker closes that connection without a response', async (t) => {
  const garbage = Buffer.from(Array.from({ length: 300 }, (_, index) => (index * 167 + 13) & 0xff))
  /** Returns a Metadata request v1 that declares an array of `length` topics but contains no topics. */
  const arrayOf = (length: number) => rawRequest(API_KEY.METADATA, 1, 1, size(length))
  /** A Produce request v2 whose records claim to be longer than the frame. */
  const produce = requestBytes(API_KEY.PRODUCE, 2, {
    acks: 1,
    timeoutMs: 1,
    topicData: [{ name: 't', partitionData: [{ index: 0, records: Buffer.alloc(10) }] }],
  })
  produce.writeInt32BE(2 ** 30, produce.length - 14)
  const cases: [string, Buffer][] = [
    ['a frame larger than socket.request.max.bytes', size(104857601)],
    ['the largest possible size', size(2 ** 31 - 1)],
    ['a negative size', size(-1)],
    ['an HTTP request', Buffer.from('GET / HTTP/1.1\r\nHost: localhost\r\n\r\n')],
    ['a TLS handshake', Buffer.from('16030100c8010000c40303', 'hex')],
    ['an empty frame', size(0)],
    ['a frame with half a header', Buffer.concat([size(5), Buffer.alloc(5)])],
    ['an API key that does not exist', rawRequest(999, 0, 1)],
    ['a negative API key', rawRequest(-1, 0, 1)],
    ['an API that Apache Kafka 4 removed', rawRequest(4, 0, 1)],
    ['an API of controller listeners', rawRequest(52, 0, 1)],
    ['a version that is too new', rawRequest(API_KEY.METADATA, 99, 1, Buffer.alloc(20))],
    ['a negative version', rawRequest(API_KEY.METADATA, -1, 1, Buffer.alloc(20))],
    ['an array longer than the frame', arrayOf(1000)],
    ['an array of two billion elements', arrayOf(2 ** 31 - 1)],
    ['an array of negative length', arrayOf(-7)],
    ['bytes longer than the frame', produce],
    ['a missing body', rawRequest(API_KEY.FETCH, 4, 1)],
    ['a client id longer than the frame', clientIdOf(30_000)],
    ['a client id of negative length', clientIdOf(-5)],
  ]
  for (const key of [API_KEY.PRODUCE, API_KEY.FETCH, API_KEY.JOIN_GROUP, API_KEY.CREATE_TOPICS] as const) {
    for (const version of [versionsOf(key)[0]!, versionsOf(key).at(-1)!]) {
      cases.push([`garbage for API ${key} v${version}`, rawRequest(key, version, 1, garbage)])
    }
  }
  for (const [name, bytes] of cases) {
    t.test(name, async (t) => {
      const wire = await Wire.open(broker.port)
      wire.write(bytes)
      await wire.closed
      await t.rejects(wire.frame(), 'no response')
    })
  }
  t.test(
    'after all the invalid requests, the broker still serves another open connection and a new connection',
    isHealthy,
  )
})

t.test(
  'if a valid request is followed by a frame with a negative size, the broker answers the request before it closes the connection',
  async (t) => {
    const wire = await Wire.open(broker.port)
    const answer = wire.send(API_KEY.API_VERSIONS, 3, SOFTWARE)
    wire.write(size(-1))
    t.equal((await answer).errorCode, 0)
    await wire.closed
  },
)

t.test('the broker closes the connection if the client ends its stream in the middle of a frame', async (t) => {
  for (const part of [1, 3, 4, 10, 20]) {
    const wire = await Wire.open(broker.port)
    wire.write(requestBytes(API_KEY.METADATA, 9, { topics: null }).subarray(0, part))
    wire.socket.end()
    await wire.closed
  }
  await isHealthy(t)
})

t.test(
  'for every version of every API, a request with a garbage body is either answered or makes the broker close the connection',
  async (t) => {
    let hash = 1
    const nextByte = () => {
      hash = (hash * 48271) % 2147483647
      return hash & 0xff
    }
    for (const key of Object.keys(SERVED).map(Number) as ApiKey[]) {
      for (const version of versionsOf(key)) {
        const wire = await Wire.open(broker.port)
        const body = Buffer.from(Array.from({ length: (version * 37) % 80 }, nextByte))
        wire.write(rawRequest(key, version, 5, body))
        // The client ends its side of the connection, so that the broker does not keep waiting for more bytes.
        wire.socket.end()
        await wire.closed
      }
    }
    await isHealthy(t)
  },
)

t.test('extra bytes after the body of a request are ignored', async (t) => {
  const wire = await Wire.open(broker.port)
  wire.write(rawRequest(API_KEY.API_VERSIONS, 0, 42, Buffer.from('more than there should be')))
  const frame = await wire.frame()
  t.equal(frame.readInt32BE(0), 42)
  t.equal(frame.readInt16BE(4), 0)
  wire.close()
})

const skip = process.platform === 'linux' ? false : 'needs /proc'
const residentBytes = (): number =>
  Number(/^VmRSS:\s+(\d+) kB$/m.exec(readFileSync(`/proc/${broker.program.child.pid}/status`, 'latin1'))![1]) * 1024

/** Opens plain sockets that do not read. */
function openMany(count: number): Promise<Socket[]> {
  const one = () =>
    new Promise<Socket>((resolve, reject) => {
      const socket = connect({ port: broker.port, host: '127.0.0.1' }, () => resolve(socket))
      socket.on('error', reject)
    })
  return inBatches(count, 100, one)
}

/**
 * Calls `start` `count` times, with at most `atOnce` calls running at a time. The limit is needed because the operating
 * system queues only so many connections that have not been accepted yet.
 */
async function inBatches<T>(count: number, atOnce: number, start: () => Promise<T>): Promise<T[]> {
  const all: T[] = []
  while (all.length < count) {
    all.push(...(await Promise.all(Array.from({ length: Math.min(atOnce, count - all.length) }, start))))
  }
  return all
}

t.test('the memory use of the broker stays bounded', { skip }, async (t) => {
  t.test('while 200 connections each announce a request of 100 MB and then send nothing', async (t) => {
    const before = residentBytes()
    const sockets = await openMany(200)
    for (const socket of sockets) socket.write(size(100_000_000))
    await isHealthy(t)
    const grown = residentBytes() - before
    t.ok(grown < 100 * MIB, `grew by ${Math.round(grown / MIB)} MiB`)
    for (const socket of sockets) socket.destroy()
    await isHealthy(t)
  })

  t.test('while 500 connections each send only the start of a request', async (t) => {
    const before = residentBytes()
    const sockets = await openMany(500)
    const half = Buffer.concat([size(1_000_000), Buffer.alloc(10_000)])
    await Promise.all(sockets.map((socket) => new Promise((resolve) => socket.write(half, resolve))))
    await isHealthy(t)
    const grown = residentBytes() - before
    // Allow memory use to grow by far more than the 5 MB that were sent, because each incomplete request may occupy a
    // whole pooled buffer.
    t.ok(grown < 150 * MIB, `grew by ${Math.round(grown / MIB)} MiB`)
    for (const socket of sockets) socket.destroy()
    await isHealthy(t)
  })

  t.test('while 5,000 connections are open and send nothing', async (t) => {
    const before = residentBytes()
    const sockets = await openMany(5000)
    await isHealthy(t)
    const grown = residentBytes() - before
    t.ok(grown < 150 * MIB, `grew by ${Math.round(grown / MIB)} MiB`)
    for (const socket of sockets) socket.destroy()
    await isHealthy(t)
  })

  t.test('while a client sends many requests and reads no response', async (t) => {
    const [socket] = await openMany(1)
    socket!.pause()
    const request = requestBytes(API_KEY.API_VERSIONS, 3, SOFTWARE)
    const many = Buffer.concat(Array.from({ length: 1000 }, () => request))
    const before = residentBytes()
    // The client reads no responses, so the broker must stop reading requests. Otherwise these 64 MiB of requests would
    // pile up some 600 MiB of responses.
    for (let sent = 0; sent < 64 * MIB; sent += many.length) socket!.write(many)
    for (let round = 0; round < 200; round++) await bystander.send(API_KEY.METADATA, 9, { topics: null })
    await isHealthy(t)
    const grown = residentBytes() - before
    t.ok(grown < 100 * MIB, `grew by ${Math.round(grown / MIB)} MiB`)
    socket!.destroy()
    await isHealthy(t)
  })
})

t.test('a small gzip batch that decompresses to 256 MiB is refused', async (t) => {
  const gzip = createGzip({ level: 9 })
  const compressed: Buffer[] = []
  gzip.on('data', (chunk: Buffer) => compressed.push(chunk))
  await pipeline(Array(16).fill(Buffer.alloc(16 * MIB)), gzip)
  const bomb = Buffer.concat(compressed)
  const batch = Buffer.concat([batchOf(['v']).subarray(0, 61), bomb])
  batch.writeInt32BE(batch.length - 12, BatchField.LENGTH)
  batch.writeInt16BE(1, BatchField.ATTRIBUTES)
  writeBatchCrc(batch, 0, batch.length)
  const wire = await Wire.open(broker.port)
  const topicData = [{ name: 't', partitionData: [{ index: 0, records: batch }] }]
  const { responses } = await wire.send(API_KEY.PRODUCE, 9, { acks: 1, timeoutMs: 1000, topicData })
  t.not(responses[0]?.partitionResponses[0]?.errorCode, 0)
  wire.close()
  await isHealthy(t)
})

t.test('a broker that has received malformed and oversized requests still exits with code 0 on SIGTERM', async (t) => {
  broker.program.signal('SIGTERM')
  t.strictSame(await broker.program.exited, { code: 0, signal: null })
})

function clientIdOf(length: number): Buffer {
  const frame = rawRequest(API_KEY.METADATA, 1, 1)
  frame.writeInt16BE(length, 12)
  return frame
}
