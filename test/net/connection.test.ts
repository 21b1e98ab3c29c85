import t from 'tap'
import { API_KEY } from '../../protocol/api/index.ts'
import { AssertionFailure } from '../../src/base/assert.ts'
import { lend, release, SlabPool } from '../../src/base/slabs.ts'
import {
  MAX_BYTES_IN_FLIGHT,
  MAX_BYTES_READ_AHEAD,
  MAX_BYTES_UNSENT,
  MAX_REQUESTS_IN_FLIGHT,
} from '../../src/net/admission.ts'
import { seedsFor } from '../property-seed.ts'
import { memoryServer, replyTo, requestFrame, smallRequest } from './harness.ts'

t.test('the dispatch callback gets the header, frame and connection of a request', async (t) => {
  const { held, connect, settle } = await memoryServer()
  const client = await connect()
  const frame = requestFrame(API_KEY.METADATA, 12, 77, { topics: null })
  client.send(frame)
  await settle()
  const { request } = held[0]!
  t.match(request.header, { apiKey: API_KEY.METADATA, apiVersion: 12, correlationId: 77, clientId: 'tester' })
  t.equal(request.frame.length, frame.length - 4)
  t.match(request.connection, { listener: 'PLAINTEXT', clientId: 'tester' })
  t.equal(request.connection.remote.port, client.socket.local.port)
  held[0]!.answer()
  await settle()
  t.same(client.answers, [77])
})

t.test('requests are reassembled however their bytes are split into chunks', async (t) => {
  for (const seed of seedsFor(20)) {
    const { connect, time } = await memoryServer({ chunks: 'random', seed, dispatch: (request) => replyTo(request) })
    const client = await connect()
    const frames = Array.from({ length: 30 }, (_, i) => smallRequest(API_KEY.METADATA, i, (i * 97) % 1500))
    client.send(...frames)
    await time.run(0)
    t.same(
      client.answers,
      frames.map((_, i) => i),
      `seed ${seed}`,
    )
  }
})

t.test('responses keep the order of requests, and one request runs at a time', async (t) => {
  const { held, connect, settle } = await memoryServer()
  const client = await connect()
  client.send(smallRequest(API_KEY.FETCH, 1), smallRequest(API_KEY.METADATA, 2), smallRequest(API_KEY.PRODUCE, 3))
  await settle()
  t.equal(held.length, 1, 'the others wait')
  held[0]!.answer()
  await settle()
  t.same(client.answers, [1])
  t.equal(held.length, 2)
  held[1]!.answer()
  await settle()
  held[2]!.answer()
  await settle()
  t.same(client.answers, [1, 2, 3])
})

t.test(
  'pipelined Produce requests run in parallel and are answered in order, while requests of other APIs wait',
  async (t) => {
    const { held, connect, settle } = await memoryServer()
    const client = await connect()
    client.send(
      ...[1, 2, 3].map((id) => smallRequest(API_KEY.PRODUCE, id)),
      smallRequest(API_KEY.METADATA, 4),
      smallRequest(API_KEY.PRODUCE, 5),
    )
    await settle()
    t.equal(held.length, 3)
    held[2]!.answer()
    held[1]!.answer({ kind: 'none' })
    await settle()
    t.same(client.answers, [], 'the first request has no response yet')
    held[0]!.answer()
    await settle()
    t.same(client.answers, [1, 3], 'there is no response for acks=0')
    t.equal(held.length, 4, 'the next request has started, the pipelined one after it has not')
    held[3]!.answer()
    await settle()
    held[4]!.answer()
    await settle()
    t.same(client.answers, [1, 3, 4, 5])
  },
)

