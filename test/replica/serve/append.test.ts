import { dirname, resolve } from 'node:path'
import t from 'tap'
import { Codec } from '../../../protocol/compression/index.ts'
import { ErrorCode } from '../../../protocol/errors.ts'
import { buildMessageSet } from '../../../protocol/records/legacy.ts'
import { ZERO_UUID } from '../../../protocol/wire/uuid.ts'
import { defaultsOf } from '../../../src/base/config.ts'
import { DiskError } from '../../../src/base/disk.ts'
import { topicConfig } from '../../../src/log/topic-config.ts'
import { batch, holdSyncs, offsets, World } from '../world.ts'

const EMPTY = Buffer.alloc(0)

async function world(...args: Parameters<World['createTopic']>[1][]): Promise<World> {
  const made = await World.start()
  made.createTopic('t', args[0])
  return made
}

t.test(
  'if acks is not -1, 0 or 1, each partition of the request fails with INVALID_REQUIRED_ACKS, unless the partition has another error',
  async (t) => {
    const w = await world({ partitions: 2 })
    const results = await w.append([{ records: batch(['a']) }, { partition: 1, records: EMPTY }], { acks: 2 })
    t.same(
      results.map(({ errorCode, errorMessage, baseOffset }) => [errorCode, errorMessage, baseOffset]),
      [
        [ErrorCode.INVALID_REQUIRED_ACKS, null, -1],
        [ErrorCode.INVALID_RECORD, null, -1],
      ],
    )
    t.equal(w.partition('t').log.logEndOffset, 0)
  },
)

t.test(
  'an append to an unknown topic or partition is refused, and the appends to the other partitions of the request succeed',
  async (t) => {
    const w = await world()
    const appended = w.append([
      { topic: 'nowhere', records: batch(['a']) },
      { partition: 7, records: batch(['b']) },
      { records: batch(['c']) },
    ])
    await w.time.settle()
    const results = await appended
    t.same(
      results.map(({ errorCode, baseOffset, logStartOffset }) => [errorCode, baseOffset, logStartOffset]),
      [
        [ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, -1, -1],
        [ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, -1, -1],
        [ErrorCode.NONE, 0, 0],
      ],
    )
  },
)

t.test(
  'Produce v3 and later require exactly one batch of magic 2 per partition, and zstd requires v7 or later',
  async (t) => {
    const w = await world()
    const code = async (records: Buffer, apiVersion: number) => {
      const appended = w.append([{ records }], { apiVersion })
      await w.time.settle()
      return (await appended)[0]!.errorCode
    }
    const one = () => batch(['a'])
    t.equal(await code(EMPTY, 3), ErrorCode.INVALID_RECORD)
    t.equal(await code(Buffer.concat([one(), one()]), 9), ErrorCode.INVALID_RECORD)
    const old = () =>
      buildMessageSet({ magic: 1, records: [{ offset: 0, timestamp: 1, key: null, value: Buffer.from('v') }] })
    t.equal(await code(old(), 3), ErrorCode.INVALID_RECORD)
    t.equal(await code(old(), 2), ErrorCode.NONE)
    t.equal(await code(batch(['a'], { codec: Codec.ZSTD }), 6), ErrorCode.UNSUPPORTED_COMPRESSION_TYPE)
    t.equal(await code(batch(['a'], { codec: Codec.ZSTD }), 7), ErrorCode.NONE)
    const cut = Buffer.concat([one(), one().subarray(0, 30)])
    t.equal(await code(cut, 9), ErrorCode.NONE, 'a partial batch at the end is dropped')
    const half = one().subarray(0, 40)
    t.equal(await code(half, 9), ErrorCode.INVALID_RECORD, 'no batch is left')
    const corruptSecond = one()
    corruptSecond.writeInt32BE(3, 8)
    t.equal(await code(Buffer.concat([one(), corruptSecond]), 9), ErrorCode.CORRUPT_MESSAGE)
  },
)

