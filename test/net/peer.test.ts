import t from 'tap'
import { API_KEY, apiByKey } from '../../protocol/api/index.ts'
import { ErrorCode } from '../../protocol/errors.ts'
import { encodeResponse } from '../../protocol/frame.ts'
import type { IncomingRequest, Reply } from '../../src/base/request.ts'
import { SlabPool } from '../../src/base/slabs.ts'
import { Connector } from '../../src/net/connector.ts'
import { Peer, PeerError, type PeerOptions } from '../../src/net/peer.ts'
import { PeerPool } from '../../src/net/peer-pool.ts'
import { apiVersionsReply, memoryServer } from './harness.ts'

const SERVED: [number, number, number][] = [
  [API_KEY.PRODUCE, 0, 13],
  [API_KEY.METADATA, 0, 9],
  [API_KEY.API_VERSIONS, 0, 4],
]

function metadataReply({ header }: IncomingRequest, clusterId: string, throttleTimeMs = 0): Reply {
  const chunks = encodeResponse(apiByKey(API_KEY.METADATA), header.apiVersion, header.correlationId, {
    throttleTimeMs,
    brokers: [],
    clusterId,
    controllerId: 1,
    topics: [],
  })
  return { kind: 'reply', chunks: [Buffer.concat(chunks).subarray(4)] }
}

async function world(dispatch: (request: IncomingRequest) => Reply | Promise<Reply>) {
  const server = await memoryServer({
    dispatch: (request) =>
      request.header.apiKey === API_KEY.API_VERSIONS ? apiVersionsReply(request, SERVED) : dispatch(request),
  })
  const open = async (options: Partial<PeerOptions> = {}) => {
    const connecting = Peer.connect({
      system: server.system,
      address: { host: 'localhost', port: 9092 },
      clientId: 'test',
      ...options,
    })
    connecting.catch(() => {})
    await server.time.run(0)
    return connecting
  }
  return { ...server, open }
}

t.test('a Peer (outgoing connection) asks for API versions, sends a request and decodes the response', async (t) => {
  const { open, settle } = await world((request) => metadataReply(request, 'cluster-1'))
  const peer = await open()
  t.same(peer.versions.get(API_KEY.METADATA), [0, 9])
  t.equal(peer.versionFor(API_KEY.METADATA), 9)
  const sending = peer.send(API_KEY.METADATA, { topics: null })
  await settle()
  t.match(await sending, { clusterId: 'cluster-1', controllerId: 1 })
  t.equal(peer.inFlight, 0)
  peer.close()
  await settle()
})

t.test(
  'a request fails if the server does not support its API or version, and the error says what the server and the client support',
  async (t) => {
    const { open } = await world((request) => metadataReply(request, ''))
    const peer = await open()
    await t.rejects(peer.send(API_KEY.DESCRIBE_CLUSTER, { includeClusterAuthorizedOperations: false }), {
      code: 'EVERSION',
      message: /DescribeCluster: localhost:9092 does not support it; this program supports 0 to/,
    })
  },
)

t.test('correlation ids wrap after 2^31 - 1', async (t) => {
  const { open, settle, system } = await world((request) =>
    metadataReply(request, String(request.header.correlationId)),
  )
  const peer = await open({ system: { ...system, firstCorrelationId: 2 ** 31 - 5 } })
  const sending = Promise.all(Array.from({ length: 8 }, () => peer.send(API_KEY.METADATA, { topics: [] })))
  const [responses] = await Promise.all([sending, settle()])
  t.match(responses.map(({ clusterId }) => clusterId).join(), '2147483647,-2147483648,-2147483647')
})

t.test('parallel requests get their own responses', async (t) => {
  const { open, settle, server } = await world((request) =>
    metadataReply(request, String(request.header.correlationId)),
  )
  const peer = await open()
  const sendings = Array.from({ length: 1000 }, () => peer.send(API_KEY.METADATA, { topics: [] }))
  await settle()
  const ids = (await Promise.all(sendings)).map(({ clusterId }) => Number(clusterId))
  t.same(
    ids,
    Array.from({ length: 1000 }, (_, i) => ids[0]! + i),
  )
  t.equal(server.connections.size, 1)
})

t.test(
  'if the server refuses the version of an ApiVersions request, the request is sent again in a version that the server supports',
  async (t) => {
    const asked: number[] = []
    const { system, time } = await memoryServer({
      dispatch: (request) => {
        asked.push(request.header.apiVersion)
        if (request.header.apiVersion <= 2) return apiVersionsReply(request, SERVED)
        const refusal = encodeResponse(apiByKey(API_KEY.API_VERSIONS), 0, request.header.correlationId, {
          errorCode: 35,
          apiKeys: [{ apiKey: API_KEY.API_VERSIONS, minVersion: 0, maxVersion: 2 }],
        })
        return { kind: 'reply', chunks: [Buffer.concat(refusal).subarray(4)] }
      },
    })
    const connecting = Peer.connect({ system, address: { host: 'localhost', port: 9092 }, clientId: 'test' })
    await time.run(0)
    t.same((await connecting).versions.get(API_KEY.METADATA), [0, 9])
    t.same(asked, [5, 2])
  },
)

