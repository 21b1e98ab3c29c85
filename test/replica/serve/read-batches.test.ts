import t from 'tap'
import { ErrorCode } from '../../../protocol/errors.ts'
import { batch, holdSyncs, offsets, storedAt, World } from '../world.ts'

async function loaded(w: World, afterEach = () => {}): Promise<number[]> {
  const read: Buffer[] = []
  for await (const buffer of w.replicas.readBatches('t', 0)) {
    read.push(buffer)
    afterEach()
  }
  return offsets(read)
}

t.test('a new coordinator also loads the records whose fsync is still running', async (t) => {
  const w = await World.start()
  w.createTopic('t', { replicas: [1, 2], leader: 2, config: { 'flush.messages': '1' } })
  holdSyncs(w.partition('t'))
  w.partition('t').log.appendAsFollower(storedAt(0).bytes, { leaderEpoch: 0 })
  w.replicas.writer.add(w.partition('t'))
  w.change('t', 0, { leader: 1 })
  t.strictSame(await loaded(w), [0])
})

t.test('a load fails if the leadership ends in its middle', async (t) => {
  const w = await World.start()
  w.createTopic('t', { replicas: [1, 2], config: { 'internal.segment.bytes': '100' } })
  for (const value of 'ab') await w.produce(batch([value]))
  w.evictTails()
  t.strictSame(await loaded(w), [0, 1])
  await t.rejects(
    loaded(w, () => w.change('t', 0, { leader: 2 })),
    { code: ErrorCode.NOT_LEADER_OR_FOLLOWER },
  )
})

t.test('a load fails if the last records cannot be written', async (t) => {
  const w = await World.start()
  w.createTopic('t')
  await w.produce(batch(['a']))
  void w.append([{ records: batch(['b']) }])
  w.breakDisk()
  await t.rejects(loaded(w), { code: ErrorCode.KAFKA_STORAGE_ERROR })
})
