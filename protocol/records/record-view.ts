import { NO_TIMESTAMP } from './batch.ts'
import type { Int64 } from './integers.ts'
import type { ByteSink } from './piece-input.ts'

/**
 * Timestamps below this limit can be handled as plain numbers instead of bigints. Adding or subtracting two of them,
 * and zigzag-encoding the result, loses no precision.
 */
export const MAX_SMALL_TIMESTAMP = 2 ** 50

/**
 * A view of the current record during an iteration over a batch. The view exposes the offset, timestamp and key, but
 * not the contents of the value or headers. One instance is reused for all records.
 */
export class RecordView {
  /** The index of this record within its batch. */
  index = -1
  offset = 0
  /** Timestamp in milliseconds, or -1 for none. A value beyond 2^53 is rounded. */
  timestamp = NO_TIMESTAMP
  /**
   * The exact timestamp. It is set only if the value is so large that a JavaScript number might not hold it exactly.
   */
  largeTimestamp: bigint | undefined = undefined
  /** True if the timestamp type is LogAppendTime, which means that a broker has set the timestamp. */
  isStamped = false
  /**
   * The buffer that holds the record's key in the range [keyStart, keyEnd), or null if the record has no key. The
   * buffer is valid only while the visitor callback runs.
   */
  keyBytes: Buffer | null = null
  keyStart = 0
  keyEnd = 0
  /** Length of the value; negative if the value is null. */
  valueLength = -1
  /** Size of the record without its length field, uncompressed. */
  size = 0
  /** Size of the value and the headers together, in the encoding of a v2 record. */
  restBytes = 0
  /**
   * A `walkRecords` callback can set this field to receive the record's value and headers. The bytes are written to the
   * sink after the callback returns. A sink cannot be combined with the `verify` option.
   */
  sink: ByteSink | undefined = undefined

  get hasValue(): boolean {
    return this.valueLength >= 0
  }

  exactTimestamp(): bigint {
    return this.largeTimestamp ?? BigInt(this.timestamp)
  }

  /** Returns the later of two timestamps: this record's timestamp and `other`. */
  laterTimestamp(other: Int64): Int64 {
    const own = this.largeTimestamp ?? this.timestamp
    return own > other ? own : other
  }

  /** Sets the timestamp to the int64 at `at`. */
  readTimestamp(buffer: Buffer, at: number): void {
    this.setTimestamp(buffer.readBigInt64BE(at))
  }

  setTimestamp(exact: bigint): void {
    this.timestamp = Number(exact)
    this.largeTimestamp = Math.abs(this.timestamp) < MAX_SMALL_TIMESTAMP ? undefined : exact
  }
}

/** A callback that is called for each record of a batch. If it returns false, no further records are visited. */
// biome-ignore lint/suspicious/noConfusingVoidType: most visitors return nothing
export type RecordVisitor = (record: RecordView) => boolean | void

export interface WalkOptions {
  /**
   * If true, the following is checked while the records are read:
   * - Each v2 record has exactly its declared size.
   * - No key in a compressed batch exceeds `REQUEST_LIMITS.compressedKeyBytes`.
   * - The Java client could decompress the records.
   * - Each legacy message inside a compressed wrapper has a correct checksum.
   */
  verify?: boolean
}
