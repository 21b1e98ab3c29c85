import t from 'tap'
import { Codec } from '../../../protocol/compression/index.ts'
import { ErrorCode } from '../../../protocol/errors.ts'
import { BatchField, batches, TimestampType } from '../../../protocol/records/batch.ts'
import { buildBatch } from '../../../protocol/records/build.ts'
import { buildMarker } from '../../../protocol/records/control.ts'
import { downConvert } from '../../../protocol/records/convert.ts'
import { type LegacyMagic, readMessages } from '../../../protocol/records/legacy.ts'
import { failsWith, golden, LOG_APPEND_TIME_MS, PLAIN_RECORDS, RECORDS } from './fixtures.ts'

const offsetsOf = (set: Buffer) => [...batches(set)].flatMap((entry) => readMessages(entry).map(({ offset }) => offset))
const codecsOf = (set: Buffer) => [...batches(set)].map((entry) => entry.codec)

for (const magic of [0, 1] as LegacyMagic[]) {
  t.test(
    `converting a v2 batch to magic ${magic} keeps the offsets, keys and values of the records, and drops the record headers`,
    async (t) => {
      for (const name of ['none', 'gzip', 'snappy', 'lz4'] as const) {
        const set = downConvert([golden(`v2_${name}`)], magic)
        t.ok([...batches(set)].every((entry) => entry.verifyCrc() && entry.magic === magic))
        t.same(
          [...batches(set)].flatMap((entry) => readMessages(entry)),
          PLAIN_RECORDS.map(({ timestamp, key, value }, index) => ({
            offset: 1000 + index,
            timestamp: magic === 0 ? -1 : timestamp,
            timestampType: TimestampType.CREATE_TIME,
            key,
            value,
          })),
        )
      }
      t.equal(
        downConvert([golden('v2_none')], magic).toString('hex'),
        golden(`v${magic}_none`).toString('hex'),
        'the bytes of Apache Kafka',
      )
    },
  )
}

t.test('down-conversion to magic 1 keeps LogAppendTime', async (t) => {
  const [entry] = batches(downConvert([golden('v2_log_append')], 1))
  t.equal(entry!.timestampType, TimestampType.LOG_APPEND_TIME)
  t.equal(entry!.maxTimestamp, LOG_APPEND_TIME_MS)
})

t.test(
  'down-conversion drops control and empty batches, and leaves messages at or below the target magic unchanged',
  async (t) => {
    const marker = buildMarker({ producerId: 1, producerEpoch: 0, isCommit: true, coordinatorEpoch: 0, timestamp: 1 })
    const set = downConvert([marker, golden('v2_empty'), Buffer.concat([golden('v0_gzip'), golden('v1_lz4')])], 1)
    t.ok(set.equals(Buffer.concat([golden('v0_gzip'), golden('v1_lz4')])))
    t.same(
      [...batches(downConvert([golden('v1_lz4'), golden('v0_gzip')], 0))].map((entry) => entry.magic),
      [0, 0],
    )
  },
)

t.test(
  'an uncompressed batch is down-converted from the requested offset on, but a compressed batch is down-converted as a whole',
  async (t) => {
    t.same(offsetsOf(downConvert([golden('v2_none')], 1, { firstOffset: 1003 })), [1003, 1004])
    t.same(offsetsOf(downConvert([golden('v2_gzip')], 1, { firstOffset: 1003 })), [1000, 1001, 1002, 1003, 1004])
  },
)

t.test(
  'down-conversion returns only the batches before the first zstd batch, or fails if no data batch precedes the zstd batch',
  async (t) => {
    const unsupported = failsWith(ErrorCode.UNSUPPORTED_COMPRESSION_TYPE)
    t.throws(() => downConvert([golden('v2_zstd')], 1), unsupported)
    const marker = buildMarker({ producerId: 1, producerEpoch: 0, isCommit: true, coordinatorEpoch: 0, timestamp: 1 })
    t.throws(() => downConvert([marker, golden('v2_zstd')], 1), unsupported)
    const rest = buildBatch({ baseOffset: 1010, records: RECORDS })
    t.same(codecsOf(downConvert([golden('v2_gzip'), golden('v2_zstd'), rest], 1)), [Codec.GZIP])
  },
)

t.test(
  'down-converted records that are shorter than fillToBytes are padded to that size with an incomplete batch',
  async (t) => {
    const whole = downConvert([golden('v2_gzip')], 1)
    const filled = downConvert([golden('v2_gzip')], 1, { fillToBytes: whole.length + 200 })
    t.equal(filled.length, whole.length + 200)
    t.ok(filled.subarray(0, whole.length).equals(whole))
    t.equal(filled.readBigInt64BE(whole.length), -1n)
    t.ok(filled.readInt32BE(whole.length + 8) > 200)
    t.equal([...batches(filled)].length, 1)
    for (const bytes of [1, 5, 12, 30]) {
      const little = downConvert([golden('v2_gzip')], 1, { fillToBytes: whole.length + bytes })
      t.equal(little.length, whole.length + bytes)
      t.equal([...batches(little)].length, 1)
    }
    t.equal(downConvert([golden('v2_gzip')], 1, { fillToBytes: 3 }).length, whole.length)
  },
)

t.test(
  'down-conversion stops once the byte budget that the caller passed is used up, and throws MESSAGE_TOO_LARGE for a batch that declares too many records (300,000)',
  async (t) => {
    const budget = { bytes: 1 }
    t.equal(offsetsOf(downConvert([golden('v2_gzip'), golden('v2_gzip')], 1, { budget })).length, 5)
    t.equal(downConvert([golden('v2_gzip')], 1, { budget }).length, 0)
    const many = golden('v2_gzip')
    many.writeInt32BE(300_000, BatchField.RECORD_COUNT)
    t.throws(() => downConvert([many], 1), failsWith(ErrorCode.MESSAGE_TOO_LARGE))
  },
)
