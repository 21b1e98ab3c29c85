import { ErrorCode } from '../../../protocol/errors.ts'
import { type BatchView, transactionalBatch } from '../../../protocol/records/batch.ts'
import { pause } from '../../base/time.ts'
import type { ReplicaManager } from '../replica-manager.ts'
import type { TransactionalWrite, TransactionOperation, VerifiedPartition } from '../transaction-verifier.ts'
import type { AppendRequest, ProduceResult } from '../types.ts'
import { append, failAll, ProduceOperation } from './append.ts'
import { checkRecords, isUnreadable } from './produce-check.ts'

/** First Produce version that may get TRANSACTION_ABORTABLE (KIP-890). */
const ABORTABLE_SINCE = 11
/** First Produce version for which the leader adds the partitions to the transaction (KIP-890). */
const ADDS_SINCE = 12
/** The verification result for a batch that is not part of a transaction. */
const OUTSIDE: VerifiedPartition = { errorCode: ErrorCode.NONE, verification: undefined }

/**
 * Appends the batches of a transactional Produce request. The transaction coordinator must first confirm that the
 * partitions belong to the transaction, or add them to it. The requests of one producer are appended in the order in
 * which they arrived.
 */
export async function appendInTransaction(
  manager: ReplicaManager,
  request: AppendRequest,
  transactionalId: string,
): Promise<ProduceResult[]> {
  const { entries, apiVersion } = request
  const batches = entries.map(({ records }) => {
    const batch = checkRecords(records, apiVersion) === ErrorCode.NONE ? transactionalBatch(records) : undefined
    return batch?.hasProducerId ? batch : undefined
  })
  const [first, ...others] = batches.filter((batch) => batch !== undefined)
  if (first === undefined || entries.some(({ records }) => isUnreadable(records))) return append(manager, request)
  // All batches must have the same producer id and epoch, because the coordinator is asked only once for the request.
  if (!others.every((batch) => hasSameProducer(batch, first))) {
    return failAll(entries, ErrorCode.INVALID_PRODUCER_ID_MAPPING)
  }
  const { producerId, producerEpoch } = first
  const operation = operationOf(apiVersion)
  const partitions = entries.flatMap(({ topic, topicId, partition }, position) => {
    const batch = batches[position]
    return batch === undefined ? [] : [{ topic, topicId, partition, baseSequence: batch.baseSequence }]
  })
  const produce = new ProduceOperation(manager, request)
  await manager.transactionalAppends.run(producerId, async () => {
    const write = { transactionalId, producerId, producerEpoch, operation, partitions }
    const verified = await verify(manager, write)
    let next = 0
    for (const [position, entry] of entries.entries()) {
      const { errorCode, verification } = batches[position] === undefined ? OUTSIDE : verified[next++]!
      if (errorCode === ErrorCode.NONE) produce.append({ ...entry, verification }, position)
      else produce.refuse(entry, position, ...refusalFor(operation, errorCode))
    }
  })
  return produce.finish()
}

const hasSameProducer = (one: BatchView, other: BatchView): boolean =>
  one.producerId === other.producerId && one.producerEpoch === other.producerEpoch

function operationOf(apiVersion: number): TransactionOperation {
  if (apiVersion >= ADDS_SINCE) return 'add'
  return apiVersion >= ABORTABLE_SINCE ? 'verify abortable' : 'verify'
}

/**
 * Asks the transaction coordinator to add the partitions to the transaction, or to verify that they were added. The
 * coordinator refuses to add partitions while the producer's previous transaction is still ending. A transaction takes
 * only milliseconds to end, so the broker retries instead of making the client resend its records.
 */
async function verify(manager: ReplicaManager, write: TransactionalWrite): Promise<readonly VerifiedPartition[]> {
  const { config, clock, timers, verifier } = manager
  const deadlineMs = clock.monotonicMs() + config['add.partitions.to.txn.retry.backoff.max.ms']
  for (let backoffMs = 1; ; backoffMs *= 2) {
    const verified = await verifier.verify(write)
    const isEnding = verified.some(({ errorCode }) => errorCode === ErrorCode.CONCURRENT_TRANSACTIONS)
    if (write.operation !== 'add' || !isEnding || clock.monotonicMs() >= deadlineMs) return verified
    const delayMs = Math.min(backoffMs, config['add.partitions.to.txn.retry.backoff.ms'])
    await pause(timers, delayMs)
  }
}

/**
 * Converts the transaction coordinator's error code to the error that is sent to the producer. If the coordinator is
 * unavailable, the producer gets NOT_ENOUGH_REPLICAS, because every client retries that error.
 */
function refusalFor(operation: TransactionOperation, code: ErrorCode): [code: ErrorCode, message: string | null] {
  switch (code) {
    case ErrorCode.CONCURRENT_TRANSACTIONS:
      if (operation === 'add') return [code, null]
      return [ErrorCode.NOT_ENOUGH_REPLICAS, 'the previous transaction of this producer is still ending']
    case ErrorCode.NETWORK_EXCEPTION:
    case ErrorCode.COORDINATOR_LOAD_IN_PROGRESS:
    case ErrorCode.COORDINATOR_NOT_AVAILABLE:
    case ErrorCode.NOT_COORDINATOR:
      return [ErrorCode.NOT_ENOUGH_REPLICAS, 'the transaction coordinator is not available']
    case ErrorCode.INVALID_TXN_STATE:
      return [code, 'the partition was not added to the transaction']
    default:
      return [code, null]
  }
}
