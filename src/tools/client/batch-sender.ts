import { API_KEY } from '../../../protocol/api/index.ts'
import type { Codec } from '../../../protocol/compression/index.ts'
import { ErrorCode } from '../../../protocol/errors.ts'
import { ExpectedError } from '../../../protocol/expected-error.ts'
import { PeerError } from '../../net/peer.ts'
import { type Client, type Connection, check, errorText, type TopicMetadata } from './client.ts'
import { ClientError } from './client-error.ts'
import { hasSucceeded } from './outcomes.ts'
import type { OutgoingBatch } from './outgoing-batch.ts'
import { MAX_IN_FLIGHT, PartitionQueue, type ProducerIdentity, type QueuedBatch } from './partition-queue.ts'
import { ACKS, type ProduceOptions, produceBatches } from './produce.ts'
import { errorCodeOf, isCoordinatorPending, isPassingForTopic, Retries, retrying } from './retry.ts'
import { leaderOf, NO_LEADER, partitionKey, partitionText, type TopicPartition } from './topic-partitions.ts'

/** The size of a batch before compression, unless its topic allows less. A larger record has a batch of its own. */
export const BATCH_BYTES: number = 512 * 1024
/** A request takes no further batch beyond this size, which is the default of the Java client. */
const REQUEST_BYTES = 1024 * 1024
/** The size of requests until one is answered soon, since each must cross a slow link within the time limit. */
const SLOW_REQUEST_BYTES = 256 * 1024
/** A broker gets producer ids from the controller. This is time enough for the election of a new one. */
const PRODUCER_ID_WAIT_MS = 10_000

/** The errors with which a leader may answer after it has appended the batch. */
const AFTER_APPEND: ReadonlySet<number> = new Set([
  ErrorCode.KAFKA_STORAGE_ERROR,
  ErrorCode.NOT_ENOUGH_REPLICAS_AFTER_APPEND,
  ErrorCode.REQUEST_TIMED_OUT,
  ErrorCode.UNKNOWN_SERVER_ERROR,
])
/** With acks=all, these errors also end the wait for the followers. */
const LEADERSHIP_LOST: ReadonlySet<number> = new Set([
  ErrorCode.NOT_LEADER_OR_FOLLOWER,
  ErrorCode.UNKNOWN_TOPIC_OR_PARTITION,
])
/** The errors of a leader that has forgotten this producer's id, or has no room for it. */
const ID_REFUSED: ReadonlySet<number | undefined> = new Set([
  ErrorCode.UNKNOWN_PRODUCER_ID,
  ErrorCode.THROTTLING_QUOTA_EXCEEDED,
])

const TOO_LARGE: ReadonlySet<number | undefined> = new Set([
  ErrorCode.MESSAGE_TOO_LARGE,
  ErrorCode.RECORD_LIST_TOO_LARGE,
])

/** In a response to Produce, CORRUPT_MESSAGE is about the batch itself. */
const passes = (error: Error): boolean => isPassingForTopic(error) && errorCodeOf(error) !== ErrorCode.CORRUPT_MESSAGE

export interface SenderOptions extends ProduceOptions {
  readonly codec: Codec
  /** If false, batches have no producer id. By default they have one with acks=all, if the cluster grants it. */
  readonly isIdempotent?: boolean
  /** Called after each confirmation, with the number of records that are confirmed so far. */
  onSent?(sent: number): void
  /** With acks=0, the producer goes on after a batch that may be lost, and calls this with a message for the user. */
  onUnconfirmed(message: string): void
}

interface Sending {
  readonly queue: PartitionQueue
  readonly item: QueuedBatch
}

function unknownOutcome(unknown: readonly Sending[], cause: Error): string {
  const count = unknown.reduce((sum, { item }) => sum + item.batch.recordCount, 0)
  const others = new Set(unknown.map(({ queue }) => queue)).size - 1
  const where = `${partitionText(unknown[0]!.queue)}${others > 0 ? `, and ${others} more` : ''}`
  return `${where}: ${count} ${count === 1 ? 'record' : 'records'} may or may not be stored. ${cause.message}`
}

