import { printable } from '../../base/words.ts'
import type { Report } from './report.ts'

const section = (title: string, items: readonly string[] = []): string[] =>
  items.length > 0 ? [title, ...items.map((item) => `  - ${item}`), ''] : []

/** Words a report for a terminal. */
export function reportText({ findings, unchecked, failures, undecided, refused }: Report): string {
  const errors = findings.filter(({ severity }) => severity === 'error').length
  const scope = unchecked.length === 0 ? '' : ' in what could be checked'
  const doubt = undecided ? ' The undecided groups may still have a problem.' : ''
  const nothingFound =
    failures.length === 0 ? `No findings${scope}.` : 'Some checks have failed, and the other checks found nothing.'
  const lines = [
    ...findings.flatMap(({ severity, kind, summary, evidence, advice }) => [
      `${severity} [${kind}] ${summary}`,
      ...evidence.map((line) => `  - ${line}`),
      `  ${advice}`,
      '',
    ]),
    ...section('Undecided:', undecided),
    ...section('Refused recently:', refused),
    ...section('Not checked:', unchecked),
    findings.length === 0 ? nothingFound + doubt : `Errors: ${errors}, warnings: ${findings.length - errors}.`,
  ]
  return lines.map((line) => `${printable(line)}\n`).join('')
}
