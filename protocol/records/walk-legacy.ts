import { crc32 } from '../checksum.ts'
import { decompressInPieces } from '../compression/index.ts'
import { REQUEST_LIMITS } from '../request-limits.ts'
import type { Steps } from '../steps.ts'
import {
  BatchView,
  claimedBatchSize,
  HEADER_UP_TO_MAGIC,
  LOG_OVERHEAD,
  MESSAGE_OVERHEAD,
  MessageField,
  TimestampType,
} from './batch.ts'
import { corrupt, invalidRecord, keyTooLarge } from './failures.ts'
import { type ByteSink, PieceInput } from './piece-input.ts'
import { RecordView, type RecordVisitor } from './record-view.ts'

const LENGTH_BYTES = 4
const NO_HEADERS = Buffer.from([0])

/**
 * Calls `visit` for a legacy message (magic 0 or 1). If the message is a compressed wrapper, calls `visit` for each
 * message inside it instead.
 */
export function* walkMessages(entry: BatchView, visit: RecordVisitor, verify: boolean): Steps<boolean> {
  if (!entry.isCompressed) return yield* new MessageWalk(entry, entry.bytes, false).run(visit)
  const wrapped = wrappedBytes(entry)
  const walk = () => new MessageWalk(entry, wrapped, verify)
  // The messages inside a compressed wrapper already have absolute offsets in two cases: with magic 0, and with magic 1
  // if the wrapper's own offset is 0. librdkafka before 0.9.2 wrote wrappers with the offset 0.
  if (entry.magic === 0 || entry.lastOffset === 0) return yield* walk().run(visit)
  // With magic 1, the messages inside a compressed wrapper have relative offsets, and the wrapper has the absolute
  // offset of the last one. So base offset = wrapper offset - last relative offset. This first pass finds the last
  // relative offset.
  let last = 0
  yield* walk().run(({ offset }) => {
    last = offset
  })
  const base = entry.lastOffset - last
  if (base < 0)
    throw invalidRecord(
      `a compressed message at offset ${entry.lastOffset} contains the greater relative offset ${last}`,
    )
  return yield* walk().run((record) => {
    record.offset += base
    return visit(record)
  })
}

const keyLengthAt = (magic: number): number => LOG_OVERHEAD + MESSAGE_OVERHEAD[magic as 0 | 1] - 2 * LENGTH_BYTES

function wrappedBytes({ bytes, magic }: BatchView): Buffer {
  const keyAt = keyLengthAt(magic) + LENGTH_BYTES
  const valueAt = keyAt + Math.max(bytes.readInt32BE(keyAt - LENGTH_BYTES), 0) + LENGTH_BYTES
  const length = valueAt > bytes.length ? -1 : bytes.readInt32BE(valueAt - LENGTH_BYTES)
  if (length < 0 || valueAt + length > bytes.length) throw invalidRecord('a compressed message without a whole value')
  return bytes.subarray(valueAt, valueAt + length)
}

class MessageWalk implements ByteSink {
  readonly #entry: BatchView
  readonly #input: PieceInput
  readonly #verify: boolean
  readonly #record = new RecordView()
  /** The checksum of the bytes of the current message that have been read so far. */
  #crc = 0

  /** @param verify whether to verify the checksum of each message */
  constructor(entry: BatchView, bytes: Buffer, verify: boolean) {
    this.#entry = entry
    this.#input = new PieceInput(decompressInPieces(entry.codec, bytes, { magic: entry.magic, strict: verify }))
    this.#verify = verify
  }

