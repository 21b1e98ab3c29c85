import { BATCH_OVERHEAD, BatchView } from '../../../protocol/records/batch.ts'
import type { Logger } from '../../base/logger.ts'
import type { Clock } from '../../base/time.ts'
import type { Partition } from '../partition.ts'

/**
 * The heap size divided by this value gives the number of producer states that the broker allows. A state describes one
 * producer in one partition and takes up to 600 bytes, so the states can fill about 60% of the heap.
 */
export const HEAP_BYTES_PER_PRODUCER = 1024
/** The broker recounts its producers only once per this many appends, because counting has to visit every partition. */
const APPENDS_PER_COUNT = 1000
/**
 * How often to recount the producers while the broker is at its producer limit. Some may have expired and made room.
 */
const RECOUNT_MS = 1000

export interface ProducerBudgetOptions {
  readonly clock: Clock
  readonly logger: Logger
  partitions(): Iterable<Partition>
  /**
   * Returns the broker's limit on the number of producer states. A producer has one state for each partition that it
   * writes to.
   */
  maxProducers(): number
}

/**
 * Limits how much producer state a broker keeps across all its partitions. A client may use a new producer id for each
 * batch, and each id stays in memory for producer.id.expiration.ms. Apache Kafka has no such limit, so it can run out
 * of heap (KIP-936).
 */
export class ProducerBudget {
  readonly #options: ProducerBudgetOptions
  #appends = 0
  #countedMs = 0
  /**
   * The error message with which new producers are refused, or undefined while the number of producers is below the
   * limit.
   */
  #refusal: string | undefined

  constructor(options: ProducerBudgetOptions) {
    this.#options = options
  }

  /**
   * Enforces the limit on the number of producers. Returns an error message if the limit has been reached and the
   * batch's producer is new to the partition. Returns undefined if the batch is allowed.
   */
  refusalOf(partition: Partition, records: Buffer): string | undefined {
    const isDue = this.#refusal !== undefined && this.#options.clock.monotonicMs() - this.#countedMs >= RECOUNT_MS
    if (++this.#appends >= APPENDS_PER_COUNT || isDue) this.#count()
    if (this.#refusal === undefined) return undefined
    const producerId = producerIdOf(records)
    return producerId < 0 || partition.log.producers.producers.has(producerId) ? undefined : this.#refusal
  }

  #count(): void {
    const { clock, logger, partitions, maxProducers } = this.#options
    this.#appends = 0
    this.#countedMs = clock.monotonicMs()
    let count = 0
    for (const { log } of partitions()) count += log.producers.producers.size
    const limit = maxProducers()
    if (count < limit) this.#refusal = undefined
    else if (this.#refusal === undefined) {
      this.#refusal =
        `The partitions of this broker know ${limit} producer ids, which is the limit for its heap. Reuse producers, ` +
        'lower producer.id.expiration.ms, or raise --max-old-space-size.'
      logger.warn(`new idempotent producers are refused. ${this.#refusal}`)
    }
  }
}

function producerIdOf(records: Buffer): number {
  if (records.length < BATCH_OVERHEAD) return -1
  const batch = new BatchView(records, 0, records.length)
  return batch.magic === 2 ? batch.producerId : -1
}
