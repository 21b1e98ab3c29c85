import { crc32 } from '../checksum.ts'
import { Codec, compress, decompress, MAX_DECOMPRESSED_BYTES } from '../compression/index.ts'
import {
  Attribute,
  type BatchView,
  batches,
  LOG_OVERHEAD,
  MESSAGE_OVERHEAD,
  MessageField,
  NO_TIMESTAMP,
  TimestampType,
} from './batch.ts'
import { invalidRecord } from './failures.ts'
import { readInt64, writeInt64 } from './integers.ts'
import type { ReadOptions } from './record.ts'

/**
 * A decoded message of magic 0 or 1. It is either a top-level message or one of the messages inside a compressed
 * wrapper. `key` and `value` share memory with the buffer from which they were decoded.
 */
export interface LegacyRecord {
  offset: number
  /** The timestamp in milliseconds, or -1 for none, which is always the case in magic 0. */
  timestamp: number
  timestampType: TimestampType
  key: Buffer | null
  value: Buffer | null
}

export type LegacyMagic = 0 | 1

/**
 * Decodes a legacy message (magic 0 or 1). If it is a compressed wrapper, returns the messages inside it and verifies
 * their checksums. The caller must verify the checksum of the outer message.
 *
 * @throws ProtocolError INVALID_RECORD if a length or an offset is invalid, if the wrapper is empty, or if it contains
 *   another wrapper or a message with a different magic
 * @throws ProtocolError CORRUPT_MESSAGE if a message inside the wrapper has an invalid size or a wrong checksum
 * @throws any error that `decompress` throws
 */
export function readMessages(
  entry: BatchView,
  { maxBytes = MAX_DECOMPRESSED_BYTES }: ReadOptions = {},
): LegacyRecord[] {
  if (!entry.isCompressed) return [readMessage(entry)]
  const { value } = readMessage(entry)
  if (value === null) throw invalidRecord('a compressed message without a value')
  const magic = entry.magic
  const inner = decompress(entry.codec, value, { magic, maxBytes })
  const messages: LegacyRecord[] = []
  for (const message of batches(inner)) {
    if (message.magic !== magic)
      throw invalidRecord(`a compressed message of magic ${magic} contains one of magic ${message.magic}`)
    if (message.isCompressed) throw invalidRecord('a compressed message contains another compressed message')
    message.ensureValid()
    messages.push(readMessage(message))
  }
  if (messages.length === 0) throw invalidRecord('an empty compressed message')
  return magic === 0 ? messages : applyWrapper(messages, entry)
}

/**
 * Converts the offsets of the messages inside a magic 1 wrapper from relative to absolute. The conversion uses the
 * wrapper's own offset, which is the absolute offset of the last message. If the wrapper has LogAppendTime, all
 * messages also get the wrapper's timestamp.
 */
function applyWrapper(messages: LegacyRecord[], wrapper: BatchView): LegacyRecord[] {
  const lastInner = messages.at(-1)!.offset
  const last = wrapper.lastOffset
  // If the compressed wrapper has the offset 0, the inner offsets are used as they are. Old producers (librdkafka
  // before 0.9.2) did not set the wrapper's offset.
  const base = last === 0 ? 0 : last - lastInner
  if (base < 0)
    throw invalidRecord(`a compressed message at offset ${last} contains the greater relative offset ${lastInner}`)
  const stamped = wrapper.timestampType === TimestampType.LOG_APPEND_TIME
  for (const message of messages) {
    message.offset += base
    if (stamped) {
      message.timestamp = wrapper.maxTimestamp
      message.timestampType = TimestampType.LOG_APPEND_TIME
    }
  }
  return messages
}