t.test(
  'in Produce v0 to v2, an append whose data contains no complete message succeeds with base offset -1',
  async (t) => {
    const w = await world()
    const [result] = await w.append([{ records: EMPTY }], { apiVersion: 2 })
    t.match(result, { errorCode: ErrorCode.NONE, baseOffset: -1 })
  },
)

t.test(
  'if the first batch of any partition has an invalid size or an invalid magic byte, all partitions of the request fail with CORRUPT_MESSAGE',
  async (t) => {
    const w = await world({ partitions: 2 })
    const bad = batch(['a'])
    bad[16] = 9
    const results = await w.append([{ records: batch(['a']) }, { partition: 1, records: bad }])
    t.same(
      results.map(({ errorCode }) => errorCode),
      [ErrorCode.CORRUPT_MESSAGE, ErrorCode.CORRUPT_MESSAGE],
    )
    t.ok(results[0]!.errorMessage, 'an error of the whole request has a message')
    t.equal(w.partition('t').log.logEndOffset, 0)
  },
)

t.test(
  'a batch with a wrong checksum fails only its own partition, with CORRUPT_MESSAGE and log start offset -1',
  async (t) => {
    const w = await world({ partitions: 2 })
    const bad = batch(['a'])
    bad[bad.length - 1]! ^= 1
    const appended = w.append([{ records: bad }, { partition: 1, records: batch(['a']) }])
    await w.time.settle()
    t.match(await appended, [
      { errorCode: ErrorCode.CORRUPT_MESSAGE, logStartOffset: -1, errorMessage: null },
      { errorCode: ErrorCode.NONE, baseOffset: 0 },
    ])
  },
)

t.test(
  'a follower refuses appends with NOT_LEADER_OR_FOLLOWER, and names the current leader in Produce v10 and later',
  async (t) => {
    const w = await world({ replicas: [2, 1], leader: 2, leaderEpoch: 4 })
    const [old] = await w.append([{ records: batch(['a']) }], { apiVersion: 9 })
    t.equal(old!.errorCode, ErrorCode.NOT_LEADER_OR_FOLLOWER)
    t.equal(old!.currentLeader, undefined)
    const [result] = await w.append([{ records: batch(['a']) }], { apiVersion: 10 })
    t.same(result!.currentLeader, { leaderId: 2, leaderEpoch: 4 })
  },
)

t.test('a partition without a replica on this broker is answered with NOT_LEADER_OR_FOLLOWER', async (t) => {
  const w = await world({ replicas: [2, 3], leader: 2 })
  const [result] = await w.append([{ records: batch(['a']) }])
  t.match(result, { errorCode: ErrorCode.NOT_LEADER_OR_FOLLOWER, currentLeader: { leaderId: 2, leaderEpoch: 0 } })
})

t.test(
  'if too few replicas are in sync, an append with acks=-1 fails and writes nothing, but an append with acks=1 succeeds',
  async (t) => {
    const w = await world({ replicas: [1, 2], isr: [1], config: { 'min.insync.replicas': '2' } })
    const [refused] = await w.append([{ records: batch(['a']) }], { acks: -1 })
    t.match(refused, { errorCode: ErrorCode.NOT_ENOUGH_REPLICAS, baseOffset: -1, logStartOffset: 0 })
    t.equal(w.partition('t').log.logEndOffset, 0)
    t.match(await w.produce(batch(['a'])), { errorCode: ErrorCode.NONE, baseOffset: 0 })
  },
)

