import { printable } from '../../base/words.ts'
import { paragraphOf, published } from './finding.ts'
import type { Report } from './report.ts'

export const section = (title: string, items: readonly string[] = []): string[] =>
  items.length > 0 ? [title, ...items.map((item) => `  - ${item}`), ''] : []

export const textOf = (lines: readonly string[]): string => lines.map((line) => `${printable(line)}\n`).join('')

/** Words a report for a terminal, without the verdict at its end. */
export const detailsText = ({ findings, unchecked, undecided, refused, notes }: Report): string =>
  textOf([
    ...findings
      .map(published)
      .flatMap(({ severity, kind, summary, evidence, advice }) => [
        `${severity} [${kind}] ${summary}`,
        ...evidence.map((line) => `  - ${line}`),
        ...(advice === '' ? [] : [`  ${advice}`]),
        '',
      ]),
    ...section('Notes:', notes?.map(paragraphOf)),
    ...section('Undecided:', undecided?.map(paragraphOf)),
    ...section('Refused recently:', refused),
    ...section('Not checked:', unchecked),
  ])

/** Words a report for a terminal. */
export function reportText(report: Report): string {
  const { findings, unchecked, failures, undecided } = report
  const errors = findings.filter(({ severity }) => severity === 'error').length
  const scope = unchecked.length === 0 ? '' : ' in what could be checked'
  const doubt = undecided ? ' The undecided groups may still have a problem.' : ''
  const nothingFound =
    failures.length === 0 ? `No findings${scope}.` : 'Some checks have failed, and the other checks found nothing.'
  const verdict =
    findings.length === 0 ? nothingFound + doubt : `Errors: ${errors}, warnings: ${findings.length - errors}.`
  return detailsText(report) + textOf([verdict])
}
