// Finds the records that a retry put out of order during a chaos run. For example, a producer sends A and then B. A
// fails and is retried, so the log holds B before A.
import { firstIndex } from '../evidence/column.ts'
import type { History } from '../evidence/history.ts'
import { Fate } from './fates.ts'
import { offsetOf, type ProducerCase, retryCharge } from './producers.ts'
import type { Report } from './report.ts'
import type { Attempt } from './retries.ts'

export function findReordered(producers: ProducerCase, report: Report): void {
  const { history, fates, retries } = producers
  const { sends, records } = history
  const firstAttempts = new Map(retries.flatMap((attempts) => attempts.map(({ record }) => [record, attempts[0]!])))
  const known = new Map<string, boolean>()
  for (const attempts of retries) {
    const first = attempts[0]!
    const place = attempts.findIndex(({ send }) => fates.of(send) !== Fate.ABSENT)
    const stored = attempts[place]
    if (stored === undefined || stored === first || fates.of(stored.send) !== Fate.STORED) continue
    const { partition, isTransactional } = sends.sourceOf(stored.send)
    const isCertain = attempts.slice(0, place + 1).every(({ isDoubtful }) => !isDoubtful)
    if (!isCertain || isTransactional || partition !== sends.sourceOf(first.send).partition) continue
    const key = `${first.send} ${stored.send} ${records.timestamps.get(first.record)}`
    if (!known.has(key)) known.set(key, isOvertaken(producers, firstAttempts, attempts, stored))
    if (!known.get(key)) continue
    const charge = retryCharge(history, 'reordered', first, 'again, after later records,')
    report.add(charge, partition, stored.record, offsetOf(history, stored))
  }
}

/**
 * Returns whether a retried record was overtaken: before the retry succeeded, the broker stored a newer record from the
 * same producer.
 */
function isOvertaken(
  { history, fates }: ProducerCase,
  firstAttempts: ReadonlyMap<number, Attempt>,
  attempts: readonly Attempt[],
  stored: Attempt,
): boolean {
  const { sends } = history
  const { appends } = sends.sourceOf(stored.send).partition
  for (let at = firstIndex(appends.length, (one) => appends.get(one) > attempts[0]!.send); at < appends.length; at++) {
    const send = appends.get(at)
    if (send >= stored.send) break
    if (fates.of(send) !== Fate.STORED || sends.offsets.get(send) > sends.offsets.get(stored.send)) continue
    const record = sends.recordEnd(send) - 1
    if (isLater(history, firstAttempts.get(record) ?? { record, send }, attempts)) return true
  }
  return false
}

/**
 * `attempts` lists all attempts to write one record. Returns whether `other` is a newer record from the same producer.
 * The order is determined by sequence numbers, or by timestamps if the producer is not idempotent. Arrival order would
 * be unreliable, because a record's first attempt may never reach a broker.
 */
function isLater({ sends, records }: History, other: Attempt, attempts: readonly Attempt[]): boolean {
  const first = attempts[0]!
  const [source, otherSource] = [sends.sourceOf(first.send), sends.sourceOf(other.send)]
  if (other.send <= first.send || otherSource.producerId !== source.producerId) return false
  if (source.producerId >= 0)
    return (
      sends.producerEpochs.get(other.send) === sends.producerEpochs.get(first.send) &&
      sends.sequences.get(other.send) > sends.sequences.get(first.send)
    )
  // Two writes are known to come from the same producer only if they used the same connection. A client id is no proof,
  // since producers can share one.
  if (!attempts.some(({ send }) => sends.sourceOf(send).link === otherSource.link)) return false
  const laterByMs = (records.timestamps.get(other.record) - records.timestamps.get(first.record)) | 0
  return laterByMs > 0 || (laterByMs === 0 && otherSource.link === source.link)
}
