import { execFileSync } from 'node:child_process'
import { readFileSync, writeFileSync } from 'node:fs'
import { availableParallelism, cpus, totalmem, type } from 'node:os'
import { join } from 'node:path'
import { ROOT } from '../../test/node/broker-process.ts'
import { type Measured, performanceTable, readmeTable } from './headlines.ts'
import { type Summary, tableRows } from './summary.ts'

const PAGE = 'bench/results.md'
const WRITTEN = /(<!-- Written by npm run bench\. -->\n)(.*)(<!-- End of the written part\. -->)/s
const CAPTION = /^`npm run bench -- (.*)` on (build .*):$/
const COLUMNS = '| Work | Unit | Odradek | Apache Kafka, or kfake | Ratio |\n|---|---|---|---|---|'

function thisBuild(): string {
  const git = (...args: string[]) => execFileSync('git', args, { cwd: ROOT, encoding: 'utf8' }).trim()
  const changes = git('status', '--porcelain', 'src', 'protocol') === '' ? '' : ' with changes'
  const machine = `${availableParallelism()} CPUs (${cpus()[0]?.model}), ${Math.round(totalmem() / 2 ** 30)} GiB, ${type()}`
  return `build \`${git('rev-parse', '--short=8', 'HEAD')}\`${changes}, Node ${process.versions.node}, ${machine}`
}

function readRows(): Map<string, Measured> {
  const rows = new Map<string, Measured>()
  const written = WRITTEN.exec(readFileSync(join(ROOT, PAGE), 'utf8'))![2]!
  let [command, build] = ['', '']
  for (const block of written.trim().split('\n\n')) {
    const caption = CAPTION.exec(block)
    if (caption) [command, build] = [caption[1]!, caption[2]!]
    // A line with an empty first cell continues the row above it.
    else if (block.startsWith(COLUMNS))
      for (const text of block.slice(COLUMNS.length + 1).split(/\n(?=\| \S)/))
        rows.set(text.slice(2, text.indexOf(' |')), { text, command, build })
  }
  return rows
}

function replaceWritten(page: string, part: string): void {
  const text = readFileSync(join(ROOT, page), 'utf8')
  writeFileSync(
    join(ROOT, page),
    text.replace(WRITTEN, (_, start, _old, end) => `${start}\n${part}\n\n${end}`),
  )
}

/** Keeps each row of bench/results.md under the build and the command that have measured it last. */
export class ResultTable {
  readonly #origin: Omit<Measured, 'text'>

  /** @param command the arguments of `npm run bench` that repeat the measurement */
  constructor(command: string) {
    this.#origin = { command, build: thisBuild() }
  }

  /** Returns whether this build and command have measured the row. */
  has(name: string): boolean {
    const row = readRows().get(name)
    return row?.command === this.#origin.command && row.build === this.#origin.build
  }

  /** Adds or replaces a row. Also writes the tables of README.md and docs/performance.md. */
  write(name: string, summary: Summary): void {
    const rows = readRows()
    rows.delete(name)
    rows.set(name, { text: tableRows(name, summary).join('\n'), ...this.#origin })
    const captionOf = ({ command, build }: Omit<Measured, 'text'>) => `\`npm run bench -- ${command}\` on ${build}:`
    const tables = new Map([[captionOf(this.#origin), COLUMNS]])
    for (const row of rows.values()) tables.set(captionOf(row), `${tables.get(captionOf(row)) ?? COLUMNS}\n${row.text}`)
    replaceWritten(PAGE, [...tables].flat().join('\n\n'))
    replaceWritten('docs/performance.md', performanceTable(rows))
    replaceWritten('README.md', readmeTable(rows))
  }
}
