import t from 'tap'
import { healthOf } from '../../../../src/tools/controls/isolation/service-health.ts'

/** Returns when the end of a test with a quiet time of a second is over, on a clock that only its pauses move. */
async function endsAt(writesAtMs: readonly number[], clientWritesAtMs = 0): Promise<number> {
  let nowMs = 0
  const after = (ms: number, task: () => void) => {
    nowMs += ms
    queueMicrotask(task)
  }
  const logEnd = () => ({ partition: { log: { logEndOffset: writesAtMs.filter((atMs) => atMs <= nowMs).length } } })
  const view = { hasBroker: true, topics: [{ name: 'orders', partitions: new Map([[0, 0]]) }], findLeader: logEnd }
  const waits = { atMost: async () => after(clientWritesAtMs - nowMs, () => {}) }
  const startingClient = () => (nowMs < clientWritesAtMs ? 'mailer' : undefined)
  const sources = { view: { ...view, waits }, coming: { startingClient } }
  const time = { clock: { monotonicMs: () => nowMs }, timers: { after } }
  await healthOf(sources as never, time as never, [], { areAllIdle: async () => true } as never, {
    hasFailed: false,
    quietMs: 1000,
  })
  return nowMs
}

const every = (stepMs: number, count: number) => Array.from({ length: count }, (_, at) => (at + 1) * stepMs)

t.test('the quiet time at the end of a test begins again at each write, up to a limit', async (t) => {
  t.equal(await endsAt([]), 1000)
  t.equal(await endsAt([50]), 1050)
  t.equal(await endsAt(every(100, 20)), 3000, 'a burst is covered, however many writes it has')
  t.equal(await endsAt(every(900, 3)), 3700)
  t.equal(await endsAt(every(50, 1000)), 3000, 'a heartbeat is given up')
  t.ok((await endsAt(every(50, 1000), 3500)) > 3500, 'beside it, a new client gets the time for its first write')
})