t.test(
  'a late response to a request that timed out is not mistaken for the response to the next request',
  async (t) => {
    const answers: (() => void)[] = []
    const { open, time } = await world(
      (request) =>
        new Promise((resolve) =>
          answers.push(() => resolve(metadataReply(request, String(request.header.correlationId)))),
        ),
    )
    const peer = await open({ requestTimeoutMs: 1000 })
    const slow = peer.send(API_KEY.METADATA, { topics: [] })
    slow.catch(() => {})
    await time.run(1000)
    await t.rejects(slow, { code: 'ETIMEDOUT', message: /localhost:9092 did not answer Metadata within 1000 ms/ })
    const next = peer.send(API_KEY.METADATA, { topics: [] })
    await time.run(0)
    answers[0]!()
    await time.run(0)
    answers[1]!()
    await time.run(0)
    t.equal((await next).clusterId, '2')
    peer.close()
    await time.run(0)
  },
)

t.test('requests fail when the connection is closed', async (t) => {
  const { open, settle, server } = await world(() => new Promise(() => {}))
  const peer = await open()
  let gone = 0
  peer.onClose(() => gone++)
  const sending = peer.send(API_KEY.METADATA, { topics: [] })
  sending.catch(() => {})
  await settle()
  server.destroyConnections()
  await settle()
  await t.rejects(sending, { code: 'ECLOSED', message: /localhost:9092 closed the connection/ })
  t.ok(peer.closed)
  t.equal(gone, 1)
  await t.rejects(peer.send(API_KEY.METADATA, { topics: [] }), PeerError)
})

t.test(
  'connecting fails if nothing listens on the port, or if the server on the port is not a Kafka broker',
  async (t) => {
    const { open, system, time } = await world(() => ({ kind: 'none' }))
    await t.rejects(open({ address: { host: 'localhost', port: 1 } }), {
      code: 'ECONNREFUSED',
      message: /nothing listens on localhost:1; is the broker running there\?/,
    })
    await system.network.listen({ host: 'localhost', port: 80 }, (socket) => {
      socket.handle({ onData: () => socket.write([Buffer.from('HTTP/1.1 400 Bad')]), onDrain() {}, onClose() {} })
    })
    const web = open({ address: { host: 'localhost', port: 80 } })
    web.catch(() => {})
    await time.run(0)
    await t.rejects(web, { code: 'EPROTOCOL', message: /is it a Kafka broker/ })
  },
)

t.test('requests beyond the limit of 256 in flight wait, and are sent in order', async (t) => {
  const answers: (() => void)[] = []
  const { open, settle, held, server, time } = await world(
    (request) =>
      new Promise((resolve) =>
        answers.push(() => resolve(metadataReply(request, String(request.header.correlationId)))),
      ),
  )
  const peer = await open({ requestTimeoutMs: 1000 })
  const sendings = Array.from({ length: 600 }, () => peer.send(API_KEY.METADATA, { topics: [] }))
  await settle()
  t.equal(peer.inFlight, 256)
  while (answers.length > 0) {
    answers.shift()!()
    await settle()
    t.ok(peer.inFlight <= 256)
  }
  const ids = (await Promise.all(sendings)).map(({ clusterId }) => Number(clusterId))
  t.same(
    ids,
    ids.toSorted((a, b) => a - b),
  )

  const late = Array.from({ length: 300 }, () =>
    peer.send(API_KEY.METADATA, { topics: [] }).catch((error) => error.code),
  )
  await settle()
  await time.run(1000)
  t.same([...new Set(await Promise.all(late))], ['ETIMEDOUT'])
  const rejected = peer.send(API_KEY.METADATA, { topics: [] }).catch((error) => error.code)
  server.destroyConnections()
  await settle()
  t.equal(await rejected, 'ECLOSED', 'waiting requests fail as well')
  t.same(held, [])
})

