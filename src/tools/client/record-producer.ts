import type { Codec } from '../../../protocol/compression/index.ts'
import { buildBatch, type RecordInput } from '../../../protocol/records/build.ts'
import { partitionOfKey } from '../../../protocol/records/partitioner.ts'
import type { NewRecord } from '../../base/json/record-json.ts'
import type { Client, TopicMetadata } from './client.ts'
import { checkAll } from './outcomes.ts'
import { type ProduceOptions, produceBatch } from './produce.ts'
import { partitionKey } from './topic-partitions.ts'

/**
 * The approximate maximum size of a batch, in bytes. A record that is larger than this is sent in a batch of its own.
 */
export const BATCH_BYTES = 256 * 1024
/**
 * An upper bound for the encoding overhead of one record or header, in bytes: its length fields, offset and timestamp.
 */
const OVERHEAD_BYTES = 32

interface ProducerOptions extends ProduceOptions {
  readonly codec: Codec
  /**
   * If true, all records without a key go to the same partition until the next flush, which preserves their order. This
   * is sticky partitioning (KIP-480).
   */
  readonly isSticky?: boolean
  /** Called after each batch, with the number of records sent so far. */
  onSent?(sent: number): void
}

interface Batch {
  readonly topic: TopicMetadata
  readonly partition: number
  readonly records: RecordInput[]
  bytes: number
}

/** Gathers records into batches, and sends the batches to their leaders in order. */
export class RecordProducer {
  /** Number of records that were sent. */
  sent = 0
  /** Approximate size of the records that wait for `flush`. */
  heldBytes = 0
  readonly #client: Client
  readonly #options: ProducerOptions
  #batches: Batch[] = []
  /** Maps each partition to its newest unsent batch. New records are added to that batch until it is full. */
  readonly #open = new Map<string, Batch>()
  #round: number

  constructor(client: Client, options: ProducerOptions) {
    this.#client = client
    this.#options = options
    // With sticky partitioning, the first partition is chosen at random. If it were always partition 0, every
    // short-lived producer would write only to that partition.
    this.#round = options.isSticky ? client.system.random.below(2 ** 16) : 0
  }

  /**
   * Queues a record. If the record names no partition, the hash of its key selects one, as in Kafka's Java client.
   * Records without a key are spread round-robin over the partitions, unless sticky partitioning is on.
   */
  add(topic: TopicMetadata, record: NewRecord): void {
    const { key, value, headers, timestamp = this.#client.system.clock.wallMs() } = record
    const count = topic.partitions.length
    const partition = record.partition ?? (key ? partitionOfKey(key, count) : this.#round % count)
    if (record.partition === undefined && !key && !this.#options.isSticky) this.#round++
    const bytes = [record, ...headers].reduce((sum, one) => sum + sizeOf(one), 0)
    const name = partitionKey({ topic: topic.name, partition })
    let batch = this.#open.get(name)
    if (batch === undefined || batch.bytes + bytes > BATCH_BYTES) {
      batch = { topic, partition, records: [], bytes: 0 }
      this.#open.set(name, batch)
      this.#batches.push(batch)
    }
    batch.records.push({ timestamp, key, value, headers })
    batch.bytes += bytes
    this.heldBytes += bytes
  }

  async flush(): Promise<void> {
    const batches = this.#batches
    this.#batches = []
    if (this.#options.isSticky && batches.length > 0) this.#round++
    this.#open.clear()
    this.heldBytes = 0
    for (const batch of batches) {
      await this.#send(batch)
      this.sent += batch.records.length
      this.#options.onSent?.(this.sent)
    }
  }

  async #send({ topic, partition, records }: Batch): Promise<void> {
    const leaderId = topic.partitions.find(({ partitionIndex }) => partitionIndex === partition)?.leaderId ?? -1
    const leader = await this.#client.broker(leaderId)
    const batch = { topic: topic.name, partition, records: buildBatch({ records, codec: this.#options.codec }) }
    checkAll([await produceBatch(leader, batch, this.#options)])
  }
}

const sizeOf = ({ key, value }: { key: Buffer | string | null; value: Buffer | null }): number =>
  OVERHEAD_BYTES + Buffer.byteLength(key ?? '') + (value?.length ?? 0)
