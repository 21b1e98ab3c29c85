import { MAX_KEY_TEXT_BYTES } from '../evidence/fingerprints.ts'
import { type History, MAX_OBJECTS } from '../evidence/history.ts'
import { findGivenUp } from './abandoned.ts'
import { Fate, Fates } from './fates.ts'
import { Outputs } from './outputs.ts'
import { findDoubled, findLost } from './producers.ts'
import { findReordered } from './reordered.ts'
import { countOf, nameOf, Report } from './report.ts'
import { findRetries } from './retries.ts'
import { findSkipped } from './skipped.ts'
import { findStalled } from './stalled.ts'
import type { Judgement, Rules, Verdict } from './verdict.ts'

/** If the application under test has exited by itself, the report quotes at most this many characters of its output. */
const MAX_ERROR_LINE = 300

/** Runs all checks, such as those for lost and duplicated records, on the data that a chaos run has recorded. */
export function judge(history: History, rules: Rules): Judgement {
  const report = new Report(history)
  const fates = new Fates(history)
  const provedNothing = !history.failures.all.some(({ metTraffic }) => metTraffic)
  if (provedNothing) report.note('No failure met any traffic of the application, so this run proved nothing.')
  noteGaps(history, fates, report)

  const producers = { history, fates, retries: findRetries(history, fates) }
  findLost(producers, report)
  findDoubled(producers, report)
  findReordered(producers, report)
  findGivenUp(producers, rules, report)
  findSkipped(history, fates, report)
  findStalled(history, fates, rules, report)
  const outputs = new Outputs(history, fates, rules)
  outputs.findMissing(report)
  outputs.findTwice(report)
  findExit(history, report)

  const { redelivered } = history.counts
  if (redelivered > 0) report.note('Consumers received {records} again. Such redelivery is legal.', redelivered)
  const failures = history.failures.all.map(({ kind, text, atMs, endMs, metTraffic }) => {
    return {
      kind,
      text,
      atMs: history.shownMs(atMs),
      endMs: endMs === undefined ? null : history.shownMs(endMs),
      metTraffic,
    }
  })
  return { verdicts: report.verdicts, provedNothing, notes: report.notes, failures, counts: countsOf(history, fates) }
}

/**
 * Runs only the check for lost records, and returns the problems found. This function can be called before the chaos
 * run has ended.
 */
export function judgeLosses(history: History): Verdict[] {
  const report = new Report(history)
  const fates = new Fates(history)
  findLost({ history, fates, retries: findRetries(history, fates) }, report)
  return report.verdicts
}

/** Adds a note to the report for anything that the chaos run could not record or check. */
function noteGaps(history: History, fates: Fates, report: Report): void {
  if (history.fullMs !== undefined)
    report.note(
      `The history was full at ${(history.shownMs(history.fullMs) / 1000).toFixed(1)} s: it holds ${countOf(history.maxRecords, 'record')}, or fewer if there are more than ${MAX_OBJECTS.toLocaleString('en-US')} combinations of client and partition. Later records and commits were not checked, and neither were stalls or missing results.`,
    )
  if (history.records.hasDroppedKeys)
    report.note(
      `The keys had more than ${MAX_KEY_TEXT_BYTES / 2 ** 20} MiB, so later records are listed without their keys.`,
    )
  if (history.hasEarlierDeliveries)
    report.note(
      'Consumers ran before the recording began, so records from before it were not checked for being skipped.',
    )
  for (const { link } of history.sends.sources.filter(({ acks }) => acks === 0))
    report.note(`With acks=0, ${nameOf(link!.client)} may also have lost records that never reached a broker.`)
  if (history.hasShareConsumers) report.note('The consumers of share groups were not checked.')
  for (const partition of history.partitions) {
    if (fates.partitions.includes(partition) || !partition.isUsed) continue
    report.note(
      `${partition.name} was not checked, since ${history.exists(partition) ? 'it has no leader' : 'its topic was deleted'}.`,
    )
  }
}

function findExit({ exit, failures }: History, report: Report): void {
  if (exit === undefined || exit.code === 0) return
  const { command = 'the application', code, signal, output, atMs } = exit
  const message = errorLineOf(output ?? '')
  report.charge({
    kind: 'exited',
    client: undefined,
    atMs,
    cause: failures.causeOf(atMs),
    what: `${command} ended ${signal === null ? `with exit code ${code}` : `by ${signal}`}${message ? `: ${message}` : ''}`,
    remedy: 'Handle the errors of the Kafka client and go on, since a healthy cluster also has such failures.',
  })
}

/**
 * Picks the output line that best explains why a program failed: the last line that mentions an error, ignoring stack
 * frames and npm's messages. If there is no such line, returns the final line of the output.
 */
function errorLineOf(output: string): string | undefined {
  const lines = output.trim().split(/\r?\n/)
  const namesError = (line: string) => !/^(\s|npm )/.test(line) && /error|exception|panic|fatal/i.test(line)
  return (lines.findLast(namesError) ?? lines.at(-1))?.slice(0, MAX_ERROR_LINE)
}

function countsOf({ sends, counts }: History, fates: Fates): Judgement['counts'] {
  const produced = { sent: 0, acknowledged: 0, stored: 0 }
  for (let send = 0; send < sends.length; send++) {
    if (sends.clientOf(send) === undefined) continue
    const count = sends.recordCount(send)
    produced.sent += count
    if (fates.isAcknowledged(send)) produced.acknowledged += count
    if (fates.of(send) === Fate.STORED) produced.stored += count
  }
  return { ...produced, ...counts }
}
