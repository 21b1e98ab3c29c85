import { API_KEY } from '../../../protocol/api/index.ts'
import type { Codec } from '../../../protocol/compression/index.ts'
import { ErrorCode } from '../../../protocol/errors.ts'
import { ExpectedError } from '../../../protocol/expected-error.ts'
import { addToSequence } from '../../../protocol/records/batch.ts'
import { buildBatch, type RecordInput } from '../../../protocol/records/build.ts'
import { PeerError } from '../../net/peer.ts'
import { type Client, type Connection, check, type TopicMetadata } from './client.ts'
import { ClientError } from './client-error.ts'
import { checkAll } from './outcomes.ts'
import { ACKS, type ProduceOptions, produceBatch } from './produce.ts'
import { errorCodeOf, isCoordinatorPending, isPassingForTopic, Retries, retrying } from './retry.ts'
import { leaderOf, NO_LEADER, partitionText, type TopicPartition } from './topic-partitions.ts'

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

/** In a response to Produce, CORRUPT_MESSAGE is about the batch itself. */
const passes = (error: Error): boolean => isPassingForTopic(error) && errorCodeOf(error) !== ErrorCode.CORRUPT_MESSAGE

export interface SenderOptions extends ProduceOptions {
  readonly codec: Codec
  /** If false, batches have no producer id. By default they have one with acks=all, if the cluster grants it. */
  readonly isIdempotent?: boolean
}

export interface Batch extends TopicPartition {
  readonly records: readonly RecordInput[]
}

/** Thrown for a batch that has been sent, but neither confirmed nor refused. */
export class UnknownOutcome extends ClientError {
  constructor(batch: Batch, cause: Error) {
    const count = batch.records.length === 1 ? '1 record' : `${batch.records.length} records`
    super(`${partitionText(batch)}: ${count} may or may not be stored. ${cause.message}`)
  }
}

/**
 * Sends one batch at a time to the leader of its partition, and follows leader changes. A batch that may have been stored
 * is sent again only if it has a producer id and a sequence number, by which the leader knows a duplicate (KIP-98).
 */
export class BatchSender {
  /** The newest metadata of the topics that are written to. */
  readonly topics = new Map<string, TopicMetadata>()
  readonly #client: Client
  readonly #options: SenderOptions
  /** The next sequence number for each partition. A topic that was created again has another key. */
  readonly #sequences = new Map<string, number>()
  /** Undefined before the first batch, and null if batches have no producer id. */
  #identity: { readonly producerId: number; readonly producerEpoch: number } | null | undefined

  constructor(client: Client, options: SenderOptions) {
    this.#client = client
    this.#options = options
    if (options.acks !== ACKS.ALL || options.isIdempotent === false) this.#identity = null
  }

  /** Updates `topics`. Throws ClientError if a topic does not exist. */
  async lookUp(names: readonly string[], { create = false } = {}): Promise<void> {
    for (const topic of await retrying(this.#client, () => this.#client.topics(names, { create })))
      this.topics.set(topic.name, topic)
  }

  /** Writes a batch to a topic that has been looked up. After any error but UnknownOutcome, it is not stored. */
  async send(batch: Batch): Promise<void> {
    if (this.#identity === undefined) this.#identity = await retrying(this.#client, () => this.#askForIdentity())
    const delivery = { mayBeStored: false }
    try {
      await this.#deliver(batch, delivery)
    } catch (error) {
      if (!(error instanceof ExpectedError)) throw error
      if (delivery.mayBeStored) throw new UnknownOutcome(batch, error)
      if (errorCodeOf(error) === ErrorCode.OUT_OF_ORDER_SEQUENCE_NUMBER)
        throw new ClientError(`${error.message}\nThe partition has lost records that it had confirmed.`)
      if (this.#identity === null || !ID_REFUSED.has(errorCodeOf(error))) throw error
      this.#identity = null
      await this.send(batch)
    }
  }

  async #deliver(batch: Batch, delivery: { mayBeStored: boolean }): Promise<void> {
    const retries = new Retries(this.#client, { passes })
    for (;;) {
      let leader: Connection | undefined
      try {
        const { partitions } = this.topics.get(batch.topic)!
        const leaderId = partitions.find((one) => one.partitionIndex === batch.partition)?.leaderId ?? NO_LEADER
        leader = await leaderOf(this.#client, { ...batch, leaderId })
        return await this.#produce(leader, batch)
      } catch (error) {
        if (leader !== undefined && this.#mayFollowAppend(error)) delivery.mayBeStored = true
        if (delivery.mayBeStored && this.#identity === null) throw error
        await retries.after(error)
        await this.lookUp([batch.topic])
      }
    }
  }

  async #produce(leader: Connection, { topic, partition, records }: Batch): Promise<void> {
    const key = `${this.topics.get(topic)!.topicId} ${topic} ${partition}`
    const baseSequence = this.#sequences.get(key) ?? 0
    const producer = this.#identity && { ...this.#identity, baseSequence }
    const encoded = buildBatch({ records, codec: this.#options.codec, ...producer })
    checkAll([await produceBatch(leader, { topic, partition, records: encoded }, this.#options)])
    this.#sequences.set(key, addToSequence(baseSequence, records.length))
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