t.test(
  'records stay uncommitted if the ISR shrinks below min.insync.replicas while their append with acks=-1 waits for the followers',
  async (t) => {
    const w = await world({ replicas: [1, 2, 3], config: { 'min.insync.replicas': '2' } })
    const appended = w.append([{ records: batch(['a']) }], { acks: -1 })
    await w.time.settle()
    await w.fetch([{ fetchOffset: 0, currentLeaderEpoch: 0 }], { replicaId: 2 })
    w.change('t', 0, { isr: [1, 2] })
    await w.fetch([{ fetchOffset: 1, currentLeaderEpoch: 0 }], { replicaId: 2 })
    t.match((await appended)[0], { errorCode: ErrorCode.NONE, baseOffset: 0 })

    const second = w.append([{ records: batch(['b']) }], { acks: -1, timeoutMs: 50 })
    await w.time.settle()
    w.change('t', 0, { isr: [1] })
    await w.time.run(50)
    t.match(
      (await second)[0],
      { errorCode: ErrorCode.REQUEST_TIMED_OUT, baseOffset: 1 },
      'the high watermark does not advance',
    )
    t.equal(w.partition('t').log.logEndOffset, 2)
  },
)

t.test(
  'an append with acks=-1 fails with NOT_ENOUGH_REPLICAS_AFTER_APPEND if the ISR is below min.insync.replicas at response time, even if its records were already replicated',
  async (t) => {
    const w = await world({ partitions: 2, replicas: [1, 2], config: { 'min.insync.replicas': '2' } })
    const sent = () => batch(['a'], { producerId: 7, producerEpoch: 0, baseSequence: 0 })
    await w.produce(sent())
    await w.fetch([{ fetchOffset: 1, currentLeaderEpoch: 0 }], { replicaId: 2 })
    // This request has two batches. The batch for partition 0 is a duplicate, so it is already committed. The batch for
    // partition 1 is new, and delays the response for both partitions until it is committed too.
    const appended = w.append([{ records: sent() }, { partition: 1, records: batch(['b']) }], { acks: -1 })
    w.change('t', 0, { isr: [1] })
    await w.time.settle()
    await w.fetch([{ partition: 1, fetchOffset: 1, currentLeaderEpoch: 0 }], { replicaId: 2 })
    t.match(await appended, [
      { errorCode: ErrorCode.NOT_ENOUGH_REPLICAS_AFTER_APPEND, baseOffset: 0 },
      { errorCode: 0 },
    ])
  },
)

t.test(
  'an append with acks=-1 that is not committed in time fails with REQUEST_TIMED_OUT, and its records stay in the log',
  async (t) => {
    const w = await world({ replicas: [1, 2] })
    const appended = w.append([{ records: batch(['a']) }], { acks: -1, timeoutMs: 100 })
    await w.time.run(99)
    t.equal(w.replicas.produces.size, 1)
    await w.time.run(1)
    t.match((await appended)[0], { errorCode: ErrorCode.REQUEST_TIMED_OUT })
    t.equal(w.partition('t').log.logEndOffset, 1)
    t.equal(w.replicas.produces.size, 0)
  },
)

t.test(
  "with acks=0, the replica manager still waits for the disk write and returns each partition's error code to its caller",
  async (t) => {
    const w = await world()
    const appended = w.append([{ records: batch(['a']) }, { topic: 'nowhere', records: batch(['a']) }], { acks: 0 })
    t.equal(w.partition('t').highWatermark, 0)
    await w.time.settle()
    t.match(await appended, [{ errorCode: 0, baseOffset: 0 }, { errorCode: ErrorCode.UNKNOWN_TOPIC_OR_PARTITION }])
    t.equal(w.partition('t').highWatermark, 1)
  },
)

t.test(
  'an append with acks=0 to a partition led by another broker returns an error, so that the caller can close the connection',
  async (t) => {
    const w = await world({ replicas: [2, 1], leader: 2 })
    t.match(await w.append([{ records: batch(['a']) }], { acks: 0 }), [{ errorCode: ErrorCode.NOT_LEADER_OR_FOLLOWER }])
  },
)

