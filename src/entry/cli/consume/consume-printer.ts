import type { DecodedRecord } from '../../../../protocol/records/record.ts'
import type { TopicReader } from '../../../tools/client/topic-reader.ts'
import { OutputBuffer } from '../common/output-buffer.ts'
import { isOutputClosed } from '../common/standard-output.ts'
import type { RecordDecoder } from './consume-decode.ts'
import type { RecordFormat } from './consume-output.ts'

interface PrinterOptions {
  readonly format: RecordFormat
  readonly decoder?: RecordDecoder | undefined
  /** If true, consuming stops once the end of each partition is reached. */
  readonly exit: boolean
  readonly maxMessages: number
  /** If set, consuming stops when no record has arrived for this many milliseconds. */
  readonly idleMs?: number
  /** Called after each read, with the number of records printed so far. */
  onProgress?(count: number): void
  onEnd(count: number): void
}

/** Prints and counts records until their number reaches --max-messages. */
export class Printer {
  readonly #options: PrinterOptions
  readonly #output = new OutputBuffer()
  #left: number
  #printed = 0
  #idleSinceMs: number | undefined

  constructor(options: PrinterOptions) {
    this.#options = options
    this.#left = options.maxMessages
  }

  get stopsAtEnd(): boolean {
    return this.#options.exit
  }

  /** Number of records that may still be printed. */
  get left(): number {
    return isOutputClosed() ? 0 : this.#left
  }

  /** Prints records until the --max-messages limit is reached, and returns how many were printed. */
  async write(records: readonly DecodedRecord[], source: Parameters<RecordFormat>[1]): Promise<number> {
    const chosen = records.slice(0, this.#left)
    if (chosen.length > 0) await this.#write(chosen, source)
    if (isOutputClosed()) return 0
    if (chosen.length > 0) this.#idleSinceMs = undefined
    this.#left -= chosen.length
    this.#printed += chosen.length
    return chosen.length
  }

  isDone(reader: Pick<TopicReader, 'isAtEnd' | 'ensureAllRead'>): boolean {
    const nowMs = performance.now()
    this.#idleSinceMs ??= nowMs
    const isIdle = nowMs - this.#idleSinceMs > (this.#options.idleMs ?? Number.POSITIVE_INFINITY)
    if (isIdle && this.left > 0) reader.ensureAllRead()
    return this.left <= 0 || isIdle || (this.#options.exit && reader.isAtEnd)
  }

  /**
   * Fetches records once from `reader` and prints them. The reader's offsets are then advanced past the printed
   * records.
   */
  async print(reader: TopicReader): Promise<void> {
    for (const { position, records, next } of await reader.read(this.#options.exit)) {
      const wanted = records.filter(({ offset }) => !this.#options.exit || offset < position.end)
      const chosen = wanted.slice(0, await this.write(wanted, position))
      if (isOutputClosed()) return
      const last = chosen.at(-1)
      if (chosen.length === wanted.length) position.offset = this.#options.exit ? Math.min(next, position.end) : next
      else if (last !== undefined) position.offset = last.offset + 1
    }
    this.#options.onProgress?.(this.#printed)
  }

  async #write(records: readonly DecodedRecord[], source: { topic: string; partition: number }): Promise<void> {
    const { decoder, format } = this.#options
    const output = this.#output
    try {
      for (const record of records) {
        format(decoder ? await decoder.decode(record, source.topic, source.partition) : record, source, output)
        if (output.isFull) await output.flush()
      }
    } finally {
      await output.flush()
    }
  }

  summarize(): void {
    this.#options.onEnd(this.#printed)
  }
}
