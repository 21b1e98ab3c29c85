import * as fc from 'fast-check'
import t from 'tap'
import { Codec } from '../../../protocol/compression/index.ts'
import { ErrorCode } from '../../../protocol/errors.ts'
import { batches } from '../../../protocol/records/batch.ts'
import { ZERO_UUID } from '../../../protocol/wire/uuid.ts'
import { bytesOf } from '../../../src/base/chunks.ts'
import { DiskError } from '../../../src/base/disk.ts'
import { endOfTurn } from '../../../src/base/time.ts'
import { messagesOf } from '../../protocol/records/fixtures.ts'
import { batch, batchOf, isWatched, offsets, size, World } from '../world.ts'

async function world(...args: Parameters<World['createTopic']>[1][]): Promise<World> {
  const made = await World.start()
  made.createTopic('t', args[0])
  return made
}

/**
 * Returns an object that receives the promise's result once it resolves, so that a test can inspect the result without
 * awaiting it.
 */
function watch<T>(promise: Promise<T>) {
  const watched: { value: T | undefined } = { value: undefined }
  promise.then((value) => {
    watched.value = value
  })
  return watched
}

t.test('fetch.max.bytes limits the response', async (t) => {
  const w = await World.start({ config: { 'fetch.max.bytes': 1024 } })
  w.createTopic('t')
  for (let i = 0; i < 4; i++) await w.produce(batchOf(1000))
  t.equal(size((await w.fetchOne()).records), 1024)
  const [result] = await w.fetch([{}], { minBytes: 100_000, maxWaitMs: 1000 })
  t.equal(size(result!.records), 1024, 'min bytes are capped at the same value')
})

t.test(
  'in Fetch v3 and later, the first partition with data returns a whole batch even if the batch exceeds the size limits',
  async (t) => {
    const w = await world({ partitions: 2, config: { 'max.message.bytes': '6000000' } })
    await w.produce(batchOf(5_000_000), { partition: 1 })
    const asked = [{ partition: 0 }, { partition: 1, partitionMaxBytes: 10 }]
    const [empty, full] = await w.fetch(asked, { maxBytes: 1000 })
    t.equal(size(empty!.records), 0)
    t.equal(size(full!.records), 5_000_000)
  },
)

t.test(
  'the partitions of a fetch share max_bytes in request order, and the partition that reaches the limit may end with a partial batch',
  async (t) => {
    const w = await world({ partitions: 3 })
    for (const partition of [0, 1, 2]) for (let i = 0; i < 3; i++) await w.produce(batchOf(1000), { partition })
    const asked = [0, 1, 2].map((partition) => ({ partition }))
    const sizes = async (maxBytes: number, more = {}) =>
      (await w.fetch(asked, { maxBytes, ...more })).map(({ records }) => size(records))
    t.same(await sizes(4500), [3000, 1500, 0])
    t.same(await sizes(3700), [3000, 0, 0], 'from v3 on a partition gets nothing if its first batch does not fit')
    t.same(await sizes(10), [1000, 0, 0])
    asked[0] = { partition: 0, partitionMaxBytes: 1500 } as never
    t.same(await sizes(100_000), [1500, 3000, 3000])
  },
)

t.test('Fetch v0 to v2 returns only a fragment of a batch that exceeds the size limit of the fetch', async (t) => {
  const w = await world()
  await w.produce(batchOf(1000))
  const { records } = await w.fetchOne({ partitionMaxBytes: 300 }, { apiVersion: 2, maxBytes: 2147483647 })
  t.equal(size(records), 300)
  t.same([...batches(Buffer.concat(records))], [], 'it contains no complete message')
  t.ok(records[0]!.readInt32BE(8) + 12 > 300)
})

t.test('the fetched records start with the batch that contains the fetch offset', async (t) => {
  const w = await world()
  await w.produce(batch(['a', 'b', 'c']))
  await w.produce(batch(['d', 'e']))
  t.same(offsets((await w.fetchOne({ fetchOffset: 2 })).records), [0, 3])
  t.same(offsets((await w.fetchOne({ fetchOffset: 4 })).records), [3])
})

t.test('fetched bytes equal the produced bytes, except for base offset and leader epoch', async (t) => {
  const w = await world({ leaderEpoch: 3 })
  const sent = batch(['a', 'b'], { codec: Codec.GZIP })
  const copy = Buffer.from(sent)
  await w.produce(batch(['x']))
  await w.produce(sent)
  const stored = Buffer.concat((await w.fetchOne({ fetchOffset: 1 })).records)
  copy.writeBigInt64BE(1n, 0)
  copy.writeInt32BE(3, 12)
  t.same(stored, copy)
})

