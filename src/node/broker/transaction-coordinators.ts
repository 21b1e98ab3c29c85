import type { AddPartitionsToTxnResponse } from '../../../protocol/api/24-add-partitions-to-txn.ts'
import { API_KEY } from '../../../protocol/api/index.ts'
import { ErrorCode, ProtocolError } from '../../../protocol/errors.ts'
import { toBigInt64 } from '../../../protocol/records/integers.ts'
import { TRANSACTION_STATE_TOPIC } from '../../api/internal-topics.ts'
import { groupByTopic } from '../../api/topics.ts'
import type { TransactionRequests } from '../../coordinator/transaction/ports.ts'
import { type MetadataImage, NO_LEADER } from '../../metadata/image.ts'
import type { TransactionPartitions, TransactionPartitionsRequest } from '../../replica/ports.ts'
import type { BrokerClient } from './broker-client.ts'

/** The timeout for requests to a transaction coordinator. It matches Apache Kafka's default request.timeout.ms. */
const TIMEOUT_MS = 30_000
/**
 * The maximum number of requests in flight to one broker. Several are allowed because each request is slow: it waits
 * until the coordinator's write is replicated.
 */
const MAX_IN_FLIGHT = 4

type Codes = readonly ErrorCode[]

interface Waiting {
  readonly request: TransactionPartitionsRequest
  readonly verifyOnly: boolean
  readonly resolve: (codes: Codes) => void
  readonly reject: (error: unknown) => void
}

interface Queue {
  /** The transactions that are queued for the next AddPartitionsToTxn request. */
  readonly waiting: Waiting[]
  inFlight: number
}

export interface TransactionCoordinatorsOptions {
  readonly nodeId: number
  readonly client: BrokerClient
  /** The coordinator on this broker. */
  readonly local: TransactionRequests
  image(): MetadataImage
}

/**
 * Sends AddPartitionsToTxn to transaction coordinators, on behalf of the partition leaders on this broker. Each
 * coordinator has a limit on requests in flight. Transactions that queue up behind that limit are batched into one
 * request.
 */
export class TransactionCoordinators implements TransactionPartitions {
  readonly #options: TransactionCoordinatorsOptions
  /** The queue of requests for each coordinator, by broker id. */
  readonly #queues = new Map<number, Queue>()

  constructor(options: TransactionCoordinatorsOptions) {
    this.#options = options
  }

  add(request: TransactionPartitionsRequest): Promise<Codes> {
    return this.#ask(request, false)
  }

  verify(request: TransactionPartitionsRequest): Promise<Codes> {
    return this.#ask(request, true)
  }

  async #ask(request: TransactionPartitionsRequest, verifyOnly: boolean): Promise<Codes> {
    const { nodeId, local, image } = this.#options
    const partition = local.partitionFor(request.transactionalId)
    const leader = image().topics.byName.get(TRANSACTION_STATE_TOPIC)?.partitions.get(partition)?.leader ?? NO_LEADER
    if (leader === NO_LEADER) return sameFor(request, ErrorCode.COORDINATOR_NOT_AVAILABLE)
    if (leader !== nodeId) return this.#askOther(leader, request, verifyOnly)
    const own = { ...request, clientVersion: 2 } as const
    return verifyOnly ? local.verifyPartitions(own) : sameFor(request, await local.addPartitions(own))
  }

  #askOther(brokerId: number, request: TransactionPartitionsRequest, verifyOnly: boolean): Promise<Codes> {
    const queue = this.#queues.getOrInsertComputed(brokerId, () => ({ waiting: [], inFlight: 0 }))
    return new Promise((resolve, reject) => {
      queue.waiting.push({ request, verifyOnly, resolve, reject })
      if (queue.inFlight < MAX_IN_FLIGHT) void this.#sendAll(brokerId, queue)
    })
  }

  async #sendAll(brokerId: number, queue: Queue): Promise<void> {
    queue.inFlight++
    while (queue.waiting.length > 0) await this.#send(brokerId, takeBatch(queue.waiting))
    queue.inFlight--
  }

  async #send(brokerId: number, batch: readonly Waiting[]): Promise<void> {
    try {
      const body = { transactions: batch.map(encoded) }
      const response = await this.#options.client.sendAlone(brokerId, API_KEY.ADD_PARTITIONS_TO_TXN, body, TIMEOUT_MS)
      for (const { request, resolve } of batch) resolve(codesFor(request, response))
    } catch (error) {
      // A coordinator running Apache Kafka older than 3.5 does not accept AddPartitionsToTxn from brokers. Such a
      // coordinator cannot verify the transaction, so let the write through unverified. That is safe only if the
      // client has added the partition itself: otherwise no marker would end the transaction there.
      const isOld = error instanceof ProtocolError && error.code === ErrorCode.UNSUPPORTED_VERSION
      for (const { request, verifyOnly, resolve, reject } of batch) {
        if (isOld && verifyOnly) resolve(sameFor(request, ErrorCode.NONE))
        else reject(error)
      }
    }
  }
}

/**
 * Takes entries off the queue to send them to the coordinator in one request. The response identifies each result only
 * by its transactional id, so a second entry with the same id has to wait for a later request.
 */
function takeBatch(waiting: Waiting[]): Waiting[] {
  const ids = new Set<string>()
  const batch: Waiting[] = []
  const rest: Waiting[] = []
  for (const one of waiting.splice(0)) {
    const { transactionalId } = one.request
    if (ids.has(transactionalId)) rest.push(one)
    else batch.push(one)
    ids.add(transactionalId)
  }
  waiting.push(...rest)
  return batch
}

const encoded = ({ request, verifyOnly }: Waiting) => ({
  transactionalId: request.transactionalId,
  producerId: toBigInt64(request.producerId),
  producerEpoch: request.producerEpoch,
  verifyOnly,
  topics: groupByTopic(request.partitions).map(({ topic: name, items }) => ({
    name,
    partitions: items.map(({ partition }) => partition),
  })),
})

const sameFor = ({ partitions }: TransactionPartitionsRequest, code: ErrorCode): Codes => partitions.map(() => code)

function codesFor(request: TransactionPartitionsRequest, response: AddPartitionsToTxnResponse): Codes {
  if (response.errorCode !== ErrorCode.NONE) return sameFor(request, response.errorCode as ErrorCode)
  const result = response.resultsByTransaction.find(
    ({ transactionalId }) => transactionalId === request.transactionalId,
  )
  return request.partitions.map(({ topic, partition }) => {
    const found = result?.topicResults
      .find(({ name }) => name === topic)
      ?.resultsByPartition.find(({ partitionIndex }) => partitionIndex === partition)
    if (found === undefined) throw new Error(`the transaction coordinator did not answer for ${topic}-${partition}`)
    return found.partitionErrorCode as ErrorCode
  })
}
