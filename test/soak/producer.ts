import { API_KEY } from '../../protocol/api/index.ts'
import { Codec } from '../../protocol/compression/index.ts'
import { errorName } from '../../protocol/errors.ts'
import { addToSequence } from '../../protocol/records/batch.ts'
import { buildBatch } from '../../protocol/records/build.ts'
import { type Peer, PeerError } from '../../src/net/peer.ts'
import type { SeededRandom } from '../../src/testing/seeded-random.ts'
import { expect, recordOf } from './content.ts'

/**
 * A sample of Produce versions, from which the producer picks one at random for each request. A version in this list
 * must allow zstd (v7 and later) and must identify topics by name (up to v12).
 */
const PRODUCE_VERSIONS = [7, 8, 9, 11, 12]
/**
 * The maximum number of batches that an idempotent producer has in flight per partition. It is five because a broker
 * detects duplicates only among a producer's last five batches.
 */
const MAX_IN_FLIGHT = 5
const LAST_SEQUENCE = 2 ** 31 - 1

interface Batch {
  readonly partition: SoakPartition
  readonly first: number
  readonly count: number
  readonly records: Buffer
}

interface Request {
  readonly acks: 1 | -1
  readonly batches: readonly Batch[]
}

/** Tracks the records that were sent to a partition, and the offsets at which they were acknowledged. */
export class SoakPartition {
  readonly topic: string
  readonly index: number
  readonly salt: number
  readonly idempotent: boolean
  /** The serial number of the next record to send. */
  next = 0
  /** Sequence number of the next record, for idempotent producers. */
  sequence = 0
  /**
   * The batches sent so far, as a map from first record number to record count. The producer numbers its records 0, 1,
   * 2 and so on.
   */
  readonly sent = new Map<number, number>()
  /** The base offset of each acknowledged batch, keyed by the serial number of its first record. */
  readonly acknowledged = new Map<number, number>()
  /** One past the largest acknowledged offset. */
  acknowledgedEnd = 0
  /** All records below this offset were verified. */
  verifiedEnd = 0
  /**
   * The number of the last record that the test has read back and checked. The producer numbers its records from 0.
   * Without idempotence, these numbers can differ from the offsets.
   */
  verifiedNumber = -1

  constructor(topic: string, index: number, salt: number, idempotent: boolean) {
    this.topic = topic
    this.index = index
    this.salt = salt
    this.idempotent = idempotent
  }

  get name(): string {
    return `${this.topic}-${this.index}`
  }

  acknowledge({ first, count }: Batch, baseOffset: number): void {
    // An idempotent producer's record number N must land at offset N: no record may be lost or duplicated, and no other
    // producer writes to the partition.
    const wanted = this.idempotent ? first : undefined
    expect(
      wanted === undefined || wanted === baseOffset,
      () => `${this.name}: record ${first} was acknowledged at offset ${baseOffset}`,
    )
    expect(
      baseOffset >= this.acknowledgedEnd,
      () => `${this.name}: record ${first} was acknowledged at offset ${baseOffset}, below ${this.acknowledgedEnd}`,
    )
    this.acknowledged.set(first, baseOffset)
    this.acknowledgedEnd = baseOffset + count
  }
}

/** A producer that sends several requests at a time, each with batches for one or more of its partitions. */
export class SoakProducer {
  readonly partitions: readonly SoakPartition[]
  readonly #idempotent: boolean
  readonly #random: SeededRandom
  readonly #firstTimestamp: number
  readonly #onAcknowledged: (records: number) => void
  /** Requests without a response, in the order sent. */
  #unanswered: Request[] = []
  #producerId = -1
  readonly producerIds: number[] = []

  constructor(
    partitions: readonly SoakPartition[],
    random: SeededRandom,
    firstTimestamp: number,
    onAcknowledged: (records: number) => void,
  ) {
    this.partitions = partitions
    this.#idempotent = partitions[0]!.idempotent
    this.#random = random
    this.#firstTimestamp = firstTimestamp
    this.#onAcknowledged = onAcknowledged
  }

