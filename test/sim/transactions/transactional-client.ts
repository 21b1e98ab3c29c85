import { API_KEY } from '../../../protocol/api/index.ts'
import { ErrorCode, errorName } from '../../../protocol/errors.ts'
import { groupByTopic } from '../../../src/api/topics.ts'
import type { HostPort } from '../../../src/base/network.ts'
import type { ClientProcess } from '../client-process.ts'
import type { Consumer } from '../consumer.ts'
import type { History } from '../history.ts'
import { must } from '../violation.ts'
import { BatchSender, type PartitionWrite, type ProducerIdentity } from './batch-sender.ts'
import type { ClientTransaction } from './ledger.ts'

/**
 * The API versions that a client uses. These versions determine which rules the client's transactions follow (KIP-890).
 */
export interface ClientVersions {
  readonly initProducerId: number
  readonly produce: number
  readonly txnOffsetCommit: number
  readonly endTxn: number
}

/**
 * The first version of EndTxn that bumps the producer epoch. A client that uses this version does not send
 * AddPartitionsToTxn, because the brokers add the partitions.
 */
const EPOCH_BUMP_SINCE = 5
const ADD_PARTITIONS_VERSION = 3

/** Thrown when the transaction can no longer be committed, and must be aborted. */
class AbortableError extends Error {}
/** Thrown when another process has taken over the transactional id, or the coordinator has aborted the transaction. */
export class FencedError extends Error {}

export interface TransactionalClientOptions {
  readonly transactionalId: string
  readonly timeoutMs: number
  readonly versions: ClientVersions
  readonly nowMs: () => number
  /**
   * Returns true if a fencing error would be legitimate at present. That is the case if another process may have taken
   * over the transactional id, or if a former coordinator may still be answering requests.
   */
  readonly mayBeFenced: () => boolean
}

/**
 * The error codes that a producer gets after it has been replaced by another producer, or after its transaction has
 * timed out.
 */
const FENCED: ReadonlySet<number> = new Set<ErrorCode>([
  ErrorCode.PRODUCER_FENCED,
  ErrorCode.INVALID_PRODUCER_EPOCH,
  ErrorCode.INVALID_PRODUCER_ID_MAPPING,
  ErrorCode.INVALID_TXN_STATE,
  ErrorCode.TRANSACTION_ABORTABLE,
])
const NOT_A_CAUSE: ReadonlySet<number> = new Set<ErrorCode>([ErrorCode.NONE, ErrorCode.OPERATION_NOT_ATTEMPTED])
/**
 * The client cannot know exactly when its transaction times out. This margin allows for network delay, and for clock
 * skew between coordinators.
 */
const TIMEOUT_TOLERANCE_MS = 5000
const MAX_TRIES = 20

/**
 * A simulated transactional producer that sends the same requests as a real client. The simulation fails if this
 * producer is fenced, unless its transaction has timed out or a newer producer has the same transactional id.
 */
export class TransactionalClient {
  readonly #process: ClientProcess
  readonly #options: TransactionalClientOptions
  readonly #batches: BatchSender
  #producer: ProducerIdentity
  /** Wall-clock time at which the transaction began, before its first request. */
  #startMs = 0
  /**
   * Whether the producer needs a new epoch. It needs one after a batch with an unknown outcome, since the next sequence
   * number is then unknown too (KIP-360).
   */
  #needsNewEpoch = false

  constructor(process: ClientProcess, history: History, options: TransactionalClientOptions) {
    const { transactionalId, versions, nowMs } = options
    const maxTries = 1 + process.client.random.below(MAX_TRIES)
    this.#process = process
    this.#options = options
    this.#batches = new BatchSender(process, history, { version: versions.produce, maxTries, nowMs })
    this.#producer = { transactionalId, producerId: -1n, producerEpoch: -1 }
  }

