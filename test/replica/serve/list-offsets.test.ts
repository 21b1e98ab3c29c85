import t from 'tap'
import { ErrorCode } from '../../../protocol/errors.ts'
import { BatchField, writeBatchCrc } from '../../../protocol/records/batch.ts'
import { batch, batchOf, World } from '../world.ts'

const DAY_MS = 86_400_000

async function world(...args: Parameters<World['createTopic']>[1][]): Promise<World> {
  const made = await World.start()
  made.createTopic('t', args[0])
  return made
}

/**
 * Returns a broker whose log has four batches of two records each. The batches have the timestamps 100, 300, 200 and
 * 400 ms.
 */
async function filled(...args: Parameters<typeof world>): Promise<World> {
  const w = await world(...args)
  for (const timestamp of [100, 300, 200, 400]) await w.produce(batch(['a', 'b'], { timestamp }))
  return w
}

t.test(
  'the latest offset is the high watermark for consumers, the last stable offset for read_committed, and the log end for replicas',
  async (t) => {
    const w = await filled({ leaderEpoch: 3 })
    t.match(await w.listOne(-1), { errorCode: 0, offset: 8, timestamp: -1, leaderEpoch: 3 })
    await w.produce(batch(['c'], { producerId: 9, producerEpoch: 0, baseSequence: 0, isTransactional: true }))
    await w.produce(batch(['d']))
    t.match(await w.listOne(-1, { isolationLevel: 1 }), { offset: 8 })
    t.match(await w.listOne(-1), { offset: 10 })
    const behind = await filled({ replicas: [1, 2] })
    t.match(await behind.listOne(-1), { offset: 0 })
    t.match(await behind.listOne(-1, { replicaId: 2 }), { offset: 8 })
  },
)

t.test(
  'ListOffsets supports the special timestamps for the earliest offset, the earliest local offset and the latest tiered offset',
  async (t) => {
    const w = await filled({ leaderEpoch: 3 })
    t.match(await w.listOne(-2), { errorCode: 0, offset: 0, timestamp: -1, leaderEpoch: 3 })
    t.match(await w.listOne(-4), { errorCode: 0, offset: 0, timestamp: -1, leaderEpoch: 3 })
    t.match(await w.listOne(-5), { errorCode: 0, offset: -1, timestamp: -1, leaderEpoch: -1 })
    t.match(await w.listOne(-6), { errorCode: 0, offset: -1, timestamp: -1, leaderEpoch: -1 })
  },
)

t.test(
  'ListOffsets with the special timestamp -3 returns the first record that has the largest timestamp',
  async (t) => {
    const w = await filled()
    t.match(await w.listOne(-3), { errorCode: 0, offset: 6, timestamp: 400, leaderEpoch: 0 })
    t.match(await (await world()).listOne(-3), { errorCode: 0, offset: -1, timestamp: -1, leaderEpoch: -1 })
  },
)

t.test(
  'a special timestamp that is unknown, or needs a later request version, fails with UNSUPPORTED_VERSION',
  async (t) => {
    const w = await filled()
    const since = { [-1]: 0, [-2]: 0, [-3]: 7, [-4]: 8, [-5]: 9, [-6]: 11 }
    for (const [timestamp, version] of Object.entries(since)) {
      t.equal((await w.listOne(Number(timestamp), { apiVersion: version })).errorCode, 0, `${timestamp} in v${version}`)
      if (version === 0) continue
      const older = await w.listOne(Number(timestamp), { apiVersion: version - 1 })
      t.match(older, { errorCode: ErrorCode.UNSUPPORTED_VERSION, offset: -1 })
    }
    t.equal((await w.listOne(-7)).errorCode, ErrorCode.UNSUPPORTED_VERSION)
  },
)

t.test('ListOffsets returns the first record whose timestamp is at or after the requested timestamp', async (t) => {
  const w = await filled({ leaderEpoch: 3 })
  const at = async (timestamp: number) => {
    const { offset, timestamp: found, leaderEpoch } = await w.listOne(timestamp)
    return [offset, found, leaderEpoch]
  }
  t.same(await at(0), [0, 100, 3])
  t.same(await at(100), [0, 100, 3])
  t.same(await at(101), [2, 300, 3])
  t.same(await at(301), [6, 400, 3])
})

t.test(
  'ListOffsets returns offset -1 if there is no committed record at or after the requested timestamp',
  async (t) => {
    const w = await filled()
    t.match(await w.listOne(401), { errorCode: 0, offset: -1, timestamp: -1, leaderEpoch: -1 })
    const behind = await filled({ replicas: [1, 2] })
    t.match(await behind.listOne(100), { errorCode: 0, offset: -1, timestamp: -1 })
    t.match(await behind.listOne(100, { replicaId: 2 }), { errorCode: 0, offset: 0, timestamp: 100 })
  },
)

