import t from 'tap'
import { ErrorCode } from '../../../protocol/errors.ts'
import { DiskError } from '../../../src/base/disk.ts'
import type { PartitionAnswer } from '../../../src/replica/ports.ts'
import { clusterWithTopic, ROUNDS_MS } from '../cluster.ts'

function withFlippedBit({ records }: PartitionAnswer): Partial<PartitionAnswer> {
  return records?.length ? { records: Buffer.concat([records.subarray(0, -1), Buffer.of(records.at(-1)! ^ 1)]) } : {}
}

const DAMAGE = {
  'a wrong checksum': withFlippedBit,
  CORRUPT_MESSAGE: () => ({ errorCode: ErrorCode.CORRUPT_MESSAGE }),
}

for (const [what, damage] of Object.entries(DAMAGE)) {
  t.test(`after ${what}, a follower acknowledges nothing, reports the offset once, and tries again`, async (t) => {
    const c = await clusterWithTopic()
    const fetchers = c.node(2).replicas.fetchers!
    c.node(2).onAnswer = damage
    void c.append(['a'])
    await c.run(2 * ROUNDS_MS)
    t.strictSame([c.node(1).partition().highWatermark, c.bytes(2).length, fetchers.refused], [0, 0, 1])
    t.match(fetchers.refusals, [{ topic: 't', partition: 0, leaderId: 1, offset: 0 }])
    c.node(2).onAnswer = undefined
    await c.run(ROUNDS_MS)
    t.strictSame([c.node(1).partition().highWatermark, c.bytes(2), fetchers.refusals], [1, c.bytes(1), []])
  })
}

t.test('a follower catches up after a damaged copy of the batch that holds the log start offset', async (t) => {
  const c = await clusterWithTopic()
  c.kill(3)
  c.fence(3)
  c.change({ isr: [1, 2] })
  await c.settled(c.append(['a', 'b', 'c']))
  c.node(1).partition().log.advanceLogStart(1)
  let copies = 0
  c.node(3).onAnswer = (answer) => (answer.records?.length && copies++ === 0 ? withFlippedBit(answer) : {})
  await c.start(3)
  await c.run(2 * ROUNDS_MS)
  t.strictSame([copies, c.bytes(3), c.registration().isr], [2, c.bytes(1), [1, 2, 3]])
})

t.test('a follower whose log has changed during a Fetch appends nothing until the next leader epoch', async (t) => {
  const c = await clusterWithTopic()
  c.node(2).partition().restartAt(1)
  void c.append(['a', 'b'])
  await c.run(ROUNDS_MS)
  t.strictSame([c.bytes(2).length, c.node(2).replicas.fetchers!.failedPartitions], [0, 1])
  c.change({ leader: 1 })
  await c.run(ROUNDS_MS)
  t.strictSame([c.bytes(2), c.node(2).replicas.fetchers!.failedPartitions], [c.bytes(1), 0])
})

/** Broker 2 has an empty log. It gets offset 1 without offset 0 from the leader, which only broker 3 can explain. */
async function sentGap() {
  const c = await clusterWithTopic()
  c.kill(2)
  c.fence(2)
  c.change({ isr: [1, 3] })
  for (const value of 'ab') await c.settled(c.append([value]))
  const skipFirst = ({ records }: PartitionAnswer) => ({ records: records!.subarray(records!.length / 2) })
  return { c, skipFirst }
}

t.test('a follower does not pass a gap while an in-sync replica is silent', async (t) => {
  const { c, skipFirst } = await sentGap()
  c.kill(3)
  c.node(2).onAnswer = skipFirst
  await c.start(2)
  await c.run(ROUNDS_MS)
  t.equal(c.node(2).partition().log.logEndOffset, 0)
  t.match(c.node(2).replicas.fetchers!.refusals, [{ offset: 0, reason: /broker 3 does not say/ }])
})

t.test('a replica that is elected while it asks about a gap appends nothing of the answer', async (t) => {
  const { c, skipFirst } = await sentGap()
  let answers = 0
  c.node(2).onAnswer = (answer) => {
    if (++answers === 2) c.change({ leader: 2, isr: [2] })
    return answers === 1 ? skipFirst(answer) : {}
  }
  await c.start(2)
  await c.run(ROUNDS_MS)
  t.strictSame([answers, c.node(2).partition().log.logEndOffset], [2, 0])
})

t.test('a follower acknowledges nothing if its append fails after a gap check', async (t) => {
  const { c, skipFirst } = await sentGap()
  let answers = 0
  c.node(2).onAnswer = (answer) => {
    c.node(2).partition().log.appendAsFollower = () => {
      throw new DiskError('EIO', 'cannot write')
    }
    return ++answers === 1 ? skipFirst(answer) : {}
  }
  await c.start(2)
  await c.run(ROUNDS_MS)
  t.strictSame([answers, c.node(2).replicas.fetchers!.failedPartitions, c.registration().isr], [2, 1, [1, 3]])
})

t.test('a follower that cannot apply the offsets of its leader acknowledges no further record', async (t) => {
  const c = await clusterWithTopic()
  t.capture(c.node(2).partition(), 'applyLeaderOffsets', () => {
    throw new DiskError('EIO', 'cannot write')
  })
  void c.append(['a'])
  await c.run(ROUNDS_MS)
  t.strictSame([c.node(2).replicas.fetchers!.failedPartitions, c.node(1).partition().highWatermark], [1, 0])
})