t.test('a fetch is answered at once if it has no wait time, names no partitions, or finds enough bytes', async (t) => {
  const w = await world()
  t.match(await w.fetchOne({}, { maxWaitMs: 0 }), { errorCode: 0, records: [] })
  t.same(await w.fetch([], { maxWaitMs: 1000 }), [])
  t.match(await w.fetchOne({}, { maxWaitMs: 1000, minBytes: 0 }), { records: [] })
  await w.produce(batchOf(100))
  t.equal(size((await w.fetchOne({}, { maxWaitMs: 1000, minBytes: 100 })).records), 100)
  t.equal(w.replicas.fetches.size, 0)
})

t.test('a fetch is answered at once if one of its partitions has an error', async (t) => {
  const w = await world()
  const results = await w.fetch([{}, { currentLeaderEpoch: 9 }], { maxWaitMs: 1000 })
  t.match(results, [{ errorCode: 0 }, { errorCode: ErrorCode.UNKNOWN_LEADER_EPOCH, highWatermark: -1 }])
})

t.test('a fetch at the high watermark is answered empty after the maximum wait', async (t) => {
  const w = await world()
  await w.produce(batch(['a']))
  const fetched = watch(w.fetch([{ fetchOffset: 1 }], { maxWaitMs: 500 }))
  await w.time.run(499)
  t.equal(fetched.value, undefined)
  await w.time.run(1)
  t.match(fetched.value, [{ errorCode: 0, highWatermark: 1, lastStableOffset: 1, logStartOffset: 0, records: [] }])
  t.same([w.replicas.fetches.size, isWatched(w.partition('t'))], [0, false])
})

t.test(
  'a fetch waiting in the purgatory completes when new records have been written to the segment file of one of its partitions',
  async (t) => {
    const w = await world({ partitions: 2 })
    const fetched = watch(w.fetch([{ partition: 0 }, { partition: 1 }], { maxWaitMs: 500 }))
    w.append([{ partition: 1, records: batch(['a']) }])
    await Promise.resolve()
    t.equal(fetched.value, undefined)
    await w.time.settle()
    t.same(
      fetched.value?.map(({ records }) => offsets(records)),
      [[], [0]],
    )
  },
)

t.test('the bytes of all partitions count towards the min_bytes of a fetch', async (t) => {
  const w = await world({ partitions: 2 })
  await w.produce(batchOf(100), { partition: 0 })
  const fetched = watch(w.fetch([{ partition: 0 }, { partition: 1 }], { maxWaitMs: 500, minBytes: 350 }))
  await w.produce(batchOf(100), { partition: 1 })
  await w.produce(batchOf(100), { partition: 1 })
  t.equal(fetched.value, undefined)
  await w.produce(batchOf(100), { partition: 0 })
  t.same(
    fetched.value?.map(({ records }) => size(records)),
    [200, 200],
  )
})

t.test('bytes above partition_max_bytes do not count towards the min_bytes of a fetch', async (t) => {
  const w = await world()
  const fetched = watch(w.fetch([{ partitionMaxBytes: 150 }], { maxWaitMs: 500, minBytes: 200 }))
  for (let i = 0; i < 5; i++) await w.produce(batchOf(100))
  t.equal(fetched.value, undefined)
  await w.time.run(500)
  t.equal(size(fetched.value![0]!.records), 150)
})

t.test(
  'a fetch from a segment other than the active one is answered at once, even with fewer than min_bytes',
  async (t) => {
    const w = await world({ config: { 'segment.bytes': '1048576' } })
    await w.produce(batchOf(600_000))
    await w.produce(batchOf(600_000))
    t.equal(w.partition('t').log.segments.length, 2)
    const result = await w.fetchOne({}, { maxWaitMs: 1000, minBytes: 2_000_000 })
    t.equal(size(result.records), 600_000, 'one response never spans two segments')
  },
)

t.test('a fetch outside the log fails with OFFSET_OUT_OF_RANGE at once', async (t) => {
  const w = await world()
  await w.produce(batch(['a']))
  const none = { highWatermark: -1, lastStableOffset: -1, logStartOffset: -1, records: [], abortedTransactions: null }
  for (const fetchOffset of [2, 100]) {
    const result = await w.fetchOne({ fetchOffset }, { maxWaitMs: 1000, isolationLevel: 1 })
    t.match(result, { errorCode: ErrorCode.OFFSET_OUT_OF_RANGE, ...none })
  }
})

