import { durationMs, timeMs } from '../../../base/duration.ts'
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

/** Parses a point in time, by default in UTC, as in Kafka's tools. Throws a CommandError if the text is invalid. */
export function parseTime(option: string, text: string, nowMs: number = Date.now()): number {
  const ms = timeMs(text, nowMs, 'UTC')
  if (ms === undefined)
    throw new CommandError(
      `--${option} ${text}: write a time such as 2026-01-31T18:30:00 (UTC), -2h for two hours ago, or milliseconds.`,
    )
  return ms
}