t.test(
  'an append with acks=1 completes only after its records have been passed to the operating system in a write to the segment file',
  async (t) => {
    const w = await world()
    let answered = false
    const appended = w.append([{ records: batch(['a']) }]).then((results) => {
      answered = true
      return results
    })
    await Promise.resolve()
    await Promise.resolve()
    t.notOk(answered, 'not in the turn of the event loop that appended them')
    t.equal(w.partition('t').log.logEndOffset, 1)
    t.equal(w.partition('t').ackableEnd, 0)
    await w.time.settle()
    t.match(await appended, [{ errorCode: 0, baseOffset: 0, logAppendTimeMs: -1, logStartOffset: 0 }])
    t.same([w.partition('t').ackableEnd, w.partition('t').highWatermark], [1, 1])
  },
)

t.test('appends made in the same event loop iteration share one disk write', async (t) => {
  const w = await world()
  let writes = 0
  await w.produce(batch(['first']))
  w.disk.hook = ({ kind, path }) => {
    if (kind === 'write' && path.endsWith('.log')) writes += 1
    return undefined
  }
  const appended = [1, 2, 3, 4].map(() => w.append([{ records: batch(['a', 'b']) }]))
  await w.time.settle()
  const results = await Promise.all(appended)
  t.same(
    results.map(([result]) => result!.baseOffset),
    [1, 3, 5, 7],
  )
  t.equal(writes, 1)
})

t.test(
  'an append with acks=-1 completes only after the followers in the ISR have replicated its records',
  async (t) => {
    const w = await world({ replicas: [1, 2] })
    let answered = false
    const appended = w.append([{ records: batch(['a', 'b']) }], { acks: -1 }).then((results) => {
      answered = true
      return results
    })
    await w.time.settle()
    await w.fetch([{ currentLeaderEpoch: 0 }], { replicaId: 2 })
    t.notOk(answered)
    await w.fetch([{ fetchOffset: 2, currentLeaderEpoch: 0 }], { replicaId: 2 })
    t.match(await appended, [{ errorCode: 0, baseOffset: 0 }])
    t.same([w.replicas.produces.size, w.replicas.produces.watchedKeys], [0, 0])
  },
)

t.test(
  'for a topic with LogAppendTime, the Produce response has the wall-clock time at which the broker appended the batch',
  async (t) => {
    const w = await world({ config: { 'message.timestamp.type': 'LogAppendTime' } })
    t.match(await w.produce(batch(['a'], { timestamp: 5 })), { errorCode: 0, logAppendTimeMs: w.time.wallMs() })
  },
)

t.test(
  'a batch with an invalid timestamp fails with INVALID_TIMESTAMP, and the Produce response lists the invalid records',
  async (t) => {
    const w = await world({ config: { 'message.timestamp.before.max.ms': '1000' } })
    const result = await w.produce(batch(['a'], { timestamp: 5 }))
    t.match(result, { errorCode: ErrorCode.INVALID_TIMESTAMP, baseOffset: -1, logStartOffset: 0 })
    t.equal(result.recordErrors[0]?.batchIndex, 0)
    t.type(result.errorMessage, 'string')
  },
)

t.test('a batch larger than max.message.bytes fails with MESSAGE_TOO_LARGE', async (t) => {
  const w = await world({ config: { 'max.message.bytes': '1000' } })
  t.match(await w.produce(batch(2000)), {
    errorCode: ErrorCode.MESSAGE_TOO_LARGE,
    logStartOffset: -1,
    errorMessage: null,
  })
})

t.test(
  'a duplicate batch is answered with the offset of the original, even if the two batches arrive in the same event loop iteration',
  async (t) => {
    const w = await world()
    const sent = () => batch(['a', 'b'], { producerId: 7, producerEpoch: 0, baseSequence: 0 })
    const appended = [w.append([{ records: sent() }]), w.append([{ records: sent() }], { acks: -1 })]
    await w.time.settle()
    const results = (await Promise.all(appended)).flat()
    t.match(results, [
      { errorCode: 0, baseOffset: 0 },
      { errorCode: 0, baseOffset: 0 },
    ])
    t.match(await w.produce(sent(), { acks: -1 }), { errorCode: 0, baseOffset: 0 })
    t.equal(w.partition('t').log.logEndOffset, 2)
  },
)

