import { LOG_LEVELS, type LogLevel } from './logger.ts'

/** The levels that a logger can be set to. `fatal` silences it, because nothing is logged at that level. */
export const LOG_THRESHOLDS = ['fatal', ...LOG_LEVELS] as const
export type LogThreshold = (typeof LOG_THRESHOLDS)[number]

/** The name of the root logger. Its log level is the default for all other loggers. */
export const ROOT = 'root'

/**
 * Holds the level of each logger, by logger name. The levels can change at runtime. A logger without a level of its own
 * uses the level of the root logger.
 */
export class LogLevels {
  readonly #levels = new Map<string, LogThreshold | undefined>()

  constructor(root: LogThreshold) {
    this.#levels.set(ROOT, root)
  }

  /** Names of all loggers in the order of their creation, root first. */
  get names(): readonly string[] {
    return [...this.#levels.keys()]
  }

  has(name: string): boolean {
    return this.#levels.has(name)
  }

  add(name: string): void {
    if (!this.#levels.has(name)) this.#levels.set(name, undefined)
  }

  of(name: string): LogThreshold {
    return this.#levels.get(name) ?? this.#levels.get(ROOT)!
  }

  /** Sets the level of the named logger. If `level` is undefined, the logger uses the level of the root logger. */
  set(name: string, level: LogThreshold | undefined): void {
    this.#levels.set(name, level)
  }

  writes(name: string, level: LogLevel): boolean {
    const threshold = this.of(name)
    return threshold !== 'fatal' && LOG_LEVELS.indexOf(level) <= LOG_LEVELS.indexOf(threshold)
  }
}
