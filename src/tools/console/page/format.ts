import { byteSize } from '../../../base/byte-size.ts'
import { durationMs, timeMs } from '../../../base/duration.ts'

export const UNKNOWN = '–'
const WHOLE = new Intl.NumberFormat('en-US', { maximumFractionDigits: 0 })

export const count = (value: number | null): string => (value === null ? UNKNOWN : WHOLE.format(value))

const SHORT = new Intl.NumberFormat('en-US', { notation: 'compact' })

/** Formats 12,345 as 12K. */
export const short = (value: number): string => SHORT.format(value)

export const counted = (value: number | null, noun: string): string =>
  `${count(value)} ${noun}${value === 1 ? '' : 's'}`

export const size = (bytes: number | null): string => (bytes === null ? UNKNOWN : byteSize(bytes))

const UNITS = [
  [86_400_000, 'd'],
  [3_600_000, 'h'],
  [60_000, 'min'],
  [1000, 's'],
] as const

export function duration(ms: number): string {
  const [unitMs, name] = UNITS.find(([each]) => ms >= each) ?? [1, 'ms']
  return `${Number((ms / unitMs).toFixed(ms < 10 * unitMs ? 1 : 0))} ${name}`
}

/**
 * Formats a timestamp in local time, such as 2026-01-31 18:30:00.000. It accepts any number, since producers may write
 * any number as a timestamp.
 */
export function dateTime(ms: number): string {
  if (ms < 0) return UNKNOWN
  const local = new Date(ms - new Date(ms).getTimezoneOffset() * 60_000)
  return Number.isNaN(local.getTime()) ? String(ms) : local.toISOString().replace('T', ' ').slice(0, -1)
}

/** Formats a timestamp in local time. The date is omitted for timestamps from today. */
export const time = (ms: number): string => dateTime(ms).replace(dateTime(Date.now()).slice(0, 11), '')

export const clockTime = (ms: number): string => time(ms).replace(/\.\d+$/, '')

/** Formats numbers as ranges: 0, 1, 2, 5 becomes "0–2, 5". */
export function ranges(numbers: readonly number[]): string {
  const runs: [number, number][] = []
  for (const value of numbers.toSorted((one, other) => one - other)) {
    const last = runs.at(-1)
    if (last?.[1] === value - 1) last[1] = value
    else runs.push([value, value])
  }
  return runs.map(([first, last]) => (first === last ? first : `${first}–${last}`)).join(', ')
}

/** Joins items as in a sentence: "1, 2 and 3". */
const listed = (items: readonly (string | number)[]): string =>
  items.length < 2 ? items.join() : `${items.slice(0, -1).join(', ')} and ${items.at(-1)}`

/** Returns "node 1" or "nodes 1 and 2". */
export const nodesText = (ids: readonly number[]): string => `node${ids.length === 1 ? '' : 's'} ${listed(ids)}`

/** Formats a rate for display. A small rate gets one decimal place, so that it is not shown as 0. */
export const rate = (value: number | null): string =>
  value !== null && value < 10 ? String(Number(value.toFixed(1))) : count(value)

/** Reads a time as the commands do, but as local time unless it has a zone, since the console prints it so. */
export const parseTime = (text: string): number | undefined =>
  // A short number is more likely the beginning of a time than one in 1970.
  /^\d{1,9}$/.test(text.trim()) ? undefined : timeMs(text.trim(), Date.now(), 'local')

/** Returns the value for a config in milliseconds, given as a number, a duration or `forever`. */
export function parseMs(typed: string): string | undefined {
  const text = typed.trim().replace(/^forever$/i, '-1')
  if (/^(-1|\d+)$/.test(text)) return text
  const ms = durationMs(text)
  return ms === undefined ? undefined : String(Math.round(ms))
}