t.test('consumers get no records above the high watermark', async (t) => {
  const w = await world({ replicas: [1, 2] })
  w.append([{ records: batch(['a', 'b']) }])
  await w.time.settle()
  for (const fetchOffset of [0, 1, 2]) {
    t.match(await w.fetchOne({ fetchOffset }), { errorCode: 0, highWatermark: 0, records: [] })
  }
  t.same(offsets((await w.fetchOne({ currentLeaderEpoch: 0 }, { replicaId: 2 })).records), [0], 'a follower gets them')
})

t.test(
  'a fetch with read_committed returns only the records before the first offset of an open transaction',
  async (t) => {
    const w = await world()
    await w.produce(batch(['a']))
    const transactional = batch(['b'], { producerId: 9, producerEpoch: 0, baseSequence: 0, isTransactional: true })
    const appended = w.append([{ records: transactional }], { apiVersion: 13 })
    await w.time.settle()
    t.equal((await appended)[0]!.errorCode, 0)
    await w.produce(batch(['c']))
    const committed = await w.fetchOne({}, { isolationLevel: 1 })
    t.match(committed, { highWatermark: 3, lastStableOffset: 1, abortedTransactions: [] })
    t.same(offsets(committed.records), [0])
    const all = await w.fetchOne({}, { isolationLevel: 0 })
    t.equal(all.abortedTransactions, null)
    t.same(offsets(all.records), [0, 1, 2])
    t.match(await w.fetchOne({ fetchOffset: 1 }, { isolationLevel: 1 }), {
      errorCode: 0,
      records: [],
      abortedTransactions: [],
    })
  },
)

t.test(
  'a fetch fails if its leader epoch differs from that of the partition, and in v16 and later the response names the leader',
  async (t) => {
    const w = await world({ leaderEpoch: 5 })
    t.match(await w.fetchOne({ currentLeaderEpoch: 4 }), {
      errorCode: ErrorCode.FENCED_LEADER_EPOCH,
      currentLeader: { leaderId: 1, leaderEpoch: 5 },
    })
    t.equal((await w.fetchOne({ currentLeaderEpoch: 4 }, { apiVersion: 15 })).currentLeader, undefined)
    t.match(await w.fetchOne({ currentLeaderEpoch: 6 }), { errorCode: ErrorCode.UNKNOWN_LEADER_EPOCH })
    t.match(await w.fetchOne({ currentLeaderEpoch: 5 }), { errorCode: 0 })
  },
)

t.test('only NOT_LEADER_OR_FOLLOWER and FENCED_LEADER_EPOCH name the current leader (KIP-951)', async (t) => {
  const w = await world({ leaderEpoch: 5 })
  const results = [
    await w.fetchOne({}, { replicaId: 9 }),
    await w.fetchOne({ currentLeaderEpoch: 4 }),
    await w.fetchOne({ currentLeaderEpoch: 6 }),
    await w.fetchOne({ fetchOffset: 7 }),
  ]
  t.strictSame(
    results.map(({ errorCode, currentLeader }) => [errorCode, currentLeader?.leaderId]),
    [
      [ErrorCode.NOT_LEADER_OR_FOLLOWER, 1],
      [ErrorCode.FENCED_LEADER_EPOCH, 1],
      [ErrorCode.UNKNOWN_LEADER_EPOCH, undefined],
      [ErrorCode.OFFSET_OUT_OF_RANGE, undefined],
    ],
  )
})

t.test(
  "a fetch whose last fetched epoch and offset diverge from the leader's log gets the last common epoch and that epoch's end offset",
  async (t) => {
    const w = await world()
    await w.produce(batch(['a', 'b']))
    w.change('t', 0, { leader: 1 })
    w.change('t', 0, { leader: 1 })
    await w.produce(batch(['c']))
    const asked = (lastFetchedEpoch: number, fetchOffset: number) =>
      w.fetchOne({ lastFetchedEpoch, fetchOffset }, { maxWaitMs: 1000 })
    t.match(await asked(0, 3), {
      errorCode: 0,
      divergingEpoch: { epoch: 0, endOffset: 2 },
      records: [],
      highWatermark: 3,
    })
    t.match(await asked(1, 2), { errorCode: 0, divergingEpoch: { epoch: 0, endOffset: 2 } })
    t.equal((await asked(0, 2)).divergingEpoch, undefined)
    t.match(await asked(9, 2), { errorCode: ErrorCode.OFFSET_OUT_OF_RANGE })
    t.equal((await asked(0, 3)).abortedTransactions, null)
  },
)