t.test(
  "until its high watermark has caught up, a new leader refuses a consumer's ListOffsets request, unless the request asks for the earliest offset",
  async (t) => {
    const w = await filled({ replicas: [1, 2] })
    w.change('t', 0, { leader: 2 })
    w.change('t', 0, { leader: 1 })
    t.equal((await w.listOne(-1)).errorCode, ErrorCode.OFFSET_NOT_AVAILABLE)
    t.equal((await w.listOne(-1, { apiVersion: 4 })).errorCode, ErrorCode.LEADER_NOT_AVAILABLE)
    t.equal((await w.listOne(100)).errorCode, ErrorCode.OFFSET_NOT_AVAILABLE)
    t.equal((await w.listOne(-3)).errorCode, ErrorCode.OFFSET_NOT_AVAILABLE)
    t.match(await w.listOne(-2), { errorCode: 0, offset: 0 })
    t.match(await w.listOne(-4), { errorCode: 0, offset: 0 })
    t.match(await w.listOne(-1, { replicaId: 2 }), { errorCode: 0, offset: 8 })
    await w.fetch([{ fetchOffset: 8, currentLeaderEpoch: 2 }], { replicaId: 2 })
    t.match(await w.listOne(-1), { errorCode: 0, offset: 8, leaderEpoch: 2 })
  },
)

t.test('a search that outlasts its leader epoch is answered as a new request would be', async (t) => {
  const cases: [changes: { leader: number; isr?: number[] }[], request: object, result: object][] = [
    [[{ leader: 2 }], {}, { errorCode: ErrorCode.NOT_LEADER_OR_FOLLOWER, offset: -1 }],
    [[{ leader: 2 }], { replicaId: -2 }, { errorCode: ErrorCode.NONE, offset: 6 }],
    [[{ leader: 2 }, { leader: 1, isr: [1] }], {}, { errorCode: ErrorCode.NONE, offset: 6 }],
  ]
  for (const timestamp of [400, -3]) {
    for (const [changes, request, result] of cases) {
      const w = await filled({ replicas: [1, 2] })
      await w.fetch([{ fetchOffset: 8 }], { replicaId: 2 })
      const searching = w.listOne(timestamp, request)
      for (const change of changes) w.change('t', 0, change)
      // A follower takes the high watermark of its new leader, which may be lower.
      if (!w.partition('t').isLeader) w.partition('t').log.highWatermark = 6
      t.match(await searching, result)
    }
  }
})

t.test(
  'a partition that is named twice in a ListOffsets request gets a single entry in the response, with INVALID_REQUEST',
  async (t) => {
    const w = await world({ partitions: 2 })
    const entry = { topic: 't', partition: 0, currentLeaderEpoch: -1, timestamp: -1 }
    const results = await w.replicas.listOffsets({ replicaId: -1, isolationLevel: 0, apiVersion: 5 }, [
      entry,
      { ...entry, partition: 1 },
      { ...entry, timestamp: -2 },
    ])
    t.same(
      results.map(({ errorCode }) => errorCode),
      [ErrorCode.INVALID_REQUEST, 0],
    )
  },
)

t.test('ListOffsets v0 returns the start offsets of segments, newest first', async (t) => {
  const w = await world({ config: { 'segment.bytes': '1048576' } })
  const start = w.time.wallMs()
  for (let i = 0; i < 3; i++) {
    await w.produce(batchOf(600_000))
    w.time.setWallMs(w.time.wallMs() + DAY_MS)
  }
  const old = async (timestamp: number, maxNumOffsets: number) =>
    (await w.listOne(timestamp, { apiVersion: 0, maxNumOffsets })).oldStyleOffsets
  t.same(await old(-1, 10), [3, 2, 1, 0])
  t.same(await old(-1, 1), [3])
  t.same(await old(-2, 10), [0])
  t.same(await old(start, 10), [0])
  t.same(await old(start + DAY_MS, 10), [1, 0])
  t.same(await old(start - 1, 10), [])
})

t.test(
  'ListOffsets refuses a leader epoch that differs from that of the partition, and a follower serves only requests with the debugging replica id -2',
  async (t) => {
    const w = await world({ leaderEpoch: 2 })
    t.equal((await w.listOne(-1, { currentLeaderEpoch: 1 })).errorCode, ErrorCode.FENCED_LEADER_EPOCH)
    t.equal((await w.listOne(-1, { currentLeaderEpoch: 3 })).errorCode, ErrorCode.UNKNOWN_LEADER_EPOCH)
    t.equal((await w.listOne(-1, { topic: 'nowhere' })).errorCode, ErrorCode.UNKNOWN_TOPIC_OR_PARTITION)
    const follower = await world({ replicas: [2, 1], leader: 2 })
    t.equal((await follower.listOne(-1)).errorCode, ErrorCode.NOT_LEADER_OR_FOLLOWER)
    t.equal(
      (await follower.listOne(-1, { replicaId: -2 })).errorCode,
      0,
      'the debugging replica can read from a follower',
    )
  },
)

