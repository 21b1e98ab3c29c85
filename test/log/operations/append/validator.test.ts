import t, { type Test } from 'tap'
import { Codec, codecOf, compress } from '../../../../protocol/compression/index.ts'
import { ErrorCode } from '../../../../protocol/errors.ts'
import { BatchField, type BatchView, writeBatchCrc } from '../../../../protocol/records/batch.ts'
import { buildBatch } from '../../../../protocol/records/build.ts'
import { buildControlBatch, buildMarker, ControlType } from '../../../../protocol/records/control.ts'
import { buildMessageSet } from '../../../../protocol/records/legacy.ts'
import { readRecords } from '../../../../protocol/records/record.ts'
import { RecordValidationError } from '../../../../src/log/operations/append/record-checks.ts'
import {
  type ValidationContext,
  validateForFollower,
  validateForLeader,
} from '../../../../src/log/operations/append/validator.ts'
import { golden, PLAIN_RECORDS } from '../../../protocol/records/fixtures.ts'
import { batch, configWith, NOW_MS } from '../../world.ts'

const HOUR = 3_600_000

function validate(
  records: Buffer,
  config: Record<string, unknown> = {},
  more: Partial<ValidationContext> = {},
): BatchView[] {
  const context = {
    config: configWith(config),
    origin: 'client',
    version: 12,
    nowMs: NOW_MS,
    baseOffset: 100,
    leaderEpoch: 7,
  } as const
  return validateForLeader(records, { ...context, ...more })
}

/** Changes a batch and updates its checksum. */
function forge(records: Buffer, change: (records: Buffer) => void): Buffer {
  change(records)
  writeBatchCrc(records, 0, records.length)
  return records
}

function refused(
  t: Test,
  code: number,
  records: Buffer,
  config?: Record<string, unknown>,
  more?: Partial<ValidationContext>,
) {
  t.throws(() => validate(records, config, more), { name: 'ProtocolError', code })
}

function recordErrors(records: Buffer, config?: Record<string, unknown>): RecordValidationError {
  try {
    validate(records, config)
  } catch (error) {
    if (error instanceof RecordValidationError) return error
    throw error
  }
  throw new Error('not rejected')
}

t.test(
  'the validator does not copy a valid batch, and changes only the base offset and the leader epoch of the batch',
  async (t) => {
    for (const codec of [Codec.NONE, Codec.GZIP, Codec.SNAPPY, Codec.LZ4, Codec.ZSTD]) {
      const sent = batch({ count: 3, codec, producerId: 5, producerEpoch: 1, baseSequence: 9 })
      const before = Buffer.from(sent)
      const [stored] = validate(sent)
      t.equal(stored!.buffer, sent)
      t.equal(stored!.baseOffset, 100)
      t.equal(stored!.lastOffset, 102)
      t.equal(stored!.partitionLeaderEpoch, 7)
      t.same(sent.subarray(16), before.subarray(16))
    }
  },
)

t.test('a produced batch whose base offset is not 0 is rejected', async (t) => refused(t, 87, batch({ baseOffset: 1 })))

t.test('max.message.bytes applies to the compressed size of a batch', async (t) => {
  const sent = batch({ valueBytes: 5000, codec: Codec.GZIP })
  t.equal(validate(Buffer.from(sent), { 'max.message.bytes': sent.length }).length, 1)
  refused(t, 10, sent, { 'max.message.bytes': sent.length - 1 })
})

t.test('a batch is rejected if it is incomplete or has an invalid checksum, size or magic byte', async (t) => {
  const broken = batch()
  broken[broken.length - 1]! ^= 1
  refused(t, 2, broken)
  const sized = batch()
  sized.writeInt32BE(5, 8)
  refused(t, 2, sized)
  const magic = batch()
  magic[16] = 3
  refused(t, 2, magic)
  const whole = batch()
  t.equal(validate(Buffer.concat([whole, batch().subarray(0, 30)])).length, 1, 'an incomplete second batch is ignored')
  refused(t, 87, whole.subarray(0, 40))
  refused(t, 87, Buffer.alloc(0))
  for (const version of [2, undefined]) t.same(validate(Buffer.alloc(0), {}, { version }), [])
})

