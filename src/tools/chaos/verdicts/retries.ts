import type { History } from '../evidence/history.ts'
import { Flag } from '../evidence/sends.ts'
import type { Fates } from './fates.ts'

/** One attempt of a producer to write one record. */
export interface Attempt {
  readonly record: number
  readonly send: number
  /** The producer's next attempt to write the same record. */
  next?: Attempt
  /** The producer's previous attempt to write the same record. */
  previous?: Attempt
  /** True if this looks like a retry, but could also be a new record with the same content. */
  isDoubtful?: boolean
  /** True if this attempt was identified as a retry by its content alone, and not by a timestamp or sequence number. */
  isInferred?: boolean
  /** True if a client with a different client id sent an identical record after this attempt. */
  isSentByOther?: boolean
}

/**
 * How long a response may be in transit. If a connection ends within this time after the broker has sent an
 * acknowledgement, the client may not have received the acknowledgement.
 */
const IN_TRANSIT_MS = 250
/** To match a producer's retry with its original attempt, at most this many candidates are examined, oldest first. */
const MAX_CANDIDATES = 16
/**
 * These client libraries keep the timestamp of a record when they retry. Others, such as kafkajs, give the record a new
 * timestamp.
 */
const KEEP_TIMESTAMPS: readonly (string | null)[] = ['Java', 'librdkafka']

/**
 * Finds the records that were retried or never acknowledged, and returns each record's write attempts, oldest first.
 * Produce requests do not mark retries, so a retry is inferred when a producer sends the same record again after
 * possibly missing the acknowledgement. If the application might have sent the record twice on purpose, the attempt is
 * marked `isDoubtful`.
 */
export const findRetries = (history: History, fates: Fates): Attempt[][] => new RetryFinder(history, fates).find()

class RetryFinder {
  readonly #history: History
  readonly #fates: Fates

  constructor(history: History, fates: Fates) {
    this.#history = history
    this.#fates = fates
  }

  find(): Attempt[][] {
    const { sends } = this.#history
    const chains: Attempt[][] = []
    for (const equal of this.#equalRecords()) {
      const byClient = [...Map.groupBy(equal, ({ send }) => sends.clientOf(send)).values()]
      for (const attempts of byClient) {
        if (attempts.length > 1) this.#link(attempts)
        const lastOfOthers = Math.max(...byClient.map((other) => (other === attempts ? -1 : other.at(-1)!.send)))
        for (const first of attempts) {
          if (first.previous || (!first.next && this.#fates.isAcknowledged(first.send))) continue
          const chain = [first]
          for (let { next } = first; next !== undefined; next = next.next) chain.push(next)
          chain.at(-1)!.isSentByOther = lastOfOthers > chain.at(-1)!.send
          chains.push(chain)
        }
      }
    }
    return chains.sort((one, other) => one[0]!.record - other[0]!.record)
  }

  /** Groups the write attempts by topic, key and value, and returns the groups that may contain a retry. */
  #equalRecords(): Iterable<Attempt[]> {
    const { sends, records } = this.#history
    const byContent = new Map<number, Attempt[]>()
    const eachRecord = (isWanted: (send: number) => boolean, visit: (record: number, send: number) => void) => {
      for (let send = 0; send < sends.length; send++)
        if (sends.clientOf(send) !== undefined && isWanted(send))
          for (let record = sends.firstRecord(send); record < sends.recordEnd(send); record++) visit(record, send)
    }
    eachRecord(
      (send) => this.#isUnconfirmed(send) || this.#isAnswerInTransit(send),
      (record) => byContent.set(records.contents.get(record), []),
    )
    eachRecord(
      () => byContent.size > 0,
      (record, send) => byContent.get(records.contents.get(record))?.push({ record, send }),
    )
    return byContent.values()
  }

  /**
   * Returns whether the producer believes that a batch has failed. This can be true even though the broker acknowledged
   * the batch: kafkajs fails a whole request when any one of its batches is refused.
   */
  #isUnconfirmed(send: number): boolean {
    const { sends } = this.#history
    if (!this.#fates.isAcknowledged(send)) return true
    return sends.has(send, Flag.PARTLY_REFUSED) && sends.clientOf(send)!.library === 'kafkajs'
  }

  /**
   * Returns whether the producer may have missed a batch's acknowledgement. This can happen if an injected failure
   * broke the connection just as the broker answered.
   */
  #isAnswerInTransit(send: number): boolean {
    const { sends, failures } = this.#history
    const { link, acks, producerId } = sends.sourceOf(send)
    const answeredMs = sends.answeredMs.get(send)
    return (
      acks !== 0 &&
      producerId < 0 &&
      link!.lastRequestMs <= answeredMs + IN_TRANSIT_MS &&
      failures.isAnyNear(answeredMs)
    )
  }