  /**
   * Gets a new producer epoch. The first call fences all earlier processes with this transactional id, and aborts any
   * transaction that they have left open.
   */
  async init(): Promise<void> {
    const { timeoutMs: transactionTimeoutMs, versions, mayBeFenced } = this.#options
    const body = { ...this.#producer, transactionTimeoutMs }
    let tries = 0
    const answer = await this.#ask((address) => {
      tries++
      return this.#process.client.request(address, API_KEY.INIT_PRODUCER_ID, body, { version: versions.initProducerId })
    })
    if (answer.errorCode !== ErrorCode.NONE) {
      // A request to bump the epoch may legitimately fail in two cases:
      // - The producer has been fenced.
      // - The request is a retry. The first attempt may already have bumped the epoch. A new coordinator cannot
      //   recognize the retry, and would reject the old epoch.
      const isExpected = body.producerId !== -1n && (tries > 1 || mayBeFenced())
      this.#check(isExpected, 'InitProducerId', answer.errorCode)
      throw new FencedError(errorName(answer.errorCode as ErrorCode))
    }
    this.#setProducer(answer)
  }

  /**
   * Runs a transaction, and returns whether it was committed. The transaction is committed if `write` returns true, and
   * aborted if `write` returns false or throws AbortableError. Throws FencedError if the producer is fenced.
   */
  async transact(
    transaction: ClientTransaction,
    write: (transaction: ClientTransaction) => Promise<boolean>,
  ): Promise<boolean> {
    this.#startMs = this.#options.nowMs()
    let isCommit = false
    try {
      isCommit = await write(transaction)
    } catch (error) {
      if (!(error instanceof AbortableError)) throw error
    }
    await this.#end(transaction, isCommit)
    return isCommit
  }

  /** Writes records to several partitions as part of the current transaction. @throws AbortableError */
  async write(writes: readonly PartitionWrite[]): Promise<void> {
    if (!this.#bumpsEpoch) await this.#addPartitions(writes)
    const code = await this.#batches.send(this.#producer, writes)
    this.#process.note(`writes ${writes.map(({ values }) => values[0])}: ${errorName(code)}`)
    if (code === ErrorCode.NONE) return
    this.#needsNewEpoch = true
    if (code === ErrorCode.REQUEST_TIMED_OUT) throw new AbortableError('batches were not acknowledged')
    this.#fail('Produce', code)
  }

  /** Commits the group's offset for a partition as part of the transaction. @throws AbortableError */
  async commitOffset(groupId: string, { topic, partition, position, epoch }: Consumer): Promise<void> {
    const { client } = this.#process
    const producer = this.#producer
    if (!this.#bumpsEpoch) {
      const { errorCode } = await this.#ask((address) =>
        client.request(address, API_KEY.ADD_OFFSETS_TO_TXN, { ...producer, groupId }),
      )
      if (errorCode !== ErrorCode.NONE) this.#fail('AddOffsetsToTxn', errorCode)
    }
    const committed = { committedOffset: position, committedLeaderEpoch: epoch, committedMetadata: null }
    const partitions = [{ partitionIndex: partition, ...committed }]
    const body = { ...producer, groupId, topics: [{ name: topic, partitions }] }
    const version = this.#options.versions.txnOffsetCommit
    const { errorCode } = await this.#process.askCoordinator('group', groupId, async (address) => {
      const { topics } = await client.request(address, API_KEY.TXN_OFFSET_COMMIT, body, { version })
      return topics[0]!.partitions[0]!
    })
    if (errorCode !== ErrorCode.NONE) this.#fail('TxnOffsetCommit', errorCode)
  }

  async #end(transaction: ClientTransaction, isCommit: boolean): Promise<void> {
    const version = this.#options.versions.endTxn
    const body = { ...this.#producer, committed: isCommit }
    let tries = 0
    const answer = await this.#ask((address) => {
      tries++
      if (isCommit) transaction.requestCommit()
      return this.#process.client.request(address, API_KEY.END_TXN, body, { version })
    })
    const how = isCommit ? 'commits' : 'aborts'
    this.#process.note(`${how} ${transaction.name}: ${errorName(answer.errorCode as ErrorCode)}`)
    if (answer.errorCode !== ErrorCode.NONE) {
      this.#check(this.#mayBeFenced() && FENCED.has(answer.errorCode), 'EndTxn', answer.errorCode)
      // EndTxn failed because the producer is fenced. If that was the only attempt, the transaction is aborted.
      // Otherwise the outcome is unknown, since an earlier attempt may have committed the transaction.
      if (tries === 1) transaction.end('aborted')
      throw new FencedError(errorName(answer.errorCode as ErrorCode))
    }
    transaction.end(isCommit ? 'committed' : 'aborted')
    if (this.#bumpsEpoch) this.#setProducer(answer)
    else if (this.#needsNewEpoch) await this.init()
  }

  get #bumpsEpoch(): boolean {
    return this.#options.versions.endTxn >= EPOCH_BUMP_SINCE
  }

  #setProducer({ producerId, producerEpoch }: Pick<ProducerIdentity, 'producerId' | 'producerEpoch'>): void {
    this.#producer = { ...this.#producer, producerId, producerEpoch }
    this.#process.note(`has producer id ${producerId} and epoch ${producerEpoch}`)
    this.#batches.reset()
    this.#needsNewEpoch = false
  }

  async #addPartitions(writes: readonly PartitionWrite[]): Promise<void> {
    const { transactionalId, producerId, producerEpoch } = this.#producer
    const body = {
      v3AndBelowTransactionalId: transactionalId,
      v3AndBelowProducerId: producerId,
      v3AndBelowProducerEpoch: producerEpoch,
      v3AndBelowTopics: groupByTopic(writes).map(({ topic: name, items }) => ({
        name,
        partitions: items.map(({ partition }) => partition),
      })),
    }
    const { errorCode } = await this.#ask(async (address) => {
      const options = { version: ADD_PARTITIONS_VERSION }
      const answer = await this.#process.client.request(address, API_KEY.ADD_PARTITIONS_TO_TXN, body, options)
      const codes = answer.resultsByTopicV3AndBelow.flatMap(({ resultsByPartition }) =>
        resultsByPartition.map(({ partitionErrorCode }) => partitionErrorCode),
      )
      // Return the error of a partition that caused the request to fail. OPERATION_NOT_ATTEMPTED only means that
      // another partition had an error.
      return { errorCode: codes.find((code) => !NOT_A_CAUSE.has(code)) ?? ErrorCode.NONE }
    })
    if (errorCode !== ErrorCode.NONE) this.#fail('AddPartitionsToTxn', errorCode)
  }

  #ask<Answer extends { readonly errorCode: number }>(
    request: (address: HostPort) => Promise<Answer>,
  ): Promise<Answer> {
    return this.#process.askCoordinator('transaction', this.#options.transactionalId, request)
  }

  /**
   * Turns an error code from the broker into an exception. A fencing error is expected if the producer may have been
   * replaced or its transaction may have timed out, and is then thrown as an AbortableError. Any other error fails the
   * simulation.
   */
  #fail(what: string, code: number): never {
    this.#check(this.#mayBeFenced() && FENCED.has(code), what, code)
    throw new AbortableError(errorName(code as ErrorCode))
  }

  #mayBeFenced(): boolean {
    const { nowMs, timeoutMs, mayBeFenced } = this.#options
    return mayBeFenced() || nowMs() - this.#startMs > timeoutMs - TIMEOUT_TOLERANCE_MS
  }

  #check(isExpected: boolean, what: string, code: number): void {
    must(
      isExpected,
      'unexpected error for a transactional client',
      () => `${this.#process.client.name}: ${what} returns ${errorName(code as ErrorCode)}`,
    )
  }
}