/**
 * Sends batches to the leaders of their partitions, and follows leader changes. A request has a batch for each partition
 * of its broker, and several are in flight. A batch that may have been stored is sent again only if it has a producer
 * id and a sequence number, by which the leader knows a duplicate (KIP-98).
 */
export class BatchSender {
  /** The newest metadata of the topics that are written to. */
  readonly topics = new Map<string, TopicMetadata>()
  /** The batch size of each topic that takes less than BATCH_BYTES. */
  readonly limits = new Map<string, number>()
  /** The number of records that the leaders have confirmed. */
  sent = 0
  /** The number of records that may have been lost with acks=0. */
  unconfirmed = 0
  readonly #client: Client
  readonly #options: SenderOptions
  readonly #retries: Retries
  readonly #queues = new Map<string, PartitionQueue>()
  /** The queues that have batches. One that has just sent comes last, so that each gets its turn. */
  readonly #busy = new Set<PartitionQueue>()
  readonly #leaders = new Map<string, Map<number, number>>()
  /** The number of requests in flight, by broker. */
  readonly #requests = new Map<number, number>()
  /** Undefined before the first batch, and null if batches have no producer id. */
  #identity: ProducerIdentity | null | undefined
  #queuedBytes = 0
  #requestBytes = SLOW_REQUEST_BYTES
  #isRecovering = false
  /** The time limit of the retries runs until this partition has confirmed a batch. */
  #failingSince: PartitionQueue | undefined
  #failure: Error | undefined
  #onChange: (() => void) | undefined

  constructor(client: Client, options: SenderOptions) {
    this.#client = client
    this.#options = options
    this.#retries = new Retries(client, { passes })
    if (options.acks !== ACKS.ALL || options.isIdempotent === false) this.#identity = null
  }

