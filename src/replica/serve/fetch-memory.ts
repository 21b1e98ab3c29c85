import { RESPONSE_LEVELS } from '../../base/budgets/table.ts'

/**
 * Even when memory is short, a consumer's Fetch response may be this large. A lower limit would gain little, since any
 * connection is allowed to buffer this much unsent data (`MAX_BYTES_UNSENT`).
 */
export const MIN_CONSUMER_BYTES = 256 * 1024
/**
 * A follower's Fetch response may be this large even when memory is short, since slowing down followers would delay
 * acks=all writes. The value is the default of replica.fetch.response.max.bytes. Total memory use stays bounded,
 * because each broker runs a limited number of fetchers.
 */
export const MIN_FOLLOWER_BYTES = 10 * 1024 * 1024
/**
 * Even when the broker is short of memory, it does not reduce the size limit of a Fetch v0-2 response below this value.
 * A lower limit could cut a message in half, and clients that use these old versions would then fail with an error that
 * blames their own fetch size.
 */
export const MIN_OLD_FETCH_BYTES = 1024 * 1024
/** When no memory is left, a consumer still gets batches up to this size, which the buffer of its socket takes. */
export const RATION_BYTES = 16 * 1024
/** If that leaves it without records, its Fetch waits this long, so that it does not spin. */
export const RATION_WAIT_MS = 50

/** What a consumer may read. After 'nothing' its request must be answered without another read. */
export type Allowance = 'usual' | 'ration' | 'nothing'

/**
 * Limits the total size of unsent Fetch responses, so that slow clients cannot fill the broker's memory. Records that
 * are sent straight from a file also count toward the limit.
 *
 * Each consumer connection may take only a fraction of the free memory, so that one consumer cannot crowd out the
 * others. A response may therefore be smaller than the client asked for, which the protocol allows.
 */
export class FetchMemory {
  readonly #limit: () => number
  readonly #unsentBytes: () => number
  readonly #heldBytes: () => number
  #reading = 0
  #readingForConsumers = 0
  /** The consumers that have fetched since memory became scarce. */
  #returning: WeakSet<object> | undefined

  /**
   * @param unsentBytes returns the total size of the responses that have not been received yet
   * @param heldBytes returns the part of them that is in memory, and meant for clients
   */
  constructor(unsentBytes: () => number, limit: () => number, heldBytes = unsentBytes) {
    this.#heldBytes = heldBytes
    this.#unsentBytes = unsentBytes
    this.#limit = limit
  }

  /** The bytes still available for fetches: the limit minus what disk reads and unsent responses are using. */
  get free(): number {
    return Math.max(0, this.#limit() - this.#reading - this.#unsentBytes())
  }

  /**
   * Returns how many more bytes a Fetch response may take if it already holds `heldBytes`. The first batch of a
   * response may exceed this limit (KIP-74).
   */
  room(isFollower: boolean, heldBytes = 0): number {
    const { free } = this
    const answerBytes = isFollower
      ? Math.max(free, MIN_FOLLOWER_BYTES)
      : Math.max(free * RESPONSE_LEVELS.oneResponse, MIN_CONSUMER_BYTES)
    return Math.max(0, Math.floor(answerBytes) - heldBytes)
  }

  /**
   * Decides about a consumer's read. When memory is scarce, its first Fetch is answered without records. A stalled
   * consumer sends no second one, which leaves the rest of the memory to those that read.
   */
  allowanceOf(consumer: object): Allowance {
    const usedBytes = this.#readingForConsumers + this.#heldBytes()
    if (usedBytes < this.#limit() * RESPONSE_LEVELS.proof) {
      this.#returning = undefined
      return 'usual'
    }
    this.#returning ??= new WeakSet()
    if (this.#returning.has(consumer)) return usedBytes < this.#limit() ? 'usual' : 'ration'
    this.#returning.add(consumer)
    return 'nothing'
  }

  take(bytes: number, isFollower = false): void {
    if (!isFollower) this.#readingForConsumers += bytes
    this.#reading += bytes
  }

  release(bytes: number, isFollower = false): void {
    if (!isFollower) this.#readingForConsumers -= bytes
    this.#reading -= bytes
  }
}
