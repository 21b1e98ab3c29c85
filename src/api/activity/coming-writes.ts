import type { ProduceRequest, ProduceResponse } from '../../../protocol/api/00-produce.ts'
import { API_KEY } from '../../../protocol/api/index.ts'
import { crc32c } from '../../../protocol/checksum.ts'
import { errorName, isRetriable } from '../../../protocol/errors.ts'
import { BATCH_OVERHEAD } from '../../../protocol/records/batch.ts'
import { BoundedMap, shortened } from '../../base/bounded.ts'
import type { ClientConnection, RequestHeader } from '../../base/request.ts'
import type { Clock } from '../../base/time.ts'
import type { Exchange, Facts, Link } from '../witness/facts.ts'

const MAX_STARTING = 1000
const MAX_REFUSED = 1000
const MAX_TOPICS = 10_000
/** So many bytes of its records tell a batch from the others of its client. */
const TELLING_BYTES = 1024
/** Clients double their pause with each retry, and add jitter. */
const BACKOFF = { factor: 3, maxMs: 6000 }
/** A producer that is refused one of these backs off before it writes. */
const BEFORE_WRITE: readonly number[] = [API_KEY.METADATA, API_KEY.ADD_PARTITIONS_TO_TXN]
/**
 * What a client sends before its first Produce; that of NestJS first joins a group. Any other request shows that it has
 * begun its work.
 */
const OF_START: readonly number[] = [
  API_KEY.API_VERSIONS,
  API_KEY.SASL_HANDSHAKE,
  API_KEY.SASL_AUTHENTICATE,
  API_KEY.METADATA,
  API_KEY.GET_TELEMETRY_SUBSCRIPTIONS,
  API_KEY.INIT_PRODUCER_ID,
  API_KEY.FIND_COORDINATOR,
  API_KEY.JOIN_GROUP,
  API_KEY.SYNC_GROUP,
]

/** The answered Produce requests for one topic. */
export interface Attempts {
  readonly count: number
  /** That of the last one. */
  readonly clientId: string
  /** When the last one was accepted. */
  readonly acceptedMs: number
}

/** A batch that has got a retriable error, or has lost its connection. */
interface Refusal {
  readonly clientId: string
  readonly topic: string
  readonly error: string
  readonly atMs: number
  /** The time since the refusal before it, or 0. */
  readonly pauseMs: number
}

/** What a Produce request has for one topic. The records themselves may be released before the answer. */
interface Sent {
  readonly topic: string
  readonly batches: readonly { readonly index: number; readonly hash: number }[]
}

interface NamedTopic {
  readonly name?: string | undefined
  readonly topicId?: string | undefined
}

/** Notices writes that no log shows yet: a producer that starts, and a Produce request that is delayed or refused. */
export class ComingWrites implements Facts {
  /** By topic. */
  readonly attempts = new BoundedMap<string, Attempts>(MAX_TOPICS)
  readonly #topicNameOf: (topicId: string) => string | undefined
  readonly #refused = new BoundedMap<string, Refusal>(MAX_REFUSED)
  readonly #clock: Clock
  readonly #unanswered = new WeakMap<ClientConnection, Map<RequestHeader, readonly Sent[]>>()
  /** The newest connection of each client id that has done nothing since but prepare. */
  readonly #starting = new BoundedMap<string, { readonly number: number; readonly atMs: number }>(MAX_STARTING)
  #testSinceMs = -Infinity
  #watchedSinceMs: number | undefined

  constructor(clock: Clock, topicNameOf: (topicId: string) => string | undefined) {
    this.#topicNameOf = topicNameOf
    this.#clock = clock
  }

  connected({ clientId, number, isTool }: Link): void {
    if (!isTool) this.#starting.set(clientId, { number, atMs: this.#clock.monotonicMs() })
  }

