import {
  type CoordinatorRecordInputOf,
  type CoordinatorRecordOf,
  CoordinatorRecords,
  type KeyAndValue,
} from '../coordinator-record.ts'
import { TransactionLogKey, TransactionLogValue } from './transaction-log.ts'

/** Records of `__transaction_state` (KIP-98). */

const TYPES = { TransactionLog: { key: TransactionLogKey, value: TransactionLogValue } } as const

const RECORDS = new CoordinatorRecords(TYPES)

export type TransactionRecord = CoordinatorRecordOf<typeof TYPES>
export type TransactionRecordInput = CoordinatorRecordInputOf<typeof TYPES>

export const encodeTransactionRecord = (record: TransactionRecordInput): KeyAndValue => RECORDS.encode(record)

/**
 * Decodes a record of `__transaction_state`. Returns undefined for an unknown record type.
 *
 * @throws DecodeError if the key or the value is malformed, or if the value's version is unknown
 */
export const decodeTransactionRecord = (key: Buffer, value: Buffer | null): TransactionRecord | undefined =>
  RECORDS.decode(key, value)