t.test('a fetch can name the topic by id', async (t) => {
  const w = await world()
  const topicId = w.idOf('t')
  t.match(await w.fetchOne({ topic: '', topicId }), { errorCode: 0 })
  t.match(await w.fetchOne({ topic: '', topicId, partition: 3 }), { errorCode: ErrorCode.UNKNOWN_TOPIC_OR_PARTITION })
  t.match(await w.fetchOne({ topic: '', topicId: 'BBBBBBBBBBBBBBBBBBBBBA' }), { errorCode: ErrorCode.UNKNOWN_TOPIC_ID })
})

t.test('Fetch v0 to v5 returns NOT_LEADER_OR_FOLLOWER instead of KAFKA_STORAGE_ERROR', async (t) => {
  const w = await world()
  w.breakDisk()
  await w.produce(batch(['a']))
  t.equal((await w.fetchOne({}, { apiVersion: 5 })).errorCode, ErrorCode.NOT_LEADER_OR_FOLLOWER)
  t.equal((await w.fetchOne({}, { apiVersion: 6 })).errorCode, ErrorCode.KAFKA_STORAGE_ERROR)
})

t.test(
  'a topic with compression.type=zstd cannot be fetched by clients that need an older message format',
  async (t) => {
    const w = await world({ config: { 'compression.type': 'zstd' } })
    await w.produce(batch(['a']))
    const old = await w.fetchOne({}, { apiVersion: 3 })
    t.match(old, { errorCode: ErrorCode.UNSUPPORTED_COMPRESSION_TYPE, highWatermark: -1, records: [] })
    // Like Apache Kafka 4.3, this broker serves a zstd topic to Fetch v4 and later. Earlier Kafka releases require
    // Fetch v10 for a zstd topic.
    for (const apiVersion of [4, 9, 10])
      t.match(await w.fetchOne({}, { apiVersion }), { errorCode: 0, highWatermark: 1 })
  },
)

t.test(
  "in Fetch v11 and later, a consumer can fetch from a follower, up to the follower's high watermark",
  async (t) => {
    const w = await world({ replicas: [2, 1], leader: 2, leaderEpoch: 1 })
    t.equal((await w.fetchOne({}, { apiVersion: 10 })).errorCode, ErrorCode.NOT_LEADER_OR_FOLLOWER)
    t.match(await w.fetchOne({}, { apiVersion: 11 }), { errorCode: 0, preferredReadReplica: -1 })
    t.equal(
      (await w.fetchOne({}, { replicaId: 3 })).errorCode,
      ErrorCode.NOT_LEADER_OR_FOLLOWER,
      'other replicas cannot',
    )
  },
)

t.test('a follower fetch is refused if the broker that sent it is not a replica of the partition', async (t) => {
  const w = await world({ replicas: [1, 2] })
  t.equal((await w.fetchOne({ currentLeaderEpoch: 0 }, { replicaId: 9 })).errorCode, ErrorCode.UNKNOWN_LEADER_EPOCH)
  t.equal((await w.fetchOne({}, { replicaId: 9 })).errorCode, ErrorCode.NOT_LEADER_OR_FOLLOWER)
})

t.test('a follower fetch with an outdated broker epoch does not advance the high watermark', async (t) => {
  const w = await world({ replicas: [1, 2] })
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
      fenced: false,
      logDirs: [],
    },
  })
  await w.produce(batch(['a']))
  t.match(await w.fetchOne({ fetchOffset: 1 }, { replicaId: 2, replicaEpoch: 9 }), {
    errorCode: ErrorCode.NOT_LEADER_OR_FOLLOWER,
  })
  t.equal(w.partition('t').highWatermark, 0)
  t.match(await w.fetchOne({ fetchOffset: 1 }, { replicaId: 2, replicaEpoch: 10 }), { errorCode: 0 })
  t.equal(w.partition('t').highWatermark, 1)
})