t.test('OffsetForLeaderEpoch returns the end offset of a leader epoch', async (t) => {
  const w = await world({ leaderEpoch: 5 })
  await w.produce(batch(['a', 'b']))
  for (let i = 0; i < 3; i++) w.change('t', 0, { leader: 1 })
  await w.produce(batch(['c']))
  const at = (leaderEpoch: number, currentLeaderEpoch = -1) => {
    const entry = { topic: 't', partition: 0, currentLeaderEpoch, leaderEpoch }
    const [result] = w.replicas.offsetForLeaderEpoch({ replicaId: -1 }, [entry])
    return [result!.errorCode, result!.leaderEpoch, result!.endOffset]
  }
  t.same(at(8), [0, 8, 3], 'the latest epoch')
  t.same(at(9), [0, -1, -1], 'a future epoch')
  t.same(at(5), [0, 5, 2], 'an older epoch')
  t.same(at(4), [0, 4, 0], 'an epoch before the first one')
  t.same(at(5, 7), [ErrorCode.FENCED_LEADER_EPOCH, -1, -1])
})

t.test(
  'a log accepts timestamps in nanoseconds, and a search by such a timestamp finds the exact record, even if the log has several segments',
  async (t) => {
    const w = await world({
      config: { 'message.timestamp.after.max.ms': '9223372036854775807', 'index.interval.bytes': '1' },
    })
    const base = 1_767_225_600_000_000_000n
    for (const nanos of [1n, 2n, 3n, 4n, 5n, 6n]) {
      const records = batch(['x'], { producerId: Number(nanos), producerEpoch: 0, baseSequence: 0 })
      for (const field of [BatchField.BASE_TIMESTAMP, BatchField.MAX_TIMESTAMP])
        records.writeBigInt64BE(base + nanos, field)
      writeBatchCrc(records, 0, records.length)
      t.equal((await w.produce(records)).errorCode, ErrorCode.NONE)
      if (nanos === 3n) w.partition('t').log.roll()
    }
    const { log } = w.partition('t')
    for (const offset of [0, 1, 2, 3, 5]) {
      const timestamp = base + BigInt(offset + 1)
      t.strictSame(await log.offsetForTimestamp(timestamp), { offset, timestamp, leaderEpoch: 0 })
    }
    t.equal(await log.offsetForTimestamp(base + 7n), undefined)
    t.strictSame(await log.maxTimestamp(), { offset: 5, timestamp: base + 6n, leaderEpoch: 0 })
  },
)

t.test('the largest timestamp in nanoseconds is found when many reads of the scan follow it', async (t) => {
  const w = await world({ config: { 'message.timestamp.after.max.ms': '9223372036854775807' } })
  const base = 1_767_225_600_000_000_000n
  for (const nanos of [0n, 100n, ...Array<bigint>(40).fill(-5000n)]) {
    const records = batch(['x'.repeat(1000)])
    for (const field of [BatchField.BASE_TIMESTAMP, BatchField.MAX_TIMESTAMP])
      records.writeBigInt64BE(base + nanos, field)
    writeBatchCrc(records, 0, records.length)
    await w.produce(records)
  }
  t.strictSame(await w.partition('t').log.maxTimestamp(), { offset: 1, timestamp: base + 100n, leaderEpoch: 0 })
})

t.test('ListOffsets v0 shows offsets above the high watermark only to replicas', async (t) => {
  const w = await filled({ replicas: [1, 2] })
  const latest = async (replicaId: number) => (await w.listOne(-1, { apiVersion: 0, replicaId })).oldStyleOffsets
  t.same([await latest(-1), await latest(2)], [[0], [8]])
})

t.test('ListOffsets v0 includes the records that only tiered storage has', async (t) => {
  const w = await world()
  const partition = w.partition('t')
  await partition.continueAfter({ logStartOffset: 9, offset: 9, epochs: [], producerSnapshot: undefined })
  Object.defineProperty(partition.log, 'logStartOffset', { value: 2 })
  for (const [timestamp, offsets] of [
    [-2, [2]],
    [-1, [9, 2]],
    [1, [2]],
  ] as const)
    t.same((await w.listOne(timestamp, { apiVersion: 0, maxNumOffsets: 10 })).oldStyleOffsets, offsets)
})
