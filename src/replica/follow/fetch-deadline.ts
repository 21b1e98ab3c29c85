/** The minimum time that a follower waits for a Fetch response, in addition to the request's max_wait_ms. */
const MIN_ANSWER_MS = 2000
/**
 * The factor by which the Fetch timeout adapts to a slow leader. For example, if a response takes max_wait_ms + 1 s,
 * the next request is given at least max_wait_ms + 4 s.
 */
const SLOWDOWN = 4

/**
 * Computes how long a follower waits for a Fetch response before giving up on the connection. A dead connection must be
 * noticed soon, because writes with acks=all wait for the follower. The time limit grows after slow responses and after
 * timeouts, so that replication still works with a slow disk or network. The limit never exceeds
 * replica.socket.timeout.ms, which is the fixed limit in Apache Kafka.
 */
export class FetchDeadline {
  #answerMs = MIN_ANSWER_MS

  limitMs(maxWaitMs: number, socketTimeoutMs: number): number {
    return Math.min(maxWaitMs + this.#answerMs, socketTimeoutMs)
  }

  answered(afterMs: number, maxWaitMs: number): void {
    this.#answerMs = Math.max(MIN_ANSWER_MS, SLOWDOWN * (afterMs - maxWaitMs), this.#answerMs / 2)
  }

  timedOut(socketTimeoutMs: number): void {
    this.#answerMs = Math.min(2 * this.#answerMs, socketTimeoutMs)
  }
}
