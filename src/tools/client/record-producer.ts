import { BATCH_OVERHEAD } from '../../../protocol/records/batch.ts'
import type { RecordInput } from '../../../protocol/records/build.ts'
import { partitionOfKey } from '../../../protocol/records/partitioner.ts'
import { SlabPool } from '../../base/slabs.ts'
import { withCommas } from '../../base/words.ts'
import type { NewRecord } from '../records/record-json.ts'
import { upperSizeOf } from './batch-filler.ts'
import { BatchSender, type Loss, type SenderOptions } from './batch-sender.ts'
import type { Client } from './client.ts'
import { guardInternalTopics } from './internal-topics.ts'
import { GROWTH, SMALL_BATCH_BYTES } from './leader-link.ts'
import { CHECK_INTERVAL_MS, currentLeaders } from './leader-watch.ts'
import { awaitCreation } from './missing-topic.ts'
import { OutgoingBatch } from './outgoing-batch.ts'
import { PartitionChooser } from './partition-chooser.ts'
import { ACKS } from './produce.ts'
import { retrying } from './retry.ts'
import { BATCH_BYTES } from './topic-limits.ts'

/** `send` returns when at most this many bytes wait for their confirmation. */
const UNCONFIRMED_BYTES = 6 * 1024 * 1024
/** Older metadata may lack new partitions. */
const METADATA_MS = 1000

const FULL_BYTES = 2 * 1024 * 1024
/** About what a short record takes in a batch beside its value. */
const RECORD_OVERHEAD = 8
/** Records that were given up are counted, and this many are remembered. */
const MAX_LOSSES_KEPT = 10_000

export interface ProducerOptions extends SenderOptions {
  /** Records without a key go to one partition until it has got this many bytes. By default each goes to the next. */
  readonly stickyBytes?: number | undefined
}

/** What has become of the records so far, by their numbers. */
export interface RecordOutcomes {
  readonly stored: number
  /** The highest number of a stored record. */
  readonly last: number
  /** The records that are not stored. The list may lack those after `last`. */
  readonly missing: readonly number[]
  /** The records that may or may not be stored. */
  readonly unknown: readonly number[]
  /** False if the lists lack some of the later records that were given up. */
  readonly isComplete: boolean
}

/** Gathers records into batches, and holds them until `send` or `flush`. */
export class RecordProducer {
  /** The size of the records that are held. */
  heldBytes = 0
  /** The number of records that were given up. */
  lost = 0
  readonly #client: Client
  readonly #options: ProducerOptions
  readonly #sender: BatchSender
  readonly #pool = new SlabPool()
  /** By topic and partition. The last batch of a partition takes further records. */
  readonly #held = new Map<string, OutgoingBatch[][]>()
  readonly #choosers = new Map<string, PartitionChooser>()
  readonly #losses: Loss[] = []
  /** It grows as the requests do, so that the link is measured while the input is read. */
  #fullBytes = SMALL_BATCH_BYTES
  #checkedMs = Number.NEGATIVE_INFINITY
  #lookedUpMs = Number.NEGATIVE_INFINITY

  constructor(client: Client, options: ProducerOptions) {
    this.#client = client
    this.#options = options
    this.#sender = new BatchSender(client, { ...options, onLoss: (loss) => this.#lose(loss) })
  }

  /** Whether enough records are held for a call of `send`. */
  get isFull(): boolean {
    return this.heldBytes >= this.#fullBytes
  }

  get outcomes(): RecordOutcomes {
    const { sent: stored, lastNumber: last, unsettled } = this.#sender
    const parts = [
      ...this.#losses.map(({ kind, numbers }) => ({ numbers, isUnknown: kind === 'unconfirmed' })),
      ...unsettled.map((one) => ({ numbers: one.batch.numbers, isUnknown: one.mayBeStored || one.isInFlight })),
    ]
    const numbersOf = (isUnknown: boolean) =>
      parts.flatMap((one) => (one.isUnknown === isUnknown ? one.numbers : [])).sort((one, other) => one - other)
    const isComplete = this.#losses.reduce((sum, { numbers }) => sum + numbers.length, 0) === this.lost
    return { stored, last, missing: numbersOf(false), unknown: numbersOf(true), isComplete }
  }