t.test('a connection limits both the number and the total size of its requests in flight', async (t) => {
  const { held, connect, settle, server } = await memoryServer()
  const client = await connect()
  client.send(...Array.from({ length: 100 }, (_, i) => smallRequest(API_KEY.PRODUCE, i)))
  await settle()
  t.equal(held.length, MAX_REQUESTS_IN_FLIGHT)
  for (const { answer } of held.splice(0)) answer()
  await settle()
  t.equal(held.length, 100 - MAX_REQUESTS_IN_FLIGHT)
  for (const { answer } of held.splice(0)) answer()
  await settle()
  t.equal(client.answers.length, 100)

  const megabytes = 20
  for (let i = 0; i < megabytes; i++) client.send(smallRequest(API_KEY.PRODUCE, i, 1 << 20))
  await settle()
  t.equal(held.length, MAX_BYTES_IN_FLIGHT >> 20)
  t.ok(client.socket.queuedBytes > 8 << 20, 'the client has not sent the rest')
  const [connection] = server.connections
  t.ok(connection!.bufferedBytes < MAX_BYTES_IN_FLIGHT + (1 << 20) + MAX_BYTES_READ_AHEAD + 65536)
  let answered = 0
  while (held.length > 0) {
    held.shift()!.answer()
    answered++
    await settle()
  }
  t.equal(answered, megabytes)
})

t.test(
  'while a slow request is being handled, its connection buffers only a limited amount of the next request',
  async (t) => {
    const { held, connect, settle, server } = await memoryServer()
    const client = await connect()
    client.send(smallRequest(API_KEY.FETCH, 1), smallRequest(API_KEY.PRODUCE, 2, 50 << 20))
    await settle()
    const [connection] = server.connections
    t.ok(connection!.bufferedBytes < MAX_BYTES_READ_AHEAD + 65536, `${connection!.bufferedBytes} bytes`)
    held[0]!.answer()
    await settle()
    t.equal(held[1]?.request.frame.length, 10 + (50 << 20), 'the next request is read')
  },
)

t.test('the broker stops reading from a client that does not read its responses', async (t) => {
  let served = 0
  const { connect, settle, server } = await memoryServer({
    dispatch: (request) => {
      served++
      return replyTo(request, 10_000)
    },
  })
  const client = await connect()
  client.socket.pause()
  for (let i = 0; i < 5000; i++) client.send(smallRequest(API_KEY.METADATA, i, 100))
  await settle()
  const [connection] = server.connections
  const limit = MAX_BYTES_UNSENT + MAX_BYTES_READ_AHEAD + 2 * 65536
  t.ok(connection!.bufferedBytes < limit, `${connection!.bufferedBytes} bytes`)
  t.ok(served < 50, `${served} requests started`)
  t.ok(client.socket.queuedBytes > 0, 'the client has unsent requests')
  client.socket.resume()
  await settle()
  t.equal(client.answers.length, 5000)
})

t.test('responses that are ready at the same time are sent in one write', async (t) => {
  const { held, connect, settle } = await memoryServer()
  const client = await connect()
  client.send(...Array.from({ length: 20 }, (_, i) => smallRequest(API_KEY.PRODUCE, i)))
  await settle()
  for (const { answer } of held) answer()
  await settle()
  t.equal(client.answers.length, 20)
  t.equal(client.chunks, 1)
})

t.test('a flood of requests on one connection does not block other connections', async (t) => {
  const order: string[] = []
  const { connect, settle } = await memoryServer({
    dispatch: (request) => {
      order.push(request.header.apiKey === API_KEY.METADATA ? 'flood' : 'other')
      return replyTo(request)
    },
  })
  const [flood, other] = [await connect(), await connect()]
  flood.send(...Array.from({ length: 2000 }, (_, i) => smallRequest(API_KEY.METADATA, i)))
  other.send(smallRequest(API_KEY.FETCH, 1))
  await settle()
  t.equal(order.length, 2001)
  t.ok(order.indexOf('other') < 200, `served after ${order.indexOf('other')} requests of the flood`)
})

t.test('an invalid frame closes the connection without a response', async (t) => {
  const int32 = (value: number) => {
    const bytes = Buffer.alloc(4)
    bytes.writeInt32BE(value)
    return bytes
  }
  const inputs: [string, Buffer][] = [
    ['negative size', int32(-1)],
    ['size of 200 MB', int32(200_000_000)],
    ['size one above the limit', int32(104857601)],
    ['unknown key', smallRequest(9999, 1)],
    ['removed API key', smallRequest(4, 1)],
    ['negative key', smallRequest(-1, 1)],
    ['empty frame', int32(0)],
    ['truncated header', Buffer.concat([int32(5), Buffer.alloc(5)])],
    ['client id beyond the frame', Buffer.concat([int32(10), Buffer.from('00030000000000017fff', 'hex')])],
    ['HTTP', Buffer.from('GET / HTTP/1.1\r\n\r\n')],
  ]
  for (const [name, bytes] of inputs) {
    const { connect, settle, held, server, warnings } = await memoryServer()
    const [client, bystander] = [await connect(), await connect()]
    client.send(bytes)
    await settle()
    t.ok(client.closed, name)
    t.equal(client.bytes, 0, name)
    t.equal(held.length, 0, name)
    t.equal(warnings.length, 1, name)
    bystander.send(smallRequest(API_KEY.METADATA, 1))
    await settle()
    t.equal(held.length, 1, 'another connection still works')
    t.equal(server.connections.size, 1)
  }
})

