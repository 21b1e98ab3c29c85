import * as fc from 'fast-check'
import t from 'tap'
import { Codec, compress } from '../../../protocol/compression/index.ts'
import { ErrorCode } from '../../../protocol/errors.ts'
import { BatchField, BatchView, batches, writeBatchCrc } from '../../../protocol/records/batch.ts'
import { buildBatch } from '../../../protocol/records/build.ts'
import { filterRecords } from '../../../protocol/records/filter.ts'
import { readMessages } from '../../../protocol/records/legacy.ts'
import { readRecords, scanRecords } from '../../../protocol/records/record.ts'
import { walkRecords } from '../../../protocol/records/walk.ts'
import { runSteps } from '../../../protocol/steps.ts'
import { failsWith, golden } from './fixtures.ts'

const bytes = fc.option(fc.uint8Array({ maxLength: 40 }).map((value) => Buffer.from(value)))
const anyRecord = fc.record({
  timestamp: fc.integer({ min: -1, max: 2 ** 41 }),
  key: bytes,
  value: bytes,
  headers: fc.array(fc.record({ key: fc.string({ maxLength: 5 }), value: bytes }), { maxLength: 3 }),
})
const anyRecords = fc.array(anyRecord, { minLength: 1, maxLength: 10 })
const anySizes = fc.array(fc.integer({ min: 1, max: 90 }), { minLength: 1, maxLength: 10 })

function withRecordBytes(batch: Buffer, codec: Codec, recordBytes: Buffer): BatchView {
  const made = Buffer.concat([batch.subarray(0, BatchField.RECORDS), recordBytes])
  made.writeInt32BE(made.length - 12, BatchField.LENGTH)
  made.writeInt16BE(codec, BatchField.ATTRIBUTES)
  writeBatchCrc(made, 0, made.length)
  return BatchView.at(made)
}

/**
 * Compresses a batch so that it decompresses in chunks of the given sizes, repeating `sizes` as needed. Tests use this
 * to split a record across chunks. Each chunk is a separate zstd frame, and the decompressor overwrites one chunk with
 * the next.
 */
function inPieces(batch: Buffer, sizes: readonly number[], body = batch.subarray(BatchField.RECORDS)): BatchView {
  const frames = [compress(Codec.ZSTD, Buffer.alloc(0))]
  for (let at = 0, index = 0; at < body.length; index++) {
    const size = sizes[index % sizes.length]!
    frames.push(compress(Codec.ZSTD, body.subarray(at, at + size)))
    at += size
  }
  return withRecordBytes(batch, Codec.ZSTD, Buffer.concat(frames))
}

function walked(batch: BatchView, verify = true) {
  const found: unknown[] = []
  const steps = walkRecords(
    batch,
    ({ offset, timestamp, keyBytes, keyStart, keyEnd, hasValue }) => {
      found.push([offset, timestamp, keyBytes?.toString('hex', keyStart, keyEnd), hasValue])
    },
    { verify },
  )
  runSteps(steps)
  return found
}

const fronts = (records: Iterable<{ offset: number; timestamp: number; key: Buffer | null; value: Buffer | null }>) =>
  [...records].map(({ offset, timestamp, key, value }) => [offset, timestamp, key?.toString('hex'), value !== null])

const equal = (one: unknown, other: unknown) => JSON.stringify(one) === JSON.stringify(other)

t.test(
  'walkRecords and filterRecords find all records, even if a record spans chunks of decompressed data',
  async () => {
    await fc.assert(
      fc.property(anyRecords, anySizes, fc.boolean(), (records, sizes, verify) => {
        const plain = buildBatch({ baseOffset: 7, records })
        const all = [...readRecords(BatchView.at(plain))]
        const batch = inPieces(plain, sizes)
        const kept = runSteps(filterRecords(batch, ({ index }) => index % 2 === 0))!
        const even = all.filter((_, index) => index % 2 === 0)
        return equal(walked(batch, verify), fronts(all)) && equal([...readRecords(BatchView.at(kept))], even)
      }),
      { numRuns: 150 },
    )
  },
)

t.test('walkRecords with verify refuses the same damaged records as scanRecords', async () => {
  const outcome = (run: () => unknown) => {
    try {
      return run() && ErrorCode.NONE
    } catch (error) {
      return (error as { code?: unknown }).code ?? error
    }
  }
  const damage = fc.record({ at: fc.nat(), byte: fc.nat(255), extra: fc.integer({ min: -3, max: 3 }) })
  await fc.assert(
    fc.property(anyRecords, anySizes, damage, (records, sizes, { at, byte, extra }) => {
      const plain = buildBatch({ records })
      const whole = plain.subarray(BatchField.RECORDS)
      const body = Buffer.concat([whole], whole.length + (at % 2 === 0 ? 0 : extra))
      body[at % body.length] = byte
      const scanned = outcome(() => scanRecords(withRecordBytes(plain, Codec.NONE, body)))
      return outcome(() => walked(inPieces(plain, sizes, body))) === scanned
    }),
    { numRuns: 300 },
  )
})

t.test(
  'walkRecords reads messages of magic 0 and 1, and filterRecords turns such messages into a v2 batch',
  async (t) => {
    for (const name of ['v0_none', 'v0_gzip', 'v0_lz4', 'v1_none', 'v1_snappy', 'v1_lz4'] as const) {
      for (const entry of batches(golden(name))) {
        const messages = readMessages(entry)
        t.same(walked(entry), fronts(messages), name)
        const batch = BatchView.at(runSteps(filterRecords(entry, () => true))!)
        t.same(
          [...readRecords(batch)],
          messages.map(({ timestampType: _, ...message }) => ({ ...message, headers: [] })),
        )
      }
    }
  },
)

t.test(
  'filtering a batch and setting its delete horizon preserves the offset range, leader epoch, producer id and exact record timestamps above 2^53',
  async (t) => {
    const records = [0, 1, 2].map((timestamp) => ({ timestamp, key: null, value: null }))
    const source = buildBatch({ baseOffset: 5, leaderEpoch: 3, producerId: 9, baseSequence: 4, records })
    const base = 1_767_225_600_000_000_001n
    source.writeBigInt64BE(base, BatchField.BASE_TIMESTAMP)
    const batch = BatchView.at(
      runSteps(filterRecords(BatchView.at(source), ({ index }) => index < 2, { deleteHorizonMs: 77 }))!,
    )
    t.match(batch, { baseOffset: 5, lastOffset: 7, partitionLeaderEpoch: 3, producerId: 9, deleteHorizonMs: 77 })
    t.ok(batch.verifyCrc())
    t.equal(batch.buffer.readBigInt64BE(BatchField.MAX_TIMESTAMP), base + 1n)
    const found: bigint[] = []
    runSteps(walkRecords(batch, (record) => void found.push(record.exactTimestamp())))
    t.strictSame(found, [base, base + 1n])
    t.equal(runSteps(filterRecords(batch, () => false)), undefined)
  },
)

t.test(
  'walkRecords reads a 17 MiB record value at most 256 KiB at a time, and refuses a record with a 17 MiB key',
  async (t) => {
    const large = Buffer.alloc(17 * 1024 * 1024)
    const batchOf = (key: Buffer | null, value: Buffer | null) =>
      BatchView.at(buildBatch({ codec: Codec.LZ4, records: [{ timestamp: 0, key, value }] }))
    t.ok(Math.max(...walkRecords(batchOf(null, large), () => {}, { verify: true })) <= 256 * 1024)
    t.throws(() => walked(batchOf(large, null)), failsWith(ErrorCode.INVALID_RECORD))
  },
)
