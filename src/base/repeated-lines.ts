import type { LogFields, LogLevel } from './logger.ts'
import type { Timers } from './time.ts'

/** For this long after a log line was written, identical lines are only counted instead of being written. */
const PERIOD_MS = 10_000
/**
 * How many different log messages can be tracked at once in order to suppress repeats. Any further message is logged
 * every time.
 */
const MAX_KEPT = 100

export type WriteLine = (level: LogLevel, message: string, fields: LogFields) => void

/**
 * Wraps a log writer so that a repeated line is written only once, followed later by the number of repetitions. This
 * keeps a failure in a retry loop from flooding the log. Debug and trace lines are always written.
 */
export function withoutRepeats(timers: Timers, write: WriteLine): WriteLine {
  /** For each log line, the number of repetitions that were suppressed since the line was last written. */
  const repeats = new Map<string, number>()
  const report = (key: string, level: LogLevel, message: string, fields: LogFields) => {
    const count = repeats.get(key)!
    repeats.delete(key)
    if (count === 0) return
    write(level, message, { ...fields, repeated: count })
    keep(key, level, message, fields)
  }
  const keep = (key: string, level: LogLevel, message: string, fields: LogFields) => {
    repeats.set(key, 0)
    timers.after(PERIOD_MS, () => report(key, level, message, fields))
  }
  return (level, message, fields) => {
    if (level === 'debug' || level === 'trace') {
      write(level, message, fields)
      return
    }
    const key = keyOf(level, message, fields)
    const count = repeats.get(key)
    if (count !== undefined) {
      repeats.set(key, count + 1)
      return
    }
    write(level, message, fields)
    if (repeats.size < MAX_KEPT) keep(key, level, message, fields)
  }
}

function keyOf(level: LogLevel, message: string, fields: LogFields): string {
  const text = (value: unknown) => (value instanceof Error ? value.message : String(value))
  const pairs = Object.entries(fields).map(([name, value]) => `${name}=${text(value)}`)
  // A client that retries has another port at each connection.
  return [level, message, ...pairs.map((pair) => pair.replace(/^(remote=.*):\d+$/, '$1'))].join('\n')
}
