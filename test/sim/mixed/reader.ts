import { API_KEY } from '../../../protocol/api/index.ts'
import { ErrorCode, errorName } from '../../../protocol/errors.ts'
import { batches } from '../../../protocol/records/batch.ts'
import { readRecords } from '../../../protocol/records/record.ts'
import { attempt, type ClusterClient } from '../cluster-client.ts'
import { RETRIABLE } from '../consumer.ts'
import { must } from '../violation.ts'
import type { World } from '../world.ts'
import type { LedPartition, MixedPartition, MixedTopics, Written } from './topics.ts'
import { summaryOf } from './writer.ts'

/** A consumer that seeks to random offsets and times. */
export class MixedReader {
  readonly #world: World
  readonly #client: ClusterClient
  readonly #topics: MixedTopics

  constructor(world: World, client: ClusterClient, topics: MixedTopics) {
    this.#world = world
    this.#client = client
    this.#topics = topics
  }

  /** Returns false if the client needs new metadata. */
  async browse(): Promise<boolean> {
    const { random } = this.#client
    const known = this.#topics.ledFor(this.#client).filter(({ partition }) => partition.written.length > 0)
    if (known.length === 0) return false
    const led = random.pick(known)
    const { written, deletedBelow } = led.partition
    // A few deleted records are asked for too.
    const record = random.pick(written.filter(({ offset }) => offset >= deletedBelow - 8))
    if (random.below(3) > 0) return this.#search(led, Math.max(0, record.timestamp))
    return (await this.#fetch(led, record, 2000)) !== undefined
  }

  /** Reads each acknowledged record that was not deleted. */
  async verify(partition: MixedPartition): Promise<void> {
    let next = partition.deletedBelow
    for (const record of partition.written.toSorted((one, other) => one.offset - other.offset)) {
      while (record.offset >= next && this.#topics.imageOf(partition) !== undefined) {
        const led = this.#topics.ledFor(this.#client).find((each) => each.partition === partition)
        next = (led && (await attempt(() => this.#fetch(led, record, 1_000_000)))) ?? next
        if (record.offset >= next) await Promise.all([this.#client.refresh(), this.#client.sleep(100)])
      }
    }
  }

  /** Returns the offset after the last record of the response, or undefined after an error. */
  async #fetch(led: LedPartition, { offset, epoch }: Written, partitionMaxBytes: number): Promise<number | undefined> {
    const { partition, leader } = led
    const { topic, topicId, index, history } = partition
    const isMeant = this.#topics.watchName(led)
    const partitions = [{ partition: index, fetchOffset: offset, currentLeaderEpoch: leader.epoch, partitionMaxBytes }]
    const body = { maxWaitMs: 100, minBytes: 1, topics: [{ topic, topicId, partitions }], forgottenTopicsData: [] }
    const { responses } = await this.#client.request(leader.address, API_KEY.FETCH, body)
    if (!isMeant()) return undefined
    const { errorCode, records } = responses[0]!.partitions[0]!
    if (errorCode === ErrorCode.OFFSET_OUT_OF_RANGE) {
      const mayLack = offset < partition.deletedBelow || leader.epoch < epoch
      must(mayLack, 'an acknowledged record is lost', () => `${history.name}: offset ${offset} is out of range`)
      return undefined
    }
    if (!isAnswered(partition, errorCode)) return undefined
    let next = offset
    for (const batch of batches(records ?? Buffer.alloc(0))) {
      batch.ensureValid()
      must(batch.baseOffset <= next, 'a gap between offsets', () => `${history.name}: offset ${next} is skipped`)
      for (const record of readRecords(batch)) history.addRead(record.offset, summaryOf(record))
      next = batch.nextOffset
    }
    return next
  }

  /** A search by time must pass over no acknowledged record, and must not end at an earlier time. */
  async #search(led: LedPartition, timestamp: number): Promise<boolean> {
    const { partition, leader } = led
    const { topic: name, index: partitionIndex, history } = partition
    const isMeant = this.#topics.watchName(led)
    // Without a leader epoch in the request, a replaced leader answers too.
    const replica = this.#world.nodes[leader.id - 1]!.components?.broker?.replicas.partition(name, partitionIndex)
    const committedEnd = replica?.highWatermark ?? 0
    const later = partition.written.filter((record) => record.timestamp >= timestamp && record.offset < committedEnd)
    const topics = [{ name, partitions: [{ partitionIndex, timestamp: BigInt(timestamp) }] }]
    const body = { replicaId: -1, isolationLevel: 0, topics }
    const answer = await this.#client.request(leader.address, API_KEY.LIST_OFFSETS, body)
    const found = answer.topics[0]!.partitions[0]!
    if (!isMeant() || !isAnswered(partition, found.errorCode)) return false
    this.#world.count('searches by time')
    const skipped = later.find(
      ({ offset }) => offset >= partition.deletedBelow && (found.offset < 0 || offset < found.offset),
    )
    const what = `${history.name}: ${leader.address.host} finds offset ${found.offset} for ${timestamp}`
    must(skipped === undefined, 'a search by time skips a record', () => `${what}, not ${skipped!.offset}`)
    must(found.offset < 0 || found.timestamp >= timestamp, 'a search by time ends too early', () => what)
    return true
  }
}

function isAnswered({ history }: MixedPartition, errorCode: number): boolean {
  // Apache Kafka's clients retry the second error, which a replica of a deleted topic of the same name gives.
  const isRetriable = RETRIABLE.includes(errorCode as ErrorCode) || errorCode === ErrorCode.INCONSISTENT_TOPIC_ID
  must(
    errorCode === ErrorCode.NONE || isRetriable,
    'unexpected error for a consumer',
    () => `${history.name}: ${errorName(errorCode)}`,
  )
  return errorCode === ErrorCode.NONE
}
