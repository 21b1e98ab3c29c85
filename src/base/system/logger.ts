import { ExpectedError } from '../../../protocol/expected-error.ts'
import { LogLevels, ROOT } from '../log-levels.ts'
import type { LogFields, Logger, LogLevel } from '../logger.ts'
import { withoutPrivateKeys } from '../private-keys.ts'
import { type WriteLine, withoutRepeats } from '../repeated-lines.ts'
import { ignoreWriteErrors } from './output.ts'
import { systemTimers } from './time.ts'

export interface LoggerSettings {
  level?: LogLevel
  /**
   * The output format: `text` writes readable lines, and `json` writes one object per line, with pino's field names.
   */
  format?: 'text' | 'json'
  /** Receives each log line, including the trailing newline. The default is standard error. */
  sink?: { write(line: string): unknown }
}

/**
 * Returns a logger that writes one line per event. If the same line is repeated, the logger counts the repetitions
 * instead of writing each of them.
 */
export function createLogger({
  level = 'info',
  format = 'text',
  sink = ignoreWriteErrors(process.stderr),
}: LoggerSettings = {}): Logger {
  const lineOf = format === 'text' ? textLine : jsonLine
  const write: WriteLine = (at, message, fields) => sink.write(withoutPrivateKeys(lineOf(at, message, fields)))
  return new LineLogger(new LogLevels(level), ROOT, {}, withoutRepeats(systemTimers, write))
}

class LineLogger implements Logger {
  readonly levels: LogLevels
  readonly #name: string
  readonly #fields: LogFields
  readonly #write: WriteLine

  constructor(levels: LogLevels, name: string, fields: LogFields, write: WriteLine) {
    this.levels = levels
    this.#name = name
    this.#fields = fields
    this.#write = write
  }

  error(message: string, fields?: LogFields): void {
    this.#log('error', message, fields)
  }

  warn(message: string, fields?: LogFields): void {
    this.#log('warn', message, fields)
  }

  info(message: string, fields?: LogFields): void {
    this.#log('info', message, fields)
  }

  debug(message: string, fields?: LogFields): void {
    this.#log('debug', message, fields)
  }

  trace(message: string, fields?: LogFields): void {
    this.#log('trace', message, fields)
  }

  child(fields: LogFields, name: string = this.#name): Logger {
    this.levels.add(name)
    return new LineLogger(this.levels, name, { ...this.#fields, ...fields }, this.#write)
  }

  #log(level: LogLevel, message: string, fields: LogFields | undefined): void {
    if (this.levels.writes(this.#name, level)) this.#write(level, message, { ...this.#fields, ...fields })
  }
}

const now = (): string => new Date(Date.now()).toISOString()

function jsonLine(level: LogLevel, message: string, { error, ...fields }: LogFields): string {
  return `${JSON.stringify({ level, time: now(), ...fields, err: error, msg: message }, jsonValue)}\n`
}

function jsonValue(_: string, value: unknown): unknown {
  if (typeof value === 'bigint') return Number(value)
  if (!(value instanceof Error)) return value
  const { code } = value as NodeJS.ErrnoException
  return { type: value.constructor.name, message: value.message, stack: traceOf(value).trim(), code }
}

/**
 * Formats a log event as a line such as `2026-12-17T17:30:01.123Z warn message (topic=orders partition=3)`. At the
 * level `error`, the stack traces of unexpected errors follow the line.
 */
function textLine(level: LogLevel, message: string, fields: LogFields): string {
  const shown = Object.entries(fields).filter(([, value]) => value !== undefined)
  const notes = shown.map(([name, value]) => `${name}=${text(value)}`).join(' ')
  const trace = level === 'error' ? shown.map(([, value]) => (isUnexpected(value) ? traceOf(value) : '')).join('') : ''
  return `${now()} ${level.padEnd(5)} ${oneLine(message)}${notes === '' ? '' : ` (${notes})`}\n${trace}`
}

/** An expected error can wrap a bug. A cause that a system call has returned is none. */
function isUnexpected(value: unknown): value is Error {
  if (!(value instanceof ExpectedError)) return value instanceof Error
  return isUnexpected(value.cause) && !('syscall' in value.cause)
}

function text(value: unknown): string {
  if (value instanceof Error) return oneLine(value.message)
  if (typeof value === 'string') return oneLine(value)
  if (typeof value !== 'object' || value === null) return String(value)
  return JSON.stringify(value, (_, inner) => (typeof inner === 'bigint' ? inner.toString() : inner))
}

// biome-ignore lint/suspicious/noControlCharactersInRegex: they are what is looked for
const CONTROL_CHARACTERS = /[\u0000-\u001f\u007f-\u009f]/g

/**
 * Escapes control characters. A message may contain a client's input, which must not be able to forge log lines or
 * change the terminal's colours.
 */
function oneLine(value: string): string {
  return value.replace(CONTROL_CHARACTERS, (char) => `\\x${char.charCodeAt(0).toString(16).padStart(2, '0')}`)
}

function traceOf(error: Error): string {
  const cause = error.cause instanceof Error ? `    caused by ${error.cause.stack ?? error.cause.message}\n` : ''
  return `    ${error.stack ?? error.message}\n${cause}`
}
