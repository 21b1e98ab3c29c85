import t from 'tap'
import { API_KEY } from '../../protocol/api/index.ts'
import { Codec } from '../../protocol/compression/index.ts'
import { ErrorCode } from '../../protocol/errors.ts'
import { BATCH_OVERHEAD, BatchField, batches, writeBatchCrc } from '../../protocol/records/batch.ts'
import { type BatchInput, buildBatch } from '../../protocol/records/build.ts'
import { buildMessageSet } from '../../protocol/records/legacy.ts'
import { ZERO_UUID } from '../../protocol/wire/uuid.ts'
import { batchOf, requestBytes, TestBroker, valuesOf, versionsOf } from './harness.ts'

const UNKNOWN_ID = 'aaaaaaaaaaaaaaaaaaaaaA'

/** Builds a batch, lets `change` modify its header, and recomputes the CRC so that it matches again. */
function changed(change: (batch: Buffer) => void, values = ['v']): Buffer {
  const batch = batchOf(values)
  change(batch)
  writeBatchCrc(batch, 0, batch.length)
  return batch
}

const oldSet = (magic: 0 | 1, value: string, codec: Codec = Codec.NONE): Buffer =>
  buildMessageSet({ magic, codec, records: [{ offset: 0, timestamp: 1, key: null, value: Buffer.from(value) }] })

const idempotent = (producerId: number, baseSequence: number, producerEpoch = 0, values = ['v']): Buffer =>
  batchOf(values, { producerId, producerEpoch, baseSequence })

t.test('every version of Produce appends records', async (t) => {
  const broker = await TestBroker.start(t)
  const topicId = await broker.createTopic('all')
  for (const version of versionsOf(API_KEY.PRODUCE)) {
    const records = version < 2 ? oldSet(0, `v${version}`) : version < 3 ? oldSet(1, 'v2') : batchOf([`v${version}`])
    const topicData = [{ name: 'all', topicId, partitionData: [{ index: 0, records }] }]
    const { responses } = await broker.send(API_KEY.PRODUCE, version, { acks: 1, timeoutMs: 1000, topicData })
    const [topic] = responses
    t.equal(version < 13 ? topic?.name : topic?.topicId, version < 13 ? 'all' : topicId)
    t.match(topic?.partitionResponses, [
      { index: 0, errorCode: 0, baseOffset: version, logAppendTimeMs: -1, logStartOffset: version < 5 ? -1 : 0 },
    ])
  }
  t.strictSame(
    valuesOf((await broker.fetch('all', 0, 0)).records),
    versionsOf(API_KEY.PRODUCE).map((version) => `v${version}`),
  )
})