function readMessage(view: BatchView): LegacyRecord {
  const { buffer, end } = view
  const keyAt = view.start + LOG_OVERHEAD + MESSAGE_OVERHEAD[view.magic as LegacyMagic] - 8
  const key = readSized(buffer, keyAt, end)
  const valueAt = keyAt + 4 + (key?.length ?? 0)
  return {
    offset: readInt64(buffer, view.start),
    timestamp: view.maxTimestamp,
    timestampType: view.timestampType,
    key,
    value: readSized(buffer, valueAt, end),
  }
}

function readSized(buffer: Buffer, at: number, end: number): Buffer | null {
  if (end - at < 4) throw invalidRecord('truncated message')
  const length = buffer.readInt32BE(at)
  if (length < 0) return null
  if (length > end - at - 4)
    throw invalidRecord(`a key or value of ${length} bytes in a message with ${end - at - 4} bytes left`)
  return buffer.subarray(at + 4, at + 4 + length)
}

export interface LegacyInput {
  offset: number
  /** The timestamp in milliseconds. Magic 0 does not store it. */
  timestamp: number
  key: Buffer | null
  value: Buffer | null
}

export interface MessageSetInput {
  magic: LegacyMagic
  /**
   * The compression codec, by default Codec.NONE. Any other codec puts all messages into one compressed wrapper. zstd
   * is not allowed.
   */
  codec?: Codec
  level?: number | undefined
  /**
   * The timestamp type, by default CreateTime. With LogAppendTime, every message gets the timestamp `logAppendTimeMs`.
   */
  timestampType?: TimestampType
  logAppendTimeMs?: number
  records: readonly LegacyInput[]
}

/** Builds a message set of magic 0 or 1. Returns an empty buffer if there are no records. */
export function buildMessageSet(input: MessageSetInput): Buffer {
  const { magic, codec = Codec.NONE, records, timestampType = TimestampType.CREATE_TIME } = input
  if (records.length === 0) return Buffer.alloc(0)
  const stamp = timestampType === TimestampType.LOG_APPEND_TIME ? (input.logAppendTimeMs ?? NO_TIMESTAMP) : undefined
  const base = codec === Codec.NONE || magic === 0 ? 0 : records[0]!.offset
  const messages = records.map((record) =>
    encodeMessage(magic, timestampType, Codec.NONE, {
      ...record,
      offset: record.offset - base,
      timestamp: stamp ?? record.timestamp,
    }),
  )
  const plain = Buffer.concat(messages)
  if (codec === Codec.NONE) return plain
  const timestamp = stamp ?? records.reduce((largest, record) => Math.max(largest, record.timestamp), NO_TIMESTAMP)
  const value = compress(codec, plain, { level: input.level, magic })
  return encodeMessage(magic, timestampType, codec, { offset: records.at(-1)!.offset, timestamp, key: null, value })
}

function encodeMessage(magic: LegacyMagic, type: TimestampType, codec: Codec, record: LegacyInput): Buffer {
  const { key, value } = record
  const overhead = MESSAGE_OVERHEAD[magic]
  const size = overhead + (key?.length ?? 0) + (value?.length ?? 0)
  const message = Buffer.allocUnsafe(LOG_OVERHEAD + size)
  writeInt64(message, record.offset, MessageField.OFFSET)
  message.writeInt32BE(size, MessageField.SIZE)
  message[MessageField.MAGIC] = magic
  const stamped = magic === 1 && type === TimestampType.LOG_APPEND_TIME
  message[MessageField.ATTRIBUTES] = codec | (stamped ? Attribute.LOG_APPEND_TIME : 0)
  if (magic === 1) writeInt64(message, record.timestamp, MessageField.TIMESTAMP)
  const valueAt = writeSized(message, key, LOG_OVERHEAD + overhead - 8)
  writeSized(message, value, valueAt)
  message.writeUInt32BE(crc32(message, MessageField.MAGIC), MessageField.CRC)
  return message
}

function writeSized(to: Buffer, bytes: Buffer | null, at: number): number {
  to.writeInt32BE(bytes?.length ?? -1, at)
  bytes?.copy(to, at + 4)
  return at + 4 + (bytes?.length ?? 0)
}
