/**
 * The memory limit for the records of all Fetch responses together. Once it is reached, each response is limited to a
 * guaranteed minimum size.
 */
export const MAX_FETCHED_BYTES = 128 * 1024 * 1024
/** A consumer's response may use this fraction of the free memory, so that slow consumers never take all of it. */
const SHARE_OF_FREE = 1 / 8
/**
 * The size that a consumer's Fetch response may have even when memory is short. It equals the number of unsent bytes
 * that a connection may have when the broker starts on its next request.
 */
export const MIN_CONSUMER_BYTES = 256 * 1024
/**
 * The size that a follower's Fetch response may have even when memory is short. It is the default of
 * replica.fetch.response.max.bytes. Followers get this much because acks=all waits for them, and because there are at
 * most brokers times num.replica.fetchers of them.
 */
export const MIN_FOLLOWER_BYTES = 10 * 1024 * 1024
/**
 * The size that a response to Fetch v0 to v2 may have even when memory is short. Such clients treat a truncated message
 * as one that exceeds their own size limit.
 */
export const MIN_OLD_FETCH_BYTES = 1024 * 1024

/**
 * Limits the memory of Fetch responses. Records in buffers stay in memory from the read until the client has received
 * them, and the client decides how much it requests and how fast it reads. File ranges are counted like buffers.
 *
 * A connection has one Fetch response at a time, so a limit per response is a limit per connection. The limit is a part
 * of the free memory: clients that request much and read slowly leave most of it to others. A Fetch response may always
 * have fewer bytes than requested.
 */
export class FetchMemory {
  readonly #limit: number
  readonly #unsentBytes: () => number
  #reading = 0

  /** Creates the limiter. `unsentBytes` returns the total size of the responses that clients have not received yet. */
  constructor(unsentBytes: () => number, limit = MAX_FETCHED_BYTES) {
    this.#unsentBytes = unsentBytes
    this.#limit = limit
  }

  /** Bytes neither reserved for disk reads nor held by unsent responses. */
  get free(): number {
    return Math.max(0, this.#limit - this.#reading - this.#unsentBytes())
  }

  /** Returns how many bytes a response that holds `heldBytes` may add. Its first batch is exempt (KIP-74). */
  room(isFollower: boolean, heldBytes = 0): number {
    const { free } = this
    const answerBytes = isFollower
      ? Math.max(free, MIN_FOLLOWER_BYTES)
      : Math.max(free * SHARE_OF_FREE, MIN_CONSUMER_BYTES)
    return Math.max(0, Math.floor(answerBytes) - heldBytes)
  }

  take(bytes: number): void {
    this.#reading += bytes
  }

  release(bytes: number): void {
    this.#reading -= bytes
  }
}
