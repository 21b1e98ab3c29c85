import t from 'tap'
import { API_KEY } from '../../protocol/api/index.ts'
import { SHARED_MS } from '../../src/base/scheduling/turn-times.ts'
import { loopTurn } from '../../src/base/system/time.ts'
import { ClientTurns } from '../../src/net/client-turns.ts'
import { memoryServer, replyTo, smallRequest } from './harness.ts'

const { METADATA, HEARTBEAT, FETCH, LEAVE_GROUP } = API_KEY

/** An event loop whose clock moves only by work, which happens in promise reactions. */
function loop(isLimited = true) {
  let nowMs = 0
  const soon: (() => void)[] = []
  const done: string[] = []
  const turns = new ClientTurns(
    {
      clock: { monotonicMs: () => nowMs, wallMs: () => 0 },
      timers: { soon: (task) => void soon.push(task), after: () => ({ cancel() {} }) },
    },
    isLimited,
  )
  const work = (name: string, ms: number) => async () => {
    for (let i = 0; i < 5; i++) await undefined
    nowMs += ms
    done.push(name)
  }
  async function turn() {
    for (const task of soon.splice(0)) task()
    await loopTurn()
    return done.splice(0)
  }
  return { turns, work, turn }
}

t.test('a turn begins requests only for its time, and a cheap API passes an expensive one', async (t) => {
  const { turns, work, turn } = loop()
  for (let i = 0; i < 7; i++) turns.wait(METADATA, work(`m${i}`, 0.4 * SHARED_MS.clients))
  t.same(await turn(), ['m0', 'm1', 'm2'])
  t.notOk(turns.admits())
  for (const name of ['h0', 'h1']) turns.wait(HEARTBEAT, work(name, 0.01))
  turns.resume(METADATA, work('begun', 0.4 * SHARED_MS.clients))
  t.same(await turn(), ['begun', 'h0', 'h1', 'm3', 'm4'])
  turns.noteAccepted()
  t.same(await turn(), ['m5'], 'a turn is short while connections arrive')
  t.same(await turn(), ['m6'])
  t.ok(turns.admits())
})

t.test('without turns, a request begins however long the turn has lasted', async (t) => {
  for (const isLimited of [true, false]) {
    const { turns, work } = loop(isLimited)
    turns.admits()
    await work('long', 2 * SHARED_MS.clients)()
    t.equal(turns.admits(), !isLimited)
  }
})

t.test('waiting clients get as much time as other work has taken, up to a limit', async (t) => {
  const { turns, work, turn } = loop()
  for (let i = 0; i < 100; i++) turns.wait(METADATA, work('m', 1))
  const served = []
  for (const othersMs of [30, 1000, 0]) {
    await work('other', othersMs)()
    served.push((await turn()).length - 1)
  }
  t.same(served, [30, 50, SHARED_MS.clients])
})

t.test('of many requests that one event wakes, most wait for their turn, and a close runs them', async (t) => {
  const { turns, work, turn } = loop()
  for (let i = 0; i < 1000; i++) turns.resume(FETCH, work('f', 1))
  const first = (await turn()).length
  t.ok(first >= 32 && first <= 32 + 32, `${first}`)
  turns.close()
  t.equal((await turn()).length, 1000 - first)
})

t.test('a node goes before waiting clients, and a waiting request runs although its client has closed', async (t) => {
  const started: number[] = []
  const s = await memoryServer({
    mayBeOfNode: (key) => key === FETCH,
    dispatch(request) {
      started.push(request.header.correlationId)
      return replyTo(request)
    },
  })
  const [node, first, consumer, leaving] = [await s.connect(), await s.connect(), await s.connect(), await s.connect()]
  ;[...s.server.connections][0]!.isOfNode = true
  // Each request uses up the clients' time, and the turn lasts until the test ends it.
  const ends: (() => void)[] = []
  const soon = s.time.soon.bind(s.time)
  s.time.monotonicMs = () => started.length * SHARED_MS.clients
  s.time.soon = (task) => (task.name.endsWith('endTurn') ? void ends.push(task) : soon(task))
  const keys = [METADATA, FETCH, LEAVE_GROUP, FETCH]
  for (const [id, client] of [first, consumer, leaving, node].entries()) {
    client.send(smallRequest(keys[id]!, id))
    if (client === leaving) client.socket.end()
    await s.settle()
  }
  t.same([started, s.server.connections.size], [[0, 2, 3], 3])
  for (; ends.length > 0; await s.settle()) ends.shift()!()
  t.same([started, consumer.answers, s.server.connections.size], [[0, 2, 3, 1], [1], 3])
})
