import t from 'tap'
import { DecodeError } from '../../../protocol/errors.ts'
import { PartitionSet } from '../../../src/coordinator/transaction/partition-set.ts'
import { transactionRecordCodec } from '../../../src/coordinator/transaction/record-codec.ts'
import type { Transaction } from '../../../src/coordinator/transaction/transaction.ts'
import { partitionsOf } from './harness.ts'

const codec = transactionRecordCodec(() => 2)
const key = Buffer.from('000000017a', 'hex')

/** Transaction log values that Apache Kafka 4.4.0 wrote, each with the fields that it must decode to. */
const RECORDED: readonly [hex: string, expected: Partial<Transaction>][] = [
  [
    '0001000000000000000a00000000ea600000000001a29f0aa54affffffffffffffff010008000000000000000a',
    { state: 'Empty', producerId: 10, producerEpoch: 0, previousProducerId: 10, startMs: -1, clientVersion: 0 },
  ],
  [
    '0001000000000000000c7ffe0000ea600102076f7264657273020000000000000001a29f0ad826000001a29f0ad82602000800000000000000' +
      '0c02020002',
    { state: 'Ongoing', producerId: 12, producerEpoch: 32766, timeoutMs: 60_000, clientVersion: 2 },
  ],
  [
    '0001000000000000000c7fff0000ea600202076f7264657273020000000000000001a29f0ad828000001a29f0ad82603000800000000000000' +
      '0c0108000000000000000d02020002',
    { state: 'PrepareCommit', producerEpoch: 32767, lastProducerEpoch: 32766, nextProducerId: 13, clientVersion: 2 },
  ],
  [
    '0001000000000000000a00000000ea600401000001a29f0aa577000001a29f0aa556010008000000000000000a',
    { state: 'CompleteCommit', startMs: 1797964604758, lastUpdateMs: 1797964604791, lastProducerEpoch: -1 },
  ],
]

t.test(
  'transaction records that Apache Kafka wrote can be decoded, and encoding them again gives the same bytes',
  async (t) => {
    for (const [hex, expected] of RECORDED) {
      const record = codec.decode(key, Buffer.from(hex, 'hex'))!
      t.match(record, { transactionalId: 'z', transaction: expected })
      const encoded = codec.encode(record)
      t.same(encoded.key, key)
      t.equal(encoded.value?.toString('hex'), hex)
    }
  },
)

t.test('below transaction.version 1 a record value has no tagged fields', async (t) => {
  const transaction: Transaction = {
    transactionalId: 'z',
    state: 'Ongoing',
    producerId: 10,
    producerEpoch: 3,
    lastProducerEpoch: -1,
    previousProducerId: 10,
    nextProducerId: -1,
    timeoutMs: 60_000,
    partitions: PartitionSet.of(partitionsOf('orders-0', 'orders-2', 'payments-1')),
    startMs: 1000,
    lastUpdateMs: 2000,
    clientVersion: 0,
  }
  const { value } = transactionRecordCodec(() => 0).encode({ transactionalId: 'z', transaction })
  t.equal(value!.readInt16BE(0), 0)
  const decoded = codec.decode(key, value)!.transaction!
  t.same(decoded, { ...transaction, previousProducerId: -1 })
  t.same([...decoded.partitions], [...transaction.partitions])
})

t.test(
  'the removal of a transactional id is encoded as a record with a null value, and is decoded from such a record',
  async (t) => {
    const tombstone = { transactionalId: 'z', transaction: null }
    t.same(codec.encode(tombstone), { key, value: null })
    t.same(codec.decode(key, null), tombstone)
  },
)

t.test(
  'the decoder skips a transaction log record of an unknown type, and throws for a record with a damaged value',
  async (t) => {
    t.equal(codec.decode(Buffer.from('000100017a', 'hex'), Buffer.from('0000', 'hex')), undefined)
    const damaged = Buffer.from(RECORDED[0]![0], 'hex')
    damaged[16] = 9
    t.throws(() => codec.decode(key, damaged), DecodeError)
    t.throws(() => codec.decode(key, damaged.subarray(0, 10)), DecodeError)
  },
)

t.test('a record of a newer version is skipped, with one warning for that version', async (t) => {
  const warnings: unknown[] = []
  const warning = transactionRecordCodec(() => 2, { warn: (_message, fields) => void warnings.push(fields) })
  for (let i = 0; i < 2; i++) t.equal(warning.decode(key, Buffer.from('0002', 'hex')), undefined)
  t.same(warnings, [{ version: 2 }])
})

t.test('a producer id that a number cannot hold is refused instead of being rounded to another', async (t) => {
  const value = Buffer.from(RECORDED[0]![0], 'hex')
  value.writeBigInt64BE(2n ** 53n - 1n, 2)
  t.equal(codec.decode(key, value)!.transaction!.producerId, Number.MAX_SAFE_INTEGER)
  value.writeBigInt64BE(2n ** 53n, 2)
  t.throws(() => codec.decode(key, value), DecodeError)
})

t.test('from transaction.version 1 on, a record value has its tagged fields', async (t) => {
  const value = Buffer.from(RECORDED[2]![0], 'hex')
  t.same(transactionRecordCodec(() => 1).encode(codec.decode(key, value)!).value, value)
})
