import type { TransactionDescription, TransactionFilters } from './ports.ts'
import type { Transaction } from './transaction.ts'

export function isListed(transaction: Transaction, filters: TransactionFilters, nowMs: number): boolean {
  const { states, producerIds, openForMs } = filters
  if (producerIds.length > 0 && !producerIds.includes(transaction.producerId)) return false
  if (states.length > 0 && !states.includes(transaction.state)) return false
  // Apply the duration filter of ListTransactions. As in Apache Kafka, a transactional id can pass this filter even if
  // it has no open transaction. For such an id, `startMs` is -1 or the start time of the last transaction.
  return openForMs < 0 || nowMs - transaction.startMs > openForMs
}

export const descriptionOf = (transaction: Transaction): TransactionDescription => ({
  transactionalId: transaction.transactionalId,
  producerId: transaction.producerId,
  producerEpoch: transaction.producerEpoch,
  state: transaction.state,
  timeoutMs: transaction.timeoutMs,
  startMs: transaction.startMs,
  partitions: [...transaction.partitions],
})