t.test(
  'when a follower’s fetch advances the high watermark, the response to that fetch has the new high watermark',
  async (t) => {
    const w = await world({ replicas: [1, 2] })
    await w.produce(batch(['a']))
    const consumer = watch(w.fetch([{}], { maxWaitMs: 1000 }))
    const asked = { fetchOffset: 1, currentLeaderEpoch: 0 }
    const parked = watch(w.fetch([asked], { replicaId: 2, maxWaitMs: 100 }))
    await w.time.settle()
    t.same(
      consumer.value?.map(({ records }) => offsets(records)),
      [[0]],
      'a parked consumer fetch gets the committed records',
    )
    await w.time.run(100)
    t.match(parked.value, [{ highWatermark: 1 }])
  },
)

t.test('Fetch v0 to v3 converts records to older message formats', async (t) => {
  const w = await world()
  await w.produce(batch(['a', 'b', 'c'], { codec: Codec.GZIP }))
  await w.produce(batch(['d', 'e']))
  for (const [apiVersion, magic] of [
    [0, 0],
    [1, 0],
    [2, 1],
    [3, 1],
  ] as const) {
    const { records } = await w.fetchOne({ fetchOffset: 4 }, { apiVersion })
    const bytes = Buffer.concat(records)
    t.ok([...batches(bytes)].every((entry) => entry.magic === magic))
    t.same(
      messagesOf(bytes).map(({ offset, value }) => [offset, value?.toString()]),
      [[4, 'e']],
    )
  }
  t.equal((await w.fetchOne({}, { apiVersion: 4 })).records[0]![16], 2)
})

t.test('a fetch of recent records returns the appended buffer itself instead of a copy', async (t) => {
  const w = await world()
  const sent = batchOf(65536)
  await w.produce(sent)
  const { records } = await w.fetchOne()
  t.equal(records.length, 1)
  t.equal(records[0]!.buffer, sent.buffer)
})

t.test('a fetch waiting in the purgatory is answered when the broker loses leadership', async (t) => {
  const w = await world({ replicas: [1, 2] })
  const fetched = watch(w.fetch([{ currentLeaderEpoch: 0 }], { maxWaitMs: 1000 }))
  w.change('t', 0, { leader: 2 })
  await w.time.settle()
  t.match(fetched.value, [{ errorCode: ErrorCode.FENCED_LEADER_EPOCH }])
})

t.test('a fetch waiting in the purgatory is answered when the topic is deleted or recreated', async (t) => {
  for (const again of [false, true]) {
    const w = await world()
    const fetched = watch(w.fetch([{}], { maxWaitMs: 1000 }))
    const deleted = w.partition('t')
    w.apply(w.deleteRecord('t'), ...(again ? w.topicRecords('t') : []))
    await w.time.settle()
    t.match(fetched.value, [{ errorCode: again ? 0 : ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, records: [] }])
    t.same([w.replicas.fetches.size, isWatched(deleted)], [0, false])
  }
})

/** Drops the newest batches from memory, so that reads are asynchronous and go to the disk. */
const forgetTails = (w: World) => w.logs.environment.tails.evictIdle(Number.POSITIVE_INFINITY)

t.test('fetches served from the disk obey the same size limits as fetches served from memory', async (t) => {
  const w = await world({ partitions: 3 })
  for (const partition of [0, 1, 2]) for (let i = 0; i < 3; i++) await w.produce(batchOf(1000), { partition })
  forgetTails(w)
  const results = await w.fetch([{ partition: 0 }, { partition: 1 }, { partition: 2 }], { maxBytes: 4500 })
  t.same(
    results.map(({ records }) => size(records)),
    [3000, 1000, 0],
  )
})

t.test('a fetch waits for min_bytes also when its records are read from disk', async (t) => {
  const w = await world()
  for (let i = 0; i < 10; i++) await w.produce(batchOf(100_000))
  forgetTails(w)
  const asked = { fetchOffset: 6, partitionMaxBytes: 1_000_000 }
  const fetched = watch(w.fetchOne(asked, { minBytes: 500_001, maxBytes: 1_000_000, maxWaitMs: 1000 }))
  await w.time.run(100)
  await w.produce(batchOf(100_000))
  await w.time.run(100)
  t.equal(fetched.value, undefined)
  await w.produce(batchOf(100_000))
  await w.time.run(100)
  t.equal(size(fetched.value!.records), 600_000)
})

