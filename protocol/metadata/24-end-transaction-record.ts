import { message } from '../schema/message.ts'

/**
 * Commits a transaction in the metadata log, so that the records since BeginTransactionRecord take effect (KIP-868).
 */

export const EndTransactionRecord = message('EndTransactionRecord', { key: 24, versions: [0, 0], flexible: 0 }, {})
export type EndTransactionRecord = typeof EndTransactionRecord.T