t.test('Produce: acks, topics and partitions', async (t) => {
  const broker = await TestBroker.start(t, { topics: { known: { partitions: 2 } } })

  t.test('acks other than -1, 0 and 1 fail with INVALID_REQUIRED_ACKS for every partition', async (t) => {
    const partitionData = [0, 1].map((index) => ({ index, records: batchOf(['v']) }))
    const topicData = [{ name: 'known', partitionData }]
    for (const acks of [2, -2]) {
      const { responses } = await broker.send(API_KEY.PRODUCE, 9, { acks, timeoutMs: 1000, topicData })
      t.strictSame(
        responses[0]?.partitionResponses.map(({ errorCode }) => errorCode),
        [ErrorCode.INVALID_REQUIRED_ACKS, ErrorCode.INVALID_REQUIRED_ACKS],
      )
    }
    t.equal((await broker.fetch('known', 0, 0)).highWatermark, 0)
  })

  t.test(
    'a write to an unknown topic or partition fails, creates no topic or partition, and does not affect the other writes of the request',
    async (t) => {
      const topicData = [
        { name: 'missing', partitionData: [{ index: 0, records: batchOf(['v']) }] },
        {
          name: 'known',
          partitionData: [
            { index: 7, records: batchOf(['v']) },
            { index: 1, records: batchOf(['there']) },
          ],
        },
      ]
      const { responses } = await broker.send(API_KEY.PRODUCE, 9, { acks: -1, timeoutMs: 1000, topicData })
      const codes = new Map(
        responses.flatMap(({ name, partitionResponses }) =>
          partitionResponses.map(({ index, errorCode }) => [`${name}-${index}`, errorCode]),
        ),
      )
      t.equal(codes.get('missing-0'), ErrorCode.UNKNOWN_TOPIC_OR_PARTITION)
      t.equal(codes.get('known-7'), ErrorCode.UNKNOWN_TOPIC_OR_PARTITION)
      t.equal(codes.get('known-1'), ErrorCode.NONE)
      t.strictSame(valuesOf((await broker.fetch('known', 1, 0)).records), ['there'])
      const { topics } = await broker.send(API_KEY.METADATA, 9, { topics: null })
      t.strictSame(
        topics.map(({ name }) => name),
        ['known'],
      )
    },
  )

  t.test('clients cannot write to internal topics', async (t) => {
    await broker.send(API_KEY.FIND_COORDINATOR, 4, { coordinatorKeys: ['g'] })
    const refused = await broker.produce('__consumer_offsets', 0, batchOf(['v']))
    t.equal(refused.errorCode, ErrorCode.INVALID_TOPIC_EXCEPTION)
  })

  t.test('a transactional batch is refused if the request has no transactional id', async (t) => {
    const records = batchOf(['v'], { producerId: 1, producerEpoch: 0, baseSequence: 0, isTransactional: true })
    const topicData = [{ name: 'known', partitionData: [{ index: 0, records }] }]
    const body = { transactionalId: null, acks: -1, timeoutMs: 1000, topicData }
    const { responses } = await broker.send(API_KEY.PRODUCE, 9, body)
    const errorCode = ErrorCode.TRANSACTIONAL_ID_AUTHORIZATION_FAILED
    t.match(responses[0]?.partitionResponses, [{ index: 0, errorCode, baseOffset: -1, logStartOffset: -1 }])
    const wire = await broker.connect()
    wire.write(requestBytes(API_KEY.PRODUCE, 9, { ...body, acks: 0 }))
    await wire.closed
    const { highWatermark, lastStableOffset } = await broker.fetch('known', 0, 0)
    t.equal(lastStableOffset, highWatermark)
  })

  t.test('v13 identifies topics by id', async (t) => {
    const partitionData = [{ index: 0, records: batchOf(['v']) }]
    for (const topicId of [UNKNOWN_ID, ZERO_UUID]) {
      const topicData = [{ topicId, partitionData }]
      const { responses } = await broker.send(API_KEY.PRODUCE, 13, { acks: 1, timeoutMs: 1000, topicData })
      t.equal(responses[0]?.topicId, topicId)
      t.equal(responses[0]?.partitionResponses[0]?.errorCode, ErrorCode.UNKNOWN_TOPIC_ID)
    }
    const { topics } = await broker.send(API_KEY.METADATA, 12, { topics: [{ name: 'known' }] })
    const topicData = [{ topicId: topics[0]!.topicId, partitionData: [{ index: 9, records: batchOf(['v']) }] }]
    const { responses } = await broker.send(API_KEY.PRODUCE, 13, { acks: 1, timeoutMs: 1000, topicData })
    t.equal(responses[0]?.partitionResponses[0]?.errorCode, ErrorCode.UNKNOWN_TOPIC_OR_PARTITION)
  })

  t.test('a request with acks=0 gets no response, and the next request on the connection is answered', async (t) => {
    const wire = await broker.connect()
    const topicData = [{ name: 'known', partitionData: [{ index: 0, records: batchOf(['quiet']) }] }]
    wire.write(requestBytes(API_KEY.PRODUCE, 9, { acks: 0, timeoutMs: 1000, topicData }))
    const { records } = await broker.fetch('known', 0, 0, { wire })
    t.strictSame(valuesOf(records), ['quiet'])
  })

  t.test('a producer with acks=0 loses no record by closing its connection right after its requests', async (t) => {
    await broker.createTopic('burst')
    const wire = await broker.connect()
    const topicData = [{ name: 'burst', partitionData: [{ index: 0, records: batchOf(['v']) }] }]
    const request = requestBytes(API_KEY.PRODUCE, 9, { acks: 0, timeoutMs: 1000, topicData })
    wire.socket.end(Buffer.concat(Array(400).fill(request)))
    const { records } = await broker.fetch('burst', 0, 0, { minBytes: 400 * batchOf(['v']).length, maxWaitMs: 20_000 })
    t.equal(valuesOf(records).length, 400)
  })

  t.test('an error with acks=0 closes the connection', async (t) => {
    for (const name of ['missing', 'known']) {
      const wire = await broker.connect()
      const records =
        name === 'known' ? changed((batch) => batch.writeInt32BE(5, BatchField.RECORD_COUNT)) : batchOf(['v'])
      const topicData = [{ name, partitionData: [{ index: 0, records }] }]
      wire.write(requestBytes(API_KEY.PRODUCE, 9, { acks: 0, timeoutMs: 1000, topicData }))
      await wire.closed
      t.ok(wire.isClosed)
    }
    t.ok(await broker.isResponding())
  })

  t.test('responses are sent in the order of the requests, even if the requests have different acks', async (t) => {
    const wire = await broker.connect()
    const answers = await Promise.all(
      Array.from({ length: 50 }, (_, index) =>
        broker.produce('known', 1, batchOf([`${index}`]), { wire, acks: index % 2 === 0 ? 1 : -1 }),
      ),
    )
    t.ok(answers.every(({ errorCode }) => errorCode === 0))
    const offsets = answers.map(({ baseOffset }) => baseOffset)
    t.strictSame(
      offsets,
      offsets.map((_, index) => offsets[0]! + index),
    )
  })
})

