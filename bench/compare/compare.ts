import { within } from '../../test/soak/waiting.ts'
import type { Settings } from '../main.ts'
import { ResultTable } from '../results/result-table.ts'
import { summarize, tableRows } from '../results/summary.ts'
import { apart } from './apart/apart.ts'
import { ROWS } from './rows.ts'
import { type Row, Testbed } from './testbed.ts'

/**
 * The time limit for measuring one row of the comparison table, including the start and the warm-up of its brokers. A
 * row that takes longer counts as failed.
 */
const ROW_WITHIN_MS = 1_200_000

/**
 * Runs each workload alternately on Odradek and on another broker, with the same load generators, and prints one table
 * row of results for each workload. If all workloads are run, or with `--merge`, the results replace their rows in
 * bench/results.md. If a workload fails, the other workloads still run, and the exit code is 1.
 */
export async function compare(settings: Settings): Promise<object> {
  const [first, ...parts] = settings.workloads
  if (first === 'apart') return apart({ ...settings, workloads: parts })
  const isWritten = !settings.isTrial && settings.commit === null && (settings.merges || first === undefined)
  const { rounds, megabytes, seconds } = settings
  const command = `compare --rounds ${rounds} --megabytes ${megabytes} --seconds ${seconds}`
  const table = isWritten ? new ResultTable(command) : undefined
  const rows = chosenRows(settings.workloads).filter(
    ({ name }) => first !== undefined || !settings.merges || !table?.has(name),
  )
  const unfit = settings.commit !== null && rows.find(({ pair }) => pair === undefined || pair === 'kfake')
  if (unfit) throw new Error(`--against does not apply to the row "${unfit.name}"; name other rows`)
  const testbed = new Testbed(settings)
  const results: Record<string, unknown> = {}
  try {
    for (const [at, row] of rows.entries()) {
      try {
        const summary = summarize(await within(ROW_WITHIN_MS, 'the row was not finished', row.measure(testbed)))
        process.stderr.write(`${tableRows(row.name, summary).join('\n')}\n`)
        table?.write(row.name, summary)
        results[row.name] = summary
      } catch (error) {
        process.stderr.write(`${row.name} failed: ${(error as Error).stack}\n`)
        results[row.name] = 'failed'
        process.exitCode = 1
        await testbed.discard(row.pair)
      }
      await testbed.keepOnly(rows.slice(at + 1).map(({ pair }) => pair))
      process.stderr.write(`# ${at + 1} of ${rows.length} rows after ${Math.round(process.uptime())} s\n`)
    }
  } finally {
    await testbed.end()
  }
  return results
}

/** Returns the rows whose names contain any of `parts`, or all rows if `parts` is empty. */
function chosenRows(parts: readonly string[]): readonly Row[] {
  const unknown = parts.find((part) => !ROWS.some(({ name }) => name.includes(part)))
  if (unknown !== undefined)
    throw new Error(`no row has "${unknown}" in its name: ${ROWS.map(({ name }) => name).join('; ')}`)
  return ROWS.filter(({ name }) => parts.length === 0 || parts.some((part) => name.includes(part)))
}