t.test('requests before an invalid frame get their responses', async (t) => {
  const { connect, settle, held } = await memoryServer()
  const client = await connect()
  client.send(
    smallRequest(API_KEY.PRODUCE, 1),
    smallRequest(API_KEY.PRODUCE, 2),
    smallRequest(9999, 3),
    smallRequest(API_KEY.PRODUCE, 4),
  )
  await settle()
  t.equal(held.length, 2)
  t.notOk(client.closed)
  held[1]!.answer()
  held[0]!.answer()
  await settle()
  t.same(client.answers, [1, 2])
  t.ok(client.closed)
})

t.test(
  'when the handling of a request closes its connection, earlier responses are sent and later requests are dropped',
  async (t) => {
    const { connect, settle, held, warnings } = await memoryServer()
    const client = await connect()
    client.send(...[1, 2, 3].map((id) => smallRequest(API_KEY.PRODUCE, id)))
    await settle()
    held[2]!.answer()
    held[1]!.answer({ kind: 'close', reason: 'version 99 is not supported' })
    await settle()
    t.notOk(client.closed)
    held[0]!.answer()
    await settle()
    t.same(client.answers, [1])
    t.ok(client.closed)
    t.match(warnings, [/version 99 is not supported/])
  },
)

t.test('a request whose handler throws closes the connection and logs an error', async (t) => {
  const { connect, settle, held, warnings } = await memoryServer()
  const client = await connect()
  client.send(smallRequest(API_KEY.METADATA, 1))
  await settle()
  held[0]!.fail(new Error('broken'))
  await settle()
  t.ok(client.closed)
  t.match(warnings, [/a request failed/])
})

t.test('a failed assertion in a request handler becomes an uncaught exception', async (t) => {
  const { connect, settle, held } = await memoryServer()
  const client = await connect()
  client.send(smallRequest(API_KEY.METADATA, 1))
  await settle()
  held[0]!.fail(new AssertionFailure('two leaders'))
  await t.rejects(settle(), AssertionFailure)
})

t.test('a connection that is idle for connections.max.idle.ms is closed, even with an incomplete frame', async (t) => {
  const { connect, time, server } = await memoryServer({ config: { 'connections.max.idle.ms': 600_000 } })
  const silent = await connect()
  const half = await connect()
  const busy = await connect()
  half.send(smallRequest(API_KEY.PRODUCE, 1, 1000).subarray(0, 500))
  await time.run(300_000)
  busy.send(smallRequest(API_KEY.METADATA, 1))
  await time.run(299_999)
  t.same([silent.closed, half.closed], [false, false])
  await time.run(1)
  t.same([silent.closed, half.closed, busy.closed], [true, true, false])
  await time.run(300_000)
  t.ok(busy.closed)
  t.equal(server.connections.size, 0)
})

t.test('a negative connections.max.idle.ms keeps idle connections open', async (t) => {
  const { connect, time } = await memoryServer({ config: { 'connections.max.idle.ms': -1 } })
  const client = await connect()
  await time.run(1e9)
  t.notOk(client.closed)
})

t.test(
  'when the server closes, it sends the responses that are ready, and does not answer requests that are still being handled',
  async (t) => {
    const { connect, settle, held, server } = await memoryServer()
    const client = await connect()
    client.send(smallRequest(API_KEY.PRODUCE, 1), smallRequest(API_KEY.PRODUCE, 2))
    await settle()
    held[0]!.answer()
    const closed = server.close()
    await settle()
    await closed
    t.same(client.answers, [1])
    t.ok(client.closed)
    held[1]!.answer()
    await settle()
    t.same(client.answers, [1], 'a late response is dropped')
  },
)

