import { API_KEY } from '../../protocol/api/index.ts'
import { ErrorCode, errorName } from '../../protocol/errors.ts'
import { buildBatch } from '../../protocol/records/build.ts'
import type { Partition } from '../../src/replica/partition.ts'
import { isDeletion, keyOf } from './cleanup.ts'
import { attempt, type ClusterClient, type Leader } from './cluster-client.ts'
import type { History } from './history.ts'
import { drawCodec } from './traits.ts'
import { must } from './violation.ts'
import type { World } from './world.ts'

const MAX_RECORDS = 4
/** Number of attempts after which a producer that is not idempotent drops a batch. */
const MAX_TRIES = 3

export interface ProducerOptions {
  readonly topic: string
  readonly partition: number
  readonly acks: -1 | 1
  /**
   * If true, the producer retries each batch until it is acknowledged, and no record may be duplicated or out of order.
   * This option requires acks=-1.
   */
  readonly idempotent: boolean
  /**
   * The maximum number of batches in flight. It is at most 5, since a broker detects duplicates only among a producer's
   * last five batches.
   */
  readonly window: number
  readonly pauseMs: number
  /** If true, the producer gives each record a key, and writes tombstones for some keys. */
  readonly hasKeys?: boolean
}

interface Batch {
  readonly sequence: number
  readonly values: readonly string[]
  /** The time of the first attempt to send this batch. */
  readonly sentMs: number
  tries: number
}

/** The errors after which the producer sends a batch again. An unexpected error fails the simulation. */
export const RETRIABLE: readonly ErrorCode[] = [
  ErrorCode.NOT_LEADER_OR_FOLLOWER,
  ErrorCode.NOT_ENOUGH_REPLICAS,
  ErrorCode.NOT_ENOUGH_REPLICAS_AFTER_APPEND,
  ErrorCode.REQUEST_TIMED_OUT,
  ErrorCode.UNKNOWN_TOPIC_OR_PARTITION,
  ErrorCode.UNKNOWN_TOPIC_ID,
  ErrorCode.LEADER_NOT_AVAILABLE,
  ErrorCode.KAFKA_STORAGE_ERROR,
]

/**
 * A simulated producer that writes to one partition. The producer keeps track of every acknowledged record, so that the
 * simulator can later check that none was lost.
 */
export class Producer {
  readonly options: ProducerOptions
  #stopped = false
  readonly #world: World
  readonly #client: ClusterClient
  readonly #history: History
  readonly #name: string
  #producerId = -1
  #sequence = 0
  /** Each leader from this epoch on has all acknowledged batches. */
  #acknowledgedEpoch = -1
  /** Number of records created so far. */
  #sent = 0
  #pending: Batch[] = []
  /** The values that only a leader has acknowledged. */
  readonly #unreplicated: string[] = []

  constructor(world: World, client: ClusterClient, history: History, options: ProducerOptions) {
    this.#world = world
    this.#client = client
    this.#history = history
    this.options = options
    this.#name = client.name
  }

  /** Makes the producer stop creating batches. It keeps sending the batches that are still pending. */
  stop(): void {
    this.#stopped = true
  }

  get isDone(): boolean {
    return this.#stopped && this.#pending.length === 0
  }

