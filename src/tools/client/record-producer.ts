import { partitionOfKey } from '../../../protocol/records/partitioner.ts'
import { SlabPool } from '../../base/slabs.ts'
import type { NewRecord } from '../records/record-json.ts'
import { BATCH_BYTES, BatchSender, type SenderOptions } from './batch-sender.ts'
import type { Client } from './client.ts'
import { ClientError } from './client-error.ts'
import { topicConfigs } from './configs.ts'
import { guardInternalTopics } from './internal-topics.ts'
import { CHECK_INTERVAL_MS, currentLeaders } from './leader-watch.ts'
import { awaitCreation } from './missing-topic.ts'
import { OutgoingBatch } from './outgoing-batch.ts'
import { ACKS } from './produce.ts'
import { retrying } from './retry.ts'

/** `send` returns when at most this many bytes wait for their confirmation. */
const UNCONFIRMED_BYTES = 6 * 1024 * 1024
/** Older metadata may lack new partitions. */
const METADATA_MS = 1000

interface ProducerOptions extends SenderOptions {
  /**
   * If true, all records without a key go to the same partition until they are sent, which preserves their order. This
   * is sticky partitioning (KIP-480).
   */
  readonly isSticky?: boolean
}

/** Gathers records into batches, and holds them until `send` or `flush`. */
export class RecordProducer {
  /** The size of the records that are held. */
  heldBytes = 0
  readonly #client: Client
  readonly #options: ProducerOptions
  readonly #sender: BatchSender
  readonly #pool = new SlabPool()
  /** By topic and partition. The last batch of a partition takes further records. */
  readonly #held = new Map<string, OutgoingBatch[][]>()
  #round: number
  #checkedMs = Number.NEGATIVE_INFINITY
  #lookedUpMs = Number.NEGATIVE_INFINITY

  constructor(client: Client, options: ProducerOptions) {
    this.#client = client
    this.#options = options
    this.#sender = new BatchSender(client, options)
    // With sticky partitioning, the first partition is chosen at random. If it were always partition 0, every
    // short-lived producer would write only to that partition.
    this.#round = options.isSticky ? client.system.random.below(2 ** 16) : 0
  }

  /** The number of records that the leaders have confirmed. */
  get sent(): number {
    return this.#sender.sent
  }

  /** Looks up a topic, which the broker may create. This must precede the topic's first record. */
  async open(topic: string): Promise<void> {
    // The metadata request could already create a protected topic.
    guardInternalTopics('produce', [topic], this.#options)
    await this.#sender.lookUp([topic], { create: true }).catch(async (error) => {
      if (!(await awaitCreation(this.#client, topic, error))) throw error
      await this.#sender.lookUp([topic], { create: true })
    })
    if (this.#sender.topics.size === 1) this.#lookedUpMs = this.#client.system.clock.monotonicMs()
    if (this.#options.acks !== ACKS.NONE) return
    // With acks=0, no response would say that a batch is too large.
    const configs = await retrying(this.#client, () => topicConfigs(this.#client, [topic], ['max.message.bytes']))
    this.#sender.limits.set(topic, Math.min(Number(configs.get(topic)?.[0]?.value ?? BATCH_BYTES), BATCH_BYTES))
  }

  /** Returns the number of a topic's partitions, or undefined if the topic has not been opened. */
  partitionCount(topic: string): number | undefined {
    return this.#sender.topics.get(topic)?.partitions.length
  }

  /**
   * Holds a record. If the record names no partition, the hash of its key selects one, as in Kafka's Java client.
   * Records without a key are spread round-robin over the partitions, unless sticky partitioning is on.
   */
  add(topic: string, record: Omit<NewRecord, 'topic'>): void {
    const { key, value, headers, timestamp = this.#client.system.clock.wallMs() } = record
    const count = this.partitionCount(topic)!
    const partition = record.partition ?? (key ? partitionOfKey(key, count) : this.#round % count)
    if (record.partition === undefined && !key && !this.#options.isSticky) this.#round++
    const ofTopic = this.#held.get(topic) ?? this.#held.set(topic, []).get(topic)!
    ofTopic[partition] ??= [new OutgoingBatch(this.#pool)]
    const batches = ofTopic[partition]
    const [input, maxBytes] = [{ timestamp, key, value, headers }, this.#sender.limits.get(topic) ?? BATCH_BYTES]
    let batch = batches[batches.length - 1]!
    this.heldBytes -= batch.sizeBytes
    if (!batch.tryAdd(input, maxBytes)) {
      this.heldBytes += batch.sizeBytes
      batch = new OutgoingBatch(this.#pool, Math.min(batch.sizeBytes + 1024, BATCH_BYTES))
      batch.tryAdd(input, maxBytes)
      batches.push(batch)
    }
    this.heldBytes += batch.sizeBytes
  }

  /** Begins to send the records that are held. It waits only while too many earlier ones are not confirmed. */
  send(): Promise<void> {
    return this.#send(UNCONFIRMED_BYTES)
  }

  /** Resolves when all records are confirmed. */
  flush(): Promise<void> {
    return this.#send(0)
  }

  /** Drops the records that are held, and waits for the outcome of the others, so that `sent` is final. */
  abandon(): Promise<void> {
    this.#held.clear()
    return this.flush()
  }

  async #send(leftBytes: number): Promise<void> {
    const held = [...this.#held]
    this.#held.clear()
    this.heldBytes = 0
    if (held.length > 0) {
      if (this.#options.isSticky) this.#round++
      await this.#renewLeaders(held.map(([topic]) => topic))
    }
    for (const [topic, partitions] of held)
      partitions.forEach((batches, partition) => {
        for (const batch of batches) this.#sender.add({ topic, partition }, batch)
      })
    await this.#sender.send(leftBytes)
  }

  async #renewLeaders(topics: readonly string[]): Promise<void> {
    const { clock } = this.#client.system
    // Except with acks=all, an old leader that is cut off confirms records, and drops them when it is back.
    const isCheckDue = this.#options.acks !== ACKS.ALL && clock.monotonicMs() - this.#checkedMs >= CHECK_INTERVAL_MS
    if (isCheckDue) {
      await retrying(this.#client, () => currentLeaders(this.#client, topics))
      this.#checkedMs = clock.monotonicMs()
    }
    // Leaders may have moved while the input paused. With acks=0, a batch to an old leader is lost.
    if (!isCheckDue && this.#options.acks !== ACKS.NONE && clock.monotonicMs() - this.#lookedUpMs < METADATA_MS) return
    await this.#sender.lookUp(topics)
    this.#lookedUpMs = clock.monotonicMs()
  }

  /** Sends the remaining records. Throws ClientError if any record may have been lost. */
  async finish(): Promise<void> {
    await this.flush()
    const { unconfirmed } = this.#sender
    if (unconfirmed > 0) throw new ClientError(`Records that may have been lost with acks=0: ${unconfirmed}.`)
  }
}