t.test(
  'if records are truncated and replaced during a disk read, the fetch does not return the replacements',
  async (t) => {
    const w = await world({ replicas: [1, 2], isr: [1] })
    await w.produce(batchOf(1000))
    forgetTails(w)
    const partition = w.partition('t', 0)
    const segment = partition.log.segments[0]!
    const read = segment.readLending.bind(segment)
    segment.readLending = (...args) => endOfTurn(w.time).then(() => read(...args))
    const fetched = w.fetchOne({}, { maxWaitMs: 0 })
    w.change('t', 0, { leader: 2 })
    await partition.truncate({ kind: 'cut', to: 0 })
    w.change('t', 0, { leader: 1 })
    void w.append([{ records: batchOf(777) }])
    partition.log.write()
    await w.time.settle()
    const { errorCode, records } = await fetched
    t.same([errorCode, records], [ErrorCode.NOT_LEADER_OR_FOLLOWER, []])
  },
)

t.test(
  'a fetch does not hang if the topic is deleted or the broker loses leadership while the records are being read from disk',
  async (t) => {
    for (const kind of ['deleted', 'follower'] as const) {
      const w = await world({ partitions: 2, replicas: [1, 2], isr: [1] })
      await w.produce(batchOf(1000))
      forgetTails(w)
      const fetched = w.fetch([{ currentLeaderEpoch: 0 }, { partition: 1 }], { maxWaitMs: 1000 })
      if (kind === 'deleted') w.apply(w.deleteRecord('t'))
      else w.change('t', 0, { leader: 2 })
      const [first, second] = await fetched
      if (kind === 'deleted') {
        const gone = [ErrorCode.NONE, ErrorCode.UNKNOWN_TOPIC_OR_PARTITION]
        t.ok(gone.includes(first!.errorCode as 0), 'records read before the deletion, or the error')
        t.equal(second!.errorCode, ErrorCode.UNKNOWN_TOPIC_OR_PARTITION)
      } else t.equal(second!.errorCode, 0)
      t.equal(w.replicas.fetches.size, 0)
    }
  },
)

t.test(
  'with read_committed, no aborted transactions are listed for a partition whose first batch does not fit into the response',
  async (t) => {
    const w = await world({ partitions: 2 })
    for (const partition of [0, 1]) await w.produce(batchOf(1000), { partition })
    const results = await w.fetch([{ partition: 0 }, { partition: 1 }], { isolationLevel: 1, maxBytes: 1500 })
    t.match(results, [{ abortedTransactions: [] }, { records: [], abortedTransactions: null }])
  },
)

t.test('a shutdown answers the fetches and appends that wait in the purgatory', async (t) => {
  const w = await world({ replicas: [1, 2] })
  const fetched = watch(w.fetch([{}], { maxWaitMs: 1000 }))
  const appended = w.append([{ records: batch(['a']) }], { acks: -1 })
  w.replicas.shutdown()
  await w.time.settle()
  t.match(fetched.value, [{ errorCode: 0, records: [] }])
  t.match(await appended, [{ errorCode: ErrorCode.REQUEST_TIMED_OUT }])
})

t.test('with any limits and offsets, a fetch returns an unchanged, contiguous range of the stored bytes', async () => {
  const asked = fc.record({
    maxBytes: fc.nat(12_000),
    limits: fc.array(fc.nat(6000), { minLength: 3, maxLength: 3 }),
    from: fc.array(fc.nat(12), { minLength: 3, maxLength: 3 }),
  })
  await fc.assert(
    fc.property(
      fc.array(fc.tuple(fc.nat(2), fc.integer({ min: 200, max: 2000 })), { minLength: 1, maxLength: 25 }),
      asked,
      fc.boolean(),
      async (appends, { maxBytes, limits, from }, cold) => {
        const w = await world({ partitions: 3 })
        const stored: Buffer[][] = [[], [], []]
        for (const [partition, bytes] of appends) {
          const records = batchOf(bytes)
          const { baseOffset } = await w.produce(records, { partition })
          const copy = Buffer.from(records)
          copy.writeBigInt64BE(BigInt(baseOffset), 0)
          copy.writeInt32BE(0, 12)
          stored[partition]!.push(copy)
        }
        const partitions = limits.map((partitionMaxBytes, partition) => ({
          partition,
          partitionMaxBytes,
          fetchOffset: Math.min(from[partition]!, stored[partition]!.length),
        }))
        if (cold) forgetTails(w)
        const results = await w.fetch(partitions, { maxBytes })
        // A read from the disk leaves out a batch that is cut off, whose part may still count against max_bytes.
        let [least, most] = [maxBytes, maxBytes]
        let first = true
        return results.every(({ errorCode, records }, partition) => {
          const batchesLeft = stored[partition]!.slice(partitions[partition]!.fetchOffset)
          const all = Buffer.concat(batchesLeft)
          const head = batchesLeft[0]?.length ?? 0
          const allowed = (left: number) => {
            const limit = Math.min(left, limits[partition]!)
            const bytes = Math.min(all.length, first ? Math.max(limit, head) : limit)
            return bytes < head ? 0 : bytes
          }
          const ends = batchesLeft.map((_, index) => size(batchesLeft.slice(0, index + 1)))
          const [low, high] = [allowed(least), allowed(most)]
          const got = Buffer.concat(records)
          const fits = cold
            ? got.length >= (ends.findLast((end) => end <= low) ?? 0) && got.length <= high
            : got.length === high
          least = Math.max(0, least - high)
          most = Math.max(0, most - got.length)
          if (got.length > 0) first = false
          return errorCode === 0 && fits && got.equals(all.subarray(0, got.length))
        })
      },
    ),
    {
      numRuns: 40,
      examples: [
        [
          [
            [0, 200],
            [0, 200],
          ],
          { maxBytes: 300, limits: [300, 0, 0], from: [0, 0, 0] },
          true,
        ],
      ],
    },
  )
})

