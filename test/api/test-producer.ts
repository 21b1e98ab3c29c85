import { API_KEY } from '../../protocol/api/index.ts'
import { ErrorCode, errorName } from '../../protocol/errors.ts'
import type { TestBroker } from './harness.ts'

const TRANSACTION = 1

type Sender = Pick<TestBroker, 'send'>

/** A transactional producer that sends one request at a time. The test chooses the API versions. */
export class TestProducer {
  readonly transactionalId: string
  producerId = -1n
  producerEpoch = -1
  readonly #broker: Sender

  private constructor(broker: Sender, transactionalId: string) {
    this.#broker = broker
    this.transactionalId = transactionalId
  }

  static async start(broker: Sender, transactionalId: string): Promise<TestProducer> {
    const producer = new TestProducer(broker, transactionalId)
    const body = { keyType: TRANSACTION, coordinatorKeys: [transactionalId] }
    const { coordinators } = await broker.send(API_KEY.FIND_COORDINATOR, 4, body)
    check(coordinators[0]!.errorCode, 'FindCoordinator')
    await producer.init()
    return producer
  }

  /** Gets a new producer epoch. If a transaction is open, waits until the coordinator has aborted it. */
  async init(): Promise<void> {
    const body = { transactionalId: this.transactionalId, transactionTimeoutMs: 60_000 }
    const { producerId, producerEpoch } = await this.#unlessEnding(() =>
      this.#broker.send(API_KEY.INIT_PRODUCER_ID, 4, body),
    )
    this.producerId = producerId
    this.producerEpoch = producerEpoch
  }

  /**
   * Adds partition 0 of a topic to the transaction. Waits for the previous transaction to finish first, if necessary.
   */
  async add(topic: string): Promise<void> {
    await this.#unlessEnding(async () => {
      const { resultsByTopicV3AndBelow } = await this.#broker.send(API_KEY.ADD_PARTITIONS_TO_TXN, 3, {
        v3AndBelowTransactionalId: this.transactionalId,
        v3AndBelowProducerId: this.producerId,
        v3AndBelowProducerEpoch: this.producerEpoch,
        v3AndBelowTopics: [{ name: topic, partitions: [0] }],
      })
      return { errorCode: resultsByTopicV3AndBelow[0]!.resultsByPartition[0]!.partitionErrorCode }
    })
  }

  /** Commits or aborts the transaction with EndTxn. From v5 on, the producer adopts the new epoch in the response. */
  async end(committed: boolean, version = 4): Promise<ErrorCode> {
    const { transactionalId, producerId, producerEpoch } = this
    const body = { transactionalId, producerId, producerEpoch, committed }
    const response = await this.#broker.send(API_KEY.END_TXN, version, body)
    if (version >= 5 && response.errorCode === ErrorCode.NONE) {
      this.producerId = response.producerId
      this.producerEpoch = response.producerEpoch
    }
    return response.errorCode as ErrorCode
  }

  async #unlessEnding<Response extends { errorCode: number }>(ask: () => Promise<Response>): Promise<Response> {
    for (;;) {
      const response = await ask()
      if (response.errorCode === ErrorCode.CONCURRENT_TRANSACTIONS) continue
      check(response.errorCode, this.transactionalId)
      return response
    }
  }
}

function check(errorCode: number, what: string): void {
  if (errorCode !== ErrorCode.NONE) throw new Error(`${what}: ${errorName(errorCode)}`)
}
