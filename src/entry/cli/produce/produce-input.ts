import { isUtf8 } from 'node:buffer'
import { type PlacedRecord, parseRecordLine } from '../../../tools/records/record-file.ts'
import { CommandError } from '../common/command-error.ts'
import { warn } from '../common/progress.ts'
import { unescapedBytes } from '../escapes.ts'

/** A record with the number of its line or file. */
export type InputRecord = PlacedRecord & { readonly number: number }

/** Turns the lines of standard input into records. */
export interface LineParser {
  /**
   * Parses one input line, and adds the records that are now ready to be sent. If the line is invalid, throws an
   * ExpectedError whose message says which line it is.
   */
  parse(line: Buffer, records: InputRecord[]): void
  /** Called at the end of the input. Returns any records that `parse` has not returned yet. */
  finish(): readonly InputRecord[]
}

const placeOf = (lineNumber: number): string => `standard input, line ${lineNumber}`

/** Parses lines in the format that `consume --json` writes. */
export class JsonLines implements LineParser {
  #lineNumber = 0

  parse(line: Buffer, records: InputRecord[]): void {
    const place = placeOf(++this.#lineNumber)
    if (!isUtf8(line)) throw new CommandError(`${place} is not UTF-8: save it as UTF-8.`)
    const record = parseRecordLine(line.toString(), place)
    if (record !== undefined) records.push(Object.assign(record, { number: this.#lineNumber }))
  }

  finish(): readonly InputRecord[] {
    return []
  }
}

const EMPTY = Buffer.alloc(0)
const TAB = 0x09
const CR = 0x0d
const SPACE = 0x20
const SAMPLED_LINES = 10

export interface TextOptions {
  readonly keySeparator?: string | undefined
  /** The key of every record. */
  readonly key?: string | undefined
  /** Whether an empty value becomes a tombstone. */
  readonly hasTombstones?: boolean
  /** Whether lines that contain only white space are skipped instead of becoming records. */
  readonly skipsBlankLines?: boolean
}

/**
 * Parses lines that hold either a value alone, or a key and a value. Empty lines at the end of the input do not become
 * records, because text editors often add such lines.
 */
export class TextLines implements LineParser {
  readonly #options: TextOptions
  readonly #separator: Buffer | undefined
  readonly #key: Buffer | null
  #lineNumber = 0
  /**
   * The number of the last input line that has been fully processed. Any lines read since then are empty. They are held
   * back, and become records only if a non-empty line follows.
   */
  #lastRecord = 0
  #withoutKey = 0
  #firstHasCarriageReturn = false
  #isBinary = false

  constructor(options: TextOptions) {
    const { keySeparator, key } = options
    this.#options = options
    this.#separator = keySeparator === undefined ? undefined : unescapedBytes(keySeparator)
    this.#key = key === undefined ? null : Buffer.from(key)
  }

  parse(line: Buffer, records: InputRecord[]): void {
    if (++this.#lineNumber === 1) this.#lookAtFirst(line)
    if (this.#lineNumber <= SAMPLED_LINES && !this.#isBinary && line.includes(0)) {
      this.#isBinary = true
      warn(
        'the input has binary data, and is split at each line end; to write a file as one record, give --file. If it is text in UTF-16, save it as UTF-8.',
      )
    }
    if (this.#options.skipsBlankLines && line.every((byte) => byte === SPACE || byte === TAB)) {
      this.#lastRecord = this.#lineNumber
      return
    }
    if (line.length === 0) return
    while (this.#lastRecord < this.#lineNumber - 1) records.push(this.#record(EMPTY))
    records.push(this.#record(line))
  }

  finish(): readonly InputRecord[] {
    if (this.#withoutKey > 1) warn(`${this.#withoutKey} records in all have no key.`)
    if (this.#lineNumber !== 1) return []
    if (this.#firstHasCarriageReturn) warn('the input is one line with a CR inside, and has become one record.')
    // Input that is a single empty line, as from `echo` without arguments, becomes one empty record.
    return this.#lastRecord === 0 ? [this.#record(EMPTY)] : []
  }

  #lookAtFirst(line: Buffer): void {
    this.#firstHasCarriageReturn = line.includes(CR)
    if (/^\s*[{[]\s*$/.test(line.toString('latin1', 0, 100)))
      warn(
        'the input begins like indented JSON, and each line becomes a record; for one record, pipe it through jq -c, or give --file.',
      )
  }

  #record(line: Buffer): InputRecord {
    const number = ++this.#lastRecord
    const place = placeOf(number)
    const at = this.#separator === undefined ? -1 : line.indexOf(this.#separator)
    if (this.#separator !== undefined && at < 0 && this.#withoutKey++ === 0)
      warn(`${place} lacks the key separator "${this.#options.keySeparator}", so its record has no key.`)
    const key = at < 0 ? this.#key : line.subarray(0, at)
    const rest = at < 0 ? line : line.subarray(at + this.#separator!.length)
    const value = rest.length === 0 && this.#options.hasTombstones ? null : rest
    return { topic: undefined, partition: undefined, timestamp: undefined, key, value, headers: [], place, number }
  }
}

/**
 * Yields the items of `source`, with `undefined` mixed in as a signal to flush buffered records. The signal comes
 * whenever the time spent waiting for input adds up to `waitMs`, so that records are not held back when input is slow.
 */
export async function* withPauses<T>(source: AsyncIterator<T>, waitMs: number): AsyncGenerator<T | undefined> {
  let leftMs = waitMs
  for (;;) {
    const next = source.next()
    const sinceMs = performance.now()
    let timer: NodeJS.Timeout | undefined
    const paused = new Promise<undefined>((resolve) => {
      timer = setTimeout(resolve, Math.max(0, leftMs), undefined)
    })
    const arrived = await Promise.race([next, paused]).finally(() => clearTimeout(timer))
    leftMs = arrived === undefined ? waitMs : leftMs - (performance.now() - sinceMs)
    if (arrived === undefined) yield undefined
    const { done, value } = await next
    if (done) return
    yield value
  }
}
