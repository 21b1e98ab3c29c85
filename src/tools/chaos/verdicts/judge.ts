import { MAX_KEY_TEXT_BYTES } from '../evidence/fingerprints.ts'
import { type History, MAX_OBJECTS } from '../evidence/history.ts'
import { findGivenUp } from './abandoned.ts'
import { consumerChecks, NOTHING_TO_COMPARE, producerChecks } from './checks.ts'
import { findExit, noteLastError } from './exited.ts'
import { Fate, Fates } from './fates.ts'
import { judgeOutputs } from './outputs.ts'
import { findDoubled, findLost } from './producers.ts'
import { findReordered } from './reordered.ts'
import { countOf, nameOf, Report } from './report.ts'
import { findRetries } from './retries.ts'
import { findSkipped } from './skipped.ts'
import { findStalled } from './stalled.ts'
import { Topics } from './topics.ts'
import type { Judgement, Rules, Verdict } from './verdict.ts'

/** Runs all checks, such as those for lost and duplicated records, on the data that a chaos run has recorded. */
export function judge(history: History, rules: Rules): Judgement {
  const report = new Report(history)
  const fates = new Fates(history)
  const idle = history.failures.all.filter(({ metTraffic }) => !metTraffic).length
  const isIdle = idle === history.failures.all.length
  if (isIdle) report.caveat('No failure met any traffic of the application, so this run proved nothing.')
  if (idle > 0 && rules.fed.length === 0 && history.partitions.some(({ readers }) => readers.size > 0))
    report.caveat(
      `${countOf(idle, 'failure')} met no traffic. --feed TOPIC=FILE spreads a consumer's input over the whole run.`,
    )
  noteGaps(history, fates, report)

  const producers = { history, fates, retries: findRetries(history, fates) }
  findLost(producers, report)
  findDoubled(producers, report)
  findReordered(producers, report)
  findGivenUp(producers, rules, report)
  findSkipped(history, fates, report)
  findStalled(history, fates, rules, report)
  const outputs = judgeOutputs(new Topics(history, fates, rules), report)
  findExit(history, rules, outputs.abandoned, report)
  noteLastError(history, report)
  const counts = countsOf(history, fates)
  const ofInput = [...outputs.checks, ...consumerChecks(history, rules, report)]
  const checks = [
    ...ofInput,
    ...producerChecks(history, counts, ofInput.length > 0, report),
    ...(rules.exactlyOnce && outputs.checks.length === 0 ? [NOTHING_TO_COMPARE] : []),
  ]

  const failures = history.failures.all.map(({ kind, text, atMs, endMs, metTraffic }) => {
    return {
      kind,
      text,
      atMs: history.shownMs(atMs),
      endMs: endMs === undefined ? null : history.shownMs(endMs),
      metTraffic,
    }
  })
  const found = report.verdicts
  const verdicts = found.filter(({ kind }) => !rules.allow.includes(kind))
  return {
    verdicts,
    allowed: found.filter(({ kind }) => rules.allow.includes(kind)),
    checks,
    provedNothing: isIdle || checks.some(({ provedNothing }) => provedNothing),
    notes: report.notes(verdicts.length > 0),
    failures,
    counts,
  }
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
    report.caveat(
      'Consumers ran before the recording began, so records from before it were not checked for being skipped.',
    )
  for (const { link } of history.sends.sources.filter(({ acks }) => acks === 0))
    report.note(`With acks=0, ${nameOf(link!.client)} may also have lost records that never reached a broker.`)
  for (const partition of history.partitions) {
    if (fates.partitions.includes(partition) || !partition.isUsed) continue
    report.note(
      `${partition.name} was not checked, since ${history.exists(partition) ? 'it has no leader' : 'its topic was deleted'}.`,
    )
  }
}

function countsOf({ sends, counts }: History, fates: Fates): Judgement['counts'] {
  const produced = { sent: 0, acknowledged: 0, stored: 0, fed: 0 }
  for (let send = 0; send < sends.length; send++) {
    const { link, partition } = sends.sourceOf(send)
    const count = sends.recordCount(send)
    if (link === undefined) {
      const isInput = partition.readers.size > 0 && sends.offsets.get(send) >= partition.earlierEnd!
      if (isInput && fates.of(send) === Fate.STORED) produced.fed += count
      continue
    }
    produced.sent += count
    if (fates.isAcknowledged(send)) produced.acknowledged += count
    if (fates.of(send) === Fate.STORED) produced.stored += count
  }
  return { ...produced, ...counts }
}
