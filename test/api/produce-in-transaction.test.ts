import t from 'tap'
import { API_KEY } from '../../protocol/api/index.ts'
import { ErrorCode } from '../../protocol/errors.ts'
import { batchOf, TestBroker, valuesOf } from './harness.ts'
import { TestProducer } from './test-producer.ts'

/**
 * The Produce versions under test:
 * - OLD (v10) predates the error TRANSACTION_ABORTABLE.
 * - VERIFIED (v11): the client adds the partition to the transaction, and the leader only verifies this.
 * - ADDED (v12): the leader adds the partition to the transaction.
 * - BY_ID (v13) identifies topics by id.
 */
const [OLD, VERIFIED, ADDED, BY_ID] = [10, 11, 12, 13]

t.test('Produce in a transaction', async (t) => {
  const broker = await TestBroker.start(t, { topics: {} })
  const topicId = await broker.createTopic('t')

  /** Sends the first batch of a transaction, and retries while the previous transaction is still ending. */
  async function send(producer: TestProducer, version: number, value: string, producerEpoch = producer.producerEpoch) {
    const { transactionalId, producerId } = producer
    const header = { producerId: Number(producerId), producerEpoch, baseSequence: 0, isTransactional: true }
    for (;;) {
      const topicData = [{ name: 't', topicId, partitionData: [{ index: 0, records: batchOf([value], header) }] }]
      const body = { transactionalId, acks: -1, timeoutMs: 10_000, topicData }
      const { responses } = await broker.send(API_KEY.PRODUCE, version, body)
      const { errorCode } = responses[0]!.partitionResponses[0]!
      if (errorCode !== ErrorCode.CONCURRENT_TRANSACTIONS) return errorCode
    }
  }
  const offsets = async () => {
    const { highWatermark, lastStableOffset } = await broker.fetch('t', 0, 0)
    return [highWatermark, lastStableOffset]
  }

  await t.test('a write to a partition that the client did not add to the transaction is refused', async (t) => {
    const producer = await TestProducer.start(broker, 'outside')
    t.equal(await send(producer, OLD, 'outside'), ErrorCode.INVALID_TXN_STATE)
    t.equal(await send(producer, VERIFIED, 'outside'), ErrorCode.TRANSACTION_ABORTABLE)
    t.strictSame(await offsets(), [0, 0])
    await producer.add('t')
    t.equal(await send(producer, OLD, 'added'), ErrorCode.NONE)
    t.strictSame(await offsets(), [1, 0], 'read_committed consumers wait')
    t.equal(await producer.end(true), ErrorCode.NONE)
  })

  await t.test(
    'from v12 on, a producer need not send AddPartitionsToTxn, because the broker adds the partition to the transaction',
    async (t) => {
      const producer = await TestProducer.start(broker, 'adding')
      for (const [version, value] of [
        [ADDED, 'one'],
        [BY_ID, 'two'],
        [ADDED, 'three'],
      ] as const) {
        t.equal(await send(producer, version, value), ErrorCode.NONE, `v${version}`)
        t.equal(await producer.end(true, 5), ErrorCode.NONE)
      }
      const values = valuesOf((await broker.fetch('t', 0, 0)).records)
      const withoutMarkers = values.filter((value) => !value?.includes('\0'))
      t.strictSame(withoutMarkers, ['added', 'one', 'two', 'three'])
    },
  )

  await t.test('a producer is fenced once a newer producer has the same transactional id', async (t) => {
    const former = await TestProducer.start(broker, 'fenced')
    const { producerEpoch } = former
    await former.init()
    t.equal(await send(former, ADDED, 'fenced', producerEpoch), ErrorCode.INVALID_PRODUCER_EPOCH)
    t.equal(await send(former, VERIFIED, 'fenced', producerEpoch), ErrorCode.INVALID_PRODUCER_EPOCH)
  })

  await t.test('a transactional id that is unknown, or that belongs to another producer, is refused', async (t) => {
    const producer = await TestProducer.start(broker, 'known')
    const errorCode = ErrorCode.INVALID_PRODUCER_ID_MAPPING
    t.equal(await send({ ...producer, transactionalId: 'unknown' } as TestProducer, ADDED, 'unknown'), errorCode)
    t.equal(await send({ ...producer, producerId: 999n } as TestProducer, ADDED, 'other'), errorCode)
  })
})