  async run(): Promise<void> {
    const { random } = this.#client
    const { topic, partition, window, pauseMs } = this.options
    while (!this.isDone) {
      const leader = await this.#client.findLeader(topic, partition, () => !this.isDone)
      if (leader === undefined) return
      if (this.options.idempotent && this.#producerId < 0) {
        await this.#initProducerId(leader)
        continue
      }
      if (!this.#world.producersPaused)
        while (!this.#stopped && this.#pending.length < 1 + random.below(window)) this.#pending.push(this.#newBatch())
      if (await this.#sendAll(leader)) {
        await this.#client.sleep(random.below(2 * pauseMs))
      } else {
        await this.#client.refresh()
        await this.#client.sleep(20 + random.below(200))
      }
    }
  }

  async #initProducerId({ address }: Leader): Promise<void> {
    const body = { transactionalId: null, transactionTimeoutMs: 60_000 }
    const answer = await attempt(() => this.#client.request(address, API_KEY.INIT_PRODUCER_ID, body))
    if (answer?.errorCode === ErrorCode.NONE) this.#producerId = Number(answer.producerId)
    if (this.#producerId >= 0) return
    await this.#client.sleep(100)
    await this.#client.refresh()
  }

  #newBatch(): Batch {
    const count = 1 + this.#client.random.below(MAX_RECORDS)
    const values = Array.from({ length: count }, (_, i) => `${this.#name}:${this.#sent + i}`)
    this.#sent += count
    const batch = { sequence: this.#sequence, values, sentMs: this.#world.time.wallMs(), tries: 0 }
    this.#sequence += count
    return batch
  }

  /** Sends all pending batches in order on one connection. Returns true if none is left. */
  async #sendAll(leader: Leader): Promise<boolean> {
    const batches = this.#pending
    // Only a broker that lacks the batch before may find a batch out of order. Apache Kafka's client then retries too.
    let mayLackPrevious = this.#isBehind(leader)
    const outcomes = await Promise.all(batches.map((batch) => this.#send(leader, batch)))
    for (const [index, code] of outcomes.entries()) {
      this.#checkResult(batches[index]!, code, mayLackPrevious)
      mayLackPrevious ||= code !== ErrorCode.NONE
    }
    if (outcomes.some((code, index) => this.#isOutcomeUnknown(batches[index]!, code))) this.#resetProducerId()
    else
      this.#pending = batches.filter((batch, index) => {
        const isDone = outcomes[index] === ErrorCode.NONE
        return !isDone && (this.options.idempotent || batch.tries < MAX_TRIES)
      })
    return this.#pending.length === 0
  }

  /** Returns whether the broker has yet to learn of the leader epoch of the last acknowledged batch. */
  #isBehind(leader: Leader): boolean {
    const replica = this.#replicaOn(leader)
    return replica !== undefined && replica.leaderEpoch < this.#acknowledgedEpoch
  }

  #replicaOn({ id }: Leader): Partition | undefined {
    return this.#world.nodes[id - 1]?.components?.broker?.replicas.partition(this.options.topic, this.options.partition)
  }

  /** Sends a batch, and returns its error code, or undefined if no response arrived. */
  async #send(leader: Leader, batch: Batch): Promise<ErrorCode | undefined> {
    const { address, topicId } = leader
    const { topic, partition, acks } = this.options
    batch.tries++
    const body = {
      acks,
      timeoutMs: 1000 + this.#client.random.below(3000),
      topicData: [{ name: topic, topicId, partitionData: [{ index: partition, records: this.#encode(batch) }] }],
    }
    const answer = await attempt(() => this.#client.request(address, API_KEY.PRODUCE, body))
    if (answer === undefined) return undefined
    const { errorCode, baseOffset } = answer.responses[0]!.partitionResponses[0]!
    if (errorCode === ErrorCode.NONE) this.#acknowledged(leader, batch, baseOffset)
    return errorCode as ErrorCode
  }

  #encode({ values, sequence }: Batch): Buffer {
    const timestamp = Math.floor(this.#world.time.wallMs())
    const producer =
      this.#producerId < 0 ? {} : { producerId: this.#producerId, producerEpoch: 0, baseSequence: sequence }
    return buildBatch({
      records: values.map((value) => ({
        timestamp,
        key: this.options.hasKeys ? Buffer.from(keyOf(value)) : null,
        value: this.#isTombstone(value) ? null : Buffer.from(value),
      })),
      codec: drawCodec(this.#world, this.#client.random),
      ...producer,
    })
  }

  #acknowledged(leader: Leader, { values, sentMs }: Batch, baseOffset: number): void {
    if (this.options.acks !== -1) {
      this.#unreplicated.push(...values)
      return
    }
    const epoch = this.#replicaOn(leader)?.log.epochs.epochAt(baseOffset) ?? leader.epoch
    this.#acknowledgedEpoch = Math.max(this.#acknowledgedEpoch, epoch)
    const history = this.#history.of(leader.topicId, this.options.topic, this.options.partition)
    for (const [index, value] of values.entries())
      history.acknowledge(baseOffset + index, this.#isTombstone(value) ? '' : value, sentMs)
  }

  #isTombstone(value: string): boolean {
    return this.options.hasKeys === true && isDeletion(value)
  }

  /**
   * Returns true if a batch may be in the log even though its retry was rejected. After loading a producer snapshot, a
   * broker remembers only the producer's last batch. A retry of an older batch is then not recognized as a duplicate,
   * and gets OUT_OF_ORDER_SEQUENCE_NUMBER.
   */
  #isOutcomeUnknown({ tries }: Batch, code: ErrorCode | undefined): boolean {
    return code === ErrorCode.OUT_OF_ORDER_SEQUENCE_NUMBER && tries > 1 && this.options.window > 1
  }

  #resetProducerId(): void {
    this.#pending = []
    this.#producerId = -1
    this.#sequence = 0
  }

  /**
   * Checks that this producer's records appear in `values` in order and without duplicates. If the producer is
   * not idempotent, it only counts what acks=1 has lost.
   *
   * @param values all records of the partition
   */
  verify(values: readonly string[]): void {
    const kept = new Set(values)
    for (const value of this.#unreplicated)
      if (!kept.has(value)) this.#world.count('legal: records that acks=1 has lost')
    if (!this.options.idempotent) return
    let last = -1
    for (const value of values.filter((other) => other.startsWith(`${this.#name}:`))) {
      const number = Number(value.slice(this.#name.length + 1))
      must(number > last, 'a duplicate or reordered record', () => `${this.#name}: ${value} follows record ${last}`)
      last = number
    }
  }

  #checkResult(batch: Batch, code: ErrorCode | undefined, mayLackPrevious: boolean): void {
    if (code === undefined || code === ErrorCode.NONE || RETRIABLE.includes(code)) return
    if (code === ErrorCode.OUT_OF_ORDER_SEQUENCE_NUMBER && mayLackPrevious) return
    if (this.#isOutcomeUnknown(batch, code)) return
    must(
      false,
      'unexpected error for a producer',
      () =>
        `${this.#name}: ${this.options.topic}-${this.options.partition} rejects ${batch.values[0]} with ${errorName(code)}`,
    )
  }
}