t.test('a gap in the sequence numbers is refused with OUT_OF_ORDER_SEQUENCE_NUMBER', async (t) => {
  const w = await world()
  await w.produce(batch(['a'], { producerId: 7, producerEpoch: 0, baseSequence: 0 }))
  const result = await w.produce(batch(['b'], { producerId: 7, producerEpoch: 0, baseSequence: 5 }))
  t.match(result, { errorCode: ErrorCode.OUT_OF_ORDER_SEQUENCE_NUMBER, baseOffset: -1, logStartOffset: 0 })
})

t.test('records can be appended by topic id', async (t) => {
  const w = await world()
  const topicId = w.idOf('t')
  const appended = w.append([
    { topic: '', topicId, records: batch(['a']) },
    { topic: '', topicId, partition: 5, records: batch(['a']) },
    { topic: '', topicId: 'BBBBBBBBBBBBBBBBBBBBBA', records: batch(['a']) },
  ])
  await w.time.settle()
  t.match(await appended, [
    { errorCode: 0, topicId, baseOffset: 0 },
    { errorCode: ErrorCode.UNKNOWN_TOPIC_OR_PARTITION },
    { errorCode: ErrorCode.UNKNOWN_TOPIC_ID },
  ])
})

t.test(
  'after a topic is deleted and recreated, an append with the old topic id fails with UNKNOWN_TOPIC_ID, and the new log is empty',
  async (t) => {
    const w = await world()
    await w.produce(batch(['a']))
    const old = w.idOf('t')
    w.apply(w.deleteRecord('t'), ...w.topicRecords('t'))
    t.match(await w.append([{ topic: '', topicId: old, records: batch(['a']) }]), [
      { errorCode: ErrorCode.UNKNOWN_TOPIC_ID },
    ])
    t.match(await w.produce(batch(['a'])), { errorCode: 0, baseOffset: 0 })
  },
)

t.test('a waiting append with acks=-1 fails with NOT_LEADER_OR_FOLLOWER if the broker loses leadership', async (t) => {
  const w = await world({ replicas: [1, 2] })
  const appended = w.append([{ records: batch(['a']) }], { acks: -1 })
  await w.time.settle()
  w.change('t', 0, { leader: 2 })
  t.match(await appended, [
    { errorCode: ErrorCode.NOT_LEADER_OR_FOLLOWER, currentLeader: { leaderId: 2, leaderEpoch: 1 } },
  ])
})

t.test('a waiting append with acks=-1 fails with UNKNOWN_TOPIC_OR_PARTITION if the topic is deleted', async (t) => {
  const w = await world({ replicas: [1, 2] })
  const appended = w.append([{ records: batch(['a']) }], { acks: -1 })
  await w.time.settle()
  w.apply(w.deleteRecord('t'))
  t.match(await appended, [{ errorCode: ErrorCode.UNKNOWN_TOPIC_OR_PARTITION }])
  t.same([w.replicas.produces.size, w.replicas.produces.watchedKeys], [0, 0])
})

t.test('an append fails if the topic is deleted before the records are written', async (t) => {
  const w = await world()
  const appended = w.append([{ records: batch(['a']) }])
  w.apply(w.deleteRecord('t'))
  await w.time.settle()
  t.match(await appended, [{ errorCode: ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, baseOffset: -1 }])
})

