import type { LogLevels } from './log-levels.ts'

export const LOG_LEVELS = ['error', 'warn', 'info', 'debug', 'trace'] as const
export type LogLevel = (typeof LOG_LEVELS)[number]

/**
 * What a line reports, whatever its wording. It is not printed: the simulator aims its faults and judges a node by it.
 * `damage` marks each line about damaged or lost records, or that asks for an operator because of them.
 */
export type LogEvent =
  | 'damage'
  | 'loss-set-aside'
  | 'precaution-set-aside'
  | 'doubtful-gap'
  | 'compaction'
  | 'copy-anew'
  | 'truncation'
  | 'truncation-given-up'
  | 'move-failed'
  | 'step-back'
  | 'isr-proposal'
  | 'quorum-change'

/** Structured logger. `fields` are machine-readable and flat. */
export interface Logger {
  error(message: string, fields?: LogFields, event?: LogEvent): void
  warn(message: string, fields?: LogFields, event?: LogEvent): void
  info(message: string, fields?: LogFields, event?: LogEvent): void
  debug(message: string, fields?: LogFields, event?: LogEvent): void
  trace(message: string, fields?: LogFields, event?: LogEvent): void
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
