import type { LogEvent, LogFields, Logger } from './logger.ts'

type Level = 'error' | 'warn'

/** Turns the same message about many files into one line, which has their count and the fields of the first. */
export class GatheredLines {
  /** Passes lines on at once, except between `begin` and `end`. */
  readonly logger: Logger
  readonly #levels: readonly Level[]
  #lines: Map<string, { count: number; readonly write: (count: number) => void }> | undefined

  constructor(logger: Logger, levels: readonly Level[]) {
    this.#levels = levels
    this.logger = this.#wrap(logger)
  }

  begin(): void {
    this.#lines ??= new Map()
  }

  end(): void {
    for (const { count, write } of this.#lines?.values() ?? []) write(count)
    this.#lines = undefined
  }

  #wrap(logger: Logger): Logger {
    return {
      error: (...line) => this.#add(logger, 'error', ...line),
      warn: (...line) => this.#add(logger, 'warn', ...line),
      info: (...line) => logger.info(...line),
      debug: (...line) => logger.debug(...line),
      trace: (...line) => logger.trace(...line),
      child: (fields, name) => this.#wrap(logger.child(fields, name)),
    }
  }

  #add(logger: Logger, level: Level, message: string, fields?: LogFields, event?: LogEvent): void {
    const write = (count: number) => logger[level](message, count === 1 ? fields : { count, ...fields }, event)
    const known = this.#lines?.get(message)
    if (known !== undefined) known.count++
    else if (this.#lines && this.#levels.includes(level)) this.#lines.set(message, { count: 1, write })
    else write(1)
  }
}
