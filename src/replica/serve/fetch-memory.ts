/**
 * The memory limit for the records of all Fetch responses together. Once it is reached, each response is limited to a
 * guaranteed minimum size.
 */
export const MAX_FETCHED_BYTES = 128 * 1024 * 1024
/** A consumer's response may use this fraction of the free memory, so that slow consumers never take all of it. */
const SHARE_OF_FREE = 1 / 8
/**
 * The size that a consumer's Fetch response may have even when memory is short. It equals `MAX_BYTES_UNSENT`, the
 * amount of response data that any connection may buffer.
 */
export const MIN_CONSUMER_BYTES = 256 * 1024
/**
 * The size that a follower's Fetch response may have even when memory is short. It is large because writes with
 * acks=all wait for followers. Memory use stays bounded, since each broker runs a limited number of fetchers. The value
 * equals the default of replica.fetch.response.max.bytes.
 */
export const MIN_FOLLOWER_BYTES = 10 * 1024 * 1024
/**
 * The size that a response to Fetch v0-2 may have even when memory is short. A smaller limit could cut off a large
 * message, and the client would then wrongly report that its own fetch size is too small.
 */
export const MIN_OLD_FETCH_BYTES = 1024 * 1024

/**
 * Limits the memory of Fetch responses. Records stay in memory until the client has received them, so a client that
 * requests much and reads slowly could otherwise use up the broker's memory. Records that are sent directly from a file
 * are counted too.
 *
 * A consumer's response may use only a fraction of the free memory, so most of that memory is left to other clients. A
 * connection has one Fetch response at a time, so the limit per response is also a limit per connection. Clients accept
 * these limits, because the protocol always allows a response to be smaller than requested.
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

  /**
   * Returns how many more bytes a Fetch response may take if it already holds `heldBytes`. The first batch of a
   * response may exceed this limit (KIP-74).
   */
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
