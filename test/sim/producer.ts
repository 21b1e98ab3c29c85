import { API_KEY } from '../../protocol/api/index.ts'
import { ErrorCode, errorName } from '../../protocol/errors.ts'
import { buildBatch } from '../../protocol/records/build.ts'
import type { HostPort } from '../../src/base/network.ts'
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
const JAVA_CLIENT = { name: 'apache-kafka-java', version: '4.4.0' }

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
  sequence: number
  readonly values: readonly string[]
  /** The time of the first attempt to send this batch. */
  readonly sentMs: number
  tries: number
  /** The replicas of the nodes that ran at the first attempt. */
  readonly replicas: readonly (Partition | undefined)[]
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

/** Returns -1 after a pause if the broker gives no id. */
export async function initProducerId(client: ClusterClient, address: HostPort): Promise<number> {
  const body = { transactionalId: null, transactionTimeoutMs: 60_000 }
  const answer = await attempt(() => client.request(address, API_KEY.INIT_PRODUCER_ID, body))
  if (answer?.errorCode === ErrorCode.NONE) return Number(answer.producerId)
  await client.sleep(100)
  await client.refresh()
  return -1
}

/**
 * A simulated producer that writes to one partition. The producer keeps track of every acknowledged record, so that the
 * simulator can later check that none was lost. An idempotent one names itself as the Java client, and reacts to errors
 * as that client does.
 */
export class Producer {
  readonly options: ProducerOptions
  #stopped = false
  readonly #world: World
  readonly #client: ClusterClient
  readonly #history: History
  readonly #name: string
  #producerId = -1
  #epoch = 0
  #sequence = 0
  /** The sequence number that follows the newest acknowledged batch. */
  #afterAcknowledged = 0
  /** The answers on which a producer of librdkafka would have failed for good, by the first value of the batch. */
  readonly #outOfOrder = new Map<string, string>()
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
    if (options.idempotent) client.software = JAVA_CLIENT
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
        this.#producerId = await initProducerId(this.#client, leader.address)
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

  #newBatch(): Batch {
    const count = 1 + this.#client.random.below(MAX_RECORDS)
    const values = Array.from({ length: count }, (_, i) => `${this.#name}:${this.#sent + i}`)
    this.#sent += count
    const replicas = this.#world.nodes.map(({ id }) => this.#replicaOn({ id }))
    const batch = { sequence: this.#sequence, values, sentMs: this.#world.time.wallMs(), tries: 0, replicas }
    this.#sequence += count
    return batch
  }

  /** Sends all pending batches in order on one connection. Returns true if none is left. */
  async #sendAll(leader: Leader): Promise<boolean> {
    const batches = this.#pending
    // Only a broker that lacks the batch before may find a batch out of order. Apache Kafka's client then retries too.
    let mayLackPrevious = this.#isBehind(leader)
    if (this.#needsEarlierBatches(leader)) this.#world.count('retries of a batch that a producer snapshot lacks')
    const outcomes = await Promise.all(batches.map((batch) => this.#send(leader, batch)))
    let needsEpoch = false
    for (const [index, code] of outcomes.entries()) {
      const batch = batches[index]!
      this.#checkResult(batch, code, mayLackPrevious)
      mayLackPrevious ||= code !== ErrorCode.NONE
      needsEpoch ||= code === ErrorCode.OUT_OF_ORDER_SEQUENCE_NUMBER && batch.sequence === this.#afterAcknowledged
      if (code === ErrorCode.NONE)
        this.#afterAcknowledged = Math.max(this.#afterAcknowledged, batch.sequence + batch.values.length)
    }
    this.#pending = batches.filter((batch, index) => {
      // The Java client lets a batch expire that later ones have overtaken. `verify` demands that its loss was accepted.
      const expires = this.#outOfOrder.has(batch.values[0]!) && batch.sequence < this.#afterAcknowledged
      const isDone = outcomes[index] === ErrorCode.NONE || (expires && !needsEpoch)
      return !isDone && (this.options.idempotent || batch.tries < MAX_TRIES)
    })
    if (needsEpoch) this.#bumpEpoch()
    return this.#pending.length === 0
  }

  /** Returns whether the leader has started from a snapshot that was taken after two of the pending batches. */
  #needsEarlierBatches(leader: Leader): boolean {
    const replica = this.#replicaOn(leader)
    const [first, second] = this.#pending
    if (!replica?.isLeader || second === undefined || first!.replicas.includes(replica)) return false
    const { producers, snapshots } = replica.log.producers
    const lastSequence = second.sequence + second.values.length - 1
    const stored = producers.get(this.#producerId)?.batches.find((batch) => batch.lastSequence === lastSequence)
    return stored !== undefined && stored.lastOffset < (snapshots.latest() ?? 0)
  }

  /** Returns whether the broker has yet to learn of the leader epoch of the last acknowledged batch. */
  #isBehind(leader: Leader): boolean {
    const replica = this.#replicaOn(leader)
    return replica !== undefined && replica.leaderEpoch < this.#acknowledgedEpoch
  }

  #replicaOn({ id }: Pick<Leader, 'id'>): Partition | undefined {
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
    const timestamp = this.#world.recordTimeMs()
    const producer =
      this.#producerId < 0 ? {} : { producerId: this.#producerId, producerEpoch: this.#epoch, baseSequence: sequence }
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
   * The Java client does this if the batch after its last acknowledged one is out of order. No broker can recognize the
   * renumbered batches, so those that are already in the log are stored again.
   */
  #bumpEpoch(): void {
    this.#epoch++
    this.#sequence = 0
    this.#afterAcknowledged = 0
    for (const batch of this.#pending) {
      batch.sequence = this.#sequence
      this.#sequence += batch.values.length
    }
  }

  /**
   * Checks that this producer's records appear in `values` in order and without duplicates. If the producer is
   * not idempotent, it only counts what acks=1 has lost.
   *
   * @param values all records of the partition
   * @param givenUp uncommitted records whose loss an operator has accepted. Their retry is stored behind later records.
   */
  verify(values: readonly string[], givenUp: ReadonlySet<string> = new Set()): void {
    const kept = new Set(values)
    for (const value of this.#unreplicated)
      if (!kept.has(value)) this.#world.count('legal: records that acks=1 has lost')
    if (!this.options.idempotent) return
    let last = -1
    for (const value of values.filter((other) => other.startsWith(`${this.#name}:`))) {
      must(kept.delete(value), 'a duplicate or reordered record', () => `${this.#name}: ${value} is stored twice`)
      if (givenUp.has(value)) continue
      const number = Number(value.slice(this.#name.length + 1))
      must(number > last, 'a duplicate or reordered record', () => `${this.#name}: ${value} follows record ${last}`)
      last = number
    }
    for (const [value, answer] of this.#outOfOrder)
      must(givenUp.has(value), 'unexpected error for a producer', () => answer)
  }

  #checkResult(batch: Batch, code: ErrorCode | undefined, mayLackPrevious: boolean): void {
    if (code === undefined || code === ErrorCode.NONE || RETRIABLE.includes(code)) return
    if (code === ErrorCode.OUT_OF_ORDER_SEQUENCE_NUMBER && mayLackPrevious) return
    const answer = `${this.#name}: ${this.options.topic}-${this.options.partition} rejects ${batch.values[0]} with ${errorName(code)}`
    must(code === ErrorCode.OUT_OF_ORDER_SEQUENCE_NUMBER, 'unexpected error for a producer', () => answer)
    // The run goes on, so that it also shows the duplicates which the Java client writes next.
    this.#outOfOrder.set(batch.values[0]!, answer)
  }
}
