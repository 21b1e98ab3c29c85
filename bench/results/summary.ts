import { readFileSync, writeFileSync } from 'node:fs'
import { availableParallelism, cpus, totalmem, type } from 'node:os'
import { join } from 'node:path'
import { ROOT } from '../../test/node/broker-process.ts'
import type { Settings } from '../main.ts'
import { median } from '../numbers.ts'
import type { Figures } from './contender.ts'
import { headlineTable } from './headlines.ts'

const PAGE = join(ROOT, 'bench/results.md')
const USERS_PAGE = join(ROOT, 'docs/performance.md')
const TABLE = /(<!-- Written by npm run bench -- compare\. -->\n)(.*)(<!-- End of the written part\. -->)/s

/**
 * The table cells for one benchmark, keyed by the unit of the results, such as "MB/s". Each unit has three cells:
 * Odradek's result, the other broker's result, and their ratio.
 */
export type Summary = Readonly<Record<string, readonly string[]>>

const shown = (value: number): string =>
  value.toLocaleString('en-US', value < 1 ? { maximumFractionDigits: 2 } : { maximumSignificantDigits: 3 })

/** Formats the median of the values, followed by their range in parentheses if there are several. */
function withSpread(values: readonly number[]): string {
  const spread = values.length > 1 ? ` (${shown(Math.min(...values))} to ${shown(Math.max(...values))})` : ''
  return shown(median(values)) + spread
}

/**
 * Returns three table cells for each measurement: Odradek, the other broker, and their ratio. Each cell shows the
 * median and the range over all rounds.
 */
export function summarize(rounds: readonly (readonly Figures[])[]): Summary {
  return Object.fromEntries(
    Object.keys(rounds[0]![0]!).map((unit) => {
      const [ours, theirs] = [0, 1].map((at) => rounds.map((round) => round[at]![unit]!)) as [number[], number[]]
      return [unit, [ours, theirs, ours.map((value, round) => value / theirs[round]!)].map(withSpread)]
    }),
  )
}

export const tableRows = (name: string, summary: Summary): string[] =>
  Object.entries(summary).map(([unit, cells], at) => `| ${[at === 0 ? name : '', unit, ...cells].join(' | ')} |`)

/**
 * Returns the Markdown that precedes the rows in the table of results. It says how and where the results were measured.
 */
function headOf({ rounds, megabytes, seconds }: Settings): string {
  const machine = `${availableParallelism()} CPUs (${cpus()[0]?.model}), ${Math.round(totalmem() / 2 ** 30)} GiB, ${type()}`
  return [
    `\`npm run bench -- compare --rounds ${rounds} --megabytes ${megabytes} --seconds ${seconds}\``,
    `on ${machine}, Node ${process.versions.node}:`,
    '',
    '| Work | Unit | Odradek | Apache Kafka, or kfake | Ratio |',
    '|---|---|---|---|---|',
  ].join('\n')
}

/**
 * Maintains the table of results in bench/results.md. With `--merge`, the existing rows are kept. Otherwise the
 * table starts empty.
 */
export class ResultTable {
  readonly #head: string
  readonly #names: readonly string[]
  /** The Markdown text of each table row, by the name of the row. A row may take several lines. */
  readonly #rows = new Map<string, string>()

  /** @param names the names of all rows, in the order of the table */
  constructor(settings: Settings, names: readonly string[]) {
    this.#head = headOf(settings)
    this.#names = names
    if (!settings.merges) return
    const text = TABLE.exec(readFileSync(PAGE, 'utf8'))![2]!.trim()
    if (!text.startsWith(this.#head))
      throw new Error(`--merge needs a table that was measured in the same way, and so begins with:\n${this.#head}`)
    // A line with an empty first cell continues the row above it.
    for (const row of text.slice(this.#head.length + 1).split(/\n(?=\| \S)/))
      this.#rows.set(row.slice(2, row.indexOf(' |')), row)
  }

  has(name: string): boolean {
    return this.#rows.has(name)
  }

  /** Adds or replaces a row, and writes the updated table, and its main rows in docs/performance.md. */
  write(name: string, summary: Summary): void {
    this.#rows.set(name, tableRows(name, summary).join('\n'))
    const text = [this.#head, ...this.#names.flatMap((each) => this.#rows.get(each) ?? [])].join('\n')
    replaceTable(PAGE, text)
    replaceTable(USERS_PAGE, headlineTable(this.#rows))
  }
}

function replaceTable(page: string, table: string): void {
  const text = readFileSync(page, 'utf8').replace(TABLE, (_, start, _old, end) => `${start}\n${table}\n\n${end}`)
  writeFileSync(page, text)
}
