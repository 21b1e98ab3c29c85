// This file finds the records that were acknowledged but lost (reported as `lost`), and the records that were stored
// more than once (reported as `doubled`).

import { remedyFor } from '../../../clients/settings.ts'
import type { History } from '../evidence/history.ts'
import { Flag } from '../evidence/sends.ts'
import { Fate, type Fates } from './fates.ts'
import { type Charge, nameOf, type Report } from './report.ts'
import type { Attempt } from './retries.ts'

/** The data that is checked for producer problems, such as lost or duplicated records. */
export interface ProducerCase {
  readonly history: History
  readonly fates: Fates
  /** The write attempts, grouped by record. Only retried or unacknowledged records are included. */
  readonly retries: readonly Attempt[][]
}

/**
 * Reports the records that a broker acknowledged to the producer, but that were never appended or were later removed by
 * a truncation.
 */
export function findLost({ history, fates, retries }: ProducerCase, report: Report): void {
  const { sends } = history
  const excused = new Set(retries.flatMap((attempts) => excusedAmong(attempts, fates)).map(({ record }) => record))
  for (let send = 0; send < sends.length; send++) {
    const { link, partition, acks, isTransactional } = sends.sourceOf(send)
    if (link === undefined || isTransactional || !fates.isAcknowledged(send) || fates.of(send) !== Fate.ABSENT) continue
    // An acks=0 batch counts as acknowledged as soon as it is sent. If the broker is still processing the request, the
    // batch is not lost, just not appended yet.
    if (acks === 0 && sends.offsets.get(send) < 0 && sends.answeredMs.get(send) === Number.POSITIVE_INFINITY) continue
    const charge = lossCharge(history, send)
    for (let record = sends.firstRecord(send); record < sends.recordEnd(send); record++)
      if (!excused.has(record)) report.add(charge, partition, record, offsetOf(history, { record, send }))
  }
}

/**
 * Given a producer's attempts to write one record, returns the attempts that must not be reported as lost. Only the
 * last attempt may be reported, and even that attempt is excused if an earlier one is known to have stored the record.
 */
function excusedAmong(attempts: readonly Attempt[], fates: Fates): readonly Attempt[] {
  // A failed retry loses nothing if an earlier attempt was stored. An attempt marked `isDoubtful` does not count as a
  // retry, because it may be a new record with the same content.
  const isStored = attempts.some(({ send, next }) => fates.of(send) === Fate.STORED && next && !next.isDoubtful)
  return isStored ? attempts : attempts.slice(0, -1)
}

function lossCharge({ sends, failures }: History, send: number): Charge {
  const { link, partition, acks } = sends.sourceOf(send)
  const { client } = link!
  const atMs = sends.sentMs.get(send)
  const common = { kind: 'lost', client, atMs, cause: failures.causeOfSend(atMs, partition) } as const
  const sentWith = `that ${nameOf(client)} sent with`
  if (sends.has(send, Flag.REUSED_SEQUENCE))
    return {
      ...common,
      what: `${sentWith} the sequence numbers of other records`,
      remedy: remedyFor('sequence', client),
    }
  if (acks < 0) return { ...common, what: `${sentWith} acks=all`, remedy: remedyFor('topic', client) }
  return { ...common, what: `${sentWith} acks=${acks}`, remedy: remedyFor('acks', client) }
}

/**
 * Reports duplicates caused by retries: the broker stored a record, but the producer got no acknowledgement and sent
 * the record again.
 */
export function findDoubled({ history, fates, retries }: ProducerCase, report: Report): void {
  for (const attempts of retries) {
    let original: Attempt | undefined
    for (const attempt of attempts) {
      const client = history.sends.clientOf(attempt.send)!
      const { isTransactional } = history.sends.sourceOf(attempt.send)
      if (attempt.isDoubtful) {
        if (!isTransactional)
          report.caveat(
            `The brokers cannot tell whether ${nameOf(client)} sent {records} as a retry or on purpose, so these were not judged as duplicated or given up.`,
          )
        original = undefined
      }
      if (fates.of(attempt.send) !== Fate.STORED) continue
      if (original === undefined) original = attempt
      else addDoubled(history, original, attempt, report)
    }
  }
}

function addDoubled(history: History, original: Attempt, copy: Attempt, report: Report): void {
  const { partition, link } = history.sends.sourceOf(copy.send)
  report.add(retryCharge(history, 'doubled', original, 'again'), partition, copy.record, offsetOf(history, copy))
  if (copy.isInferred)
    report.note(
      `The library of ${nameOf(link!.client)} may give a retry a new timestamp, so the brokers cannot prove that {records} judged as duplicated came from a retry. If the application sent the equal records on purpose, give each record a unique header.`,
    )
}

/**
 * Builds the chaos report's entry for a problem caused by a producer retry. The entry names the client, the injected
 * failure that led to the retry, and how to fix the client.
 */
export function retryCharge(
  { sends, failures }: History,
  kind: Charge['kind'],
  { send }: Attempt,
  when: string,
): Charge {
  const { link, partition, producerId } = sends.sourceOf(send)
  const { client } = link!
  const atMs = sends.sentMs.get(send)
  return {
    kind,
    client,
    atMs,
    cause: failures.causeOfSend(atMs, partition),
    what: `that ${nameOf(client)} sent ${when} ${producerId < 0 ? 'without idempotence' : 'with a new sequence number'}`,
    remedy: remedyFor(producerId < 0 ? 'idempotence' : 'ownRetry', client),
  }
}

export function offsetOf({ sends }: History, { record, send }: Attempt): number | null {
  const base = sends.offsets.get(send)
  return base < 0 ? null : base + record - sends.firstRecord(send)
}