t.test(
  'a Produce request is rejected if the records use a format or a codec that the request version does not support',
  async (t) => {
    refused(t, 87, Buffer.concat([batch(), batch()]))
    refused(t, 87, buildMessageSet({ magic: 1, records: [{ offset: 0, timestamp: NOW_MS, key: null, value: null }] }))
    refused(t, 87, batch(), {}, { version: 2 })
    refused(t, 76, batch({ codec: Codec.ZSTD }), {}, { version: 6 })
  },
)

t.test('a batch from a client is rejected if its header is inconsistent or if it is a control batch', async (t) => {
  refused(
    t,
    87,
    forge(batch({ count: 2 }), (b) => b.writeInt32BE(3, BatchField.RECORD_COUNT)),
  )
  refused(
    t,
    87,
    forge(batch({ count: 2 }), (b) => b.writeInt32BE(0, BatchField.RECORD_COUNT)),
  )
  refused(
    t,
    87,
    forge(batch({ count: 2 }), (b) => b.writeInt32BE(-1, BatchField.LAST_OFFSET_DELTA)),
  )
  refused(
    t,
    87,
    forge(batch({ count: 2 }), (b) => b.writeInt32BE(2, BatchField.LAST_OFFSET_DELTA)),
  )
  refused(t, 87, batch({ isControl: true }))
  refused(t, 87, batch({ producerId: 3, producerEpoch: 0, baseSequence: -1 }))
})

t.test('a batch is rejected if the record count in its header differs from the actual number of records', async (t) => {
  for (const count of [1, 3]) {
    refused(
      t,
      87,
      forge(batch({ count: 2 }), (b) => {
        b.writeInt32BE(count, BatchField.RECORD_COUNT)
        b.writeInt32BE(count - 1, BatchField.LAST_OFFSET_DELTA)
      }),
    )
  }
})

t.test(
  'a batch with non-consecutive offset deltas is stored if it is uncompressed, and rejected if it is compressed',
  async (t) => {
    const records = [0, 2].map((offsetDelta) => ({ timestamp: NOW_MS, key: null, value: null, offsetDelta }))
    const odd = (codec: Codec) =>
      forge(buildBatch({ codec, records }), (b) => b.writeInt32BE(1, BatchField.LAST_OFFSET_DELTA))
    t.equal(validate(odd(Codec.NONE)).length, 1)
    refused(t, -1, odd(Codec.GZIP))
  },
)

t.test('unknown codecs and data that cannot be decompressed are rejected', async (t) => {
  refused(
    t,
    -1,
    forge(batch(), (b) => b.writeInt16BE(5, BatchField.ATTRIBUTES)),
  )
  refused(
    t,
    -1,
    forge(batch(), (b) => b.writeInt16BE(Codec.GZIP, BatchField.ATTRIBUTES)),
  )
})

t.test('a compacted topic rejects records without a key', async (t) => {
  const error = recordErrors(batch({ count: 2, key: null }), { 'cleanup.policy': ['compact'] })
  t.equal(error.code, 87)
  t.same(
    error.recordErrors.map(({ batchIndex }) => batchIndex),
    [0, 1],
  )
  t.equal(recordErrors(batch({ key: null, codec: Codec.LZ4 }), { 'cleanup.policy': ['delete', 'compact'] }).code, 87)
  t.equal(validate(batch({ key: null })).length, 1)
})

t.test('records whose timestamp is outside the range that the topic allows are rejected', async (t) => {
  const records = [NOW_MS, NOW_MS - 2 * HOUR, NOW_MS].map((timestamp) => ({ timestamp, key: null, value: null }))
  const error = recordErrors(buildBatch({ records }), { 'message.timestamp.before.max.ms': HOUR })
  t.equal(error.code, 32)
  t.same(
    error.recordErrors.map(({ batchIndex }) => batchIndex),
    [1],
  )
  t.equal(validate(batch({ timestamp: NOW_MS - 2 * HOUR })).length, 1)
  t.equal(validate(batch({ timestamp: NOW_MS + HOUR })).length, 1)
  refused(t, 32, batch({ timestamp: NOW_MS + HOUR + 1 }))
  t.equal(
    validate(batch({ timestamp: -1 }), { 'message.timestamp.before.max.ms': 0 }).length,
    1,
    '-1 means no timestamp',
  )
})