t.test(
  'in any order of appends and fetches, a fetch returns newly appended records without waiting for its timeout',
  async () => {
    await fc.assert(
      fc.property(
        fc.array(
          fc.oneof(fc.constant('append' as const), fc.constant('turn' as const), fc.constant('fetch' as const)),
          {
            maxLength: 30,
          },
        ),
        async (steps) => {
          const w = await world()
          let seen = 0
          let isWaiting = false
          const consume = async () => {
            if (isWaiting) return
            isWaiting = true
            const result = await w.fetchOne({ topic: 't', topicId: ZERO_UUID, fetchOffset: seen }, { maxWaitMs: 1000 })
            seen += offsets(result.records).length
            isWaiting = false
          }
          let appended = 0
          for (const step of steps) {
            if (step === 'append') {
              appended += 1
              w.append([{ records: batch(['x']) }])
            } else if (step === 'fetch') consume()
            else await w.time.settle()
          }
          await w.time.settle()
          consume()
          await w.time.settle()
          if (seen < appended) return false
          await w.time.run(1000)
          return seen === appended && w.replicas.fetches.size === 0
        },
      ),
      { numRuns: 40 },
    )
  },
)

t.test('old records end with a whole batch, unless min_bytes needs a part of the next one', async (t) => {
  for (const isRange of [false, true]) {
    const w = await world()
    for (let i = 0; i < 10; i++) await w.produce(batchOf(1000))
    const { tails, files } = w.logs.environment
    tails.evictIdle(Number.POSITIVE_INFINITY)
    for (const log of w.logs.all())
      files.use(log.segments[0]!.path, (file) => Object.assign(file.underlying, { isCached: () => true }))
    const fetched = async (fetchOffset: number, minBytes: number) => {
      const request = { minBytes, maxWaitMs: 500, acceptsRange: () => isRange }
      return bytesOf((await w.fetchOne({ fetchOffset, partitionMaxBytes: 2500 }, request)).records)
    }
    t.same([await fetched(0, 1), await fetched(2, 2000), await fetched(4, 2001)], [2000, 2000, 2500])
  }
})

t.test('no partition is read for the room that a cut-off batch has left', async (t) => {
  const w = await world({ partitions: 3 })
  for (const partition of [0, 0, 1, 2]) await w.produce(batchOf(1000), { partition })
  forgetTails(w)
  const reads = t.capture(w.logs.get('t', 2)!, 'readToSend')
  const asked = [0, 1, 2].map((partition) => ({ partition, partitionMaxBytes: 1500 }))
  const results = await w.fetch(asked, { maxBytes: 1500, minBytes: 1 })
  t.same([results.map(({ records }) => size(records)), reads()], [[1000, 0, 0], []])
})

t.test('after a batch that the memory has no room for, no further partition is read', async (t) => {
  const w = await world({ partitions: 3 })
  for (const partition of [0, 1, 2]) await w.produce(batchOf(200_000), { partition })
  forgetTails(w)
  w.replicas.fetchMemory.take(w.replicas.fetchMemory.free, true)
  const reads = t.capture(w.logs.get('t', 2)!, 'readToSend')
  const results = await w.fetch([{ partition: 0 }, { partition: 1 }, { partition: 2 }], { minBytes: 1 })
  t.same([results.map(({ records }) => size(records)), reads()], [[200_000, 0, 0], []])
})