  /**
   * Works out which of these write attempts are retries of earlier ones. All the attempts come from one client and have
   * the same topic, key and value. A retry is matched to its original by sequence number first, then by timestamp, and
   * finally by content alone.
   */
  #link(attempts: readonly Attempt[]): void {
    const { sends, records } = this.#history
    const isUnconfirmed = ({ send }: Attempt) => this.#isUnconfirmed(send)
    const mayBeRepeated = (attempt: Attempt) => isUnconfirmed(attempt) || this.#isAnswerInTransit(attempt.send)
    const stampOf = ({ record }: Attempt) => `${records.timestamps.get(record)} ${records.headers.get(record)}`
    const sequenceOf = ({ record, send }: Attempt) => {
      const { producerId, partition } = sends.sourceOf(send)
      const sequence = sends.sequences.get(send) + record - sends.firstRecord(send)
      return producerId < 0
        ? undefined
        : `${producerId} ${partition.index} ${sends.producerEpochs.get(send)} ${sequence}`
    }
    this.#pair(attempts, sequenceOf, () => true)
    const byStamp = [isUnconfirmed, mayBeRepeated].flatMap((isWaiting) => this.#pair(attempts, stampOf, isWaiting))
    const isStampKept = KEEP_TIMESTAMPS.includes(sends.clientOf(attempts[0]!.send)!.library)
    const byContent = this.#pair(
      attempts,
      () => '',
      attempts.length === 2 && !isStampKept ? mayBeRepeated : isUnconfirmed,
    )

    const originals = attempts.filter(({ previous }) => previous === undefined)
    const originalsByStamp = Map.groupBy(originals, stampOf)
    // These records repeat the content and timestamp of an earlier record, so they are probably retries. That is
    // doubtful in two cases:
    // - The producer is known to send identical records on purpose, in separate batches.
    // - The application was killed in between, and may have redone its work after the restart.
    for (const retry of byStamp) {
      const alike = originalsByStamp.get(stampOf(retry))
      const isUnique = alike === undefined ? originals.length === 1 : alike[0]!.send === alike.at(-1)!.send
      retry.isDoubtful = !isUnique || this.#isKilledBefore(retry)
    }
    // These records look like retries only because they repeat an earlier key and value. Mark a retry as doubtful if
    // there is any sign that the application sent the same data twice on purpose.
    for (const retry of byContent) {
      const previous = retry.previous!
      retry.isInferred = true
      retry.isDoubtful =
        // This may not be a retry at all: the timestamp has changed, and this client library keeps the timestamp when
        // it retries.
        isStampKept ||
        originals.length > 1 ||
        !isUnconfirmed(previous) ||
        this.#isKilledBefore(retry) ||
        records.headers.get(previous.record) !== records.headers.get(retry.record) ||
        sends.sourceOf(previous.send).producerId !== sends.sourceOf(retry.send).producerId
    }
  }

  /**
   * Returns the write attempts that are retries, and links each to the earlier attempt that it repeats.
   * @param signOf returns the value by which a retry is matched to its original, such as the sequence number. If it
   *   returns undefined, the attempt is ignored.
   * @param mayBeRepeated returns whether the producer had a reason to retry, for example because it got an error
   */
  #pair(
    attempts: readonly Attempt[],
    signOf: (attempt: Attempt) => string | undefined,
    mayBeRepeated: (attempt: Attempt) => boolean,
  ): Attempt[] {
    const waiting = new Map<string, Attempt[]>()
    const retries: Attempt[] = []
    for (const attempt of attempts) {
      const sign = signOf(attempt)
      if (sign === undefined) continue
      const queue = waiting.get(sign)
      const place = attempt.previous
        ? -1
        : (queue?.slice(0, MAX_CANDIDATES).findIndex((one) => this.#canFollow(one, attempt)) ?? -1)
      if (place >= 0) {
        attempt.previous = queue!.splice(place, 1)[0]!
        attempt.previous.next = attempt
        retries.push(attempt)
      }
      if (attempt.next !== undefined || !mayBeRepeated(attempt)) continue
      if (queue === undefined) waiting.set(sign, [attempt])
      else queue.push(attempt)
    }
    return retries
  }

  /** Returns whether the later attempt to write a record can be a retry of the earlier attempt. */
  #canFollow({ send: earlier }: Attempt, { send: later }: Attempt): boolean {
    const { sends } = this.#history
    // A producer that has switched connections may have missed the response to the earlier attempt.
    if (sends.sourceOf(earlier).link !== sends.sourceOf(later).link) return true
    // On the same connection, a producer retries only after it has learned that the earlier attempt failed.
    return earlier !== later && this.#isUnconfirmed(earlier) && sends.answeredMs.get(earlier) <= sends.sentMs.get(later)
  }

  /**
   * Returns whether the application was killed between two attempts to write the same record. If so, the second attempt
   * comes from the restarted application and is not a producer retry.
   */
  #isKilledBefore({ send, previous }: Attempt): boolean {
    const { sends, killsMs } = this.#history
    return killsMs.some(
      (atMs) => sends.sentMs.get(previous!.send) - IN_TRANSIT_MS <= atMs && atMs <= sends.sentMs.get(send),
    )
  }
}
