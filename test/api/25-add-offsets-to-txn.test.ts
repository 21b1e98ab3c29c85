import t from 'tap'
import { API_KEY } from '../../protocol/api/index.ts'
import { ErrorCode } from '../../protocol/errors.ts'
import { TestBroker, versionsOf } from './harness.ts'
import { TestProducer } from './test-producer.ts'

t.test("AddOffsetsToTxn adds the group's partition of __consumer_offsets to the transaction", async (t) => {
  const broker = await TestBroker.start(t)
  await broker.send(API_KEY.FIND_COORDINATOR, 4, { coordinatorKeys: ['g'] })
  for (const version of versionsOf(API_KEY.ADD_OFFSETS_TO_TXN)) {
    const { transactionalId, producerId, producerEpoch } = await TestProducer.start(broker, `x${version}`)
    const add = (epoch: number) =>
      broker.send(API_KEY.ADD_OFFSETS_TO_TXN, version, {
        transactionalId,
        producerId,
        producerEpoch: epoch,
        groupId: 'g',
      })
    t.match(await add(producerEpoch), { errorCode: ErrorCode.NONE })
    const { transactionStates } = await broker.send(API_KEY.DESCRIBE_TRANSACTIONS, 0, {
      transactionalIds: [transactionalId],
    })
    // A group's partition of __consumer_offsets is the hash code of the group id modulo 50, the number of partitions.
    // The group id here is `g`, whose hash code is its character code, 103.
    t.match(transactionStates, [
      { transactionState: 'Ongoing', topics: [{ topic: '__consumer_offsets', partitions: [103 % 50] }] },
    ])
    const fenced = version < 2 ? ErrorCode.INVALID_PRODUCER_EPOCH : ErrorCode.PRODUCER_FENCED
    t.match(await add(producerEpoch - 1), { errorCode: fenced })
  }
})
