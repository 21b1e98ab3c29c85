import * as fc from 'fast-check'
import t from 'tap'
import { type Cluster, clusterWithTopic, ROUNDS_MS } from '../cluster.ts'

const sizes = (minLength: number) => fc.array(fc.integer({ min: 1, max: 4 }), { minLength, maxLength: 3 })
/** The sizes of the batches of both logs. Each list of `ofLeader` is a leader epoch. The starts are shares of a log. */
const histories = fc.record({
  shared: sizes(0),
  ofFollower: sizes(0),
  ofLeader: fc.array(sizes(1), { minLength: 1, maxLength: 2 }),
  sharedStart: fc.double({ min: 0, max: 1, noNaN: true }),
  leaderStart: fc.integer({ min: 0, max: 30 }),
})

async function write(c: Cluster, batches: readonly number[], name: string): Promise<void> {
  for (const size of batches) await c.settled(c.append(Array(size).fill(name), { acks: 1 }))
  await c.run(ROUNDS_MS)
}

async function deleteBelow(c: Cluster, offset: number): Promise<void> {
  void c.leader().replicas.deleteRecords(1, [{ topic: 't', partition: 0, offset }])
  await c.run(ROUNDS_MS)
}

async function valuesOf(c: Cluster, id: number): Promise<string> {
  const { logStartOffset, logEndOffset } = c.node(id).partition().log
  const { errorCode, records } = await c.read(c.node(id), logStartOffset)
  return `${errorCode} ${logStartOffset} ${logEndOffset} ${Buffer.concat(records as Buffer[]).toString('hex')}`
}

t.test('a follower catches up from wherever its log ends, after DeleteRecords on its leader', async (t) => {
  let endsInFirstBatch = 0
  const property = fc.property(histories, async ({ shared, ofFollower, ofLeader, sharedStart, leaderStart }) => {
    const c = await clusterWithTopic()
    await write(c, shared, 'shared')
    await deleteBelow(c, Math.floor(sharedStart * c.leader().partition().log.logEndOffset))
    c.pause(2, 3)
    await write(c, ofFollower, 'lost')
    const end = c.node(1).partition().log.logEndOffset
    await c.node(1).stop()
    for (const id of [2, 3]) c.kill(id)
    for (const id of [2, 3]) await c.start(id)
    c.resume(2, 3)
    for (const [epoch, batches] of ofLeader.entries()) {
      c.change({ leader: 2 + epoch, isr: [2, 3] })
      await write(c, batches, `of epoch ${epoch}`)
    }
    // Half of the cases aim at the follower's end.
    await deleteBelow(
      c,
      Math.min(leaderStart % 2 === 0 ? end : leaderStart >> 1, c.leader().partition().log.logEndOffset),
    )
    const { log } = c.leader().partition()
    const [first] = (await c.read(c.leader(), log.logStartOffset)).records as Buffer[]
    if (log.logStartOffset === end && first?.length && first.readBigInt64BE(0) < end) endsInFirstBatch++
    await c.start(1)
    await c.run(10 * ROUNDS_MS)
    return c.registration().isr.includes(1) && (await valuesOf(c, 1)) === (await valuesOf(c, c.leader().id))
  })
  await fc.assert(property, { numRuns: 40 })
  t.ok(endsInFirstBatch > 0, `${endsInFirstBatch} followers ended within the leader's first batch`)
})
