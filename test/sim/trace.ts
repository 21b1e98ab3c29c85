/** At least this many of the trace's newest lines are kept in memory. */
const KEPT = 4000

interface Line {
  readonly atMs: number
  readonly source: string
  readonly what: string
  readonly fields: object | undefined
}

/** Logs all events of a simulation run, and computes a hash of them, which shows whether two runs differ. */
export class Trace {
  /** A hash of every trace line, and of every delivery of bytes over the network. */
  hash = 0
  lines = 0
  readonly #now: () => number
  readonly #kept: Line[] = []
  readonly #keepAll: boolean

  constructor(now: () => number, { keepAll = false } = {}) {
    this.#now = now
    this.#keepAll = keepAll
  }

  note(source: string, what: string, fields?: object): void {
    const line = { atMs: this.#now(), source, what, fields }
    this.lines++
    this.mix(Math.round(line.atMs * 1000))
    for (let i = 0; i < what.length; i++) this.mix(what.charCodeAt(i))
    this.#kept.push(line)
    if (!this.#keepAll && this.#kept.length >= 2 * KEPT) this.#kept.splice(0, KEPT)
  }

  mix(value: number): void {
    this.hash = (Math.imul(this.hash ^ value, 0x01000193) + 0x9e3779b9) | 0
  }

  /** Returns the last `count` lines of the event log, formatted. */
  tail(count = Number.POSITIVE_INFINITY): string[] {
    return this.#kept.slice(-Math.min(count, this.#kept.length)).map(format)
  }
}

function format({ atMs, source, what, fields }: Line): string {
  const more = fields === undefined ? '' : ` ${Object.entries(fields).map(pair).join(' ')}`
  return `${(atMs / 1000).toFixed(4).padStart(9)} ${source.padEnd(10)} ${what}${more}`
}

function pair([key, value]: [string, unknown]): string {
  if (value instanceof Error) return `${key}=${value.message}`
  return `${key}=${typeof value === 'bigint' ? value : JSON.stringify(value)}`
}
