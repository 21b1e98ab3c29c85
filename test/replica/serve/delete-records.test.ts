import t from 'tap'
import { ErrorCode } from '../../../protocol/errors.ts'
import { DiskError } from '../../../src/base/disk.ts'
import { batch, World } from '../world.ts'

async function filled(...args: Parameters<World['createTopic']>[1][]): Promise<World> {
  const w = await World.start()
  w.createTopic('t', args[0])
  for (let i = 0; i < 10; i++) await w.produce(batch(Array(10).fill('x')))
  return w
}

const deleteTo = async (w: World, offset: number, topic = 't') =>
  (await w.replicas.deleteRecords(1000, [{ topic, partition: 0, offset }]))[0]

t.test(
  'after DeleteRecords, records below the new log start offset cannot be read, although their segment file still exists',
  async (t) => {
    const w = await filled()
    t.match(await deleteTo(w, 50), { errorCode: 0, lowWatermark: 50 })
    t.equal((await w.fetchOne({ fetchOffset: 10 })).errorCode, ErrorCode.OFFSET_OUT_OF_RANGE)
    t.equal((await w.listOne(-2)).offset, 50)
    t.match(await w.fetchOne({ fetchOffset: 50 }), { errorCode: 0, logStartOffset: 50 })
    t.ok(w.disk.exists('/data/t-0/00000000000000000000.log'))
  },
)

t.test('deleted records stay deleted even if the power fails right after the DeleteRecords response', async (t) => {
  const w = await filled()
  await w.partition('t').log.flush()
  await deleteTo(w, 50)
  w.disk.crash('synced')
  t.equal((await World.start({ disk: w.disk })).logs.get('t', 0)!.logStartOffset, 50)
})

t.test(
  'DeleteRecords with offset -1 deletes up to the high watermark, and any other negative offset or an offset beyond the log end fails',
  async (t) => {
    const w = await filled()
    t.match(await deleteTo(w, 101), { errorCode: ErrorCode.OFFSET_OUT_OF_RANGE, lowWatermark: -1 })
    t.match(await deleteTo(w, -2), { errorCode: ErrorCode.OFFSET_OUT_OF_RANGE, lowWatermark: -1 })
    t.match(await deleteTo(w, -1), { errorCode: 0, lowWatermark: 100 })
    t.match(await deleteTo(w, 5), { errorCode: 0, lowWatermark: 100 }, 'the log start does not decrease')
    t.match(await deleteTo(w, 5, 'nowhere'), { errorCode: ErrorCode.UNKNOWN_TOPIC_OR_PARTITION })
  },
)

t.test('a topic with cleanup.policy=compact alone refuses DeleteRecords', async (t) => {
  t.match(await deleteTo(await filled({ config: { 'cleanup.policy': 'compact' } }), 0), {
    errorCode: ErrorCode.POLICY_VIOLATION,
  })
  t.match(await deleteTo(await filled({ config: { 'cleanup.policy': 'compact,delete' } }), 5), { errorCode: 0 })
  t.match(await deleteTo(await filled({ config: { 'cleanup.policy': '' } }), 5), { errorCode: 0 })
})

t.test(
  'DeleteRecords waits until live followers have advanced their log start offsets, but does not wait for fenced followers',
  async (t) => {
    const w = await filled({ replicas: [1, 2], isr: [1, 2] })
    const follower = { fetchOffset: 100, currentLeaderEpoch: 0 }
    const register = (fenced: boolean) =>
      w.apply({
        type: 'RegisterBrokerRecord',
        version: 4,
        value: {
          brokerId: 2,
          incarnationId: 'BBBBBBBBBBBBBBBBBBBBBA',
          brokerEpoch: 10n,
          endPoints: [],
          features: [],
          rack: null,
          fenced,
          logDirs: [],
        },
      })
    register(false)
    await w.fetch([{ ...follower, logStartOffset: 0 }], { replicaId: 2 })
    const deleted = deleteTo(w, 50)
    await w.time.settle()
    t.equal(w.replicas.deletions.size, 1)
    await w.fetch([{ ...follower, logStartOffset: 50 }], { replicaId: 2 })
    t.match(await deleted, { errorCode: 0, lowWatermark: 50 })

    const late = deleteTo(w, 60)
    await w.time.run(1000)
    t.match(await late, { errorCode: ErrorCode.REQUEST_TIMED_OUT, lowWatermark: -1 })
    register(true)
    t.match(await deleteTo(w, 70), { errorCode: 0, lowWatermark: 70 })
  },
)

t.test('a deletion that the log cannot store is not acknowledged', async (t) => {
  const w = await filled()
  w.partition('t').log.advanceLogStart = () => {
    throw new DiskError('EIO', 'write: EIO')
  }
  t.match(await deleteTo(w, 10), { errorCode: ErrorCode.KAFKA_STORAGE_ERROR, lowWatermark: -1 })
})
