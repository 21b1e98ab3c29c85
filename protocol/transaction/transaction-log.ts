import { message } from '../schema/message.ts'
import { array, int8, int16, int32, int53, int64, string } from '../schema/types.ts'

/**
 * This record of `__transaction_state` stores the state of a transactional id (KIP-98). v1 is flexible. It adds tagged
 * fields for the previous and the next producer id, the client's transaction version (KIP-890), and the next producer
 * epoch (KIP-939).
 */

export const TransactionLogKey = message(
  'TransactionLogKey',
  { key: 0, versions: [0, 0], flexible: 'never' },
  {
    transactionalId: string,
  },
)
export type TransactionLogKey = typeof TransactionLogKey.T

export const TransactionLogValue = message(
  'TransactionLogValue',
  { key: 0, versions: [0, 1], flexible: 1 },
  {
    producerId: int64,
    previousProducerId: int64.default(-1n).tag(0, 1),
    nextProducerId: int64.default(-1n).tag(1, 1),
    producerEpoch: int16,
    nextProducerEpoch: int16.default(-1).tag(3, 1),
    // The producer's epoch before its last bump. Only Odradek writes this tagged field. Apache Kafka skips unknown tags
    // (KIP-915), and its own tags have much lower numbers.
    lastProducerEpoch: int16.default(-1).tag(10_000, 1),
    transactionTimeoutMs: int32,
    transactionStatus: int8,
    transactionPartitions: array({ topic: string, partitionIds: array(int32) }).nullable(),
    transactionLastUpdateTimestampMs: int53,
    transactionStartTimestampMs: int53,
    clientTransactionVersion: int16.default(0).tag(2, 1),
  },
)
export type TransactionLogValue = typeof TransactionLogValue.T