  *run(visit: RecordVisitor): Steps<boolean> {
    const input = this.#input
    const keyAt = keyLengthAt(this.#entry.magic) + LENGTH_BYTES
    try {
      for (;;) {
        if (input.available < keyAt) yield* input.fill(keyAt)
        if (input.available === 0 && this.#record.index < 0) throw invalidRecord('an empty compressed message')
        if (input.available === 0) return true
        const frontBytes = keyAt + this.#checkedKeyLength(keyAt) + LENGTH_BYTES
        if (input.available < frontBytes) yield* input.fill(frontBytes)
        const message = this.#readFront(keyAt, frontBytes)
        if (visit(this.#record) === false) return false
        yield* this.#readRest(message.crc, message.sizeInBytes - frontBytes)
      }
    } finally {
      input.close()
    }
  }

  write(bytes: Buffer, start: number, end: number): void {
    this.#crc = crc32(bytes, start, end, this.#crc)
  }

  /** Checks the header of the next message. Returns the length of that message's key, or 0 if it has no key. */
  #checkedKeyLength(keyAt: number): number {
    const { buffer, at } = this.#input.cursor
    const { magic } = this.#entry
    if (this.#input.available < HEADER_UP_TO_MAGIC) throw invalidRecord('truncated message')
    const size = claimedBatchSize(buffer, at)
    const found = buffer[at + MessageField.MAGIC]
    if (found !== magic) throw invalidRecord(`a compressed message of magic ${magic} contains one of magic ${found}`)
    if (this.#input.available < keyAt) throw invalidRecord('truncated message')
    const length = Math.max(buffer.readInt32BE(at + keyAt - LENGTH_BYTES), 0)
    if (keyAt + length + LENGTH_BYTES > size) throw invalidRecord(`a key of ${length} bytes in a message of ${size}`)
    if (this.#verify && length > REQUEST_LIMITS.compressedKeyBytes)
      throw keyTooLarge(length, REQUEST_LIMITS.compressedKeyBytes)
    return length
  }

  /** Reads the fields of a message that come before its value. */
  #readFront(keyAt: number, frontBytes: number): BatchView {
    const { cursor } = this.#input
    const { buffer, at } = cursor
    const record = this.#record
    cursor.skip(frontBytes)
    const message = new BatchView(buffer, at, claimedBatchSize(buffer, at))
    if (message.isCompressed) throw invalidRecord('a compressed message contains another compressed message')
    // If the wrapper message has LogAppendTime, its timestamp applies to all messages inside it.
    const dated = this.#entry.timestampType === TimestampType.LOG_APPEND_TIME ? this.#entry : message
    if (dated.magic === 1) record.readTimestamp(dated.buffer, dated.start + MessageField.TIMESTAMP)
    record.isStamped = dated.timestampType === TimestampType.LOG_APPEND_TIME
    record.index++
    record.offset = message.baseOffset
    record.keyBytes = buffer.readInt32BE(at + keyAt - LENGTH_BYTES) < 0 ? null : buffer
    record.keyStart = at + keyAt
    record.keyEnd = cursor.at - LENGTH_BYTES
    record.valueLength = buffer.readInt32BE(record.keyEnd)
    record.size = message.sizeInBytes - LOG_OVERHEAD
    record.restBytes = Math.max(record.valueLength, 0) + NO_HEADERS.length
    record.sink = undefined
    if (record.valueLength > message.sizeInBytes - frontBytes)
      throw invalidRecord(`a value of ${record.valueLength} bytes in a message of ${message.sizeInBytes}`)
    if (this.#verify) this.#crc = crc32(buffer, at + MessageField.MAGIC, cursor.at)
    return message
  }

  /**
   * Reads the rest of the current legacy message, starting at its value. If verification is on, checks the message
   * against `crc`, the checksum from its header.
   */
  *#readRest(crc: number, bytes: number): Steps<void> {
    const { sink, valueLength, offset } = this.#record
    const copied = sink === undefined ? 0 : Math.max(valueLength, 0)
    if (copied > 0) yield* this.#input.skip(copied, sink)
    sink?.write(NO_HEADERS, 0, NO_HEADERS.length)
    yield* this.#input.skip(bytes - copied, this.#verify ? this : undefined)
    if (this.#verify && this.#crc !== crc) throw corrupt(`wrong checksum in the message at offset ${offset}`)
  }
}
