import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { ROOT } from '../../test/node/broker-process.ts'
import type { Cost } from '../../test/soak/damage/table.ts'
import { LARGE_ROWS, type LargeSummary } from '../compare/large/large.ts'
import type { Summary } from '../compare/summary.ts'
import { FAILURES, FIGURES, type Figure, SUBJECTS } from './subjects.ts'

export interface Results {
  /** The commit, Node's version and the machine. */
  readonly build: string
  readonly rows: Record<string, Summary>
  readonly large: Record<string, LargeSummary>
  /** The costs for Odradek and for Apache Kafka. */
  readonly failures: Record<string, readonly Cost[]>
}

const WRITTEN = /(?<=<!-- Written by npm run bench\. -->).*?(?=<!-- End of the written part\. -->)/s
const WRITTEN_LARGE = /(?<=<!-- Written by npm run bench: large\. -->).*?(?=<!-- End of the written part\. -->)/s
/** Such a remark tells only where the soak has stopped waiting. */
const OF_A_WAIT = /within \d+ s|before it was ready/
const APACHE_KAFKA = 'Apache Kafka 4.4.0'

export function writePages(results: Results): void {
  const origin = `From \`npm run bench -- figures\`, on ${results.build}.`
  const headlines = FIGURES.filter(({ isInReadme }) => isInReadme)
  replaceWritten('README.md', WRITTEN, [figureTable(headlines, results), origin])
  replaceWritten('docs/performance.md', WRITTEN, [
    origin,
    ...SUBJECTS.flatMap(({ title, figures, other }) => [`## ${title}`, figureTable(figures, results, other)]),
    '## What failures cost',
    failureTable(results),
  ])
}

/** Writes the tables of `compare large`. @param command has measured them */
export function writeLargeParts({ build, large }: Results, command: string): void {
  const origin = `From \`npm run bench -- ${command}\`, on ${build}.`
  const cellOf = (row: string, unit: string, side: 'ours' | 'alone' | 'theirs' | 'floor') =>
    large[row]![unit]![side]!.split(' ')[0]!
  const rowsOf = (kind: string, units: readonly string[], sides: readonly Parameters<typeof cellOf>[2][]) =>
    LARGE_ROWS.filter((row) => row.kind === kind).map(({ name }) => [
      name,
      ...units.map((unit) => sides.map((side) => cellOf(name, unit, side)).join(' / ')),
    ])
  replaceWritten('docs/performance.md', WRITTEN_LARGE, [
    origin,
    `Each cell has Odradek / Odradek without codec threads / ${APACHE_KAFKA} / the floor, a program that only reads the bytes, runs the same codec and writes the file:`,
    table(
      ['Batches', 'MB/s', 'CPU s/GB', "The small write's p99, ms"],
      rowsOf('produce', ['MB/s', 'CPU s/GB', 'p99 ms'], ['ours', 'alone', 'theirs', 'floor']),
    ),
    `Each cell has Odradek / ${APACHE_KAFKA} / the floor:`,
    table(['Work', 'Seconds', 'CPU seconds'], rowsOf('compaction', ['s', 'CPU s'], ['ours', 'theirs', 'floor'])),
  ])
}

function replaceWritten(page: string, part: RegExp, blocks: readonly string[]): void {
  const text = readFileSync(join(ROOT, page), 'utf8').replace(part, () => `\n\n${blocks.join('\n\n')}\n\n`)
  writeFileSync(join(ROOT, page), text)
}

function table(head: readonly string[], rows: readonly (readonly string[])[]): string {
  const line = (cells: readonly string[]) => `| ${cells.join(' | ')} |`
  return [line(head), `|${'---|'.repeat(head.length)}`, ...rows.map(line)].join('\n')
}

function figureTable(figures: readonly Figure[], { rows }: Results, other = APACHE_KAFKA): string {
  const cellsOf = ({ words, row, unit }: Figure) => {
    const medians = rows[row]![unit]!.slice(0, 2).map((cell) => cell.split(' ')[0]!)
    return [words, unit.split(',')[0]!, ...medians]
  }
  return table(['Work', 'Unit', 'Odradek', other], figures.map(cellsOf))
}

function failureTable({ failures }: Results): string {
  const rows = Object.entries(FAILURES).map(([name, words]) => [words, ...failures[name]!.map(described)])
  return table(
    ['Failure', ...['Odradek', APACHE_KAFKA].map((name) => `${name}: longest wait for a write, and losses`)],
    rows,
  )
}

function described({ acknowledged, lost, unread, seconds, remarks }: Cost): string {
  const part = (count: number, fate: string) =>
    count === 0 ? [] : `${count.toLocaleString('en-US')} of ${acknowledged.toLocaleString('en-US')} ${fate}`
  const facts = remarks.filter((remark) => !OF_A_WAIT.test(remark))
  return [`${seconds} s`, part(lost, 'lost'), part(unread > lost ? unread : 0, 'unread'), facts].flat().join('; ')
}