t.test(
  'if a disk write fails, the appends in that write and all later appends are answered with KAFKA_STORAGE_ERROR',
  async (t) => {
    const w = await world({ partitions: 2 })
    await w.produce(batch(['kept']))
    const parked = w.fetch([{ fetchOffset: 1 }], { maxWaitMs: 1000 })
    w.breakDisk('ENOSPC')
    const appended = [0, 1, -1].map((acks) => w.append([{ records: batch(['a']) }], { acks }))
    await w.time.settle()
    for (const [result] of await Promise.all(appended)) {
      t.match(result, { errorCode: ErrorCode.KAFKA_STORAGE_ERROR, baseOffset: -1, logStartOffset: -1 })
    }
    t.match(await parked, [{ errorCode: ErrorCode.KAFKA_STORAGE_ERROR }], 'a parked fetch gets the error')
    t.match(await w.produce(batch(['b'])), { errorCode: ErrorCode.KAFKA_STORAGE_ERROR })
    t.match(
      await w.produce(batch(['b']), { partition: 1 }),
      { errorCode: ErrorCode.KAFKA_STORAGE_ERROR },
      'a partition in the same directory',
    )
    t.match(await w.fetchOne(), { errorCode: ErrorCode.KAFKA_STORAGE_ERROR })
  },
)

t.test(
  'a disk failure while a segment is rolled fails all appends of the request with KAFKA_STORAGE_ERROR',
  async (t) => {
    const w = await world({ partitions: 2, config: { 'internal.segment.bytes': '100' } })
    await w.produce(batch(['kept']))
    w.disk.hook = ({ kind, path }) =>
      kind === 'write' && path.endsWith('.timeindex') ? new DiskError('ENOSPC', 'write: ENOSPC') : undefined
    const appended = w.append([{ partition: 1, records: batch(['a']) }, { records: batch(['b']) }])
    await w.time.settle()
    t.match(await appended, [
      { errorCode: ErrorCode.KAFKA_STORAGE_ERROR, baseOffset: -1 },
      { errorCode: ErrorCode.KAFKA_STORAGE_ERROR, baseOffset: -1 },
    ])
  },
)

t.test(
  'with flush.messages=1, records are acknowledged and readable only after they have been synced to disk',
  async (t) => {
    const w = await world({ config: { 'flush.messages': '1' } })
    const before = w.partition('t').highWatermark
    const appended = w.append([{ records: batch(['a']) }], { acks: -1 })
    w.time.advance(0)
    t.equal(w.partition('t').log.writtenEndOffset, 1)
    t.equal(w.partition('t').highWatermark, before)
    t.match(await appended, [{ errorCode: 0, baseOffset: 0 }])
    t.same([w.partition('t').log.recoveryPoint, w.partition('t').highWatermark], [1, 1])

    w.disk.hook = ({ kind }) => (kind === 'sync' ? new DiskError('EIO', 'sync: EIO') : undefined)
    t.match(await w.produce(batch(['b'])), { errorCode: ErrorCode.KAFKA_STORAGE_ERROR, baseOffset: -1 })
    t.equal(w.partition('t').highWatermark, 1)
  },
)

t.test('the failure of one log directory does not affect appends to another log directory', async (t) => {
  const w = await World.start({ dirs: ['/one', '/two'] })
  w.createTopic('t', { partitions: 2 })
  const dirs = [0, 1].map((index) => w.partition('t', index).log.dir)
  t.not(dirname(dirs[0]!), dirname(dirs[1]!))
  w.disk.hook = ({ kind, path }) =>
    kind === 'write' && resolve(path).startsWith(dirs[0]!) ? new DiskError('EIO', 'write: EIO') : undefined
  const appended = w.append([{ records: batch(['a']) }, { partition: 1, records: batch(['b']) }])
  await w.time.settle()
  t.match(await appended, [{ errorCode: ErrorCode.KAFKA_STORAGE_ERROR }, { errorCode: 0, baseOffset: 0 }])
})

