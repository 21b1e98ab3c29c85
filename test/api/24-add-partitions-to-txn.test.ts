import t from 'tap'
import { API_KEY } from '../../protocol/api/index.ts'
import { ErrorCode } from '../../protocol/errors.ts'
import { TestBroker, versionsOf } from './harness.ts'
import { TestProducer } from './test-producer.ts'

t.test('AddPartitionsToTxn', async (t) => {
  const broker = await TestBroker.start(t, { topics: { t: { partitions: 2 }, u: {} } })
  const partitions = (name: string, ...indexes: number[]) => ({ name, partitions: indexes })

  /** Sends AddPartitionsToTxn as a client does, and returns the error of each partition, by topic. */
  const byClient = async (version: number, producer: TestProducer, ...topics: ReturnType<typeof partitions>[]) => {
    const { resultsByTopicV3AndBelow } = await broker.send(API_KEY.ADD_PARTITIONS_TO_TXN, version, {
      v3AndBelowTransactionalId: producer.transactionalId,
      v3AndBelowProducerId: producer.producerId,
      v3AndBelowProducerEpoch: producer.producerEpoch,
      v3AndBelowTopics: topics,
    })
    return codesOf(resultsByTopicV3AndBelow)
  }

  await t.test('in v0 to v3, a producer can add partitions to its transaction unless its epoch is stale', async (t) => {
    for (const version of versionsOf(API_KEY.ADD_PARTITIONS_TO_TXN).filter((version) => version < 4)) {
      const producer = await TestProducer.start(broker, `client${version}`)
      t.strictSame(await byClient(version, producer, partitions('t', 0, 1), partitions('u', 0)), {
        t: [0, 0],
        u: [0],
      })
      producer.producerEpoch--
      const fenced = version < 2 ? ErrorCode.INVALID_PRODUCER_EPOCH : ErrorCode.PRODUCER_FENCED
      t.strictSame(await byClient(version, producer, partitions('t', 0)), { t: [fenced] })
    }
  })

  await t.test('either all partitions of a request are added to the transaction, or none is', async (t) => {
    const producer = await TestProducer.start(broker, 'all-or-none')
    const { UNKNOWN_TOPIC_OR_PARTITION, TOPIC_AUTHORIZATION_FAILED, OPERATION_NOT_ATTEMPTED } = ErrorCode
    t.strictSame(await byClient(3, producer, partitions('t', 0, 9), partitions('__transaction_state', 0)), {
      t: [OPERATION_NOT_ATTEMPTED, UNKNOWN_TOPIC_OR_PARTITION],
      __transaction_state: [TOPIC_AUTHORIZATION_FAILED],
    })
    t.equal(await producer.end(true), ErrorCode.INVALID_TXN_STATE, 'no transaction has begun')
  })

  await t.test('from v4 on, one request can add or verify partitions for several transactions', async (t) => {
    for (const version of [4, 5]) {
      const [one, other] = await Promise.all(
        ['one', 'other'].map((id) => TestProducer.start(broker, `${id}${version}`)),
      )
      const request = ({ transactionalId, producerId, producerEpoch }: TestProducer, verifyOnly: boolean) => ({
        transactionalId,
        producerId,
        producerEpoch,
        verifyOnly,
        topics: [partitions('t', 0)],
      })
      const ask = async (...transactions: ReturnType<typeof request>[]) => {
        const answer = await broker.send(API_KEY.ADD_PARTITIONS_TO_TXN, version, { transactions })
        t.equal(answer.errorCode, ErrorCode.NONE)
        return answer.resultsByTransaction.map(({ transactionalId, topicResults }) => [
          transactionalId,
          codesOf(topicResults),
        ])
      }
      t.strictSame(await ask(request(one!, false), request(other!, true)), [
        [one!.transactionalId, { t: [ErrorCode.NONE] }],
        [other!.transactionalId, { t: [ErrorCode.TRANSACTION_ABORTABLE] }],
      ])
      t.strictSame(await ask(request(one!, true)), [[one!.transactionalId, { t: [ErrorCode.NONE] }]])
    }
  })
})

function codesOf(
  topics: readonly { name: string; resultsByPartition: readonly { partitionErrorCode: number }[] }[],
): Record<string, number[]> {
  return Object.fromEntries(
    topics.map(({ name, resultsByPartition }) => [
      name,
      resultsByPartition.map(({ partitionErrorCode }) => partitionErrorCode),
    ]),
  )
}
