import { decompressInPieces } from '../compression/index.ts'
import { REQUEST_LIMITS } from '../request-limits.ts'
import type { Steps } from '../steps.ts'
import { BatchField, type BatchView, TimestampType } from './batch.ts'
import { invalidRecord, keyTooLarge } from './failures.ts'
import { PieceInput } from './piece-input.ts'
import { headerKeyLength, sizeDiffers, skipHeaders } from './record.ts'
import { MAX_SMALL_TIMESTAMP, RecordView, type RecordVisitor, type WalkOptions } from './record-view.ts'
import { Cursor } from './varint.ts'
import { walkMessages } from './walk-legacy.ts'

const MAX_VARINT_BYTES = 5
/**
 * Largest size of the fields before a record's key: length, attributes, timestamp delta, offset delta and key length.
 */
const MAX_BYTES_BEFORE_KEY = 26

/**
 * Visits the records of a batch in order, whatever the batch's format and codec. Decompresses the batch piece by piece
 * and creates no objects for records or headers, so memory use does not depend on the size of the records.
 * @returns whether all records were visited
 * @throws ProtocolError INVALID_RECORD or CORRUPT_MESSAGE for malformed records
 * @throws any error that `decompressInPieces` throws
 */
export function walkRecords(
  batch: BatchView,
  visit: RecordVisitor,
  { verify = false }: WalkOptions = {},
): Steps<boolean> {
  return batch.magic === 2 ? new BatchWalk(batch, visit, verify).run() : walkMessages(batch, visit, verify)
}

class BatchWalk {
  readonly #batch: BatchView
  readonly #visit: RecordVisitor
  readonly #verify: boolean
  readonly #input: PieceInput
  readonly #record = new RecordView()
  readonly #baseOffset: number
  readonly #baseTimestamp: number
  readonly #count: number
  #isStopped = false

  constructor(batch: BatchView, visit: RecordVisitor, verify: boolean) {
    this.#batch = batch
    this.#visit = visit
    this.#verify = verify
    this.#input = new PieceInput(decompressInPieces(batch.codec, batch.recordBytes, { strict: verify }))
    this.#baseOffset = batch.baseOffset
    this.#baseTimestamp = batch.baseTimestamp
    this.#count = batch.recordCount
    this.#record.isStamped = batch.timestampType === TimestampType.LOG_APPEND_TIME
    if (this.#record.isStamped) this.#record.readTimestamp(batch.buffer, batch.start + BatchField.MAX_TIMESTAMP)
  }

  *run(): Steps<boolean> {
    const input = this.#input
    try {
      while (this.#hasNext()) {
        yield* input.fill(MAX_VARINT_BYTES)
        this.#wholeRecords()
        if (this.#hasNext()) yield* this.#dividedRecord()
      }
      if (this.#isStopped) return false
      yield* input.fill(1)
      if (input.available > 0) throw invalidRecord('unexpected bytes after the last record')
      return true
    } finally {
      input.close()
    }
  }

  #hasNext(): boolean {
    return this.#record.index + 1 < this.#count && !this.#isStopped
  }

  /**
   * Visits the records that lie completely within the current buffer of uncompressed data. Nearly all records are read
   * here, so this method must be fast. It is not a generator, because a plain method is faster.
   */
  #wholeRecords(): void {
    const { cursor } = this.#input
    const record = this.#record
    while (this.#hasNext() && cursor.end - cursor.at >= MAX_VARINT_BYTES) {
      const start = cursor.at
      const size = cursor.varint()
      if (size > cursor.end - cursor.at) {
        cursor.at = start
        return
      }
      this.#visitNext(cursor, size)
      const end = cursor.at + record.restBytes
      if (this.#verify) {
        if (record.valueLength > 0) cursor.skip(record.valueLength)
        skipHeaders(cursor)
        if (cursor.at !== end) throw sizeDiffers(size, size + cursor.at - end)
      } else {
        record.sink?.write(cursor.buffer, cursor.at, end)
        cursor.at = end
      }
    }
  }

  /** Visits a record that may span several buffers of decompressed data. */
  *#dividedRecord(): Steps<void> {
    const input = this.#input
    const record = this.#record
    yield* input.fill(MAX_BYTES_BEFORE_KEY)
    yield* input.fill(MAX_BYTES_BEFORE_KEY + this.#peekKeyLength() + MAX_VARINT_BYTES)
    this.#visitNext(input.cursor, input.cursor.varint())
    if (this.#isStopped) return
    if (!this.#verify) return yield* input.skip(record.restBytes, record.sink)
    const end = input.position + record.restBytes
    yield* input.skip(record.valueLength)
    yield* this.#skipDividedHeaders()
    if (input.position !== end) throw sizeDiffers(record.size, record.size + input.position - end)
  }

  #peekKeyLength(): number {
    const { buffer, at, end } = this.#input.cursor
    const ahead = new Cursor(buffer, at, end)
    const size = ahead.varint()
    ahead.byte()
    ahead.varlong()
    ahead.varint()
    const length = Math.max(ahead.varint(), 0)
    if (length > size) throw sizeDiffers(size, length)
    if (this.#verify && this.#batch.isCompressed && length > REQUEST_LIMITS.compressedKeyBytes)
      throw keyTooLarge(length, REQUEST_LIMITS.compressedKeyBytes)
    return length
  }

  *#skipDividedHeaders(): Steps<void> {
    const input = this.#input
    const { cursor } = input
    yield* input.fill(MAX_VARINT_BYTES)
    const count = cursor.varint()
    if (count < 0) throw invalidRecord(`a record with ${count} headers`)
    // Each header consists of two length-prefixed fields: a key and a value.
    for (let field = 0; field < 2 * count; field++) {
      if (input.available < MAX_VARINT_BYTES) yield* input.fill(MAX_VARINT_BYTES)
      const length = field % 2 === 0 ? headerKeyLength(cursor) : cursor.varint()
      if (length > input.available) yield* input.skip(length)
      else if (length > 0) cursor.at += length
    }
  }

  /** Reads a record's attributes, timestamp, offset, key and value length, and then calls the visitor. */
  #visitNext(cursor: Cursor, size: number): void {
    const record = this.#record
    const start = cursor.at
    cursor.byte()
    this.#readTimestamp(cursor)
    record.offset = this.#baseOffset + cursor.varint()
    const keyLength = cursor.varint()
    record.keyBytes = keyLength < 0 ? null : cursor.buffer
    record.keyStart = cursor.at
    if (keyLength > 0) cursor.skip(keyLength)
    record.keyEnd = cursor.at
    record.valueLength = cursor.varint()
    record.size = size
    record.restBytes = size - (cursor.at - start)
    // After the value there must be at least one byte, for the number of headers.
    if (record.restBytes <= Math.max(record.valueLength, 0)) throw invalidRecord(`a record exceeds its ${size} bytes`)
    record.index++
    record.sink = undefined
    if (this.#visit(record) === false) this.#isStopped = true
  }

  #readTimestamp(cursor: Cursor): void {
    const record = this.#record
    const start = cursor.at
    const delta = cursor.varlong()
    if (record.isStamped) return
    if (Math.abs(delta) + Math.abs(this.#baseTimestamp) < MAX_SMALL_TIMESTAMP) {
      record.timestamp = this.#baseTimestamp + delta
      record.largeTimestamp = undefined
      return
    }
    cursor.at = start
    const base = this.#batch.buffer.readBigInt64BE(this.#batch.start + BatchField.BASE_TIMESTAMP)
    record.setTimestamp(BigInt.asIntN(64, base + cursor.exactVarlong()))
  }
}