t.test('clients may not set the timestamp type LogAppendTime', async (t) => {
  const flagged = (timestamp: number) => batch({ timestamp, timestampType: 1, maxTimestamp: timestamp })
  refused(t, 32, flagged(NOW_MS), { 'message.timestamp.type': 'LogAppendTime' })
  refused(t, 32, flagged(-1))
  t.equal(validate(flagged(NOW_MS)).length, 1)
  t.equal(
    validate(batch({ timestamp: 1 }), {
      'message.timestamp.type': 'LogAppendTime',
      'message.timestamp.before.max.ms': 0,
    }).length,
    1,
  )
})

t.test(
  'a batch with several invalid records fails with INVALID_TIMESTAMP if any timestamp is invalid, and the error message lists at most three of the invalid records',
  async (t) => {
    const records = [null, Buffer.from('k')].map((key) => ({ timestamp: 0, key, value: null }))
    const config = { 'cleanup.policy': ['compact'], 'message.timestamp.before.max.ms': HOUR }
    const error = recordErrors(buildBatch({ records }), config)
    t.equal(error.code, 32)
    t.equal(error.recordErrors.length, 2)
    const many = recordErrors(batch({ count: 5, key: null }), { 'cleanup.policy': ['compact'] })
    t.equal(many.recordErrors.length, 5)
    t.match(many.message, /5 record errors.*record 2/)
    t.notMatch(many.message, /record 3/)
  },
)

t.test(
  'with message.timestamp.type=LogAppendTime, the broker sets the timestamp of a batch to the time of the append',
  async (t) => {
    const [stored] = validate(batch({ count: 2, timestamp: 5 }), { 'message.timestamp.type': 'LogAppendTime' })
    t.ok(stored!.verifyCrc())
    t.equal(stored!.maxTimestamp, NOW_MS)
    t.same(
      [...readRecords(stored!)].map(({ timestamp }) => timestamp),
      [NOW_MS, NOW_MS],
    )
  },
)

t.test('a wrong max timestamp in the batch header is corrected', async (t) => {
  for (const codec of [Codec.NONE, Codec.LZ4]) {
    const [stored] = validate(batch({ count: 3, codec, maxTimestamp: NOW_MS + 77 }))
    t.equal(stored!.maxTimestamp, NOW_MS + 2)
    t.ok(stored!.verifyCrc())
  }
})

t.test(
  'a batch that already uses the codec of the topic is not recompressed, whatever compression level the topic sets',
  async (t) => {
    const sent = batch({ count: 3, codec: Codec.ZSTD, level: 3 })
    const before = Buffer.from(sent)
    validate(sent, { 'compression.type': 'zstd', 'compression.zstd.level': 19 })
    t.same(sent.subarray(16), before.subarray(16))
  },
)

t.test('a batch whose codec differs from the codec of the topic is recompressed', async (t) => {
  const headers = [{ key: 'h', value: Buffer.from('x') }]
  const records = [1, 2].map((n) => ({
    timestamp: NOW_MS + n,
    key: Buffer.from(`k${n}`),
    value: Buffer.alloc(500, n),
    headers,
  }))
  for (const from of [Codec.NONE, Codec.SNAPPY]) {
    for (const to of ['gzip', 'lz4', 'zstd', 'uncompressed'] as const) {
      if (codecOf(to) === from) continue
      const sent = buildBatch({
        records,
        codec: from,
        producerId: 4,
        producerEpoch: 2,
        baseSequence: 8,
        isTransactional: true,
      })
      const [stored] = validate(sent, { 'compression.type': to })
      t.match(stored, {
        codec: codecOf(to),
        baseOffset: 100,
        partitionLeaderEpoch: 7,
        producerId: 4,
        producerEpoch: 2,
        baseSequence: 8,
        isTransactional: true,
        recordCount: 2,
      })
      t.ok(stored!.verifyCrc())
      t.same(
        [...readRecords(stored!)],
        records.map((record, i) => ({ ...record, offset: 100 + i })),
      )
    }
  }
})