t.test(
  'batches that a coordinator appends are exempt from the validation that applies to clients, and can be read back',
  async (t) => {
    const w = await world()
    const sent = [batch(['a', 'b']), batch(['c'])]
    for (const records of sent) {
      const appended = w.append([{ records }], { origin: 'coordinator', acks: -1 })
      await w.time.settle()
      t.equal((await appended)[0]!.errorCode, 0)
    }
    const read: Buffer[] = []
    for await (const buffer of w.replicas.readBatches('t', 0)) read.push(buffer)
    t.same(offsets(read), [0, 2])
    await t.rejects(
      async () => {
        for await (const _ of w.replicas.readBatches('nowhere', 0)) t.fail('nothing to read')
      },
      { code: ErrorCode.UNKNOWN_TOPIC_OR_PARTITION },
    )
  },
)

t.test(
  'when a follower becomes the leader, readBatches also returns the replicated records that were not yet written to the segment file',
  async (t) => {
    const w = await World.start()
    w.createTopic('t', { replicas: [1, 2], leader: 2 })
    const { log } = w.partition('t')
    log.appendAsFollower(batch(['a', 'b']), { leaderEpoch: 0 })
    w.replicas.writer.add(w.partition('t'))
    w.change('t', 0, { leader: 1 })
    const read: Buffer[] = []
    for await (const buffer of w.replicas.readBatches('t', 0)) read.push(buffer)
    t.same(offsets(read), [0])
    t.equal(w.partition('t').ackableEnd, 2)
  },
)

t.test('applying a metadata delta returns the partition changes that concern this broker', async (t) => {
  const w = await World.start()
  const created = w.createTopic('t', { replicas: [1, 2] })
  t.equal(created.electedLeaders.length, 1)
  t.equal(w.change('t', 0, { leader: 2 }).followers.length, 1)
  t.match(w.apply(w.deleteRecord('t')).deletes, [{ topic: 't', index: 0, topicDeleted: true }])
  t.equal(w.replicas.partition('t', 0), undefined)
})

t.test(
  'deleting a topic adds the suffix -delete to its partition directories, so the topic name can be used again at once',
  async (t) => {
    const w = await world()
    await w.produce(batch(['a']))
    w.apply(w.deleteRecord('t'), ...w.topicRecords('t'))
    const names = w.disk.list('/data').map(({ name }) => name)
    t.ok(names.includes('t-0'))
    t.equal(names.filter((name) => /^t-0\.[0-9a-f]{32}-delete$/.test(name)).length, 1)
  },
)

t.test(
  'the directory of a log left over from an earlier topic with the same name gets the suffix -stray',
  async (t) => {
    const w = await World.start()
    w.logs.getOrCreate('t', 0, 'BBBBBBBBBBBBBBBBBBBBBA', defaultsOf(topicConfig))
    w.createTopic('t')
    t.match(await w.produce(batch(['a'])), { errorCode: 0, baseOffset: 0 })
    const names = w.disk.list('/data').map(({ name }) => name)
    t.equal(names.filter((name) => /^t-0\.[0-9a-f]{32}-stray$/.test(name)).length, 1)
  },
)

t.test('an append to a replica whose directory cannot be created fails with KAFKA_STORAGE_ERROR', async (t) => {
  const w = await World.start()
  w.disk.hook = ({ kind }) => (kind === 'create' ? new DiskError('EIO', 'create: EIO') : undefined)
  w.createTopic('t')
  t.match(await w.append([{ records: batch(['a']) }]), [{ errorCode: ErrorCode.KAFKA_STORAGE_ERROR }])
  t.match(await w.fetchOne(), { errorCode: ErrorCode.KAFKA_STORAGE_ERROR })
  w.apply(w.deleteRecord('t'))
  t.match(await w.fetchOne(), { errorCode: ErrorCode.UNKNOWN_TOPIC_OR_PARTITION })
})

t.test('a disk error while a topic is being deleted does not stop the broker', async (t) => {
  const w = await world()
  w.disk.hook = ({ kind }) => (kind === 'rename' ? new DiskError('EIO', 'rename: EIO') : undefined)
  w.change('t', 0, { leader: 1 })
  t.match(await w.fetchOne(), { errorCode: ErrorCode.NONE }, 'a new leader epoch alone writes nothing')
  w.apply(w.deleteRecord('t'))
  t.match(await w.fetchOne(), { errorCode: ErrorCode.UNKNOWN_TOPIC_OR_PARTITION })
})

