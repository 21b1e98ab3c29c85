import { median } from '../numbers.ts'
import type { Figures } from './contender.ts'

/**
 * The table cells for one benchmark, keyed by the unit of the results, such as "MB/s". Each unit has three cells:
 * Odradek's result, the other broker's result, and their ratio.
 */
export type Summary = Readonly<Record<string, readonly string[]>>

export type OnRow = (name: string, summary: Summary) => void

const shown = (value: number): string =>
  value.toLocaleString('en-US', value < 1 ? { maximumFractionDigits: 2 } : { maximumSignificantDigits: 3 })

/** Formats the median of the values, followed by their range in parentheses if there are several. */
export function withSpread(values: readonly number[]): string {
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
