import { setTimeout as sleep } from 'node:timers/promises'
import { API_KEY } from '../../../protocol/api/index.ts'
import { ErrorCode } from '../../../protocol/errors.ts'
import { createSystem } from '../../../src/base/system/create-system.ts'
import type {
  AddPartitionsRequest,
  EndTransactionRequest,
  InitProducerIdRequest,
  ProducerIdResult,
  TopicPartition,
  TransactionDescription,
} from '../../../src/coordinator/transaction/ports.ts'
import { Peer } from '../../../src/net/peer.ts'
import { type Producer, partitionsOf } from './harness.ts'
import type { TranscriptTarget } from './transcript-player.ts'

/** The number of partitions of the topic that the test scripts (transcripts) use. */
const PARTITIONS = 3
const TRANSACTION_COORDINATOR = 1

/**
 * A client for the transaction coordinator of a running single-broker Apache Kafka cluster. This client is used to
 * record Apache Kafka's responses, which the tests then expect from Odradek's coordinator.
 */
export class ApacheKafka implements TranscriptTarget {
  readonly requests: TranscriptTarget['requests'] = {
    initProducerId: (request) => this.#initProducerId(request),
    addPartitions: async (request) => (await this.#addPartitions(request, false))[0]!,
    verifyPartitions: (request) => this.#addPartitions(request, true),
    endTransaction: (request) => this.#endTransaction(request),
    describe: (transactionalId) => this.#describe(transactionalId),
  }
  readonly #peer: Peer

  private constructor(peer: Peer) {
    this.#peer = peer
  }

  /** Connects to Apache Kafka, and waits until its transaction coordinator is ready to answer requests. */
  static async connect(port: number): Promise<ApacheKafka> {
    const peer = await Peer.connect({ system: createSystem(), address: { host: '127.0.0.1', port }, clientId: 'test' })
    const topic = { name: 'orders', numPartitions: PARTITIONS, replicationFactor: 1, assignments: [], configs: [] }
    await peer.send(API_KEY.CREATE_TOPICS, { topics: [topic], timeoutMs: 10_000 })
    const kafka = new ApacheKafka(peer)
    const producer = { transactionalId: 't', timeoutMs: 60_000, producerId: -1, producerEpoch: -1 }
    for (;;) {
      // This request makes the broker create `__transaction_state`.
      await peer.send(API_KEY.FIND_COORDINATOR, { keyType: TRANSACTION_COORDINATOR, coordinatorKeys: ['t'] })
      const { errorCode } = await kafka.#initProducerId(producer)
      if (errorCode === ErrorCode.NONE) return kafka
      await kafka.wait(100)
    }
  }

  async exhaust(transactionalId: string, { producerEpoch }: Producer): Promise<void> {
    const request = { transactionalId, timeoutMs: 60_000, producerId: -1, producerEpoch: -1 }
    let last = producerEpoch
    while (last < 32766) {
      // Each InitProducerId bumps the producer epoch by one. The broker handles the requests of a connection in order,
      // so many requests can be sent at once, and the last response has the highest epoch.
      const responses = Array.from({ length: Math.min(1000, 32766 - last) }, () => this.#initProducerId(request))
      last = (await Promise.all(responses)).at(-1)!.producerEpoch
    }
  }

  wait(ms: number): Promise<void> {
    return sleep(ms)
  }

  close(): void {
    this.#peer.close()
  }

  async #initProducerId(request: InitProducerIdRequest): Promise<ProducerIdResult> {
    const body = { ...request, producerId: BigInt(request.producerId), transactionTimeoutMs: request.timeoutMs }
    const { errorCode, producerId, producerEpoch } = await this.#peer.send(API_KEY.INIT_PRODUCER_ID, body)
    return { errorCode: errorCode as ErrorCode, producerId: Number(producerId), producerEpoch }
  }

  async #addPartitions(request: AddPartitionsRequest, verifyOnly: boolean): Promise<ErrorCode[]> {
    const { transactionalId, producerEpoch, clientVersion, partitions } = request
    const producerId = BigInt(request.producerId)
    const topics = [{ name: 'orders', partitions: partitions.map(({ partition }) => partition) }]
    if (clientVersion === 0 && !verifyOnly) {
      const body = {
        v3AndBelowTransactionalId: transactionalId,
        v3AndBelowProducerId: producerId,
        v3AndBelowProducerEpoch: producerEpoch,
        v3AndBelowTopics: topics,
      }
      const response = await this.#peer.send(API_KEY.ADD_PARTITIONS_TO_TXN, body, { version: 3 })
      return codesOf(response.resultsByTopicV3AndBelow, partitions)
    }
    const transactions = [{ transactionalId, producerId, producerEpoch, verifyOnly, topics }]
    const response = await this.#peer.send(API_KEY.ADD_PARTITIONS_TO_TXN, { transactions }, { version: 5 })
    return codesOf(response.resultsByTransaction[0]!.topicResults, partitions)
  }

  async #endTransaction(request: EndTransactionRequest): Promise<ProducerIdResult> {
    const { transactionalId, producerEpoch, isCommit: committed, clientVersion } = request
    const body = { transactionalId, producerId: BigInt(request.producerId), producerEpoch, committed }
    const response = await this.#peer.send(API_KEY.END_TXN, body, { version: clientVersion === 2 ? 5 : 4 })
    return {
      errorCode: response.errorCode as ErrorCode,
      producerId: Number(response.producerId),
      producerEpoch: response.producerEpoch,
    }
  }

  async #describe(transactionalId: string): Promise<TransactionDescription | ErrorCode> {
    const body = { transactionalIds: [transactionalId] }
    const { transactionStates } = await this.#peer.send(API_KEY.DESCRIBE_TRANSACTIONS, body)
    const [state] = transactionStates
    if (state!.errorCode !== ErrorCode.NONE) return state!.errorCode as ErrorCode
    return {
      transactionalId,
      state: state!.transactionState as TransactionDescription['state'],
      producerId: Number(state!.producerId),
      producerEpoch: state!.producerEpoch,
      timeoutMs: state!.transactionTimeoutMs,
      startMs: state!.transactionStartTimeMs,
      partitions: state!.topics.flatMap(({ topic, partitions }) =>
        partitionsOf(...partitions.map((partition) => `${topic}-${partition}`)),
      ),
    }
  }
}

interface TopicResult {
  readonly resultsByPartition: readonly { partitionIndex: number; partitionErrorCode: number }[]
}

function codesOf([topic]: readonly TopicResult[], partitions: readonly TopicPartition[]): ErrorCode[] {
  const codes = new Map(topic!.resultsByPartition.map((each) => [each.partitionIndex, each.partitionErrorCode]))
  return partitions.map(({ partition }) => codes.get(partition) as ErrorCode)
}