  disconnected({ clientId, number }: Link): void {
    if (this.#starting.get(clientId)?.number === number) this.#starting.delete(clientId)
  }

  requested(link: Link, header: RequestHeader, request: unknown): void {
    const { apiKey } = header
    if (apiKey === API_KEY.PRODUCE) {
      const unanswered = this.#unanswered.get(link.connection) ?? new Map()
      const sent = (request as ProduceRequest).topicData.map((data) => ({
        topic: this.#nameOf(data),
        batches: data.partitionData.map(({ index, records }) => ({ index, hash: hashOf(records) })),
      }))
      this.#unanswered.set(link.connection, unanswered.set(header, sent))
      this.#starting.delete(link.clientId)
    } else if (apiKey === API_KEY.INIT_PRODUCER_ID) this.connected(link)
    else if (!OF_START.includes(apiKey)) this.disconnected(link)
  }

  answered(link: Link, exchange: Exchange): void {
    const { incoming, error, failure } = exchange
    const { apiKey } = incoming.header
    if (failure?.isInjected && isRetriable(error) && BEFORE_WRITE.includes(apiKey)) this.connected(link)
    if (apiKey !== API_KEY.PRODUCE) return
    const { clientId, connection } = link
    const unanswered = this.#unanswered.get(connection)
    const sent = unanswered?.get(incoming.header) ?? []
    unanswered?.delete(incoming.header)
    const hasFailed = Boolean(error || failure)
    const errorOf = hasFailed ? retriableErrors(exchange, this.#nameOf) : undefined
    for (const { topic, batches } of sent) {
      const { count = 0, acceptedMs = -Infinity } = this.attempts.get(topic) ?? {}
      this.attempts.set(topic, {
        count: count + 1,
        clientId,
        acceptedMs: hasFailed ? acceptedMs : this.#clock.monotonicMs(),
      })
      if (!hasFailed && this.#refused.size === 0) continue
      for (const { index, hash } of batches) this.#noteBatch(clientId, topic, hash, errorOf?.(topic, index))
    }
  }

  beginTest(): void {
    this.#testSinceMs = this.#clock.monotonicMs()
    this.#watchedSinceMs = undefined
  }

  /** Returns the last client id for each topic that clients have written to since `beginTest`. */
  writersOfTest(): Map<string, string> {
    const written = [...this.attempts].filter(([, { acceptedMs }]) => acceptedMs > this.#testSinceMs)
    return new Map(written.map(([topic, { clientId }]) => [topic, clientId]))
  }

  /** To be called when a test begins to wait for the hits of a fault, and so not for the sends that they refuse. */
  beginWatch(): void {
    this.#watchedSinceMs ??= this.#clock.monotonicMs()
  }

  /** Returns the time of `beginWatch`, or else the present. */
  endWatch(): number {
    const sinceMs = this.#watchedSinceMs ?? this.#clock.monotonicMs()
    this.#watchedSinceMs = undefined
    return sinceMs
  }

  /**
   * Returns the refused batches that may still come again: within this time, or later if their client backs off.
   * @param watchedSinceMs a backoff counts only for later refusals. After an earlier one the test has usually seen its
   *   send fail for good.
   */
  awaitedRetries(withinMs: number, watchedSinceMs: number): Refusal[] {
    const nowMs = this.#clock.monotonicMs()
    const backoffOf = ({ atMs, pauseMs }: Refusal): number =>
      atMs < watchedSinceMs ? 0 : Math.min(BACKOFF.factor * pauseMs, BACKOFF.maxMs)
    return [...this.#refused.values()].filter((one) => nowMs - one.atMs < Math.max(withinMs, backoffOf(one)))
  }

  /** Returns the id of a client that has connected within this time, and may be preparing its first write. */
  startingClient(withinMs: number): string | undefined {
    const sinceMs = this.#clock.monotonicMs() - withinMs
    return [...this.#starting].find(([, { atMs }]) => atMs > sinceMs)?.[0]
  }

  unansweredTopics(connection: ClientConnection): string[] {
    return [...(this.#unanswered.get(connection)?.values() ?? [])].flat().map(({ topic }) => topic)
  }

  /** Another batch of the client may overtake a retry. A retry may have another header, partition and connection. */
  #noteBatch(clientId: string, topic: string, hash: number, error: string | undefined): void {
    const key = `${hash} ${topic} ${clientId}`
    const atMs = this.#clock.monotonicMs()
    for (const [old, refusal] of this.#refused) {
      if (atMs - refusal.atMs < BACKOFF.maxMs) break
      this.#refused.delete(old)
    }
    const pauseMs = atMs - (this.#refused.get(key)?.atMs ?? atMs)
    this.#refused.delete(key)
    if (error !== undefined) this.#refused.set(key, { clientId, topic, error, atMs, pauseMs })
  }

  readonly #nameOf = ({ name, topicId = '' }: NamedTopic): string =>
    shortened(name || (this.#topicNameOf(topicId) ?? topicId))
}

const hashOf = (records: Buffer | null): number =>
  records === null || records.length <= BATCH_OVERHEAD
    ? 0
    : crc32c(records, BATCH_OVERHEAD, Math.min(records.length, BATCH_OVERHEAD + TELLING_BYTES))

/** Returns the error, if any, after which a client sends the batch of a partition again. */
function retriableErrors(
  { request, response }: Exchange,
  nameOf: (topic: NamedTopic) => string,
): (topic: string, index: number) => string | undefined {
  if (response === null) return () => ((request as ProduceRequest).acks === 0 ? undefined : 'a closed connection')
  const errors = new Map<string, string>()
  for (const topic of (response as typeof ProduceResponse.Input).responses)
    for (const { index, errorCode = 0 } of topic.partitionResponses)
      if (isRetriable(errorCode)) errors.set(`${nameOf(topic)} ${index}`, errorName(errorCode))
  return (topic, index) => errors.get(`${topic} ${index}`)
}
