import t from 'tap'
import { ErrorCode } from '../../protocol/errors.ts'
import { batches } from '../../protocol/records/batch.ts'
import { buildMessageSet } from '../../protocol/records/legacy.ts'
import { DiskError } from '../../src/base/disk.ts'
import { RESOURCE } from '../../src/metadata/image.ts'
import { batch, World } from './world.ts'

t.test('a change of leader survives a failure of the disk, but does not hide a programming error', async (t) => {
  const changeWith = async (error: Error) => {
    const w = await World.start()
    w.createTopic('t', { replicas: [1, 2], leader: 2 })
    w.partition('t').log.assignEpoch = () => {
      throw error
    }
    w.change('t', 0, { leader: 1 })
  }
  await t.resolves(changeWith(new DiskError('EIO', 'broken')))
  await t.rejects(changeWith(new TypeError('a bug')), TypeError)
})

t.test(
  'a default of the cluster or of this broker reaches the open logs, and that of another broker does not',
  async (t) => {
    const w = await World.start()
    w.createTopic('t')
    const limitAfter = (resourceName: string, value: string) => {
      w.apply({
        type: 'ConfigRecord',
        version: 0,
        value: { resourceType: RESOURCE.BROKER, resourceName, name: 'message.max.bytes', value },
      })
      return w.partition('t').log.config['max.message.bytes']
    }
    t.strictSame([limitAfter('', '100'), limitAfter('1', '200'), limitAfter('2', '300')], [100, 200, 200])
  },
)

t.test('a stop leaves no timer, whatever is waiting', async (t) => {
  const w = await World.start()
  w.createTopic('t', { replicas: [1, 2] })
  const waiting = [w.append([{ records: batch(1) }], { acks: -1 }), w.fetchOne({}, { maxWaitMs: 5000 })]
  await w.time.settle()
  w.disk.hook = ({ kind }) => (kind === 'makeDir' ? new DiskError('EMFILE', 'too many files') : undefined)
  w.createTopic('absent')
  w.replicas.shutdown()
  await Promise.all([...waiting, w.logs.shutdown(), w.time.settle()])
  t.equal(w.time.pending, 0)
})

t.test(
  'a partition that is filled from a dump keeps its leader epoch, and old messages keep their bytes',
  async (t) => {
    const w = await World.start()
    w.createTopic('t', { leaderEpoch: 3, partitions: 2 })
    w.partition('t', 0).fill([], 7)
    t.strictSame(w.partition('t', 0).log.epochs.entries, [{ epoch: 3, startOffset: 7 }])
    const old = buildMessageSet({
      magic: 1,
      records: [{ offset: 0, timestamp: 1, key: null, value: Buffer.alloc(100) }],
    })
    const { log } = w.partition('t', 1)
    w.partition('t', 1).fill([...batches(Buffer.from(old))], 0)
    await log.write()
    t.strictSame([...log.batches()], [old])
  },
)

t.test('a lower min.insync.replicas completes the appends that it commits', async (t) => {
  const w = await World.start()
  w.createTopic('t', { replicas: [1, 2], config: { 'min.insync.replicas': '2' } })
  const results = w.append([{ records: batch(['a']) }], { acks: -1 })
  await w.time.settle()
  w.change('t', 0, { isr: [1] })
  t.equal(w.partition('t').highWatermark, 0)
  w.setTopicConfig('t', 'min.insync.replicas', '1')
  await w.time.run(1000)
  t.match(await results, [{ errorCode: ErrorCode.NONE }])
})