t.test('max.message.bytes also applies after recompression', async (t) => {
  const sent = batch({ valueBytes: 5000, codec: Codec.GZIP })
  refused(t, 10, sent, { 'compression.type': 'uncompressed', 'max.message.bytes': 1000 })
})

t.test('max.message.bytes counts the header of a recompressed batch', async (t) => {
  const sent = () => batch({ valueBytes: 5000, codec: Codec.ZSTD })
  for (const type of ['uncompressed', 'snappy', 'lz4']) {
    const limitedTo = (bytes: number) => ({ 'compression.type': type, 'max.message.bytes': bytes })
    const { sizeInBytes } = validate(sent(), limitedTo(10_000))[0]!
    t.ok(sent().length < sizeInBytes, `the batch grows as ${type}`)
    t.equal(validate(sent(), limitedTo(sizeInBytes)).length, 1)
    refused(t, 10, sent(), limitedTo(sizeInBytes - 1))
  }
})

t.test('message sets of old producers are converted to one batch', async (t) => {
  const records = [0, 1, 2].map((offset) => ({
    offset,
    timestamp: NOW_MS + offset,
    key: null,
    value: Buffer.from(`v${offset}`),
  }))
  for (const magic of [0, 1] as const) {
    for (const codec of [Codec.NONE, Codec.GZIP]) {
      const [stored] = validate(buildMessageSet({ magic, codec, records }), {}, { version: 1 })
      t.match(stored, {
        magic: 2,
        codec,
        baseOffset: 100,
        lastOffset: 102,
        producerId: -1,
        baseSequence: -1,
        partitionLeaderEpoch: 7,
      })
      t.same(
        [...readRecords(stored!)].map(({ value }) => value?.toString()),
        ['v0', 'v1', 'v2'],
      )
      t.equal(stored!.maxTimestamp, magic === 0 ? -1 : NOW_MS + 2)
    }
  }
  const stale = buildMessageSet({
    magic: 1,
    records: [{ offset: 0, timestamp: NOW_MS + 2 * HOUR, key: null, value: null }],
  })
  refused(t, 32, stale, {}, { version: 2 })
  const keyless = buildMessageSet({ magic: 1, records })
  refused(t, 87, keyless, { 'cleanup.policy': ['compact'] }, { version: 2 })
})

t.test(
  'a legacy message set with mixed codecs becomes one batch with the last codec of the set, and a legacy message set with a damaged message is rejected',
  async (t) => {
    const set = Buffer.concat([golden('v0_none'), golden('v0_snappy'), golden('v0_lz4'), Buffer.alloc(9)])
    const [stored] = validate(set, {}, { version: 1 })
    t.match(stored, { codec: Codec.LZ4, recordCount: 15, lastOffset: 114 })
    t.same(
      [...readRecords(stored!)].map(({ key, value }) => [key, value]),
      [...PLAIN_RECORDS, ...PLAIN_RECORDS, ...PLAIN_RECORDS].map(({ key, value }) => [key, value]),
    )
    const damaged = golden('v0_none')
    damaged[30]! ^= 1
    refused(t, 2, damaged, {}, { version: 1 })
  },
)

t.test('recompressing a batch renumbers its records with consecutive offsets', async (t) => {
  const records = [0, 2].map((offsetDelta) => ({ timestamp: NOW_MS, key: null, value: null, offsetDelta }))
  const sent = forge(buildBatch({ records }), (b) => b.writeInt32BE(1, BatchField.LAST_OFFSET_DELTA))
  const [stored] = validate(sent, { 'compression.type': 'gzip' })
  t.same(
    [...readRecords(stored!)].map(({ offset }) => offset),
    [100, 101],
  )
})

t.test(
  'max.decompressed.message.bytes limits the decompressed size of each record in a compressed batch, not the size of the whole batch',
  async (t) => {
    const config = { 'max.decompressed.message.bytes': 100_000 }
    t.equal(validate(batch({ count: 200, valueBytes: 1000, codec: Codec.GZIP }), config).length, 1)
    t.equal(validate(batch({ valueBytes: 100_001 }), config).length, 1)
    refused(t, 87, batch({ valueBytes: 100_001, codec: Codec.GZIP }), config)
  },
)