t.test('Produce: validation of batches', async (t) => {
  const broker = await TestBroker.start(t, {
    topics: {
      plain: { partitions: 2 },
      small: { config: { 'max.message.bytes': '500' } },
      segments: { config: { 'segment.bytes': '1048576' } },
      compact: { config: { 'cleanup.policy': 'compact' } },
      stamped: { config: { 'message.timestamp.type': 'LogAppendTime' } },
    },
  })
  const { INVALID_RECORD, CORRUPT_MESSAGE, UNKNOWN_SERVER_ERROR, INVALID_TIMESTAMP } = ErrorCode
  const codeOf = async (records: Buffer, options: { version?: number; topic?: string } = {}) => {
    const answer = await broker.produce(options.topic ?? 'plain', 0, records, options)
    if (answer.errorCode !== 0) t.match(answer, { baseOffset: -1, logAppendTimeMs: -1 }, 'fields of a failed partition')
    return answer.errorCode
  }

  const rules: [string, number, () => Buffer, { version?: number; topic?: string }?][] = [
    ['a request without a batch', INVALID_RECORD, () => Buffer.alloc(0)],
    ['two batches for one partition', INVALID_RECORD, () => Buffer.concat([batchOf(['a']), batchOf(['b'])])],
    ['magic 1 in v3', INVALID_RECORD, () => oldSet(1, 'v'), { version: 3 }],
    ['magic 0 in v9', INVALID_RECORD, () => oldSet(0, 'v')],
    [
      'zstd before v7',
      ErrorCode.UNSUPPORTED_COMPRESSION_TYPE,
      () => batchOf(['v'], { codec: Codec.ZSTD }),
      { version: 6 },
    ],
    ['a base offset other than 0', INVALID_RECORD, () => changed((batch) => batch.writeInt32BE(5, 4))],
    [
      'a batch larger than max.message.bytes',
      ErrorCode.MESSAGE_TOO_LARGE,
      () => batchOf(['x'.repeat(500)]),
      { topic: 'small' },
    ],
    ['a wrong CRC', CORRUPT_MESSAGE, () => flipped(batchOf(['value']))],
    ['a truncated batch', INVALID_RECORD, () => batchOf(['value']).subarray(0, 70)],
    ['a batch larger than a segment', ErrorCode.RECORD_LIST_TOO_LARGE, () => sized(1048580), { topic: 'segments' }],
    ['a record count of 0', INVALID_RECORD, () => changed((batch) => batch.writeInt32BE(0, BatchField.RECORD_COUNT))],
    [
      'a negative record count',
      INVALID_RECORD,
      () => changed((batch) => batch.writeInt32BE(-1, BatchField.RECORD_COUNT)),
    ],
    [
      'a record count larger than the number of records',
      INVALID_RECORD,
      () => changed((batch) => batch.writeInt32BE(1000, BatchField.RECORD_COUNT)),
    ],
    [
      'a record count and a last offset that agree with each other, but not with the records',
      INVALID_RECORD,
      () =>
        changed((batch) => {
          batch.writeInt32BE(2 ** 31 - 1, BatchField.RECORD_COUNT)
          batch.writeInt32BE(2 ** 31 - 2, BatchField.LAST_OFFSET_DELTA)
        }),
    ],
    [
      'a last offset below the base offset',
      INVALID_RECORD,
      () => changed((batch) => batch.writeInt32BE(-5, BatchField.LAST_OFFSET_DELTA)),
    ],
    ['a control batch', INVALID_RECORD, () => changed((batch) => batch.writeInt16BE(0x20, BatchField.ATTRIBUTES))],
    ['a producer id without a sequence number', INVALID_RECORD, () => idempotent(1, -1)],
    ['an unknown codec', UNKNOWN_SERVER_ERROR, () => changed((batch) => batch.writeInt16BE(5, BatchField.ATTRIBUTES))],
    [
      'records that cannot be decompressed',
      UNKNOWN_SERVER_ERROR,
      () => changed((batch) => batch.writeInt16BE(Codec.GZIP, BatchField.ATTRIBUTES)),
    ],
    [
      'a record that is longer than the batch',
      INVALID_RECORD,
      () => changed((batch) => batch.writeUInt8(0x7e, BATCH_OVERHEAD)),
    ],
    ['a timestamp two hours ahead', INVALID_TIMESTAMP, () => batchOf(['v'], { timestamp: Date.now() + 7_200_000 })],
    [
      'a batch that a client marks with LogAppendTime',
      INVALID_TIMESTAMP,
      () => changed((batch) => batch.writeInt16BE(8, BatchField.ATTRIBUTES)),
      { topic: 'stamped' },
    ],
  ]
  for (const [name, code, records, options] of rules) {
    t.test(name, async (t) => t.equal(await codeOf(records(), options), code))
  }

  t.test('Produce v0 to v2 ignore a truncated message: nothing is appended and no error is returned', async (t) => {
    const half = oldSet(1, 'value').subarray(0, 20)
    t.match(await broker.produce('plain', 0, half, { version: 2 }), { errorCode: 0, baseOffset: -1 })
  })

  t.test('if the second batch of a partition is truncated, only the first batch is appended', async (t) => {
    const before = (await broker.fetch('plain', 0, 0)).highWatermark
    const records = Buffer.concat([batchOf(['whole']), batchOf(['cut off']).subarray(0, 30)])
    t.match(await broker.produce('plain', 0, records), { errorCode: 0, baseOffset: before })
    t.equal((await broker.fetch('plain', 0, 0)).highWatermark, before + 1)
  })

  t.test(
    'a batch with an invalid length or magic byte in one partition fails every partition of the request',
    async (t) => {
      for (const spoil of [
        (batch: Buffer) => batch.writeInt32BE(3, BatchField.LENGTH),
        (batch: Buffer) => batch.writeInt8(9, BatchField.MAGIC),
      ]) {
        const bad = batchOf(['v'])
        spoil(bad)
        const partitionData = [
          { index: 0, records: batchOf(['fine']) },
          { index: 1, records: bad },
        ]
        const topicData = [{ name: 'plain', partitionData }]
        const { responses } = await broker.send(API_KEY.PRODUCE, 9, { acks: 1, timeoutMs: 1000, topicData })
        t.strictSame(
          responses[0]?.partitionResponses.map(({ errorCode }) => errorCode),
          [CORRUPT_MESSAGE, CORRUPT_MESSAGE],
        )
      }
    },
  )

  t.test(
    'keyless records fail on a compacted topic, and from v8 on the response lists the invalid records',
    async (t) => {
      const records = buildBatch({
        records: [null, 'key', null].map((key) => ({
          timestamp: Date.now(),
          key: key === null ? null : Buffer.from(key),
          value: Buffer.from('v'),
        })),
      })
      const answer = await broker.produce('compact', 0, records, { version: 8 })
      t.equal(answer.errorCode, INVALID_RECORD)
      t.strictSame(
        answer.recordErrors.map(({ batchIndex }) => batchIndex),
        [0, 2],
      )
      t.ok(answer.errorMessage)
      const older = await broker.produce('compact', 0, records, { version: 7 })
      t.match(older, { errorCode: INVALID_RECORD, recordErrors: [], errorMessage: null })
      t.equal((await broker.fetch('compact', 0, 0)).highWatermark, 0)
    },
  )

  t.test('a timestamp far in the future gets INVALID_TIMESTAMP, and the response identifies the record', async (t) => {
    const answer = await broker.produce('plain', 0, batchOf(['a', 'b'], { timestamp: Date.now() + 1e10 }))
    t.equal(answer.errorCode, INVALID_TIMESTAMP)
    t.equal(answer.recordErrors.length, 2)
  })

  t.test('with LogAppendTime the response and the stored batch have the time of the broker', async (t) => {
    const before = Date.now()
    const answer = await broker.produce('stamped', 0, batchOf(['v'], { timestamp: 5 }))
    t.equal(answer.errorCode, 0)
    t.ok(answer.logAppendTimeMs >= before - 1 && answer.logAppendTimeMs <= Date.now() + 1)
    const [batch] = batches((await broker.fetch('stamped', 0, answer.baseOffset)).records!)
    t.equal(batch?.maxTimestamp, answer.logAppendTimeMs)
    t.equal(batch?.timestampType, 1)
    t.ok(batch?.verifyCrc())
  })

  t.test('batches of each codec are stored as they were sent', async (t) => {
    for (const codec of Object.values(Codec)) {
      const sent = batchOf(['same '.repeat(50)], { codec })
      const { errorCode, baseOffset } = await broker.produce('plain', 1, sent)
      t.equal(errorCode, 0)
      const [batch] = batches((await broker.fetch('plain', 1, baseOffset)).records!)
      t.equal(batch?.codec, codec)
      t.ok(batch?.recordBytes.equals(sent.subarray(BATCH_OVERHEAD)))
    }
  })
})

