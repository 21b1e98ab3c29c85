import { API_KEY } from '../../../protocol/api/index.ts'
import { ErrorCode, errorName } from '../../../protocol/errors.ts'
import { buildBatch } from '../../../protocol/records/build.ts'
import type { ClusterClient } from '../cluster-client.ts'
import { RETRIABLE } from '../producer.ts'
import { drawCodec } from '../traits.ts'
import { must } from '../violation.ts'
import type { World } from '../world.ts'
import type { MixedPartition, MixedTopics } from './topics.ts'

/** A request must be able to outlast a stalled sync and several elections. */
const TIMEOUT_MS = 9000
export const MAX_VALUE_BYTES = 90_000

interface SentRecord {
  readonly key: Buffer
  readonly value: Buffer
  readonly timestamp: number
}

/** Stands for a record in the history, which need not hold large values. */
export const summaryOf = ({ key, value }: { key: Buffer | null; value: Buffer | null }): string =>
  `${key} of ${value?.length} bytes`

/** A producer that writes to all partitions of one broker in one request, and never sends a record twice. */
export class MixedWriter {
  readonly #world: World
  readonly #client: ClusterClient
  readonly #topics: MixedTopics
  #sent = 0

  constructor(world: World, client: ClusterClient, topics: MixedTopics) {
    this.#world = world
    this.#client = client
    this.#topics = topics
  }

  /** Returns false if the client needs new metadata. */
  async write(only?: string): Promise<boolean> {
    const client = this.#client
    const known = this.#topics.ledFor(client).filter(({ partition }) => partition.topic === (only ?? partition.topic))
    if (known.length === 0) return false
    const { id, address } = client.random.pick(known).leader
    const batches = known
      .filter(({ leader }) => leader.id === id)
      .map((led) => ({ ...led, isMeant: this.#topics.watchName(led), records: this.#newRecords() }))
    const topicData = Array.from(
      Map.groupBy(batches, ({ partition }) => partition.topic),
      ([name, ofTopic]) => ({
        name,
        topicId: ofTopic[0]!.partition.topicId,
        partitionData: ofTopic.map(({ partition: { index }, records }) => ({ index, records: this.#encode(records) })),
      }),
    )
    const body = { acks: client.random.pick([-1, -1, -1, -1, 1, 0]), timeoutMs: TIMEOUT_MS, topicData }
    if (body.acks === 0) return client.sendOneWay(address, API_KEY.PRODUCE, body).then(() => true)
    const { responses } = await client.request(address, API_KEY.PRODUCE, body, { timeoutMs: TIMEOUT_MS + 1000 })
    let isCurrent = true
    for (const { partition, records, isMeant } of batches) {
      const { errorCode, baseOffset } = responses
        .find(({ name, topicId }) => name === partition.topic || topicId === partition.topicId)!
        .partitionResponses.find(({ index }) => index === partition.index)!
      must(
        errorCode === ErrorCode.NONE || RETRIABLE.includes(errorCode as ErrorCode),
        'unexpected error for a producer',
        () => `${partition.history.name}: ${errorName(errorCode)}`,
      )
      if (this.#topics.imageOf(partition) === undefined)
        this.#world.count('writes beside a topic that is created again')
      if (errorCode !== ErrorCode.NONE || !isMeant()) isCurrent = false
      else if (body.acks === -1) this.#acknowledged(partition, records, baseOffset)
    }
    return isCurrent
  }

  #acknowledged(partition: MixedPartition, records: readonly SentRecord[], baseOffset: number): void {
    const epoch = this.#topics.imageOf(partition)!.partitions.get(partition.index)!.leaderEpoch
    for (const [place, record] of records.entries()) {
      partition.history.acknowledge(baseOffset + place, summaryOf(record))
      partition.written.push({ offset: baseOffset + place, timestamp: record.timestamp, epoch })
    }
  }

  #newRecords(): SentRecord[] {
    const { random, name } = this.#client
    const { hasLargeBatches, hasOddTimestamps } = this.#world.traits.clients
    const nowMs = Math.floor(this.#world.time.wallMs())
    const oddTimestamp = () => (random.below(10) === 0 ? -1 : nowMs + 1000 - random.below(6000))
    const isLarge = hasLargeBatches && random.below(25) === 0
    return Array.from({ length: 1 + random.below(4) }, (_, place) => ({
      key: Buffer.from(`${name}:${this.#sent++}`),
      value: Buffer.alloc(random.below(isLarge && place === 0 ? MAX_VALUE_BYTES : 20), name),
      timestamp: hasOddTimestamps ? oddTimestamp() : nowMs,
    }))
  }

  #encode(records: readonly SentRecord[]): Buffer {
    return buildBatch({ records, codec: drawCodec(this.#world, this.#client.random) })
  }
}
