import { ErrorCode } from '../../../protocol/errors.ts'

/** Counters of the traffic that clients have caused by writing to and reading from one topic. */
export class TopicTraffic {
  messagesIn = 0
  bytesIn = 0
  bytesOut = 0
  bytesRejected = 0
  produceRequests = 0
  fetchRequests = 0
  failedProduceRequests = 0
  failedFetchRequests = 0
}

const REJECTED: ReadonlySet<number> = new Set([ErrorCode.MESSAGE_TOO_LARGE, ErrorCode.RECORD_LIST_TOO_LARGE])

/**
 * Counts produce and fetch traffic of clients. As in Apache Kafka, a request counts once per partition. `fetchRequests`
 * and `failedFetchRequests` also include the fetches of followers.
 */
export class ClientTraffic extends TopicTraffic {
  /** Traffic by topic name. Deleted topics are removed. */
  readonly topics = new Map<string, TopicTraffic>()

  appended(topic: string, messages: number, bytes: number): void {
    const traffic = this.#of(topic)
    this.produceRequests += 1
    this.messagesIn += messages
    this.bytesIn += bytes
    traffic.produceRequests += 1
    traffic.messagesIn += messages
    traffic.bytesIn += bytes
  }

  /** `topic` is undefined unless this broker has the partition, so that clients cannot add series at will. */
  refused(topic: string | undefined, code: ErrorCode, bytes: number): void {
    for (const traffic of topic === undefined ? [this] : [this, this.#of(topic)]) {
      traffic.produceRequests += 1
      traffic.failedProduceRequests += 1
      if (REJECTED.has(code)) traffic.bytesRejected += bytes
    }
  }

  /** Counts a partition of a Fetch response for its topic. */
  answered(topic: string, code: ErrorCode): void {
    const traffic = this.#of(topic)
    traffic.fetchRequests += 1
    if (code !== ErrorCode.NONE) traffic.failedFetchRequests += 1
  }

  /** Like `answered`, for a partition that has not been looked up. Returns false if its topic has no counters yet. */
  answeredEmpty(topic: string): boolean {
    const traffic = this.topics.get(topic)
    if (traffic !== undefined) traffic.fetchRequests += 1
    return traffic !== undefined
  }

  fetched(topic: string, bytes: number): void {
    this.bytesOut += bytes
    this.#of(topic).bytesOut += bytes
  }

  #of(topic: string): TopicTraffic {
    let traffic = this.topics.get(topic)
    if (traffic === undefined) {
      traffic = new TopicTraffic()
      this.topics.set(topic, traffic)
    }
    return traffic
  }
}