t.test('an old batch that does not fit takes no room from later partitions', async (t) => {
  const w = await world({ partitions: 3 })
  for (const [partition, bytes] of [200, 1000, 200].entries()) await w.produce(batchOf(bytes), { partition })
  forgetTails(w)
  const results = await w.fetch([{ partition: 0 }, { partition: 1 }, { partition: 2 }], { maxBytes: 1000, minBytes: 1 })
  t.same(
    results.map(({ records }) => size(records)),
    [200, 0, 200],
  )
})

t.test('a waiting fetch learns at once that its offset was truncated or deleted', async (t) => {
  const outOfRange = { errorCode: ErrorCode.OFFSET_OUT_OF_RANGE }
  const cases = [
    { target: { kind: 'cut', to: 1 }, lastFetchedEpoch: 0, result: { divergingEpoch: { epoch: 0, endOffset: 1 } } },
    { target: { kind: 'cut', to: 1 }, lastFetchedEpoch: -1, result: outOfRange },
    { target: { kind: 'restart', at: 3 }, lastFetchedEpoch: -1, result: outOfRange },
  ] as const
  for (const { target, lastFetchedEpoch, result } of cases) {
    const w = await world({ replicas: [1, 2] })
    for (const value of 'ab') await w.produce(batch([value]))
    w.change('t', 0, { leader: 2 })
    const fetched = watch(w.fetchOne({ fetchOffset: 2, lastFetchedEpoch }, { maxWaitMs: 5000, minBytes: 1000 }))
    void w
      .partition('t')
      .truncate(target)
      .then(() => w.replicas.changed(w.partition('t')))
    await w.time.run(100)
    t.match(fetched.value, result)
  }
})

t.test('a fetch stops waiting for min_bytes if newly committed records are only on disk', async (t) => {
  const w = await world({ replicas: [1, 2] })
  await w.produce(batch(['a']))
  w.evictTails()
  const fetched = watch(w.fetchOne({}, { maxWaitMs: 5000, minBytes: 1000 }))
  await w.fetchOne({ fetchOffset: 1 }, { replicaId: 2 })
  await w.time.settle()
  t.strictSame(offsets(fetched.value!.records), [0])
})

t.test('a leader that cannot verify its leader epochs makes no follower truncate', async (t) => {
  const w = await world({ replicas: [1, 2] })
  await w.produce(batch(['a']))
  w.partition('t').log.repair.checkEpochsAt = () => {
    throw new DiskError('EIO', 'read: EIO')
  }
  const { errorCode, divergingEpoch } = await w.fetchOne({ fetchOffset: 2, lastFetchedEpoch: 0 }, { replicaId: 2 })
  t.strictSame(
    [errorCode, divergingEpoch, w.partition('t').highWatermark],
    [ErrorCode.KAFKA_STORAGE_ERROR, undefined, 0],
  )
})

t.test('an old client gets an error for a batch that cannot be converted, and the other partitions', async (t) => {
  const w = await world({ partitions: 2 })
  await w.produce(batch(['a'], { codec: Codec.ZSTD }))
  await w.produce(batch(['b']), { partition: 1 })
  const [refused, other] = await w.fetch([{}, { partition: 1 }], { apiVersion: 3 })
  t.strictSame(
    [refused!.errorCode, refused!.records, offsets(other!.records)],
    [ErrorCode.UNSUPPORTED_COMPRESSION_TYPE, [], [0]],
  )
})

t.test("a consumer's fetch waits for its other partitions if some do not exist", async (t) => {
  const w = await world()
  const unknown = [{ topic: '', topicId: 'BBBBBBBBBBBBBBBBBBBBBA' }, { partition: 3 }]
  const errors = [{ errorCode: ErrorCode.UNKNOWN_TOPIC_ID }, { errorCode: ErrorCode.UNKNOWN_TOPIC_OR_PARTITION }]
  const alone = watch(w.fetch(unknown, { maxWaitMs: 500 }))
  const beside = watch(w.fetch([...unknown, {}], { maxWaitMs: 500 }))
  await w.time.run(499)
  t.match(alone.value, errors, 'there is nothing to wait for')
  t.equal(beside.value, undefined)
  await w.produce(batch(['a']))
  await w.time.settle()
  t.match(beside.value, [...errors, { errorCode: ErrorCode.NONE, highWatermark: 1 }])
})
