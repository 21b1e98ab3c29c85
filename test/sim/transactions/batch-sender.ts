import type { ProduceResponse } from '../../../protocol/api/00-produce.ts'
import { API_KEY } from '../../../protocol/api/index.ts'
import { ErrorCode } from '../../../protocol/errors.ts'
import { buildBatch } from '../../../protocol/records/build.ts'
import { groupByTopic } from '../../../src/api/topics.ts'
import { isCompacted, keyOf } from '../cleanup.ts'
import type { ClientProcess } from '../client-process.ts'
import type { Leader } from '../cluster-client.ts'
import type { History } from '../history.ts'
import { RETRIABLE } from '../producer.ts'

/** A transactional id with its producer id and epoch, in the form in which requests carry them. */
export interface ProducerIdentity {
  readonly transactionalId: string
  readonly producerId: bigint
  readonly producerEpoch: number
}

export interface TopicPartition {
  readonly topic: string
  readonly partition: number
}

export interface PartitionWrite extends TopicPartition {
  readonly values: readonly string[]
}

interface Batch extends PartitionWrite {
  readonly topicId: string
  readonly sequence: number
}

type Result = ProduceResponse['responses'][number]['partitionResponses'][number]

export interface BatchSenderOptions {
  /** The version of the Produce requests to send. */
  readonly version: number
  /** How many times the sender tries to send a batch before giving up. */
  readonly maxTries: number
  readonly nowMs: () => number
}

/** Sends the batches of a transactional producer, with at most one batch in flight per partition. */
export class BatchSender {
  readonly #process: ClientProcess
  readonly #history: History
  readonly #options: BatchSenderOptions
  /** The next sequence number for each partition. */
  readonly #sequences = new Map<string, number>()

  constructor(process: ClientProcess, history: History, options: BatchSenderOptions) {
    this.#process = process
    this.#history = history
    this.#options = options
  }

  /** Resets the sequence numbers of all partitions to 0. It is called after the producer epoch has changed. */
  reset(): void {
    this.#sequences.clear()
  }

  /**
   * Sends one batch for each entry of `writes`, with retries. Returns NONE once all batches are acknowledged. If
   * another error code is returned, each batch may or may not be in its partition's log.
   */
  async send(producer: ProducerIdentity, writes: readonly PartitionWrite[]): Promise<ErrorCode> {
    const { client } = this.#process
    let pending = writes
    for (let tries = 0; tries < this.#options.maxTries; tries++) {
      if (tries > 0) {
        await client.refresh()
        await this.#process.backOff()
      }
      const results = await this.#sendOnce(producer, pending)
      const failure = results.find((code) => code !== undefined && code !== ErrorCode.NONE && !isRetriable(code))
      if (failure !== undefined) return failure
      pending = pending.filter((_, index) => results[index] !== ErrorCode.NONE)
      if (pending.length === 0) {
        for (const { topic, partition, values } of writes) this.#advance(`${topic}-${partition}`, values.length)
        return ErrorCode.NONE
      }
    }
    return ErrorCode.REQUEST_TIMED_OUT
  }

  #advance(partition: string, count: number): void {
    this.#sequences.set(partition, (this.#sequences.get(partition) ?? 0) + count)
  }

  /**
   * Sends one Produce request to each leader, and returns an error code for each batch. The code is undefined if no
   * response arrived for that batch.
   */
  async #sendOnce(
    producer: ProducerIdentity,
    writes: readonly PartitionWrite[],
  ): Promise<readonly (ErrorCode | undefined)[]> {
    const results = writes.map((): ErrorCode | undefined => undefined)
    const leaders: (Leader | undefined)[] = []
    for (const { topic, partition } of writes)
      leaders.push(await this.#process.client.findLeader(topic, partition, () => !this.#process.isKilled))
    const ids = new Set(leaders.flatMap((leader) => (leader === undefined ? [] : [leader.id])))
    const requests = [...ids].map(async (id) => {
      const positions = writes.flatMap((_, index) => (leaders[index]?.id === id ? [index] : []))
      const { address } = leaders[positions[0]!]!
      const batches = positions.map((index) => this.#batchOf(writes[index]!, leaders[index]!.topicId))
      const codes = await this.#request(address, producer, batches)
      for (const [place, index] of positions.entries()) results[index] = codes[place]
    })
    await Promise.all(requests)
    return results
  }

  #batchOf(write: PartitionWrite, topicId: string): Batch {
    return { ...write, topicId, sequence: this.#sequences.get(`${write.topic}-${write.partition}`) ?? 0 }
  }

  async #request(
    address: { readonly host: string; readonly port: number },
    producer: ProducerIdentity,
    batches: readonly Batch[],
  ): Promise<readonly (ErrorCode | undefined)[]> {
    const { client } = this.#process
    const { version } = this.#options
    const body = {
      transactionalId: producer.transactionalId,
      acks: -1,
      timeoutMs: 1000 + client.random.below(3000),
      topicData: groupByTopic(batches).map(({ topic: name, topicId, items }) => ({
        name,
        topicId,
        partitionData: items.map((batch) => ({ index: batch.partition, records: this.#encode(producer, batch) })),
      })),
    }
    const answer = await this.#process.attempt(() => client.request(address, API_KEY.PRODUCE, body, { version }))
    return batches.map((batch) => {
      const result = answer && resultOf(answer, batch)
      if (result?.errorCode === ErrorCode.NONE) this.#acknowledged(batch, result)
      return result?.errorCode as ErrorCode | undefined
    })
  }

  #acknowledged({ topic, topicId, partition, values }: Batch, { baseOffset }: Result): void {
    const history = this.#history.of(topicId, topic, partition)
    for (const [index, value] of values.entries()) history.acknowledge(baseOffset + index, value)
  }

  #encode({ producerId, producerEpoch }: ProducerIdentity, { topic, values, sequence }: Batch): Buffer {
    const timestamp = Math.floor(this.#options.nowMs())
    return buildBatch({
      isTransactional: true,
      producerId: Number(producerId),
      producerEpoch,
      baseSequence: sequence,
      records: values.map((value) => ({
        timestamp,
        key: isCompacted(topic) ? Buffer.from(keyOf(value)) : null,
        value: Buffer.from(value),
      })),
    })
  }
}

/** Finds a batch's result in a Produce response, which has topic names or topic ids depending on its version. */
function resultOf({ responses }: ProduceResponse, { topic, topicId, partition }: Batch): Result | undefined {
  return responses
    .find((response) => response.name === topic || response.topicId === topicId)
    ?.partitionResponses.find(({ index }) => index === partition)
}

/**
 * Returns whether a batch is sent again after this error. The retriable errors include CONCURRENT_TRANSACTIONS, which
 * means that the producer's previous transaction is still ending.
 */
const isRetriable = (code: ErrorCode): boolean => RETRIABLE.includes(code) || code === ErrorCode.CONCURRENT_TRANSACTIONS