t.test('closing the server destroys the connection of a client that does not read', async (t) => {
  const { connect, time, server } = await memoryServer({ dispatch: (request) => replyTo(request, 1 << 20) })
  const client = await connect()
  client.socket.pause()
  client.send(smallRequest(API_KEY.METADATA, 1))
  await time.run(0)
  let done = false
  void server.close({ graceMs: 200 }).then(() => {
    done = true
  })
  await time.run(199)
  t.notOk(done)
  await time.run(1)
  t.ok(done)
  t.equal(time.pending, 0, 'no timer is left')
})

t.test('queued.max.request.bytes limits the total size of the requests of all connections', async (t) => {
  const { connect, settle, held } = await memoryServer({ config: { 'queued.max.request.bytes': 150_000 } })
  const clients = [await connect(), await connect(), await connect()]
  for (const client of clients)
    client.send(smallRequest(API_KEY.PRODUCE, 1, 100_000), smallRequest(API_KEY.PRODUCE, 2, 100_000))
  await settle()
  t.equal(held.length, 2, 'the second request exceeds the limit, the third waits')
  let answered = 0
  while (held.length > 0) {
    held.shift()!.answer()
    answered++
    await settle()
    t.ok(held.length <= 2)
  }
  t.equal(answered, 6)
})

t.test('when queued.max.request.bytes is used up, each connection may still have one small request', async (t) => {
  const { connect, settle, held } = await memoryServer({ config: { 'queued.max.request.bytes': 1000 } })
  for (const id of [1, 3])
    (await connect()).send(smallRequest(API_KEY.PRODUCE, id, 2000), smallRequest(API_KEY.PRODUCE, id + 1, 2000))
  await settle()
  const started = () => held.map(({ request }) => request.header.correlationId)
  t.same(started(), [1, 3])
  held[0]!.answer()
  await settle()
  t.same(started(), [1, 3, 2])
})

t.test('large requests of nodes do not wait for the memory of clients, and have a limit of their own', async (t) => {
  const { connect, settle, held } = await memoryServer({
    config: { 'queued.max.request.bytes': 100_000 },
    mayBeOfNode: (key) => key === API_KEY.FETCH,
  })
  for (const [id, key] of [API_KEY.PRODUCE, API_KEY.PRODUCE, API_KEY.FETCH, API_KEY.FETCH].entries()) {
    ;(await connect()).send(smallRequest(key, id, 200_000))
    await settle()
  }
  const started = () => held.map(({ request }) => request.header.correlationId)
  t.same(started(), [0, 2])
  held[1]!.answer()
  await settle()
  t.same(started(), [0, 2, 3])
})

t.test('a request that releases its memory before its response makes room once', async (t) => {
  const slabs = new SlabPool()
  const config = { 'queued.max.request.bytes': 100_000 }
  const { connect, settle, held } = await memoryServer({ config, slabs, reusesRequestBuffer: () => true })
  for (const id of [1, 2, 3]) (await connect()).send(smallRequest(API_KEY.PRODUCE, id, 200_000))
  await settle()
  t.equal(held.length, 1)
  held[0]!.request.release()
  await settle()
  t.same([held.length, held[0]!.request.frame.length], [2, 0])
  held[0]!.answer()
  await settle()
  t.equal(held.length, 2)
})

t.test('clients that announce large requests and send nothing use none of queued.max.request.bytes', async (t) => {
  const { connect, settle, held } = await memoryServer({ config: { 'queued.max.request.bytes': 1000 } })
  for (let count = 0; count < 3; count++) (await connect()).send(Buffer.from([0x05, 0, 0, 0]))
  await settle()
  ;(await connect()).send(smallRequest(API_KEY.PRODUCE, 1, 1_000_000))
  await settle()
  t.equal(held.length, 1)
})

t.test(
  'if a client stalls in the middle of a request that exhausts queued.max.request.bytes, small requests of other clients are still served, but large requests wait until the stalled client disconnects',
  async (t) => {
    const { connect, settle, held } = await memoryServer({ config: { 'queued.max.request.bytes': 1000 } })
    const [half, waits, small] = [await connect(), await connect(), await connect()]
    const large = smallRequest(API_KEY.PRODUCE, 2, 400_000)
    const send = async (client: typeof half, bytes: Buffer) => {
      client.send(bytes)
      await settle()
    }
    await send(half, large.subarray(0, 100_000))
    await send(waits, large.subarray(0, 100_000))
    await send(waits, large.subarray(100_000))
    await send(small, smallRequest(API_KEY.PRODUCE, 3, 100))
    const started = () => held.map(({ request }) => request.header.correlationId)
    t.same(started(), [3])
    half.socket.destroy()
    await settle()
    t.same(started(), [3, 2])
  },
)