  /** Updates `topics`. Throws ClientError if a topic does not exist. */
  async lookUp(names: readonly string[], { create = false } = {}): Promise<void> {
    for (const topic of await retrying(this.#client, () => this.#client.topics(names, { create }))) {
      this.topics.set(topic.name, topic)
      this.#leaders.set(topic.name, new Map(topic.partitions.map((one) => [one.partitionIndex, one.leaderId])))
    }
  }

  /** Queues a batch for a topic that has been looked up. `send` begins to send it. */
  add({ topic, partition }: TopicPartition, batch: OutgoingBatch): void {
    const key = partitionKey({ topic, partition })
    const queue = this.#queues.get(key) ?? new PartitionQueue(topic, partition)
    this.#queues.set(key, queue)
    this.#busy.add(queue)
    queue.add(batch)
    this.#queuedBytes += batch.sizeBytes
  }

  /**
   * Resolves when at most `leftBytes` wait for their confirmation; those are sent meanwhile. After an error no request
   * is in flight, and the error names the records that may be stored without being counted in `sent`.
   */
  async send(leftBytes: number): Promise<void> {
    if (this.#identity === undefined && this.#busy.size > 0)
      this.#identity = await retrying(this.#client, () => this.#askForIdentity())
    this.#sendWhatIsReady()
    this.#maybeRecover()
    const isOver = () =>
      this.#failure
        ? this.#requests.size === 0 && !this.#isRecovering
        : this.#busy.size === 0 || (leftBytes > 0 && this.#queuedBytes <= leftBytes)
    while (!isOver())
      await new Promise<void>((resolve) => {
        this.#onChange = resolve
      })
    if (this.#failure !== undefined) throw this.#explained(this.#failure)
  }

  #explained(error: Error): Error {
    const unknown = [...this.#busy].flatMap((queue) =>
      queue.items.flatMap((item) => (item.mayBeStored ? { queue, item } : [])),
    )
    if (!(error instanceof ExpectedError)) return error
    if (unknown.length > 0) return new ClientError(unknownOutcome(unknown, error))
    if (errorCodeOf(error) !== ErrorCode.OUT_OF_ORDER_SEQUENCE_NUMBER) return error
    return new ClientError(`${error.message}\nThe partition has lost records that it had confirmed.`)
  }

  #sendWhatIsReady(): void {
    if (this.#failure !== undefined) return
    const byLeader = Map.groupBy(
      [...this.#busy],
      ({ topic, partition }) => this.#leaders.get(topic)!.get(partition) ?? NO_LEADER,
    )
    // With acks=0 a refusal closes the connection, and all requests behind it would be lost.
    const maxRequests = this.#options.acks === ACKS.NONE ? 1 : MAX_IN_FLIGHT
    for (const [leaderId, queues] of byLeader) {
      while ((this.#requests.get(leaderId) ?? 0) < maxRequests) {
        const request = this.#nextRequest(leaderId, queues)
        if (request.length === 0) break
        this.#countRequest(leaderId, 1)
        this.#inBackground(this.#produce(leaderId, request), () => this.#countRequest(leaderId, -1))
      }
    }
  }

  #countRequest(leaderId: number, change: number): void {
    const count = (this.#requests.get(leaderId) ?? 0) + change
    if (count > 0) this.#requests.set(leaderId, count)
    else this.#requests.delete(leaderId)
  }

  #inBackground(work: Promise<void>, ended: () => void): void {
    void work
      .catch((error: Error) => {
        this.#failure ??= error
      })
      .then(() => {
        ended()
        this.#sendWhatIsReady()
        this.#maybeRecover()
        this.#onChange?.()
      })
  }

  #nextRequest(leaderId: number, queues: readonly PartitionQueue[]): Sending[] {
    const request: Sending[] = []
    let bytes = 0
    for (const queue of queues) {
      const limit = this.limits.get(queue.topic) ?? BATCH_BYTES
      const item = queue.next(leaderId, this.#identity!, limit)
      if (item === undefined) continue
      // A record that may be too large goes alone, since a closed connection does not say which batch was refused.
      const goesAlone = this.#options.acks === ACKS.NONE && item.batch.sizeBytes > limit
      bytes += goesAlone ? Number.POSITIVE_INFINITY : item.batch.sizeBytes
      if (bytes > this.#requestBytes && request.length > 0) break
      queue.begin(item, this.topics.get(queue.topic)!.topicId, leaderId, this.#identity!)
      request.push({ queue, item })
      this.#busy.delete(queue)
      this.#busy.add(queue)
    }
    return request
  }

  async #produce(leaderId: number, request: readonly Sending[]): Promise<void> {
    const { topic, partition } = request[0]!.queue
    let leader: Connection | undefined
    let errors: (Error | undefined)[]
    const { clock } = this.#client.system
    const startMs = clock.monotonicMs()
    try {
      leader = await leaderOf(this.#client, { topic, partition, leaderId })
      const batches = request.map(({ queue: { topic, partition }, item: { batch, stamp } }) => {
        return { topic, partition, records: batch.encode(this.#options.codec, stamp) }
      })
      errors = (await produceBatches(leader, batches, this.#options)).map((one) =>
        hasSucceeded(one)
          ? undefined
          : new ClientError(errorText(one.about, one.errorCode, one.errorMessage), one.errorCode),
      )
    } catch (error) {
      errors = request.map(() => error as Error)
    }
    const isSoon = clock.monotonicMs() - startMs < this.#client.timeoutMs / 8
    this.#requestBytes = isSoon ? REQUEST_BYTES : SLOW_REQUEST_BYTES
    for (const [at, { queue, item }] of request.entries()) {
      const error = errors[at]
      queue.end(item, error === undefined)
      item.mayBeStored ||= leader !== undefined && error !== undefined && this.#mayFollowAppend(error)
      if (error === undefined) this.#confirmed({ queue, item })
      else this.#failed({ queue, item }, error)
    }
    if (this.#options.acks === ACKS.NONE) this.#giveUpUnknown(request, errors[0])
    this.#options.onSent?.(this.sent)
  }

  #confirmed({ queue, item }: Sending): void {
    this.sent += item.batch.recordCount
    this.#remove({ queue, item })
    // The socket of an attempt that has timed out may still hold the bytes.
    if (item.attempts === 1) item.batch.release()
  }

  #remove({ queue, item }: Sending): void {
    queue.remove(item)
    // The parts of a batch have more headers than it had.
    this.#queuedBytes = Math.max(0, this.#queuedBytes - item.batch.sizeBytes)
    if (queue.items.length === 0) this.#busy.delete(queue)
    if (this.#failingSince !== queue || queue.failure !== undefined) return
    this.#failingSince = undefined
    this.#retries.progressed()
  }

  #failed({ queue, item }: Sending, error: Error): void {
    // A batch behind a failed one is out of order. It gets its own answer when it is sent again.
    if (queue.items[0] !== item) return
    const code = errorCodeOf(error)
    if (item.mayBeStored && item.stamp === undefined) {
      if (this.#options.acks !== ACKS.NONE) this.#failure ??= error
    } else if (!item.mayBeStored && TOO_LARGE.has(code) && item.batch.recordCount > 1) {
      this.limits.set(queue.topic, Math.min(item.batch.sizeBytes / 2, this.limits.get(queue.topic) ?? BATCH_BYTES))
    } else if (!item.mayBeStored && item.stamp !== undefined && ID_REFUSED.has(code)) this.#identity = null
    else if (passes(error)) queue.failure = error
    else this.#failure ??= error
  }

  #giveUpUnknown(request: readonly Sending[], error: Error | undefined): void {
    if (error === undefined || !request[0]!.item.mayBeStored) return
    this.#options.onUnconfirmed(unknownOutcome(request, error))
    for (const sending of request) {
      this.unconfirmed += sending.item.batch.recordCount
      this.#remove(sending)
    }
    // The next batches of these partitions must not go to a former leader.
    for (const { queue } of request) queue.failure = new ClientError(error.message, ErrorCode.NOT_LEADER_OR_FOLLOWER)
  }

  /** All partitions that have failed share one pause and one request for metadata. */
  #maybeRecover(): void {
    const failed = this.#isRecovering || this.#failure ? [] : [...this.#busy].filter(({ failure }) => failure)
    if (failed.length === 0) return
    this.#isRecovering = true
    this.#failingSince ??= failed[0]!
    const recover = async (): Promise<void> => {
      await this.#retries.after(this.#failingSince!.failure ?? failed[0]!.failure)
      const waiting = [...this.#busy].filter(({ failure }) => failure)
      await this.lookUp([...new Set(waiting.map(({ topic }) => topic))])
      for (const queue of waiting) queue.failure = undefined
    }
    this.#inBackground(recover(), () => {
      this.#isRecovering = false
    })
  }

  #mayFollowAppend(error: unknown): boolean {
    const errorCode = errorCodeOf(error)
    if (errorCode === undefined) return error instanceof PeerError
    return AFTER_APPEND.has(errorCode) || (this.#options.acks === ACKS.ALL && LEADERSHIP_LOST.has(errorCode))
  }

  /** Returns a new producer id, or null if the cluster grants none. */
  async #askForIdentity() {
    const client = this.#client
    if (!client.serves(API_KEY.INIT_PRODUCER_ID)) return null
    const ask = async () => {
      const request = { transactionalId: null, transactionTimeoutMs: -1 }
      const { errorCode, producerId, producerEpoch } = await client.send(API_KEY.INIT_PRODUCER_ID, request)
      check(errorCode, 'Producer id')
      return { producerId: Number(producerId), producerEpoch }
    }
    try {
      const forMs = Math.min(client.timeoutMs, PRODUCER_ID_WAIT_MS)
      return await retrying(client, ask, { forMs, passes: isCoordinatorPending })
    } catch (error) {
      if (errorCodeOf(error) === undefined) throw error
      return null
    }
  }
}
