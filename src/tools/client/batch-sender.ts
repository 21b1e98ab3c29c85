import { API_KEY } from '../../../protocol/api/index.ts'
import type { Codec } from '../../../protocol/compression/index.ts'
import { ErrorCode } from '../../../protocol/errors.ts'
import { ExpectedError } from '../../../protocol/expected-error.ts'
import { PeerError } from '../../net/peer.ts'
import { type Client, check, errorText, type TopicMetadata } from './client.ts'
import { ClientError } from './client-error.ts'
import { LeaderLink, SMALL_BATCH_BYTES } from './leader-link.ts'
import { hasSucceeded } from './outcomes.ts'
import type { OutgoingBatch } from './outgoing-batch.ts'
import { MAX_IN_FLIGHT, PartitionQueue, type ProducerIdentity, type QueuedBatch } from './partition-queue.ts'
import { ACKS, type Produced, type ProduceOptions, produceBatches } from './produce.ts'
import { errorCodeOf, isCoordinatorPending, isPassingForTopic, Retries, type RetryOptions, retrying } from './retry.ts'
import { TopicLimits } from './topic-limits.ts'
import { leaderOf, NO_LEADER, partitionKey, partitionText, type TopicPartition } from './topic-partitions.ts'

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

/** The errors that are about the records of a batch, so that later batches may succeed. */
const INVALID: ReadonlySet<number | undefined> = new Set([
  ErrorCode.CORRUPT_MESSAGE,
  ErrorCode.INVALID_RECORD,
  ErrorCode.INVALID_TIMESTAMP,
])

/** In a response to Produce, CORRUPT_MESSAGE is about the batch itself. */
const passes = (error: Error): boolean => isPassingForTopic(error) && errorCodeOf(error) !== ErrorCode.CORRUPT_MESSAGE

/** Records that the producer has given up. It goes on with the others. */
export interface Loss {
  readonly kind: 'too large' | 'invalid' | 'unconfirmed'
  readonly numbers: readonly number[]
  readonly reason: string
}

export interface SenderOptions extends ProduceOptions {
  readonly codec: Codec
  /** If false, batches have no producer id. By default they have one with acks=all, if the cluster grants it. */
  readonly isIdempotent?: boolean
  /** Called after each confirmation, with the number of records that are confirmed so far. */
  onSent?(sent: number): void
  /** The Java client's `max.request.size`. */
  readonly maxRequestBytes?: number | undefined
  /** How long failures may follow each other. The default is the client's time limit. */
  readonly retryForMs?: number | undefined
  /** May throw, which ends the producer. */
  onLoss(loss: Loss): void
  /** Called when the producer has ended, so that its next call throws. */
  onFailure?(): void
}

interface Sending {
  readonly queue: PartitionQueue
  readonly item: QueuedBatch
}

/** What has become of one batch of a request. */
interface Answer {
  readonly error?: Error
  readonly mayFollowAppend?: boolean
  readonly recordErrors?: Produced['recordErrors']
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
  readonly limits: TopicLimits
  readonly retryOptions: RetryOptions
  /** The number of records that the leaders have confirmed. */
  sent = 0
  /** The highest number of a confirmed record. */
  lastNumber = 0
  readonly #client: Client
  readonly #options: SenderOptions
  readonly #retries: Retries
  readonly #queues = new Map<string, PartitionQueue>()
  /** The queues that have batches. One that has just sent comes last, so that each gets its turn. */
  readonly #busy = new Set<PartitionQueue>()
  readonly #leaders = new Map<string, Map<number, number>>()
  readonly #links = new Map<number, LeaderLink>()
  /** The number of requests in flight, by broker. */
  readonly #requests = new Map<number, number>()
  /** Undefined before the first batch, and null if batches have no producer id. */
  #identity: ProducerIdentity | null | undefined
  #queuedBytes = 0
  #isRecovering = false
  /** The time limit of the retries runs until this partition has confirmed a batch. */
  #failingSince: PartitionQueue | undefined
  #failure: Error | undefined
  #onChange: (() => void) | undefined

  constructor(client: Client, options: SenderOptions) {
    this.#client = client
    this.#options = options
    this.limits = new TopicLimits(client)
    this.retryOptions = { forMs: options.retryForMs ?? client.timeoutMs }
    this.#retries = new Retries(client, { ...this.retryOptions, passes })
    if (options.acks !== ACKS.ALL || options.isIdempotent === false) this.#identity = null
  }

