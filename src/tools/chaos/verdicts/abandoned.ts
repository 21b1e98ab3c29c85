// Finds records that were never stored because a write failed and the producer did not retry. The report of a chaos run
// lists them under `gave up`.
import { ErrorCode, errorName } from '../../../../protocol/errors.ts'
import { remedyFor } from '../../../clients/settings.ts'
import type { Client } from '../evidence/clients.ts'
import type { History } from '../evidence/history.ts'
import type { PartitionHistory } from '../evidence/partition-history.ts'
import { NO_ANSWER } from '../evidence/sends.ts'
import { Fate } from './fates.ts'
import type { ProducerCase } from './producers.ts'
import { nameOf, type Report } from './report.ts'
import type { Attempt } from './retries.ts'
import type { Rules } from './verdict.ts'

/** A record for which the producer's final write attempt has failed. */
interface Failed {
  readonly first: Attempt
  readonly last: Attempt
  readonly state: 'given up' | 'may come again' | 'killed' | 'invalid' | 'replaced'
}

/** These errors mean that the record is invalid or that the producer lacks a permission, so no retry could succeed. */
const FINAL_ERRORS: readonly number[] = [
  ErrorCode.MESSAGE_TOO_LARGE,
  ErrorCode.RECORD_LIST_TOO_LARGE,
  ErrorCode.INVALID_RECORD,
  ErrorCode.INVALID_TIMESTAMP,
  ErrorCode.TOPIC_AUTHORIZATION_FAILED,
]

/**
 * The minimum and maximum time to wait for a producer to retry a failed record. If no retry arrives in time, the
 * producer is reported as having given up. A producer that has been retrying for longer gets more time, because its
 * backoff has grown.
 */
const PATIENCE_MS = [10_000, 35_000] as const
const BACKOFF_GROWTH = 3

/** Returns the non-transactional records that a producer tried to write, but that were never stored or acknowledged. */
export function failedRecords(producers: ProducerCase, { stallMs }: Rules): Failed[] {
  const { history, fates, retries } = producers
  const { sends, records, killsMs, exit } = history
  const failed = retries.filter(
    (attempts) =>
      !attempts.at(-1)!.isSentByOther &&
      attempts.every(
        ({ send }) =>
          fates.of(send) === Fate.ABSENT && !fates.isAcknowledged(send) && !sends.sourceOf(send).isTransactional,
      ),
  )
  if (failed.length === 0) return []
  const lasts = failed.map((attempts) => attempts.at(-1)!)
  const nextSuccessMs = nextSuccesses(producers, new Set(lasts.map(({ send }) => send)))
  const firstStored = firstStoredByKey(producers, lasts)

  const stateOf = (first: Attempt, { send, record }: Attempt): Failed['state'] => {
    if (FINAL_ERRORS.includes(fates.answerTo(send))) return 'invalid'
    // The application may have replaced the failed record with a new one instead of retrying it. Assume so if the
    // record's key first reached the topic through a later request.
    if ((firstStored.get(keyInTopic(history, send, record)) ?? -1) > send && records.hasKey(record)) return 'replaced'
    const sentMs = sends.sentMs.get(send)
    // Find the first time that the application was killed after sending this request. `sentMs` is when the request
    // reached the broker, which can be just after the kill, so allow one second of slack.
    const killedMs = killsMs.find((atMs) => atMs >= sentMs - 1000)
    if (killedMs === undefined && exit?.code === 0 && exit.atMs >= sentMs && !history.isFull) return 'given up'
    const endMs = Math.min(killedMs ?? Number.POSITIVE_INFINITY, observedUntilMs(history))
    // Estimate the producer's current retry backoff, which grows the longer the producer keeps retrying.
    const backoffMs = BACKOFF_GROWTH * (sentMs - sends.sentMs.get(first.send))
    const patienceMs = Math.min(Math.max(backoffMs, PATIENCE_MS[0]), PATIENCE_MS[1], stallMs)
    // Once another write to the partition has succeeded, the producer should be able to retry the failed record too. If
    // `patienceMs` then passes without a retry, assume that the producer has given up.
    if (endMs - (nextSuccessMs.get(send) ?? endMs) >= patienceMs) return 'given up'
    if (endMs - Math.max(sentMs, history.healedMs ?? endMs) >= stallMs) return 'given up'
    return killedMs === undefined ? 'may come again' : 'killed'
  }
  return failed.map((attempts, at) => ({
    first: attempts[0]!,
    last: lasts[at]!,
    state: stateOf(attempts[0]!, lasts[at]!),
  }))
}

