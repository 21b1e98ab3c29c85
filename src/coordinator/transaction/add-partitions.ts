import { ErrorCode } from '../../../protocol/errors.ts'
import { changed, type Decision, type Situation } from './decision.ts'
import type { AddPartitionsRequest } from './ports.ts'
import { isPrepared, type Transaction } from './transaction.ts'

/**
 * The most that a transaction's batch takes besides the partitions and the transactional id: 61 bytes for the batch's
 * header, 32 for the record's, 4 for the key and 72 for the value. A larger reserve would fail a low max.message.bytes.
 */
const OTHER_FIELDS_BYTES = 169

/** Adds partitions to the producer's transaction. If no transaction is open, starts one. */
export function addPartitions(
  { transaction, isChanging, nowMs }: Situation,
  request: AddPartitionsRequest,
  maxRecordBytes: number,
): Decision<ErrorCode> {
  if (isChanging) return { response: ErrorCode.CONCURRENT_TRANSACTIONS }
  const refusal = refusalOf(transaction, request)
  if (refusal !== ErrorCode.NONE) return { response: refusal }
  const { state, startMs, partitions: before } = transaction!
  const isOngoing = state === 'Ongoing'
  if (isOngoing && request.partitions.every((partition) => before.has(partition))) return { response: ErrorCode.NONE }
  const partitions = before.with(request.partitions)
  // The transaction's state must fit into one `__transaction_state` record. The record written at commit or abort is
  // larger, and that write must not fail. So check the final size now, while the request can still be refused.
  const bytes = partitions.encodedBytes + Buffer.byteLength(request.transactionalId) + OTHER_FIELDS_BYTES
  if (bytes > maxRecordBytes) return { response: ErrorCode.UNKNOWN_SERVER_ERROR }
  const next = changed(transaction!, {
    state: 'Ongoing',
    partitions,
    startMs: isOngoing ? startMs : nowMs,
    lastUpdateMs: nowMs,
    // Forget the producer's previous epoch. It was kept in case the producer missed the response to InitProducerId or
    // EndTxn and retried. This request uses the new epoch, which proves that the response arrived.
    lastProducerEpoch: -1,
    clientVersion: request.clientVersion,
  })
  return { next, response: ErrorCode.NONE }
}

/**
 * Checks that the requested partitions are part of the open transaction. Returns an error code for each partition,
 * which is NONE if the check passes. The `transaction` argument may be slightly out of date, since it omits changes
 * that are still being replicated in `__transaction_state`. This is safe, because the partition leader checks the
 * producer's epoch again when it appends.
 */
export function verifyPartitions(transaction: Transaction | undefined, request: AddPartitionsRequest): ErrorCode[] {
  const refusal = refusalOf(transaction, request)
  return request.partitions.map((partition) => {
    if (refusal !== ErrorCode.NONE) return refusal
    return transaction!.partitions.has(partition) ? ErrorCode.NONE : ErrorCode.TRANSACTION_ABORTABLE
  })
}

/**
 * Checks whether the producer may add partitions to the transaction now. Returns NONE if so, and otherwise the error
 * for the response.
 */
function refusalOf(transaction: Transaction | undefined, request: AddPartitionsRequest): ErrorCode {
  if (transaction?.producerId !== request.producerId) return ErrorCode.INVALID_PRODUCER_ID_MAPPING
  if (transaction.producerEpoch !== request.producerEpoch) return ErrorCode.PRODUCER_FENCED
  return isPrepared(transaction) ? ErrorCode.CONCURRENT_TRANSACTIONS : ErrorCode.NONE
}
