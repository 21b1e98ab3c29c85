// This file formats the report of a chaos run as text.
import type { ChaosReport } from './controls.ts'
import { countOf } from './verdicts/report.ts'
import type { Verdict } from './verdicts/verdict.ts'

/** The width of the report's column that names the kind of each problem that was found. */
const KIND_WIDTH = 10

const seconds = (ms: number): string => `${(ms / 1000).toFixed(1)} s`

type Failure = ChaosReport['failures'][number]

export const failureText = ({ text, metTraffic }: Pick<Failure, 'text' | 'metTraffic'>): string =>
  metTraffic ? text : `${text} (met no traffic)`

export const failureLine = (failure: Pick<Failure, 'atMs' | 'text' | 'metTraffic'>): string =>
  `${seconds(failure.atMs).padStart(6)}  ${failureText(failure)}\n`

/** Only its time links an exit, a stall or a second result to a failure, so the report does not call that a cause. */
export const causeLine = (kind: Verdict['kind'], failure: string): string =>
  `${['exited', 'stalled', 'twice'].includes(kind) ? 'Around that time' : 'Cause'}: ${failure}.`

export const allowedLine = ({ kind, text }: Verdict): string => `Allowed (${kind}): ${text}.`

/**
 * Returns the part of the report that follows the list of injected failures: the problems that were found (`verdicts`),
 * the checks, the counts, the notes, the random seed, and the outcome as the last line.
 */
export function verdictText(report: Omit<ChaosReport, 'text'>): string {
  const { verdicts, allowed, checks, counts, notes, seed } = report
  const { acknowledged, stored, delivered, redelivered, fed } = counts
  const again = redelivered > 0 ? `, ${redelivered} of them again` : ''
  const lines = [
    '',
    ...(verdicts.length === 0 ? [] : [...verdicts.flatMap(verdictLines), '']),
    ...allowed.map(allowedLine),
    ...checks.map(({ text }) => text),
    `Records: ${fed > 0 ? `${fed} fed, ` : ''}${acknowledged} acknowledged, ${stored} stored, ${delivered} delivered${again}.`,
    `Repeat with --seed ${seed}. A seed repeats the failures, but not the timing of the clients.`,
    '',
    ...notes,
    outcomeLine(report),
  ]
  return `${lines.join('\n')}\n`
}

function outcomeLine({ verdicts, allowed, provedNothing }: Omit<ChaosReport, 'text'>): string {
  if (verdicts.length === 0)
    return provedNothing ? 'This run is no proof.' : `Passed. Nothing ${allowed.length > 0 ? 'else ' : ''}was found.`
  const totals = new Map<Verdict['kind'], number>()
  for (const { kind, count } of verdicts) totals.set(kind, (totals.get(kind) ?? 0) + count)
  const parts = [...totals].map(([kind, count]) => (count === 0 ? kind : `${kind} (${countOf(count, 'record')})`))
  return `Failed: ${parts.join(', ')}.`
}

function verdictLines({ kind, text, remedy, cause, atMs }: Verdict): string[] {
  const lines = [
    `${text}${atMs === null ? '' : ` (at ${seconds(atMs)})`}`,
    ...(cause === null ? [] : [causeLine(kind, cause.text)]),
    remedy,
  ]
  return lines.flatMap((line) => line.split('\n')).map((line, at) => (at === 0 ? kind : '').padEnd(KIND_WIDTH) + line)
}
