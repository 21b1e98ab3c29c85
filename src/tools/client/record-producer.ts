import { ErrorCode } from '../../../protocol/errors.ts'
import type { RecordInput } from '../../../protocol/records/build.ts'
import { partitionOfKey } from '../../../protocol/records/partitioner.ts'
import type { NewRecord } from '../records/record-json.ts'
import { BatchFiller, upperSizeOf } from './batch-filler.ts'
import { type Batch, BatchSender, type SenderOptions, UnknownOutcome } from './batch-sender.ts'
import type { Client } from './client.ts'
import { ClientError } from './client-error.ts'
import { topicConfigs } from './configs.ts'
import { guardInternalTopics } from './internal-topics.ts'
import { CHECK_INTERVAL_MS, currentLeaders } from './leader-watch.ts'
import { awaitCreation } from './missing-topic.ts'
import { ACKS } from './produce.ts'
import { errorCodeOf, retrying } from './retry.ts'
import { partitionKey } from './topic-partitions.ts'

/**
 * The approximate maximum size of a batch, in bytes. A record that is larger than this is sent in a batch of its own.
 */
export const BATCH_BYTES = 256 * 1024
const TOO_LARGE: ReadonlySet<number | undefined> = new Set([
  ErrorCode.MESSAGE_TOO_LARGE,
  ErrorCode.RECORD_LIST_TOO_LARGE,
])

interface ProducerOptions extends SenderOptions {
  /**
   * If true, all records without a key go to the same partition until the next flush, which preserves their order. This
   * is sticky partitioning (KIP-480).
   */
  readonly isSticky?: boolean
  /** Called after each batch, with the number of records sent so far. */
  onSent?(sent: number): void
  /** With acks=0, the producer goes on after a batch that may be lost, and calls this with a message for the user. */
  onUnconfirmed(message: string): void
}

/** Gathers records into batches, and sends the batches to their leaders in order. */
export class RecordProducer {
  /** Number of records that were sent. */
  sent = 0
  /** Approximate size of the records that wait for `flush`. */
  heldBytes = 0
  readonly #client: Client
  readonly #options: ProducerOptions
  readonly #sender: BatchSender
  /** The records that wait for `flush`, by partition. */
  readonly #held = new Map<string, Batch & { readonly records: RecordInput[] }>()
  /** The batch size for each topic of which a limit is known. */
  readonly #limits = new Map<string, number>()
  #unconfirmed = 0
  #round: number
  #checkedMs = Number.NEGATIVE_INFINITY

  constructor(client: Client, options: ProducerOptions) {
    this.#client = client
    this.#options = options
    this.#sender = new BatchSender(client, options)
    // With sticky partitioning, the first partition is chosen at random. If it were always partition 0, every
    // short-lived producer would write only to that partition.
    this.#round = options.isSticky ? client.system.random.below(2 ** 16) : 0
  }

  /** Looks up a topic, which the broker may create. This must precede the topic's first record. */
  async open(topic: string): Promise<void> {
    // The metadata request could already create a protected topic.
    guardInternalTopics('produce', [topic], this.#options)
    await this.#sender.lookUp([topic], { create: true }).catch(async (error) => {
      if (!(await awaitCreation(this.#client, topic, error))) throw error
      await this.#sender.lookUp([topic], { create: true })
    })
    if (this.#options.acks !== ACKS.NONE) return
    // With acks=0, no response would say that a batch is too large.
    const configs = await retrying(this.#client, () => topicConfigs(this.#client, [topic], ['max.message.bytes']))
    this.#limits.set(topic, Math.min(Number(configs.get(topic)?.[0]?.value ?? BATCH_BYTES), BATCH_BYTES))
  }

  /** Returns the number of a topic's partitions, or undefined if the topic has not been opened. */
  partitionCount(topic: string): number | undefined {
    return this.#sender.topics.get(topic)?.partitions.length
  }

  /**
   * Queues a record. If the record names no partition, the hash of its key selects one, as in Kafka's Java client.
   * Records without a key are spread round-robin over the partitions, unless sticky partitioning is on.
   */
  add(topic: string, record: NewRecord): void {
    const { key, value, headers, timestamp = this.#client.system.clock.wallMs() } = record
    const count = this.partitionCount(topic)!
    const partition = record.partition ?? (key ? partitionOfKey(key, count) : this.#round % count)
    if (record.partition === undefined && !key && !this.#options.isSticky) this.#round++
    const name = partitionKey({ topic, partition })
    if (!this.#held.has(name)) this.#held.set(name, { topic, partition, records: [] })
    const input = { timestamp, key, value, headers }
    this.#held.get(name)!.records.push(input)
    this.heldBytes += upperSizeOf(input)
  }

  async flush(): Promise<void> {
    const held = [...this.#held.values()]
    if (held.length === 0) return
    if (this.#options.isSticky) this.#round++
    this.#held.clear()
    this.heldBytes = 0
    const topics = [...new Set(held.map(({ topic }) => topic))]
    await this.#maybeLeaveCutOffBroker(topics)
    // Leaders may have moved while the input paused. With acks=0, a batch to an old leader is lost.
    await this.#sender.lookUp(topics)
    for (const batch of held) await this.#sendInParts(batch)
  }

  /** Except with acks=all, an old leader that is cut off confirms records, and drops them when it is back. */
  async #maybeLeaveCutOffBroker(topics: readonly string[]): Promise<void> {
    const { clock } = this.#client.system
    if (this.#options.acks === ACKS.ALL || clock.monotonicMs() - this.#checkedMs < CHECK_INTERVAL_MS) return
    await retrying(this.#client, () => currentLeaders(this.#client, topics))
    this.#checkedMs = clock.monotonicMs()
  }

  /** Sends the remaining records. Throws ClientError if any record may have been lost. */
  async finish(): Promise<void> {
    await this.flush()
    if (this.#unconfirmed > 0)
      throw new ClientError(`Records that may have been lost with acks=0: ${this.#unconfirmed}.`)
  }

  async #sendInParts(batch: Batch): Promise<void> {
    const limitOf = () => this.#limits.get(batch.topic) ?? BATCH_BYTES
    const limit = limitOf()
    const parts: Batch[] = []
    const filler = new BatchFiller((records) => parts.push({ ...batch, records }))
    for (const record of batch.records) filler.add(record, limit)
    filler.closeBatch()
    for (const part of parts) await (limitOf() < limit ? this.#sendInParts(part) : this.#send(part))
  }

  async #send(batch: Batch): Promise<void> {
    const { topic, records } = batch
    try {
      await this.#sender.send(batch)
      this.sent += records.length
      this.#options.onSent?.(this.sent)
    } catch (error) {
      if (TOO_LARGE.has(errorCodeOf(error)) && records.length > 1) {
        this.#limits.set(topic, records.reduce((sum, record) => sum + upperSizeOf(record), 0) / 2)
        return this.#sendInParts(batch)
      }
      if (!(error instanceof UnknownOutcome) || this.#options.acks !== ACKS.NONE) throw error
      this.#unconfirmed += records.length
      this.#options.onUnconfirmed(error.message)
      await this.#sender.lookUp([topic])
    }
  }
}
