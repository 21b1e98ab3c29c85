import t from 'tap'
import { API_KEY, apiByKey } from '../../protocol/api/index.ts'
import { encodeRequest } from '../../protocol/frame.ts'
import type { Reply } from '../../src/base/request.ts'
import { SHARED_MS } from '../../src/base/scheduling/turn-times.ts'
import { kindOf } from '../../src/net/abandoned.ts'
import { MAX_REQUESTS_IN_FLIGHT } from '../../src/net/admission.ts'
import { memoryServer, replyTo, smallRequest } from './harness.ts'

const BLOCKER = 100
const LARGE = 200_000

function write(id: number, acks: number, bytes = 10, version = 7, transactionalId: string | null = null) {
  const topicData = [{ name: 't', partitionData: [{ index: 0, records: Buffer.alloc(bytes) }] }]
  const body = { transactionalId, acks, timeoutMs: 1000, topicData }
  return Buffer.concat(encodeRequest(apiByKey(API_KEY.PRODUCE), version, id, 'shop', body))
}

async function serve(config = {}) {
  const started: number[] = []
  const blocked: (() => void)[] = []
  const s = await memoryServer({
    config,
    hasGuests: true,
    dispatch(request) {
      const id = request.header.correlationId
      if (id === BLOCKER) return new Promise<Reply>((resolve) => blocked.push(() => resolve(replyTo(request))))
      started.push(id)
      return replyTo(request)
    },
  })
  const [other, client] = [await s.connect(), await s.connect()]
  return { ...s, started, other, client, connection: [...s.server.connections][1]!, unblock: () => blocked.shift()!() }
}

type Served = Awaited<ReturnType<typeof serve>>

/** `begin` makes the client's next write wait, and returns what ends the wait. */
const WAITS: Record<string, { config?: object; sizes: number[]; begin(s: Served): () => void }> = {
  quota: {
    sizes: [LARGE],
    begin({ connection }) {
      connection.mute(60_000)
      connection.advance()
      return () => connection.mute(0)
    },
  },
  'requests in flight': {
    sizes: [10, LARGE],
    begin({ client, unblock }) {
      client.send(smallRequest(API_KEY.FETCH, BLOCKER))
      return unblock
    },
  },
  disk: {
    sizes: [10, LARGE],
    begin({ connection }) {
      let end = () => {}
      connection.holdProduce(new Promise((resolve) => (end = resolve)))
      return end
    },
  },
  'free connection': {
    config: { 'max.connections': 1 },
    sizes: [10, LARGE],
    begin: (s) => () => s.other.socket.destroy(),
  },
  memory: {
    config: { 'queued.max.request.bytes': 1000 },
    sizes: [LARGE],
    begin({ other, unblock }) {
      other.send(smallRequest(API_KEY.FETCH, BLOCKER, 2000))
      return unblock
    },
  },
  'turn of clients': {
    sizes: [10],
    begin({ time, other, server }) {
      const [soon, now, ends] = [time.soon.bind(time), time.monotonicMs.bind(time), [] as (() => void)[]]
      const [first] = server.connections
      time.monotonicMs = () => now() + (first!.isUnproven ? 0 : 2 * SHARED_MS.clients)
      time.soon = (task) => (task.name.endsWith('endTurn') ? void ends.push(task) : soon(task))
      other.send(smallRequest(API_KEY.FETCH, BLOCKER))
      return () => {
        time.soon = soon
        for (const end of ends) end()
      }
    },
  },
}

async function startedAfter(wait: string, requests: Buffer[], closes: boolean) {
  const s = await serve(WAITS[wait]!.config)
  const end = WAITS[wait]!.begin(s)
  await s.settle()
  s.client.send(...requests)
  await s.time.run(2000)
  if (closes) s.client.socket.end()
  await s.settle()
  end()
  await s.time.run(1000)
  return { started: s.started, isOpen: s.server.connections.has(s.connection) }
}

for (const [wait, { sizes }] of Object.entries(WAITS))
  t.test(`a write that waits for '${wait}' is dropped if its client has given up`, async (t) => {
    for (const bytes of sizes) {
      t.same(await startedAfter(wait, [write(1, -1, bytes)], true), { started: [], isOpen: false })
      t.same(await startedAfter(wait, [write(1, -1, bytes)], false), { started: [1], isOpen: true })
      t.same(await startedAfter(wait, [write(1, 0, bytes)], true), { started: [1], isOpen: false })
      const mixed = [write(1, 1, bytes), write(2, 0), write(3, 1), write(4, 0)]
      t.same(await startedAfter(wait, mixed, true), { started: [2, 4], isOpen: false })
    }
  })

t.test('a burst of writes runs whole if its client leaves at once, and not if it has waited in vain', async (t) => {
  for (const waitMs of [0, 2000]) {
    const { connect, held, time, settle } = await memoryServer()
    const client = await connect()
    client.send(...Array.from({ length: 200 }, (_, id) => write(id, 1)))
    await time.run(waitMs)
    client.socket.end()
    await settle()
    for (const { answer } of held) {
      answer()
      await settle()
    }
    t.equal(held.length, waitMs === 0 ? 200 : MAX_REQUESTS_IN_FLIGHT)
  }
})

t.test('the close of a guest is seen behind many large writes', async (t) => {
  const writes = [1, 2, 3, 4, 5].map((id) => write(id, 1, LARGE))
  t.same((await startedAfter('free connection', writes, true)).started, [])
  t.same((await startedAfter('free connection', writes, false)).started, [1, 2, 3, 4, 5])
})

t.test('a guest whose writes exceed the budget is closed, unless they have acks=0', async (t) => {
  for (const acks of [0, 1]) {
    const s = await serve({ 'max.connections': 1, 'queued.max.request.bytes': LARGE })
    s.client.send(write(1, acks, LARGE), write(2, acks, LARGE))
    await s.time.run(100)
    s.other.socket.destroy()
    await s.time.run(100)
    t.same([s.client.closed, s.started], acks === 0 ? [false, [1, 2]] : [true, []])
  }
})

t.test('a throttled client that has only half-closed still has its small write handled', async (t) => {
  t.same((await startedAfter('quota', [write(1, 1)], true)).started, [1])
})

t.test('acks is found in each version of Produce', async (t) => {
  for (let version = 0; version <= 13; version++)
    for (const id of version < 3 ? [null] : [null, 'payments'])
      t.same(
        [0, 1, -1].map((acks) => kindOf(write(1, acks, 10, version, id).subarray(4))),
        ['write without acks', 'awaited write', 'awaited write'],
      )
  t.equal(kindOf(write(1, 1).subarray(4, 12)), 'other')
})
