import t from 'tap'
import { API_KEY } from '../../protocol/api/index.ts'
import { MIB } from '../../src/base/byte-size.ts'
import { STALLED_MS, UnsentResponses } from '../../src/net/unsent-responses.ts'
import { ManualTime } from '../../src/testing/manual-time.ts'
import { memoryServer, replyTo, smallRequest } from './harness.ts'

t.test(
  'unsentBytes includes the bytes of a response until the client has read the response or has disconnected',
  async (t) => {
    const s = await memoryServer({ dispatch: (request) => replyTo(request, 1_000_000) })
    const reader = await s.connect()
    const silent = await s.connect()
    silent.socket.pause()
    for (const client of [reader, silent]) client.send(smallRequest(API_KEY.FETCH, 1))
    await s.settle()
    t.equal(reader.answers.length, 1)
    t.ok(s.server.unsentBytes > 0 && s.server.unsentBytes < 1_100_000, `${s.server.unsentBytes} bytes of one response`)
    t.equal(s.server.heldBytes, 1_000_008, 'its memory counts whole')
    silent.socket.destroy()
    await s.settle()
    t.equal(s.server.unsentBytes, 0)

    const late = await s.connect()
    late.socket.pause()
    late.send(smallRequest(API_KEY.FETCH, 1))
    await s.settle()
    t.ok(s.server.unsentBytes > 0)
    late.socket.resume()
    await s.settle()
    t.equal(late.answers.length, 1)
    t.equal(s.server.heldBytes, 0)
    t.equal(s.server.unsentBytes, 0)
  },
)

t.test('clients that read nothing are disconnected, the oldest first, and only while memory is short', async (t) => {
  const time = new ManualTime()
  const unsent = new UnsentResponses({ timers: time, clock: time }, () => 100)
  const abandoned: number[] = []
  const clients = Array.from({ length: 10 }, (_, i) => ({ sendProgress: 0, abandon: () => abandoned.push(i) }))
  for (const client of clients.slice(0, 7)) unsent.hold(client, 10)
  await time.run(10 * STALLED_MS)
  for (const client of clients.slice(7)) unsent.hold(client, 10)
  await time.run(STALLED_MS - 1)
  t.same(abandoned, [])
  clients[0]!.sendProgress++
  await time.run(10 * STALLED_MS)
  t.same([abandoned, unsent.heldBytes, time.pending], [[1, 2, 3], 70, 0])
})

t.test('one large response alone uses up nothing, but a second one does', async (t) => {
  const time = new ManualTime()
  const unsent = new UnsentResponses({ timers: time, clock: time }, () => 16 * MIB)
  let abandoned = 0
  const stall = async () => {
    const client = { sendProgress: 0, abandon: () => abandoned++ }
    unsent.queue(client, 0, 30 * MIB)
    unsent.hold(client, 30 * MIB)
    const counted = [unsent.countedHeldBytes / MIB, unsent.countedUnsentBytes / MIB]
    await time.run(10 * STALLED_MS)
    return [...counted, abandoned]
  }
  t.same(await stall(), [2, 2, 0])
  const reader = { sendProgress: 0, abandon: () => abandoned++ }
  unsent.hold(reader, 30 * MIB)
  reader.sendProgress++
  await time.run(1.5 * STALLED_MS)
  unsent.hold(reader, 0)
  t.equal(abandoned, 0, 'nor is its client disconnected beside one that reads')
  t.same(await stall(), [32, 32, 1])
})

/** Sockets have room for 40 MiB in it, and the budget is 8 MiB. */
function smallCgroup() {
  const time = new ManualTime()
  const use = { socketBytes: 0, processBytes: 48 * MIB }
  const socketCharge = () => ({ limitBytes: 128 * MIB, read: () => ({ ...use }) })
  const unsent = new UnsentResponses({ timers: time, clock: time, socketCharge }, () => 8 * MIB)
  const abandoned: number[] = []
  const respond = (clients: number, chargedBytes: number) => {
    for (let i = 0; i < clients; i++) {
      const abandon = () => {
        abandoned.push(i)
        use.socketBytes -= chargedBytes
      }
      use.socketBytes += chargedBytes
      unsent.awaitConfirmation({ sendProgress: 0, abandon }, MIB)
    }
  }
  return { time, use, unsent, abandoned, respond }
}

t.test(
  'responses in the buffers of sockets fill the budget at once, until their readers are disconnected',
  async (t) => {
    const { time, unsent, abandoned, respond } = smallCgroup()
    respond(35, MIB)
    t.same([unsent.countedHeldBytes, unsent.countedUnsentBytes, unsent.heldBytes], [7 * MIB, 7 * MIB, 0])
    await time.run(10 * STALLED_MS)
    t.same([abandoned, time.pending], [[0, 1, 2, 3, 4], 0])
  },
)

t.test('responses that were read, few buffers, and the buffers of producers change nothing', async (t) => {
  for (const [clients, chargedBytes, ofProducers] of [
    [500, 0, 0],
    [9, MIB, 0],
    [3, MIB, 60 * MIB],
  ] as const) {
    const { time, use, unsent, abandoned, respond } = smallCgroup()
    use.socketBytes = ofProducers
    respond(clients, chargedBytes)
    await time.run(10 * STALLED_MS)
    t.same([unsent.countedHeldBytes, unsent.countedUnsentBytes, abandoned], [0, 0, []])
  }
})

t.test('a Fetch response may lie in its socket until the next request, or the close', async (t) => {
  const socketCharge = { limitBytes: 8 * MIB, read: () => ({ socketBytes: 2 * MIB, processBytes: 0 }) }
  const s = await memoryServer({ dispatch: (request) => replyTo(request, 1_000_000), socketCharge })
  const client = await s.connect()
  for (const [id, apiKey] of [API_KEY.FETCH, API_KEY.METADATA, API_KEY.FETCH].entries()) {
    client.send(smallRequest(apiKey, id))
    await s.settle()
    t.equal(s.server.unsent.countedHeldBytes > 0, apiKey === API_KEY.FETCH)
  }
  client.socket.destroy()
  await s.settle()
  t.equal(s.server.unsent.countedHeldBytes, 0)
})

t.test('a figure that takes long to read is not read again for each question', async (t) => {
  let reads = 0
  const clock = { monotonicMs: () => 1000 * reads, wallMs: () => 0 }
  const socketCharge = () => ({ limitBytes: 128 * MIB, read: () => ({ socketBytes: 0, processBytes: reads++ }) })
  const unsent = new UnsentResponses({ timers: new ManualTime(), clock, socketCharge }, () => 8 * MIB)
  unsent.awaitConfirmation({ sendProgress: 0, abandon() {} }, MIB)
  t.same([unsent.countedHeldBytes, unsent.countedUnsentBytes, reads], [0, 0, 1])
})
