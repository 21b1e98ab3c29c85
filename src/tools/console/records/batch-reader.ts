import { tooLarge } from '../../../../protocol/compression/failures.ts'
import { codecName, decompressInPieces, MAX_DECOMPRESSED_BYTES } from '../../../../protocol/compression/index.ts'
import type { BatchView } from '../../../../protocol/records/batch.ts'
import type { ScanPace } from './pace.ts'

/**
 * The decompressed size above which a batch counts as large. To limit memory use, only one HTTP request at a time may
 * process large batches.
 */
const LARGE_BYTES = 4 * 1024 * 1024

/**
 * HTTP requests take turns processing large batches. This promise resolves when the last request in the queue has had
 * its turn.
 */
let largeBatchesDone: Promise<unknown> = Promise.resolve()

/**
 * Decompresses record batches for one HTTP request. A batch of a few kilobytes can expand to a hundred megabytes, so
 * the reader decompresses in small steps and lets the event loop run between them.
 */
export class BatchReader {
  readonly pace: ScanPace
  readonly #ended: Promise<void>
  #permit: Promise<unknown> | undefined

  private constructor(pace: ScanPace, ended: Promise<void>) {
    this.pace = pace
    this.#ended = ended
  }

  /** Calls `read` with a new reader. The decompressed records must not be kept after `read` has ended. */
  static async use<T>(pace: ScanPace, read: (reader: BatchReader) => Promise<T>): Promise<T> {
    let end = () => {}
    const ended = new Promise<void>((resolve) => {
      end = resolve
    })
    try {
      return await read(new BatchReader(pace, ended))
    } finally {
      end()
    }
  }

  /**
   * Returns the decompressed records of a batch. Throws a ProtocolError if the batch is damaged, or expands to more
   * than MAX_DECOMPRESSED_BYTES.
   */
  async recordBytes(batch: BatchView): Promise<Buffer> {
    if (!batch.isCompressed) return batch.recordBytes
    const pieces: Buffer[] = []
    let bytes = 0
    for (const piece of decompressInPieces(batch.codec, batch.recordBytes)) {
      bytes += piece.length
      if (bytes > MAX_DECOMPRESSED_BYTES) throw tooLarge(codecName(batch.codec), MAX_DECOMPRESSED_BYTES)
      // Copy each chunk of decompressed data, since the decompressor reuses its output buffer.
      if (piece.length > 0) pieces.push(Buffer.from(piece))
      if (bytes > LARGE_BYTES) await this.#awaitOtherRequests()
      await this.pace.rest()
    }
    return pieces.length === 1 ? pieces[0]! : this.#joined(pieces, bytes)
  }

  #awaitOtherRequests(): Promise<unknown> {
    if (this.#permit === undefined) {
      this.#permit = largeBatchesDone
      largeBatchesDone = largeBatchesDone.then(() => this.#ended)
    }
    return this.#permit
  }

  async #joined(pieces: readonly Buffer[], bytes: number): Promise<Buffer> {
    const whole = Buffer.allocUnsafe(bytes)
    let at = 0
    for (const piece of pieces) {
      at += piece.copy(whole, at)
      await this.pace.rest()
    }
    return whole
  }
}