t.test('a changed topic config applies from the next append on', async (t) => {
  const w = await world()
  t.equal((await w.produce(batch(2000))).errorCode, 0)
  w.setTopicConfig('t', 'max.message.bytes', '1000')
  t.equal((await w.produce(batch(2000))).errorCode, ErrorCode.MESSAGE_TOO_LARGE)
})

t.test('if a Produce request lists a partition twice, both batches are appended in order', async (t) => {
  const w = await world()
  const appended = w.append([{ records: batch(['a']) }, { records: batch(['b']) }], { acks: -1 })
  await w.time.settle()
  t.match(await appended, [{ baseOffset: 0 }, { baseOffset: 1 }])
  w.breakDisk()
  const lost = w.append([{ records: batch(['a']) }, { records: batch(['b']) }], { acks: -1 })
  await w.time.settle()
  t.match(await lost, [{ errorCode: ErrorCode.KAFKA_STORAGE_ERROR }, { errorCode: ErrorCode.KAFKA_STORAGE_ERROR }])
})

t.test('an append that names no partitions completes at once', async (t) => {
  const w = await world()
  t.same(await w.append([]), [])
  t.same(
    await w
      .append([{ topic: 'nowhere', topicId: ZERO_UUID, records: batch(['a']) }], { acks: -1 })
      .then((r) => r.length),
    1,
  )
})

t.test(
  'acks=all does not acknowledge records that were truncated while another partition waited for its fsync',
  async (t) => {
    const w = await world({ replicas: [1, 2] })
    w.createTopic('slow', { config: { 'flush.messages': '1' } })
    const endSync = holdSyncs(w.partition('slow'))
    const results = w.append([{ records: batch(['lost']) }, { topic: 'slow', records: batch(['x']) }], { acks: -1 })
    await w.time.settle()
    w.change('t', 0, { leader: 2 })
    void w.partition('t').truncate({ kind: 'cut', to: 0 })
    await w.time.run(100)
    w.change('t', 0, { leader: 1, isr: [1] })
    t.match(await w.produce(batch(['other']), { acks: -1 }), { errorCode: ErrorCode.NONE, baseOffset: 0 })
    endSync()
    await w.time.settle()
    t.match(await results, [{ errorCode: ErrorCode.NOT_LEADER_OR_FOLLOWER }, { errorCode: ErrorCode.NONE }])
  },
)

t.test('an append with the id of a deleted topic does not reach a new topic of that name', async (t) => {
  const w = await world()
  const topicId = w.idOf('t')
  w.apply(w.deleteRecord('t'))
  w.createTopic('t')
  const results = w.append([{ topicId, records: batch(['a']) }])
  await w.time.settle()
  t.strictSame([(await results)[0]!.errorCode, w.partition('t').log.logEndOffset], [ErrorCode.UNKNOWN_TOPIC_ID, 0])
})

t.test('a conditional append succeeds only at the log end offset', async (t) => {
  const w = await world()
  const results = w.append([1, 0, 0, 2, 1].map((expectedOffset) => ({ expectedOffset, records: batch(['a']) })))
  await w.time.settle()
  const refused = { errorCode: ErrorCode.OFFSET_OUT_OF_RANGE }
  t.match(await results, [refused, { baseOffset: 0 }, refused, refused, { baseOffset: 1 }])
})

t.test('a deleted topic takes no record for the new topic of its name, while the replicas lag behind', async (t) => {
  const w = await World.start()
  w.createTopic('t')
  const { log } = w.partition('t')
  w.show(w.deleteRecord('t'), ...w.topicRecords('t'))
  t.match(await w.produce(batch(['a'])), { errorCode: ErrorCode.NOT_LEADER_OR_FOLLOWER })
  t.equal(log.logEndOffset, 0)
})