  /** Updates `topics`. Throws ClientError if a topic does not exist. */
  async lookUp(names: readonly string[], { create = false } = {}): Promise<void> {
    for (const topic of await retrying(this.#client, () => this.#client.topics(names, { create }), this.retryOptions)) {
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
      this.#identity = await retrying(this.#client, () => this.#askForIdentity(), this.retryOptions)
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

  /** The batches that are neither confirmed nor given up. */
  get unsettled(): QueuedBatch[] {
    return [...this.#busy].flatMap(({ items }) => items)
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
      .catch((error: Error) => this.#fail(error))
      .then(() => {
        ended()
        if (this.#failure !== undefined) this.#options.onFailure?.()
        this.#sendWhatIsReady()
        this.#maybeRecover()
        this.#onChange?.()
      })
  }

  #linkTo(leaderId: number): LeaderLink {
    const link = this.#links.get(leaderId) ?? new LeaderLink(this.#client, leaderId, this.#options.maxRequestBytes)
    this.#links.set(leaderId, link)
    return link
  }

  #nextRequest(leaderId: number, queues: readonly PartitionQueue[]): Sending[] {
    const { requestBytes } = this.#linkTo(leaderId)
    const request: Sending[] = []
    let bytes = 0
    for (const queue of queues) {
      let item = queue.next(leaderId, this.#identity!)
      if (item === undefined) continue
      if (request.length > 0 && bytes + item.batch.sizeBytes > requestBytes) break
      const limit = this.limits.batchBytes(queue.topic)
      const fitting = Math.min(limit, requestBytes)
      if (item.batch.sizeBytes > fitting && item.batch.recordCount > 1 && !item.mayBeStored)
        item = this.#replace({ queue, item }, item.batch.split(fitting, limit))!
      // A record that may be too large goes alone, since a closed connection does not say which batch was refused.
      const goesAlone = this.#options.acks === ACKS.NONE && item.batch.sizeBytes > limit
      if (goesAlone && request.length > 0) break
      bytes += goesAlone ? Number.POSITIVE_INFINITY : item.batch.sizeBytes
      queue.begin(item, this.topics.get(queue.topic)!.topicId, leaderId, this.#identity!)
      request.push({ queue, item })
      this.#busy.delete(queue)
      this.#busy.add(queue)
    }
    return request
  }

  async #produce(leaderId: number, request: readonly Sending[]): Promise<void> {
    const answers = await this.#exchange(leaderId, request)
    for (const [at, sending] of request.entries())
      if (TOO_LARGE.has(errorCodeOf(answers[at]!.error)) && sending.item.batch.recordCount === 1)
        await this.#learnLimit(sending)
    for (const [at, { queue, item }] of request.entries()) {
      const { error, mayFollowAppend = false, recordErrors = [] } = answers[at]!
      queue.end(item, error === undefined)
      item.mayBeStored ||= mayFollowAppend
      if (error === undefined) this.#confirmed({ queue, item })
      else this.#failed({ queue, item }, error, recordErrors)
    }
    const unknown = request.filter(({ item }) => item.mayBeStored)
    if (this.#options.acks === ACKS.NONE && unknown.length > 0)
      await this.#giveUpUnknown(unknown, answers[request.indexOf(unknown[0]!)]!.error!)
    this.#options.onSent?.(this.sent)
  }

  #encoded({ item: { batch, stamp } }: Sending): Buffer {
    return batch.encode(this.#options.codec, stamp)
  }

  async #learnLimit(sending: Sending): Promise<void> {
    const { topic } = sending.queue
    if (!this.limits.isExceeded(topic, this.#encoded(sending).length)) await this.limits.lookUp(topic)
  }

  async #exchange(leaderId: number, request: readonly Sending[]): Promise<Answer[]> {
    const { topic, partition } = request[0]!.queue
    // Only a response tells that a batch is above an unknown limit. It takes no longer than the check of a one-way request.
    const needsResponse =
      this.#options.acks === ACKS.NONE && request.some(({ queue }) => !this.limits.isKnown(queue.topic))
    const acks = needsResponse ? ACKS.LEADER : this.#options.acks
    const isOneWay = acks === ACKS.NONE
    let isSent = false
    try {
      const leader = await leaderOf(this.#client, { topic, partition, leaderId })
      const batches = request.map((one) => {
        return { topic: one.queue.topic, partition: one.queue.partition, records: this.#encoded(one) }
      })
      if (isOneWay) await this.#ensureFits(topic, batches[0]!.records.length)
      isSent = true
      // Batches are cut by their size before compression.
      const bytes = request.reduce((sum, { item }) => sum + item.batch.sizeBytes, 0)
      const outcomes = await this.#linkTo(leaderId).carry(leader, { bytes, isOneWay }, (limitMs) =>
        produceBatches(leader, batches, { ...this.#options, acks, limitMs }),
      )
      return outcomes.map((one) => {
        if (hasSucceeded(one)) return {}
        const error = new ClientError(errorText(one.about, one.errorCode, one.errorMessage), one.errorCode)
        return { error, mayFollowAppend: this.#mayFollowAppend(error), recordErrors: one.recordErrors }
      })
    } catch (error) {
      return request.map(() => ({ error: error as Error, mayFollowAppend: isSent && this.#mayFollowAppend(error) }))
    }
  }

  /** With acks=0 no response would say that a batch is too large. The limit may have been raised meanwhile. */
  async #ensureFits(topic: string, bytes: number): Promise<void> {
    if (this.limits.isExceeded(topic, bytes)) await this.limits.lookUp(topic)
    if (this.limits.isExceeded(topic, bytes)) check(ErrorCode.MESSAGE_TOO_LARGE, `Topic ${topic}`)
  }

  #confirmed({ queue, item }: Sending): void {
    this.sent += item.batch.recordCount
    this.lastNumber = Math.max(this.lastNumber, item.batch.numbers.at(-1)!)
    this.#replace({ queue, item }, [])
  }

  /** Puts parts in the place of a batch, or nothing, and returns the first. */
  #replace({ queue, item }: Sending, parts: readonly OutgoingBatch[]): QueuedBatch | undefined {
    const first = queue.replace(item, parts)
    this.#queuedBytes += parts.reduce((sum, { sizeBytes }) => sum + sizeBytes, -item.batch.sizeBytes)
    // The socket of an attempt that has timed out may still hold the bytes.
    if (item.attempts <= 1 && !item.mayBeStored) item.batch.release()
    if (queue.items.length === 0) this.#busy.delete(queue)
    if (first === undefined && this.#failingSince === queue && queue.failure === undefined) {
      this.#failingSince = undefined
      this.#retries.progressed()
    }
    return first
  }

  #failed({ queue, item }: Sending, error: Error, recordErrors: NonNullable<Answer['recordErrors']>): void {
    // A batch behind a failed one is out of order. It gets its own answer when it is sent again.
    if (queue.items[0] !== item || queue.hasGap) return
    const code = errorCodeOf(error)
    if (item.mayBeStored && item.stamp === undefined) {
      if (this.#options.acks !== ACKS.NONE) this.#fail(error)
    } else if (TOO_LARGE.has(code)) this.#tooLarge({ queue, item }, error)
    else if (!item.mayBeStored && INVALID.has(code)) {
      const reason = [error.message, recordErrors[0]?.batchIndexErrorMessage].filter(Boolean).join(' ')
      const { numbers } = item.batch
      const named = recordErrors.map(({ batchIndex }) => batchIndex).filter((at) => at in numbers)
      this.#giveUp({ queue, item }, new Set(named.length > 0 ? named : numbers.keys()), { kind: 'invalid', reason })
    } else if (!item.mayBeStored && item.stamp !== undefined && ID_REFUSED.has(code)) this.#identity = null
    else if (passes(error)) queue.failure = error
    else this.#fail(error)
  }

  #fail(error: Error): void {
    this.#failure ??= error
  }

  #tooLarge({ queue, item }: Sending, error: Error): void {
    const { topic } = queue
    if (item.batch.recordCount > 1) {
      this.limits.refused(topic, item.batch.sizeBytes)
      const limit = this.limits.batchBytes(topic)
      this.#replace({ queue, item }, item.batch.split(limit, limit))
      return
    }
    const bytes = this.#encoded({ queue, item }).length
    // No earlier attempt has stored a record that is above the limit.
    if (item.mayBeStored && !this.limits.isExceeded(topic, bytes)) this.#fail(error)
    else this.#giveUp({ queue, item }, new Set([0]), { kind: 'too large', reason: this.limits.explain(topic, bytes) })
  }

  /** Drops the records at these indexes of a batch that is not stored, and sends the others again. */
  #giveUp({ queue, item }: Sending, indexes: ReadonlySet<number>, loss: Omit<Loss, 'numbers'>): void {
    const numbers = item.batch.numbers.filter((_, at) => indexes.has(at))
    // A leader names only so many invalid records, so more may follow.
    this.#replace({ queue, item }, item.batch.split(SMALL_BATCH_BYTES, SMALL_BATCH_BYTES, indexes))
    queue.hasGap = true
    if (!queue.hasEpochsLeft) this.#identity = null
    try {
      this.#options.onLoss({ ...loss, numbers })
    } catch (error) {
      this.#fail(error as Error)
    }
  }

  async #giveUpUnknown(request: readonly Sending[], error: Error): Promise<void> {
    const numbers = request.flatMap(({ item }) => item.batch.numbers)
    this.#options.onLoss({ kind: 'unconfirmed', numbers, reason: unknownOutcome(request, error) })
    for (const sending of request) this.#replace(sending, [])
    // The next batches of these partitions must not go to a former leader, nor exceed a limit that has been lowered.
    for (const { queue } of request) queue.failure = new ClientError(error.message, ErrorCode.NOT_LEADER_OR_FOLLOWER)
    for (const topic of new Set(request.map(({ queue }) => queue.topic))) await this.limits.lookUp(topic)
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