t.test("a patient Peer counts a request's time from its turn, and still notices silence", async (t) => {
  const answers: ((throttleTimeMs: number) => void)[] = []
  const { open, time } = await world(
    (request) => new Promise((resolve) => answers.push((forMs) => resolve(metadataReply(request, 'ok', forMs)))),
  )
  const peer = await open({ requestTimeoutMs: 1000, isPatient: true })
  const outcomes: unknown[] = []
  for (let count = 0; count < 4; count++)
    peer.send(API_KEY.METADATA, { topics: [] }).then(
      ({ clusterId }) => outcomes.push(clusterId),
      ({ code }) => outcomes.push(code),
    )
  for (const [afterMs, throttleTimeMs] of [
    [900, 0],
    [900, 5000],
    [5900, 0],
  ] as const) {
    await time.run(afterMs)
    answers.shift()!(throttleTimeMs)
    await time.run(0)
  }
  await time.run(900)
  t.same(outcomes, ['ok', 'ok', 'ok'])
  await time.run(100)
  t.same(outcomes, ['ok', 'ok', 'ok', 'ETIMEDOUT'])
  peer.close()
})

t.test('a response with a wrong correlation id closes the connection', async (t) => {
  const { open, settle } = await world(({ header }) => {
    const chunk = Buffer.alloc(8)
    chunk.writeInt32BE(header.correlationId + 1)
    return { kind: 'reply', chunks: [chunk] }
  })
  const peer = await open()
  const sending = peer.send(API_KEY.METADATA, { topics: [] })
  sending.catch(() => {})
  await settle()
  await t.rejects(sending, { code: 'EPROTOCOL', message: /correlation id 2 instead of 1/ })
  t.ok(peer.closed)
})

t.test('sendOneWay does not wait for a response', async (t) => {
  const produced: number[] = []
  const { open, settle } = await world((request) => {
    produced.push(request.header.apiKey)
    return { kind: 'none' }
  })
  const peer = await open()
  await peer.sendOneWay(API_KEY.PRODUCE, { acks: 0, timeoutMs: 1, topicData: [] }, { version: 9 })
  await settle()
  t.same(produced, [API_KEY.PRODUCE])
  t.equal(peer.inFlight, 0)
})

t.test(
  'if the socket accepts every write immediately, a Peer sends all queued requests without waiting for a drain event or a response',
  async (t) => {
    const { open, settle, system } = await world(() => ({ kind: 'none' }))
    const socket = system.network.connect({ host: 'localhost', port: 9092 }, { timeoutMs: 1000 })
    system.network.connect = () => socket
    const peer = await open()
    let writes = 0
    // Makes the socket behave as if the operating system accepted any amount of data at once.
    Object.assign(await socket, { write: () => ++writes > 0 })
    const topicData = [{ name: 't', partitionData: [{ index: 0, records: Buffer.alloc(5_000_000) }] }]
    for (let i = 0; i < 3; i++)
      void peer.sendOneWay(API_KEY.PRODUCE, { acks: 0, timeoutMs: 1, topicData }, { version: 9 })
    await settle()
    t.equal(writes, 3)
  },
)

t.test(
  "the error for an oversized response states the client's own size limit, without naming a broker setting",
  async (t) => {
    const { system, time } = await memoryServer()
    const size = Buffer.alloc(4)
    size.writeInt32BE(600_000_000)
    await system.network.listen({ host: 'localhost', port: 80 }, (socket) => {
      socket.handle({ onData: () => socket.write([size]), onDrain() {}, onClose() {} })
    })
    const connecting = Peer.connect({ system, address: { host: 'localhost', port: 80 }, clientId: 'test' })
    connecting.catch(() => {})
    await time.run(0)
    await t.rejects(connecting, { message: /sent a frame of 600000000 bytes; the limit is 536870912;/ })
  },
)

t.test('the pooled buffer of a response is released when the next request is sent, and not before', async (t) => {
  const { open, settle } = await world((request) => metadataReply(request, 'x'.repeat(30_000)))
  const slabs = new SlabPool({ poison: true })
  const peer = await open({ slabs })
  const first = peer.send(API_KEY.METADATA, { topics: null })
  await settle()
  await first
  t.equal(slabs.freeBytes, 0)
  const second = peer.send(API_KEY.METADATA, { topics: null })
  t.equal(slabs.freeBytes, 32_768)
  await settle()
  t.equal((await second).clusterId, 'x'.repeat(30_000))
})

t.test('a queued request that has timed out or cannot be encoded is not sent, and the next one is', async (t) => {
  let release = () => {}
  const released = new Promise<void>((resolve) => {
    release = resolve
  })
  let received = 0
  const { open, time } = await world((request) => released.then(() => metadataReply(request, String(++received))))
  const peer = await open()
  for (let count = 0; count < 256; count++) void peer.send(API_KEY.METADATA, { topics: [] })
  const queued = Promise.allSettled([
    peer.send(API_KEY.METADATA, { topics: [] }, { timeoutMs: 10 }),
    peer.send(API_KEY.PRODUCE, { acks: 2 ** 15, timeoutMs: 1, topicData: [] }),
    peer.send(API_KEY.METADATA, { topics: [] }),
  ])
  await time.run(10)
  release()
  await time.run(0)
  t.match(await queued, [
    { reason: { code: 'ETIMEDOUT' } },
    { reason: { message: /acks/ } },
    { value: { clusterId: '257' } },
  ])
})

