import { createRequire } from 'node:module'
import type { LoggerOptions, Logger as PinoLogger } from 'pino'
import { LogLevels, ROOT } from '../log-levels.ts'
import type { LogFields, Logger, LogLevel } from '../logger.ts'
import { type WriteLine, withoutRepeats } from '../repeated-lines.ts'
import { ignoreWriteErrors } from './output.ts'
import { systemTimers } from './time.ts'

export interface LoggerSettings {
  level?: LogLevel
  /** `text`: readable lines. `json`: one object per line, as pino writes it. */
  format?: 'text' | 'json'
  /** Receives each line with its newline. Default: standard error. */
  sink?: { write(line: string): unknown }
}

/**
 * Returns a logger that writes one line per event and counts repetitions instead of writing them. Pino, which writes
 * the JSON form, takes 20 ms to load and so is loaded with the first line.
 */
export function createLogger({
  level = 'info',
  format = 'text',
  sink = ignoreWriteErrors(process.stderr),
}: LoggerSettings = {}): Logger {
  const levels = new LogLevels(level)
  const writeText: WriteLine = (at, message, fields) => sink.write(line(at, message, fields))
  let pino: PinoLogger | undefined
  const writeJson: WriteLine = (at, message, fields) => {
    pino ??= loadPino({ level: 'trace', base: null, formatters: { level: (label) => ({ level: label }) } }, sink)
    const { error, ...others } = fields
    pino[at](error === undefined ? others : { ...others, err: error }, message)
  }
  return new LineLogger(levels, ROOT, {}, withoutRepeats(systemTimers, format === 'text' ? writeText : writeJson))
}

function loadPino(options: LoggerOptions, sink: { write(line: string): unknown }): PinoLogger {
  const { pino } = createRequire(import.meta.url)('pino') as typeof import('pino')
  return pino({ ...options, timestamp: pino.stdTimeFunctions.isoTime }, { write: (text) => void sink.write(text) })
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

  child(fields: LogFields, name: string = this.#name): Logger {
    this.levels.add(name)
    return new LineLogger(this.levels, name, { ...this.#fields, ...fields }, this.#write)
  }

  #log(level: LogLevel, message: string, fields: LogFields | undefined): void {
    if (this.levels.writes(this.#name, level)) this.#write(level, message, { ...this.#fields, ...fields })
  }
}

/**
 * Formats `2026-12-17T17:30:01.123Z warn  message (topic=orders partition=3)`; an error line is followed by stack
 * traces.
 */
function line(level: LogLevel, message: string, fields: LogFields): string {
  const time = new Date(Date.now()).toISOString()
  const shown = Object.entries(fields).filter(([, value]) => value !== undefined)
  const notes = shown.map(([name, value]) => `${name}=${text(value)}`).join(' ')
  const trace =
    level === 'error' ? shown.map(([, value]) => (value instanceof Error ? traceOf(value) : '')).join('') : ''
  return `${time} ${level.padEnd(5)} ${oneLine(message)}${notes === '' ? '' : ` (${notes})`}\n${trace}`
}

function text(value: unknown): string {
  if (value instanceof Error) return oneLine(value.message)
  if (typeof value === 'string') return oneLine(value)
  if (typeof value !== 'object' || value === null) return String(value)
  return JSON.stringify(value, (_, inner) => (typeof inner === 'bigint' ? inner.toString() : inner))
}

// biome-ignore lint/suspicious/noControlCharactersInRegex: they are what is looked for
const CONTROL_CHARACTERS = /[\u0000-\u001f\u007f-\u009f]/g

/** Escapes control characters: messages may contain client input, which must not forge lines or colours. */
function oneLine(value: string): string {
  return value.replace(CONTROL_CHARACTERS, (char) => `\\x${char.charCodeAt(0).toString(16).padStart(2, '0')}`)
}

function traceOf(error: Error): string {
  const cause = error.cause instanceof Error ? `    caused by ${error.cause.stack ?? error.cause.message}\n` : ''
  return `    ${error.stack ?? error.message}\n${cause}`
}
