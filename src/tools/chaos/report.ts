// This file formats the report of a chaos run as text.
import type { ChaosReport } from './controls.ts'
import type { Verdict } from './verdicts/verdict.ts'

/** The width of the report's column that names the kind of each problem that was found. */
const KIND_WIDTH = 10

const seconds = (ms: number): string => `${(ms / 1000).toFixed(1)} s`

export const failureLine = ({ atMs, text }: { readonly atMs: number; readonly text: string }): string =>
  `${seconds(atMs).padStart(6)}  ${text}\n`

/**
 * Returns the part of the report that follows the list of injected failures: the problems that were found (`verdicts`),
 * the counts, the notes and the random seed.
 */
export function verdictText({ verdicts, provedNothing, counts, notes, seed }: Omit<ChaosReport, 'text'>): string {
  const { acknowledged, stored, delivered } = counts
  const isClean = verdicts.length === 0
  const lines = [
    '',
    ...(isClean ? [] : [...verdicts.flatMap(verdictLines), '']),
    ...(isClean && !provedNothing ? ['Nothing was found.'] : []),
    `Records: ${acknowledged} acknowledged, ${stored} stored, ${delivered} delivered.`,
    ...notes,
    `Repeat with --seed ${seed}. A seed repeats the failures, but not the timing of the clients.`,
  ]
  return `${lines.join('\n')}\n`
}

function verdictLines({ kind, text, remedy, cause, atMs }: Verdict): string[] {
  const when = cause?.atMs ?? atMs
  const lines = [
    `${text}${when === null ? '' : ` (at ${seconds(when)})`}`,
    ...(cause === null ? [] : [`Cause: ${cause.text}.`]),
    remedy,
  ]
  return lines.flatMap((line) => line.split('\n')).map((line, at) => (at === 0 ? kind : '').padEnd(KIND_WIDTH) + line)
}