t.test('a response that is too short, or that answers no request, closes the connection', async (t) => {
  const { open, settle } = await world(() => ({ kind: 'reply', chunks: [Buffer.alloc(3)] }))
  const [asking, silent] = [await open(), await open()]
  await silent.sendOneWay(API_KEY.PRODUCE, { acks: 0, timeoutMs: 1, topicData: [] })
  await Promise.all([
    t.rejects(asking.send(API_KEY.METADATA, { topics: [] }), { message: /without a correlation id/ }),
    settle(),
  ])
  await t.rejects(silent.send(API_KEY.METADATA, { topics: [] }), { message: /a response without a request/ })
  let closed = 0
  for (const peer of [asking, silent]) peer.onClose(() => closed++)
  t.equal(closed, 2, 'a hook that is added after the close runs at once')
})

t.test('an error in ApiVersions fails the connection, so that the peer is not taken for an old one', async (t) => {
  const { system, settle } = await memoryServer({
    dispatch: ({ header: { apiVersion, correlationId } }) => {
      const chunks = encodeResponse(apiByKey(API_KEY.API_VERSIONS), apiVersion, correlationId, {
        errorCode: 42,
        apiKeys: [],
      })
      return { kind: 'reply', chunks: [Buffer.concat(chunks).subarray(4)] }
    },
  })
  const connecting = Peer.connect({ system, address: { host: 'localhost', port: 9092 }, clientId: 'test' })
  await Promise.all([t.rejects(connecting, { code: 'EPROTOCOL', message: /INVALID_REQUEST/ }), settle()])
})

t.test('a closed pool of peers sends nothing', async (t) => {
  const { system, settle, server } = await world((request) => metadataReply(request, ''))
  const pool = new PeerPool(new Connector(system), { clientId: 'test' })
  pool.close()
  const sending = pool.send({ id: 1, host: 'localhost', port: 9092 }, API_KEY.METADATA, { topics: [] }, 1000)
  await Promise.all([t.rejects(sending, { code: 'ECLOSED' }), settle()])
  t.equal(server.connections.size, 0)
})

t.test('a request that waits for its connection fails as soon as the pool drops that node', async (t) => {
  const pool = new PeerPool({ connect: () => new Promise(() => {}) }, { clientId: 'test' })
  const sending = pool.send({ id: 1, host: 'localhost', port: 9092 }, API_KEY.METADATA, { topics: [] }, 30_000)
  pool.retainOnly([])
  await t.rejects(sending, { code: 'ECLOSED' })
})

t.test('a request beyond the limit of the queue is refused, and displaces none', async (t) => {
  const { open } = await world(() => new Promise(() => {}))
  const peer = await open()
  const codes = Array.from({ length: 256 + 10_000 + 1 }, () =>
    peer.send(API_KEY.METADATA, { topics: [] }).catch(({ code }) => code),
  )
  peer.close()
  t.same((await Promise.all(codes)).slice(-2), ['ECLOSED', 'EOVERLOAD'])
})

t.test('a failed re-authentication closes the connection, so that no request waits for it', async (t) => {
  const { SASL_HANDSHAKE, SASL_AUTHENTICATE } = API_KEY
  let errorCode = 0
  const { system, time } = await memoryServer({
    dispatch: (request) => {
      const { apiKey, apiVersion, correlationId } = request.header
      if (apiKey === API_KEY.API_VERSIONS)
        return apiVersionsReply(request, [...SERVED, [SASL_HANDSHAKE, 1, 1], [SASL_AUTHENTICATE, 1, 1]])
      const body = {
        errorCode,
        errorMessage: null,
        mechanisms: [],
        authBytes: Buffer.alloc(0),
        sessionLifetimeMs: 1000,
      }
      const chunks = encodeResponse(apiByKey(apiKey as typeof SASL_HANDSHAKE), apiVersion, correlationId, body)
      return { kind: 'reply', chunks: [Buffer.concat(chunks).subarray(4)] }
    },
  })
  const login = {
    mechanism: 'PLAIN',
    begin: () => ({ answer: (challenge?: Buffer) => (challenge ? undefined : Buffer.of(1)) }),
  }
  const [peer] = await Promise.all([
    Peer.connect({ system, address: { host: 'localhost', port: 9092 }, clientId: 'test', login }),
    time.run(0),
  ])
  errorCode = ErrorCode.SASL_AUTHENTICATION_FAILED
  await time.run(1000)
  await Promise.all([t.rejects(peer.send(API_KEY.METADATA, { topics: [] }), { code: 'EAUTH' }), time.run(0)])
})
