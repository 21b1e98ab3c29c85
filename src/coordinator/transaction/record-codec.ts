import { DecodeError } from '../../../protocol/errors.ts'
import { decodeTransactionRecord, encodeTransactionRecord } from '../../../protocol/transaction/index.ts'
import { TransactionLogValue } from '../../../protocol/transaction/transaction-log.ts'
import type { Logger } from '../../base/logger.ts'
import type { RecordCodec } from '../runtime/ports.ts'
import { PartitionSet } from './partition-set.ts'
import type { ClientTransactionVersion, TopicPartition } from './ports.ts'
import { MAX_EPOCH, type StoredState, type Transaction } from './transaction.ts'

/**
 * A record of `__transaction_state`. If `transaction` is null, the record is a tombstone that removes the transactional
 * id.
 */
export interface TransactionRecord {
  readonly transactionalId: string
  readonly transaction: Transaction | null
}

/** The transaction states, indexed by the number with which they are stored in the log. */
const STATES: readonly StoredState[] = [
  'Empty',
  'Ongoing',
  'PrepareCommit',
  'PrepareAbort',
  'CompleteCommit',
  'CompleteAbort',
]

/** The first level of the feature transaction.version at which record values are written with tagged fields. */
const TAGGED_FIELDS_SINCE = 1
const NONE = -1

/**
 * Returns the codec for the records of `__transaction_state`. `transactionVersion` returns the finalized level of the
 * feature transaction.version.
 */
export function transactionRecordCodec(
  transactionVersion: () => number,
  logger?: Pick<Logger, 'warn'>,
): RecordCodec<TransactionRecord> {
  const skippedVersions = new Set<number>()
  const skip = (version: number): undefined => {
    if (!skippedVersions.has(version)) logger?.warn('skipping transaction records of a newer version', { version })
    skippedVersions.add(version)
  }
  return {
    encode: ({ transactionalId, transaction }) => {
      const version = transactionVersion() >= TAGGED_FIELDS_SINCE ? 1 : 0
      return encodeTransactionRecord({
        type: 'TransactionLog',
        key: { transactionalId },
        version,
        value: transaction && storedValueOf(transaction, version),
      })
    },
    /** Throws a DecodeError for a damaged record. One of a newer version may be left over from an aborted upgrade. */
    decode: (key, value) => {
      const version = value !== null && value.length >= 2 ? value.readInt16BE() : 0
      if (version > TransactionLogValue.newest) return skip(version)
      const record = decodeTransactionRecord(key, value)
      if (record === undefined) return undefined
      const { transactionalId } = record.key
      return { transactionalId, transaction: record.value && transactionOf(transactionalId, record.value) }
    },
  }
}

function storedValueOf(transaction: Transaction, version: number): typeof TransactionLogValue.Input {
  const { state, partitions } = transaction
  return {
    producerId: BigInt(transaction.producerId),
    producerEpoch: transaction.producerEpoch,
    transactionTimeoutMs: transaction.timeoutMs,
    transactionStatus: STATES.indexOf(state),
    transactionPartitions:
      state === 'Empty'
        ? null
        : Array.from(partitions.topics(), ([topic, indexes]) => ({ topic, partitionIds: [...indexes] })),
    transactionLastUpdateTimestampMs: transaction.lastUpdateMs,
    transactionStartTimestampMs: transaction.startMs,
    ...(version >= 1 && {
      previousProducerId: BigInt(transaction.previousProducerId),
      nextProducerId: BigInt(transaction.nextProducerId),
      clientTransactionVersion: transaction.clientVersion,
      lastProducerEpoch: state === 'Empty' ? transaction.lastProducerEpoch : NONE,
    }),
  }
}

function transactionOf(transactionalId: string, value: TransactionLogValue): Transaction {
  const state = STATES[value.transactionStatus]
  if (state === undefined) throw new DecodeError(`unknown transaction state ${value.transactionStatus}`)
  const { producerEpoch } = value
  const clientVersion = value.clientTransactionVersion >= 2 ? 2 : 0
  return {
    transactionalId,
    state,
    producerId: producerIdOf(value.producerId),
    producerEpoch,
    lastProducerEpoch: state === 'Empty' ? value.lastProducerEpoch : lastEpochOf(state, producerEpoch, clientVersion),
    previousProducerId: producerIdOf(value.previousProducerId),
    nextProducerId: producerIdOf(value.nextProducerId),
    timeoutMs: value.transactionTimeoutMs,
    partitions: PartitionSet.of(partitionsOf(value)),
    startMs: value.transactionStartTimestampMs,
    lastUpdateMs: value.transactionLastUpdateTimestampMs,
    clientVersion,
  }
}

/**
 * Works out the producer's previous epoch, or returns -1 if it is unknown. This relies on transaction version 2
 * (KIP-890), where ending a transaction always bumps the epoch by one.
 */
function lastEpochOf(state: StoredState, producerEpoch: number, clientVersion: ClientTransactionVersion): number {
  if (clientVersion !== 2 || state === 'Ongoing') return NONE
  // Epochs wrap around. After epoch MAX_EPOCH - 1, a producer gets a new producer id and starts again at epoch 0.
  return producerEpoch === 0 ? MAX_EPOCH - 1 : producerEpoch - 1
}

function* partitionsOf({ transactionPartitions }: TransactionLogValue): Iterable<TopicPartition> {
  for (const { topic, partitionIds } of transactionPartitions ?? []) {
    for (const partition of partitionIds) yield { topic, partition }
  }
}

function producerIdOf(stored: bigint): number {
  const producerId = Number(stored)
  if (!Number.isSafeInteger(producerId)) throw new DecodeError(`producer id ${stored} is out of range`)
  return producerId
}
