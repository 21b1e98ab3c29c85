import { ErrorCode } from '../../../protocol/errors.ts'
import type { ClientTransactionVersion } from '../../../src/coordinator/transaction/ports.ts'
import type { Producer } from './harness.ts'
import type { ClientTransaction, World } from './world.ts'

const TIMEOUT_MS = 15_000

/** Errors after which a producer sends the same request again. */
const RETRIABLE: ReadonlySet<ErrorCode> = new Set<ErrorCode>([
  ErrorCode.CONCURRENT_TRANSACTIONS,
  ErrorCode.COORDINATOR_LOAD_IN_PROGRESS,
  ErrorCode.COORDINATOR_NOT_AVAILABLE,
  ErrorCode.NOT_COORDINATOR,
])

/**
 * A producer that follows the protocol: it sends one request at a time, and resends the request after a retriable
 * error.
 */
export class Client {
  readonly transactions: ClientTransaction[] = []
  readonly #world: World
  readonly #transactionalId: string
  readonly #version: ClientTransactionVersion
  #producer: Producer | undefined
  /** The transaction that is open or ending. */
  #current: ClientTransaction | undefined
  /** The EndTxn that was sent and has not been answered yet. */
  #ending: 'commit' | 'abort' | undefined
  /** Whether a write has failed, so that the transaction can only be aborted. */
  #hasFailed = false
  #isBusy = false

  constructor(world: World, transactionalId: string, version: ClientTransactionVersion) {
    this.#world = world
    this.#transactionalId = transactionalId
    this.#version = version
  }

  /**
   * Makes the client write, commit or abort. If the client must first obtain a producer id or retry an EndTxn, the
   * client takes that step instead. Does nothing while a request is in flight.
   */
  async act(what: 'write' | 'commit' | 'abort', partition: number): Promise<void> {
    if (this.#isBusy) return
    this.#isBusy = true
    if (!this.#producer) await this.#init()
    else if (this.#ending) await this.#end(this.#ending)
    else if (what === 'write') await this.#write(this.#producer, partition)
    else if (this.#current) await this.#end(this.#hasFailed ? 'abort' : what)
    this.#isBusy = false
  }

  /** Simulates a crash and restart of the producer. */
  restart(): void {
    if (!this.#isBusy) this.#forget()
  }

  async #init(): Promise<void> {
    const { errorCode, ...producer } = await this.#world.coordinator.initProducerId({
      transactionalId: this.#transactionalId,
      timeoutMs: TIMEOUT_MS,
      producerId: -1,
      producerEpoch: -1,
    })
    if (errorCode === ErrorCode.NONE) this.#producer = producer
    else this.#expectRetriable(errorCode)
  }

  async #write(producer: Producer, partition: number): Promise<void> {
    if (!this.#current) {
      this.#current = { told: undefined, outcomes: [] }
      this.transactions.push(this.#current)
      this.#hasFailed = false
    }
    const partitions = [{ topic: 'orders', partition }]
    const request = { ...this.#identity(producer), partitions, clientVersion: this.#version }
    const { coordinator } = this.#world
    let code = await coordinator.addPartitions(request)
    if (code === ErrorCode.NONE)
      code = this.#append(producer, partition, () => coordinator.verifyPartitions(request)[0]!)
    if (code === ErrorCode.NONE) return
    this.#hasFailed = true
    if (!RETRIABLE.has(code)) this.#forget()
  }

  /**
   * Appends a record as the partition's leader would. If the producer uses the transaction protocol from before
   * KIP-890, the coordinator is first asked to verify that the partition is in the transaction.
   */
  #append(producer: Producer, index: number, verify: () => ErrorCode): ErrorCode {
    const partition = this.#world.partitions[index]!
    if (!partition.isReachable) return ErrorCode.NOT_COORDINATOR
    const code = this.#version === 2 || partition.hasOpen(producer) ? ErrorCode.NONE : verify()
    return code === ErrorCode.NONE ? partition.append(producer, this.#current!) : code
  }

  async #end(outcome: 'commit' | 'abort'): Promise<void> {
    this.#ending = outcome
    const producer = this.#producer!
    const request = { ...this.#identity(producer), isCommit: outcome === 'commit', clientVersion: this.#version }
    const { errorCode, ...next } = await this.#world.coordinator.endTransaction(request)
    if (errorCode !== ErrorCode.NONE) {
      if (!RETRIABLE.has(errorCode)) this.#forget()
      return
    }
    this.#current!.told = outcome
    this.#forget()
    this.#producer = this.#version === 2 ? next : producer
  }

  #identity({ producerId, producerEpoch }: Producer) {
    return { transactionalId: this.#transactionalId, producerId, producerEpoch }
  }

  #expectRetriable(code: ErrorCode): void {
    if (!RETRIABLE.has(code)) throw new Error(`a new producer gets error ${code}`)
  }

  #forget(): void {
    this.#producer = undefined
    this.#current = undefined
    this.#ending = undefined
  }
}