t.test('Produce: idempotent producers', async (t) => {
  const broker = await TestBroker.start(t, { topics: { t: {} } })
  const send = (records: Buffer) => broker.produce('t', 0, records)
  const { OUT_OF_ORDER_SEQUENCE_NUMBER, INVALID_PRODUCER_EPOCH, NONE } = ErrorCode

  t.test('a retried batch is stored once, and its response has the offset of the first attempt', async (t) => {
    const offsets: number[] = []
    for (let sequence = 0; sequence < 7; sequence++) offsets.push((await send(idempotent(1, sequence))).baseOffset)
    for (const sequence of [2, 4, 6]) {
      t.match(await send(idempotent(1, sequence)), { errorCode: NONE, baseOffset: offsets[sequence] })
    }
    t.equal((await broker.fetch('t', 0, 0)).highWatermark, 7)
  })

  t.test(
    'a retried batch fails if it is older than the last five batches, or if its sequence range differs from that of the first attempt',
    async (t) => {
      t.equal((await send(idempotent(1, 0))).errorCode, OUT_OF_ORDER_SEQUENCE_NUMBER)
      t.equal((await send(idempotent(1, 6, 0, ['a', 'b']))).errorCode, OUT_OF_ORDER_SEQUENCE_NUMBER)
    },
  )

  t.test('a batch that skips a sequence number is refused', async (t) => {
    t.equal((await send(idempotent(1, 8))).errorCode, OUT_OF_ORDER_SEQUENCE_NUMBER)
    t.equal((await send(idempotent(1, 7))).errorCode, NONE)
  })

  t.test('a new epoch starts at sequence 0 and fences the old one', async (t) => {
    t.equal((await send(idempotent(1, 3, 1))).errorCode, OUT_OF_ORDER_SEQUENCE_NUMBER)
    t.equal((await send(idempotent(1, 0, 1))).errorCode, NONE)
    t.equal((await send(idempotent(1, 8, 0))).errorCode, INVALID_PRODUCER_EPOCH)
  })

  t.test('a new producer may start at any sequence number, and sequence numbers wrap around to 0', async (t) => {
    const last = 2 ** 31 - 1
    t.equal((await send(idempotent(2, last - 1))).errorCode, NONE)
    t.equal((await send(idempotent(2, last, 0, ['last', 'first']))).errorCode, NONE)
    t.equal((await send(idempotent(2, 1))).errorCode, NONE)
    t.equal((await send(idempotent(2, 3))).errorCode, OUT_OF_ORDER_SEQUENCE_NUMBER)
  })

  t.test('pipelined batches of one producer are appended in order', async (t) => {
    const wire = await broker.connect()
    const answers = await Promise.all(
      Array.from({ length: 40 }, (_, index) =>
        broker.produce('t', 0, idempotent(3, index), { wire, acks: index % 3 === 0 ? -1 : 1 }),
      ),
    )
    t.ok(answers.every(({ errorCode }) => errorCode === NONE))
  })
})

function flipped(batch: Buffer): Buffer {
  batch[batch.length - 1]! ^= 1
  return batch
}

/** Returns a batch of exactly `bytes` bytes. */
function sized(bytes: number): Buffer {
  const of = (length: number) => buildBatch(input(length))
  const input = (length: number): BatchInput => ({
    records: [{ timestamp: Date.now(), key: null, value: Buffer.alloc(length) }],
  })
  return of(bytes - (of(bytes - 100).length - (bytes - 100)))
}
