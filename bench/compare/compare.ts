import { within } from '../../test/soak/waiting.ts'
import type { Settings } from '../main.ts'
import { apart } from './apart/apart.ts'
import { large } from './large/large.ts'
import { ROWS } from './rows.ts'
import { type OnRow, summarize, tableRows } from './summary.ts'
import { Testbed } from './testbed.ts'

/**
 * The time limit for measuring one row of the comparison table, including the start and the warm-up of its brokers. A
 * row that takes longer counts as failed.
 */
const ROW_WITHIN_MS = 1_200_000

/**
 * Runs each workload alternately on Odradek and on another broker, with the same load generators, and prints one table
 * row of results for each workload. If a workload fails, the other workloads still run, and the exit code is 1.
 */
export async function compare(settings: Settings): Promise<object> {
  const [first, ...parts] = settings.workloads
  if (first === 'apart') return apart({ ...settings, workloads: parts })
  if (first === 'large') return large({ ...settings, workloads: parts })
  const names = chosenNames(settings.workloads)
  const results: Record<string, unknown> = Object.fromEntries(names.map((name) => [name, 'failed']))
  await measureRows(names, settings, (name, summary) => {
    results[name] = summary
  })
  return results
}

export async function measureRows(names: readonly string[], settings: Settings, onRow: OnRow): Promise<void> {
  const rows = ROWS.filter(({ name }) => names.includes(name))
  const unfit = settings.commit !== null && rows.find(({ pair }) => pair === undefined || pair === 'kfake')
  if (unfit) throw new Error(`--against does not apply to the row "${unfit.name}"; name other rows`)
  const testbed = new Testbed(settings)
  try {
    for (const [at, row] of rows.entries()) {
      try {
        const summary = summarize(await within(ROW_WITHIN_MS, 'the row was not finished', row.measure(testbed)))
        process.stderr.write(`${tableRows(row.name, summary).join('\n')}\n`)
        onRow(row.name, summary)
      } catch (error) {
        process.stderr.write(`${row.name} failed: ${(error as Error).stack}\n`)
        process.exitCode = 1
        await testbed.discard(row.pair)
      }
      await testbed.keepOnly(rows.slice(at + 1).map(({ pair }) => pair))
      process.stderr.write(`# ${at + 1} of ${rows.length} rows after ${Math.round(process.uptime())} s\n`)
    }
  } finally {
    await testbed.end()
  }
}

/** Returns the names of rows that contain any of `parts`, or all if `parts` is empty. */
function chosenNames(parts: readonly string[]): string[] {
  const names = ROWS.map(({ name }) => name)
  const unknown = parts.find((part) => !names.some((name) => name.includes(part)))
  if (unknown !== undefined) throw new Error(`no row has "${unknown}" in its name: ${names.join('; ')}`)
  return names.filter((name) => parts.length === 0 || parts.some((part) => name.includes(part)))
}