/**
 * Returns the time at which observation of the application ended. Observation ends as soon as the application is
 * stopped or exits, or the recorded data reaches its size limit. If none of these has happened, returns the current
 * time.
 */
export const observedUntilMs = ({ stoppingMs, exit, fullMs, nowMs }: History): number =>
  Math.min(stoppingMs ?? nowMs, exit?.atMs ?? nowMs, fullMs ?? nowMs)

const UNJUDGED: Record<Exclude<Failed['state'], 'given up'>, string> = {
  'may come again': 'The run ended too early to tell whether the client would have tried again.',
  killed: 'The application was killed before it could try again.',
  invalid: 'No retry could have succeeded, so this is not judged.',
  replaced: 'Other records with the same keys were stored later, which may be their replacements.',
}

const IF_HANDLED = 'If the program passes the error on to its caller, accept that with --allow gave-up.'

export function findGivenUp(producers: ProducerCase, rules: Rules, report: Report): void {
  const { sends, failures } = producers.history
  for (const { first, last, state } of failedRecords(producers, rules)) {
    const { partition } = sends.sourceOf(last.send)
    const client = sends.clientOf(last.send)!
    const answer = producers.fates.answerTo(last.send)
    const reply = answer === NO_ANSWER ? 'no answer' : errorName(answer)
    if (state !== 'given up') {
      report.caveat(`The brokers did not store {records} for which ${nameOf(client)} got ${reply}. ${UNJUDGED[state]}`)
      continue
    }
    const atMs = sends.sentMs.get(first.send)
    const what = `that ${nameOf(client)} never sent again after it got ${reply}`
    const cause = failures.causeOfSend(atMs, partition)
    report.add(
      { kind: 'gave up', client, atMs, cause, what, remedy: `${remedyFor('errors', client)}\n${IF_HANDLED}` },
      partition,
      last.record,
      null,
    )
  }
}

/**
 * For each batch in `wanted`, looks for the next successful write by the same client to the same partition. Returns the
 * times at which those writes were sent.
 */
function nextSuccesses(
  { history: { sends }, fates }: ProducerCase,
  wanted: ReadonlySet<number>,
): Map<number, number | undefined> {
  const next = new Map<PartitionHistory, Map<Client | undefined, number>>()
  const found = new Map<number, number | undefined>()
  for (let send = sends.length - 1; send >= 0 && found.size < wanted.size; send--) {
    const { partition, link } = sends.sourceOf(send)
    if (wanted.has(send)) found.set(send, next.get(partition)?.get(link?.client))
    if (fates.isAcknowledged(send))
      next.set(partition, (next.get(partition) ?? new Map()).set(link?.client, sends.sentMs.get(send)))
  }
  return found
}

const keyInTopic = ({ sends, records }: History, send: number, record: number): number =>
  records.keys.get(record) + sends.sourceOf(send).partition.topicHash

/**
 * For each record key in `attempts`, finds the first batch that stored that key in the topic. Values are ignored,
 * because an application may compute a new value when it retries.
 *
 * @returns a map from the hash of topic and key to the batch's index in `history.sends`
 */
function firstStoredByKey({ history, fates }: ProducerCase, attempts: readonly Attempt[]): Map<number, number> {
  const { sends } = history
  const wanted = new Set(attempts.map(({ send, record }) => keyInTopic(history, send, record)))
  const found = new Map<number, number>()
  for (let send = 0; send < sends.length; send++) {
    if (fates.of(send) !== Fate.STORED) continue
    for (let record = sends.firstRecord(send); record < sends.recordEnd(send); record++) {
      const key = keyInTopic(history, send, record)
      if (wanted.delete(key)) found.set(key, send)
    }
  }
  return found
}
