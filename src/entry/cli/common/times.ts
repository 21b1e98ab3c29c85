import { durationMs } from '../../../base/duration.ts'
import { CommandError } from './command-error.ts'

/**
 * Parses a duration such as `90s`, `2h` or `P1DT2H` (ISO 8601, as in Kafka's tools), and returns it in milliseconds.
 * Throws CommandError if it is invalid.
 */
export function parseDuration(option: string, text: string): number {
  const ms = durationMs(text)
  if (ms === undefined) throw new CommandError(`--${option} ${text}: write a duration such as 90s, 2h, 7d or P1DT2H.`)
  return ms
}

/**
 * Parses a point in time. It accepts milliseconds since 1970, `now`, a duration before now such as `-2h` or `2h`, and
 * an ISO 8601 date with or without a time. The default time zone is UTC, as in Kafka's tools. Throws a CommandError if
 * the text is invalid.
 */
export function parseTime(option: string, text: string, nowMs: number = Date.now()): number {
  if (/^\d+$/.test(text)) return Number(text)
  const agoMs = text === 'now' ? 0 : durationMs(text.replace(/^-/, ''))
  if (agoMs !== undefined) return Math.max(0, Math.round(nowMs - agoMs))
  const [, date = '', time = '00:00', zone = 'Z'] =
    /^(\d{4}-\d\d-\d\d)(?:[T ](\d\d:\d\d(?::\d\d(?:\.\d+)?)?))?(Z|[+-]\d\d:?\d\d)?$/i.exec(text) ?? []
  const ms = Date.parse(`${date}T${time}${zone.replace(/^(...)(\d\d)$/, '$1:$2')}`)
  // Check that the date exists: Date.parse would accept 31 February as a day in March.
  if (Number.isNaN(ms) || new Date(`${date}T00:00Z`).toISOString().slice(0, 10) !== date)
    throw new CommandError(
      `--${option} ${text}: write a time such as 2026-01-31T18:30:00 (UTC), -2h for two hours ago, or milliseconds.`,
    )
  return ms
}
