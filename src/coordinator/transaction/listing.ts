import type { TransactionDescription, TransactionFilters } from './ports.ts'
import type { Transaction } from './transaction.ts'

export function isListed(transaction: Transaction, filters: TransactionFilters, nowMs: number): boolean {
  const { states, producerIds, openForMs } = filters
  if (producerIds.length > 0 && !producerIds.includes(transaction.producerId)) return false
  if (states.length > 0 && !states.includes(transaction.state)) return false
  // As in Apache Kafka, the duration filter looks only at the start time. So the filter can also match a transaction
  // that has already ended, or a transactional id that has not started a transaction (`startMs` is -1).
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
