import type { LogLevels } from './log-levels.ts'

export const LOG_LEVELS = ['error', 'warn', 'info', 'debug', 'trace'] as const
export type LogLevel = (typeof LOG_LEVELS)[number]

/** Structured logger. `fields` are machine-readable and flat. */
export interface Logger {
  error(message: string, fields?: LogFields): void
  warn(message: string, fields?: LogFields): void
  info(message: string, fields?: LogFields): void
  debug(message: string, fields?: LogFields): void
  trace(message: string, fields?: LogFields): void
  /**
   * Returns a logger that adds `fields` to each line. With a `name`, the new logger has a level of its own; otherwise
   * it shares the name and level of this logger.
   */
  child(fields: LogFields, name?: string): Logger
  /** Allows the log levels to be changed at runtime. Undefined if this logger's levels are fixed. */
  readonly levels?: LogLevels
}

export type LogFields = Readonly<Record<string, unknown>>

/** A logger that discards all messages. */
export const silentLogger: Logger = {
  error() {},
  warn() {},
  info() {},
  debug() {},
  trace() {},
  child: () => silentLogger,
}
