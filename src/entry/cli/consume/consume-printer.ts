import type { DecodedRecord } from '../../../../protocol/records/record.ts'
import type { TopicPartition } from '../../../tools/client/topic-partitions.ts'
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
  async write<One extends DecodedRecord>(
    records: Iterable<One>,
    sourceOf: (record: One) => TopicPartition,
  ): Promise<number> {
    const before = this.#printed
    await this.#write(records, sourceOf)
    return this.#printed - before
  }

  /** The time of a rebalance is not idle time, since the new partitions have not been asked yet. */
  endIdleness(): void {
    this.#idleSinceMs = undefined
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
      const isWhole = await this.#write(records, () => position, position)
      if (isOutputClosed()) return
      if (isWhole) position.offset = next
    }
    this.#options.onProgress?.(this.#printed)
  }

  /**
   * Returns false if records are left out, after --max-messages or once the output has closed.
   *
   * @param position is moved past the printed records, also if a later one cannot be read
   */
  async #write<One extends DecodedRecord>(
    records: Iterable<One>,
    sourceOf: (record: One) => TopicPartition,
    position?: { offset: number },
  ): Promise<boolean> {
    const { decoder, format } = this.#options
    const output = this.#output
    let count = 0
    let lastOffset = -1
    try {
      for (const record of records) {
        if (count >= this.left) return false
        const source = sourceOf(record)
        format(decoder ? await decoder.decode(record, source.topic, source.partition) : record, source, output)
        count++
        lastOffset = record.offset
        if (output.isFull) await output.flush()
      }
      return true
    } finally {
      await output.flush()
      if (count > 0 && !isOutputClosed()) {
        this.#idleSinceMs = undefined
        this.#left -= count
        this.#printed += count
        if (position) position.offset = lastOffset + 1
      }
    }
  }

  summarize(): void {
    this.#options.onEnd(this.#printed)
  }
}