  #lose(loss: Loss): void {
    if (this.lost < MAX_LOSSES_KEPT) this.#losses.push(loss)
    this.lost += loss.numbers.length
    this.#options.onLoss(loss)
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
    // With acks=0, no response would say that a batch is too large.
    if (this.#options.acks === ACKS.NONE) await this.#sender.limits.lookUp(topic)
  }

  /** Returns the number of a topic's partitions, or undefined if the topic has not been opened. */
  partitionCount(topic: string): number | undefined {
    return this.#sender.topics.get(topic)?.partitions.length
  }

  /**
   * Holds a record. If the record names no partition, the hash of its key selects one, as in Kafka's Java client.
   * @param number identifies the record in a `Loss` and in the `outcomes`. It rises from record to record.
   */
  add(topic: string, record: Omit<NewRecord, 'topic'>, number: number): void {
    const { key, value, headers, timestamp = this.#client.system.clock.wallMs() } = record
    const input = { timestamp, key, value, headers }
    const { maxRequestBytes } = this.#options
    if (maxRequestBytes !== undefined && !this.#fits(input, number, maxRequestBytes)) return
    const partition =
      record.partition ?? (key ? partitionOfKey(key, this.partitionCount(topic)!) : this.#choose(topic, value))
    const ofTopic = this.#held.get(topic) ?? this.#held.set(topic, []).get(topic)!
    ofTopic[partition] ??= [new OutgoingBatch(this.#pool)]
    const batches = ofTopic[partition]
    const maxBytes = this.#sender.limits.batchBytes(topic)
    let batch = batches[batches.length - 1]!
    this.heldBytes -= batch.sizeBytes
    if (!batch.tryAdd(input, number, maxBytes)) {
      this.heldBytes += batch.sizeBytes
      batch = new OutgoingBatch(this.#pool, Math.min(batch.sizeBytes + 1024, BATCH_BYTES))
      batch.tryAdd(input, number, maxBytes)
      batches.push(batch)
    }
    this.heldBytes += batch.sizeBytes
  }

  #fits(record: RecordInput, number: number, maxRequestBytes: number): boolean {
    const bytes = BATCH_OVERHEAD + upperSizeOf(record)
    if (bytes <= maxRequestBytes) return true
    const reason = `It takes ${withCommas(bytes)} bytes. Raise max.request.size, which is ${withCommas(maxRequestBytes)}.`
    this.#lose({ kind: 'too large', numbers: [number], reason })
    return false
  }

  #choose(topic: string, value: Buffer | null): number {
    let chooser = this.#choosers.get(topic)
    if (chooser === undefined) {
      chooser = new PartitionChooser(this.#client.system.random, this.#options.stickyBytes ?? 0)
      this.#choosers.set(topic, chooser)
    }
    return chooser.choose(this.#sender.topics.get(topic)!, RECORD_OVERHEAD + (value?.length ?? 0))
  }

  /** Begins to send the records that are held. It waits only while too many earlier ones are not confirmed. */
  send(): Promise<void> {
    return this.#send(UNCONFIRMED_BYTES)
  }

  /** Resolves when all records are confirmed or given up. */
  flush(): Promise<void> {
    return this.#send(0)
  }

  /** Drops the records that are held, and waits for the outcome of the others, so that the `outcomes` are final. */
  abandon(): Promise<void> {
    this.#held.clear()
    return this.flush()
  }

  async #send(leftBytes: number): Promise<void> {
    const held = [...this.#held]
    this.#held.clear()
    if (this.isFull) this.#fullBytes = Math.min(GROWTH * this.heldBytes, FULL_BYTES)
    this.heldBytes = 0
    if (held.length > 0) await this.#renewLeaders(held.map(([topic]) => topic))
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
      await retrying(this.#client, () => currentLeaders(this.#client, topics), this.#sender.retryOptions)
      this.#checkedMs = clock.monotonicMs()
    }
    // Leaders may have moved while the input paused. With acks=0, a batch to an old leader is lost.
    if (!isCheckDue && this.#options.acks !== ACKS.NONE && clock.monotonicMs() - this.#lookedUpMs < METADATA_MS) return
    await this.#sender.lookUp(topics)
    this.#lookedUpMs = clock.monotonicMs()
  }
}