t.test(
  'a client that stalls in the middle of a request is disconnected when another client needs the memory that this request occupies',
  async (t) => {
    const { connect, settle, held, time, warnings } = await memoryServer({
      config: { 'queued.max.request.bytes': 1000 },
    })
    const [slow, waits] = [await connect(), await connect()]
    const large = smallRequest(API_KEY.PRODUCE, 2, 400_000)
    slow.send(large.subarray(0, 100_000))
    await time.run(60_000)
    t.notOk(slow.closed, 'not while the memory is not needed')
    waits.send(large.subarray(0, 100_000))
    await settle()
    waits.send(large.subarray(100_000))
    slow.send(large.subarray(100_000, 150_000))
    await time.run(2500)
    t.same([slow.closed, held.length], [false, 0], 'not while its request grows')
    slow.send(large.subarray(150_000, 150_010))
    await time.run(2000)
    t.same([slow.closed, held.length], [true, 1])
    t.match(warnings, [/arrives too slowly.*queued\.max\.request\.bytes/])
  },
)

t.test(
  'the buffer of a request is reused after a successful response, but only for APIs that allow buffer reuse',
  async (t) => {
    const slabs = new SlabPool()
    const { held, connect, settle } = await memoryServer({
      slabs,
      reusesRequestBuffer: (key) => key === API_KEY.PRODUCE,
    })
    const client = await connect()
    client.send(smallRequest(API_KEY.PRODUCE, 1, 100_000))
    await settle()
    t.equal(slabs.freeBytes, 0)
    held[0]!.answer()
    await settle()
    t.ok(slabs.freeBytes > 100_000)
    const { freeBytes } = slabs
    client.send(smallRequest(API_KEY.METADATA, 2, 100_000))
    await settle()
    held[1]!.answer()
    await settle()
    t.equal(slabs.freeBytes, 0, 'another API may still use it')
    client.send(smallRequest(API_KEY.PRODUCE, 3, 100_000))
    await settle()
    held[2]!.fail(new Error('broken'))
    await settle()
    t.equal(slabs.freeBytes, 0, 'it may still be in use after a failure')
    t.ok(freeBytes > 0)
  },
)

t.test(
  'a pooled buffer that holds part of a response returns to the pool when the client has read the whole buffer',
  async (t) => {
    const slabs = new SlabPool({ poison: true })
    const bytes = 2_000_000
    const { connect, settle } = await memoryServer({
      slabs,
      dispatch: (request) => {
        const lentPart = slabs.take(bytes).fill(request.header.correlationId)
        lend(lentPart)
        release(lentPart)
        const correlationId = Buffer.alloc(4)
        correlationId.writeInt32BE(request.header.correlationId)
        return { kind: 'reply', chunks: [correlationId, lentPart] }
      },
    })
    const slow = await connect()
    slow.socket.pause()
    slow.send(smallRequest(API_KEY.FETCH, 7))
    await settle()
    t.equal(slabs.freeBytes, 0)
    const quick = await connect()
    for (let id = 20; id < 30; id++) {
      quick.send(smallRequest(API_KEY.FETCH, id))
      await settle()
      t.equal(quick.answers.at(-1), id)
      t.ok(
        quick.frames
          .at(-1)!
          .subarray(4)
          .every((byte) => byte === id),
      )
      t.ok(slabs.freeBytes > 0, 'one slab serves ten responses')
    }
    slow.socket.resume()
    await settle()
    t.equal(slow.answers[0], 7)
    t.ok(slow.frames[0]!.subarray(4).every((byte) => byte === 7))
    t.ok(slabs.freeBytes >= 2 * bytes)
  },
)