t.test('the error for a batch lists at most 1,000 of its invalid records', async (t) => {
  const error = recordErrors(batch({ count: 3000, key: null, codec: Codec.GZIP }), { 'cleanup.policy': ['compact'] })
  t.equal(error.recordErrors.length, 1000)
  t.match(error.message, /^3000 record errors/)
})

t.test('control batches of a coordinator are stored uncompressed', async (t) => {
  const marker = buildMarker({
    producerId: 3,
    producerEpoch: 1,
    isCommit: true,
    coordinatorEpoch: 2,
    timestamp: NOW_MS,
  })
  t.equal(marker.length, 78)
  const [stored] = validate(marker, { 'compression.type': 'gzip' }, { origin: 'coordinator' })
  t.match(stored, { codec: 0, isControl: true, isTransactional: true, baseOffset: 100, sizeInBytes: 78 })
})

t.test(
  'the validator assigns offsets and the leader epoch to batches that Raft appends, and keeps the order of the batches',
  async (t) => {
    const change = buildControlBatch({
      timestamp: NOW_MS,
      records: [{ type: ControlType.LEADER_CHANGE, value: Buffer.alloc(8) }],
    })
    const stored = validate(Buffer.concat([change, batch({ count: 3 }), batch()]), {}, { origin: 'raft' })
    t.same(
      stored.map(({ baseOffset }) => baseOffset),
      [100, 101, 104],
    )
    t.ok(stored.every((b) => b.partitionLeaderEpoch === 7 && b.verifyCrc()))
  },
)

t.test(
  'a follower accepts only complete, intact and ordered batches, and keeps the offsets that the leader assigned',
  async (t) => {
    const at = (baseOffset: number, leaderEpoch = 3) => batch({ count: 2, baseOffset, leaderEpoch })
    const accepted = validateForFollower(Buffer.concat([at(10), at(20), at(30).subarray(0, 50)]), 10, 3)
    t.same(
      accepted.map(({ baseOffset }) => baseOffset),
      [10, 20],
    )
    t.throws(() => validateForFollower(at(10), 11, 3), { code: 2 })
    t.throws(() => validateForFollower(Buffer.concat([at(10), at(11)]), 10, 3), { code: 2 })
    const broken = at(10)
    broken[broken.length - 1]! ^= 1
    t.throws(() => validateForFollower(broken, 10, 3), { code: 2 })
    t.same(
      validateForFollower(Buffer.concat([at(10, 3), at(12, 4)]), 10, 3).map(({ baseOffset }) => baseOffset),
      [10],
      'batch of a later epoch',
    )
  },
)

t.test('damaged records with a valid checksum are rejected', async (t) => {
  for (const codec of [Codec.NONE, Codec.GZIP]) {
    const body = Buffer.from([0x0a, 0, 0, 0, 0x0e, 1, 2])
    const packed = compress(codec, body)
    const head = batch({ codec }).subarray(0, BatchField.RECORDS)
    const made = Buffer.concat([head, packed])
    made.writeInt32BE(made.length - 12, BatchField.LENGTH)
    writeBatchCrc(made, 0, made.length)
    refused(t, 87, made)
  }
})

t.test('records that the log could store only in part, or under another producer id, are refused', async (t) => {
  const legacy = () =>
    buildMessageSet({ magic: 1, records: [{ offset: 0, timestamp: NOW_MS, key: null, value: null }] })
  const idempotent = batch({ producerId: 1, producerEpoch: 0, baseSequence: 0 })
  const cases: [Buffer, Partial<ValidationContext>][] = [
    [Buffer.concat([legacy(), batch()]), { version: undefined }],
    [forge(idempotent, (bytes) => bytes.writeBigInt64BE(2n ** 53n + 1n, BatchField.PRODUCER_ID)), {}],
    [legacy(), { origin: 'coordinator' }],
    [batch().subarray(0, -1), { origin: 'coordinator' }],
    [Buffer.concat([batch(), batch().subarray(0, -1)]), { origin: 'coordinator' }],
  ]
  for (const [records, context] of cases) refused(t, ErrorCode.INVALID_RECORD, records, {}, context)
})
