import t from 'tap'
import { ErrorCode } from '../../protocol/errors.ts'
import { type Cluster, clusterWithTopic, ROUNDS_MS } from './cluster.ts'

/** Returns a cluster whose partition has one record in each of five segments. */
async function filled(config: Record<string, string> = {}): Promise<Cluster> {
  const c = await clusterWithTopic({ topic: { config: { 'internal.segment.bytes': '100', ...config } } })
  for (const value of 'abcde') {
    void c.append([value])
    await c.run(ROUNDS_MS)
  }
  return c
}

/** Stops a broker cleanly and removes a segment file. */
async function loseSegment(c: Cluster, id: number, index: number): Promise<void> {
  const { path } = c.node(id).partition().log.segments[index]!
  await c.node(id).stop()
  c.node(id).disk.remove(path)
}

t.test('a follower that has lost a segment fetches it again before it joins the ISR', async (t) => {
  for (const [index, config] of [
    [2, {}],
    [0, { 'cleanup.policy': '' }],
  ] as const) {
    const c = await filled(config)
    await loseSegment(c, 3, index)
    c.change({ isr: [1, 2] })
    await c.start(3)
    await c.run(10_000)
    t.same(c.registration().isr, [1, 2, 3])
    t.same(c.bytes(3), c.bytes(1), `segment ${index} is back`)
  }
})

t.test('a leader that has lost a segment file fetches it from a follower', async (t) => {
  const c = await filled()
  await loseSegment(c, 1, 2)
  await c.start(1)
  t.match(c.node(1).partition(), { isLeader: true, log: { wasIncomplete: true, logEndOffset: 5 } })
  c.nextErrors.push({ partition: ErrorCode.INVALID_REQUEST })
  await c.run(ROUNDS_MS)
  t.same(c.bytes(1), c.bytes(2))
  await c.node(1).stop()
  await c.start(1)
  t.match(c.node(1).partition().log, { wasIncomplete: false, logEndOffset: 5 })
})

t.test(
  'if a leader restarts with a missing segment and stale metadata, and another broker takes over, the old leader fetches the missing records',
  async (t) => {
    const c = await filled()
    await loseSegment(c, 1, 2)
    await c.node(1).start()
    c.node(1).epoch = -1
    c.node(1).applyMetadata()
    t.ok(c.node(1).partition().isLeader)
    c.change({ leader: 2, isr: [2, 3] })
    c.register(1)
    c.fence(1, false)
    await c.run(10_000)
    t.same(c.registration().isr, [2, 3, 1])
    t.same(c.bytes(1), c.bytes(2))
  },
)