  /** Resends pending requests, then sends new ones until the broker closes the connection. @throws Violation */
  async run(peer: Peer): Promise<void> {
    try {
      await this.#resend(peer)
      if (this.#idempotent && (this.#producerId < 0 || this.#random.below(10) === 0)) await this.#initProducerId(peer)
      await Promise.all(Array.from({ length: 1 + this.#random.below(MAX_IN_FLIGHT) }, () => this.#loop(peer)))
    } catch (error) {
      if (!(error instanceof PeerError)) throw error
      expect(error.code === 'ECLOSED', () => `${this.partitions[0]!.topic}: ${error.message}`)
    }
  }

  /**
   * Resends the requests that got no response. If the producer is not idempotent, the requests are dropped instead,
   * because the broker could not recognize a resent batch as a duplicate.
   */
  async settle(peer: Peer): Promise<void> {
    await this.#resend(peer)
  }

  async #resend(peer: Peer): Promise<void> {
    const again = this.#unanswered
    if (!this.#idempotent) {
      this.#unanswered = []
      return
    }
    // The requests are resent either all at once, as clients do on a new connection, or one by one.
    if (this.#random.below(2) === 0) await Promise.all(again.map((request) => this.#exchange(peer, request)))
    else for (const request of [...again]) await this.#exchange(peer, request)
  }

  async #initProducerId(peer: Peer): Promise<void> {
    const { errorCode, producerId } = await peer.send(API_KEY.INIT_PRODUCER_ID, {
      transactionalId: null,
      transactionTimeoutMs: 1,
    })
    expect(errorCode === 0, () => `InitProducerId: ${errorName(errorCode)}`)
    this.#producerId = Number(producerId)
    this.producerIds.push(this.#producerId)
    // Some partitions start near the largest sequence number, to test that the sequence wraps around to 0. This is
    // possible because the broker accepts any sequence number in a producer's first batch.
    for (const partition of this.partitions)
      partition.sequence = this.#random.below(4) === 0 ? LAST_SEQUENCE - this.#random.below(2000) : 0
  }

  async #loop(peer: Peer): Promise<never> {
    for (;;) {
      const request = this.#newRequest()
      this.#unanswered.push(request)
      await this.#exchange(peer, request)
    }
  }

  #newRequest(): Request {
    const random = this.#random
    const chosen = this.partitions.filter(() => random.below(3) > 0)
    const partitions = chosen.length > 0 ? chosen : [this.partitions[random.below(this.partitions.length)]!]
    return { acks: random.below(2) === 0 ? 1 : -1, batches: partitions.map((partition) => this.#newBatch(partition)) }
  }

  #newBatch(partition: SoakPartition): Batch {
    const random = this.#random
    const count = 1 + random.below([1, 5, 40, 300][random.below(4)]!)
    const first = partition.next
    const records = Array.from({ length: count }, (_, index) =>
      recordOf(partition.salt, first + index, this.#firstTimestamp),
    )
    const codec = [Codec.NONE, Codec.NONE, Codec.GZIP, Codec.SNAPPY, Codec.LZ4, Codec.ZSTD][random.below(6)]!
    const producer = this.#idempotent
      ? { producerId: this.#producerId, producerEpoch: 0, baseSequence: partition.sequence }
      : {}
    partition.next += count
    partition.sequence = addToSequence(partition.sequence, count)
    partition.sent.set(first, count)
    return { partition, first, count, records: buildBatch({ records, codec, ...producer }) }
  }

  async #exchange(peer: Peer, request: Request): Promise<void> {
    const { acks, batches } = request
    const topics = [...new Set(batches.map(({ partition }) => partition.topic))]
    const body = {
      acks,
      timeoutMs: 30_000,
      topicData: topics.map((name) => ({
        name,
        partitionData: batches
          .filter(({ partition }) => partition.topic === name)
          .map(({ partition, records }) => ({ index: partition.index, records })),
      })),
    }
    const version = PRODUCE_VERSIONS[this.#random.below(PRODUCE_VERSIONS.length)]!
    const { responses } = await peer.send(API_KEY.PRODUCE, body, { version })
    for (const batch of batches) {
      const { topic, index, name } = batch.partition
      const answer = responses
        .find((response) => response.name === topic)
        ?.partitionResponses.find((response) => response.index === index)
      expect(answer !== undefined, () => `${name}: the response has no result for record ${batch.first}`)
      expect(
        answer.errorCode === 0,
        () =>
          `${name}: record ${batch.first} (acks=${acks}, v${version}) was rejected with ${errorName(answer.errorCode)}`,
      )
      batch.partition.acknowledge(batch, answer.baseOffset)
    }
    this.#unanswered.splice(this.#unanswered.indexOf(request), 1)
    this.#onAcknowledged(batches.reduce((sum, { count }) => sum + count, 0))
  }
}