t.test(
  'a pooled response buffer does not return to the pool if the connection is destroyed before the client has read the response',
  async (t) => {
    const slabs = new SlabPool()
    const { server, connect, settle } = await memoryServer({
      dispatch: () => {
        const lentPart = slabs.take(2_000_000)
        lend(lentPart)
        release(lentPart)
        return { kind: 'reply', chunks: [lentPart] }
      },
    })
    const client = await connect()
    client.socket.pause()
    client.send(smallRequest(API_KEY.FETCH, 7))
    await settle()
    server.destroyConnections()
    await settle()
    t.equal(slabs.freeBytes, 0)
  },
)

/** Sends requests of these APIs, followed by `rest`, and closes the client's end. The writes have acks=0. */
async function sendAndClose(keys: readonly number[], rest: Buffer = Buffer.alloc(0)) {
  const parts = await memoryServer()
  const client = await parts.connect()
  const [connection] = parts.server.connections
  const closes: boolean[] = []
  connection!.whenClosed(() => closes.push(connection!.isEndedByClient))
  client.send(Buffer.concat([...keys.map((key, id) => smallRequest(key, id, 2)), rest]))
  client.socket.end()
  await parts.settle()
  return { ...parts, connection: connection!, closes }
}

t.test('the requests that a producer has sent before it closed the connection all run, in order', async (t) => {
  const { PRODUCE, METADATA } = API_KEY
  const many = Array<number>(MAX_REQUESTS_IN_FLIGHT + 2).fill(PRODUCE)
  for (const [name, keys, rest] of [
    ['more than run at once', many],
    ['after another API', [METADATA, PRODUCE]],
    ['around another API', [PRODUCE, METADATA, METADATA, PRODUCE]],
    ['before half a request', many, smallRequest(PRODUCE, -1).subarray(0, 9)],
    ['before an invalid request', many, smallRequest(9999, -1)],
  ] as const) {
    const { held, settle, closes, server } = await sendAndClose(keys, rest)
    for (const { request, answer } of held) {
      answer(request.header.apiKey === PRODUCE ? { kind: 'none' } : undefined)
      await settle()
    }
    t.same(
      held.map(({ request }) => request.header.correlationId),
      [...keys.keys()],
      name,
    )
    t.same([closes.length, server.connections.size], [1, 0], name)
  }
})

t.test("a client's close takes effect at once unless requests of a producer wait to start", async (t) => {
  for (const keys of [[API_KEY.PRODUCE], [API_KEY.JOIN_GROUP, API_KEY.METADATA]])
    t.same((await sendAndClose(keys)).closes, [true])
})

t.test('the server can drop the waiting requests of a producer that has closed the connection', async (t) => {
  for (const method of ['close', 'destroy'] as const) {
    const { held, settle, closes, connection } = await sendAndClose([API_KEY.METADATA, API_KEY.PRODUCE])
    connection[method]()
    await settle()
    t.same(closes, [false], method)
    held[0]!.answer()
    await settle()
    t.equal(held.length, 1, method)
  }
})

t.test('a handler that throws synchronously closes the connection, and no later request runs', async (t) => {
  const started: number[] = []
  const { connect, settle } = await memoryServer({
    dispatch: (request) => {
      if (started.push(request.header.correlationId) === 2) throw new Error('broken')
      return replyTo(request)
    },
  })
  const client = await connect()
  client.send(...[1, 2, 3].map((id) => smallRequest(API_KEY.PRODUCE, id)))
  await settle()
  t.same([started, client.answers, client.closed], [[1, 2], [1], true])
})

t.test('a closed connection frees the memory of a request that it has read but not started', async (t) => {
  const { connect, settle, held, server } = await memoryServer({ config: { 'queued.max.request.bytes': 1000 } })
  ;(await connect()).send(smallRequest(API_KEY.PRODUCE, 1), smallRequest(API_KEY.METADATA, 2, 2000))
  await settle()
  server.destroyConnections()
  ;(await connect()).send(smallRequest(API_KEY.PRODUCE, 3, 100_000))
  await settle()
  t.same(
    held.map(({ request }) => request.header.correlationId),
    [1, 3],
  )
})

t.test('a request that arrives on a closing connection is neither run nor answered', async (t) => {
  const { connect, settle, held, server } = await memoryServer()
  const client = await connect()
  await settle()
  for (const connection of server.connections.values()) connection.close()
  client.send(smallRequest(API_KEY.PRODUCE, 1))
  await settle()
  t.same([held, client.answers, client.closed], [[], [], true])
})
