import { crc32, crc32c } from '../checksum.ts'
import type { Magic } from '../compression/codec.ts'
import { corrupt } from './failures.ts'
import { type Int64, readInt64, writeInt64 } from './integers.ts'

/** The combined size of the offset field and the size field, with which every batch and legacy message begins. */
export const LOG_OVERHEAD = 12
/**
 * The number of bytes from the start of a batch up to and including its magic byte. This number is the same for v2
 * batches and legacy messages.
 */
export const HEADER_UP_TO_MAGIC = 17
/** Size of a v2 batch's header, after which the records begin. */
export const BATCH_OVERHEAD = 61
/**
 * The bytes of overhead in a legacy message, for magic 0 and magic 1. This excludes the offset and size fields that
 * precede the message.
 */
export const MESSAGE_OVERHEAD = [14, 22] as const
export const MAX_SEQUENCE = 0x7fffffff

/** Positions of the fields of a v2 batch (KIP-98). Integers are big-endian. */
export const BatchField = {
  BASE_OFFSET: 0,
  LENGTH: 8,
  PARTITION_LEADER_EPOCH: 12,
  MAGIC: 16,
  CRC: 17,
  ATTRIBUTES: 21,
  LAST_OFFSET_DELTA: 23,
  BASE_TIMESTAMP: 27,
  MAX_TIMESTAMP: 35,
  PRODUCER_ID: 43,
  PRODUCER_EPOCH: 51,
  BASE_SEQUENCE: 53,
  RECORD_COUNT: 57,
  RECORDS: BATCH_OVERHEAD,
} as const

/** Positions of the fields of a legacy message. Only magic 1 has the timestamp. */
export const MessageField = { OFFSET: 0, SIZE: 8, CRC: 12, MAGIC: 16, ATTRIBUTES: 17, TIMESTAMP: 18 } as const

export const Attribute = {
  CODEC: 0x07,
  LOG_APPEND_TIME: 0x08,
  TRANSACTIONAL: 0x10,
  CONTROL: 0x20,
  DELETE_HORIZON: 0x40,
  KNOWN: 0x7f,
} as const

export const TimestampType = { CREATE_TIME: 0, LOG_APPEND_TIME: 1 } as const
export type TimestampType = (typeof TimestampType)[keyof typeof TimestampType]

export const NO_TIMESTAMP = -1
export const NO_PRODUCER_ID = -1
export const NO_PRODUCER_EPOCH = -1
export const NO_SEQUENCE = -1
export const NO_LEADER_EPOCH = -1

/** Adds `increment` to a producer's sequence number. The sum wraps around to 0 after the largest int32. */
export function addToSequence(sequence: number, increment: number): number {
  return sequence > MAX_SEQUENCE - increment ? increment - (MAX_SEQUENCE - sequence) - 1 : sequence + increment
}

/**
 * A zero-copy view of a v2 batch or a legacy message, including a compressed wrapper message. Fields are read on
 * demand, so a buffer with just the header is enough for reading header fields. Fields that a legacy format lacks read
 * as -1 or false.
 */
export class BatchView {
  readonly buffer: Buffer
  /** The position in `buffer` at which the batch or legacy message begins. */
  readonly start: number
  /** The size of the batch or legacy message, including its offset and size fields. */
  readonly sizeInBytes: number

  constructor(buffer: Buffer, start: number, sizeInBytes: number) {
    this.buffer = buffer
    this.start = start
    this.sizeInBytes = sizeInBytes
  }

  /**
   * Returns a view of the batch or legacy message at `start`. Throws a ProtocolError with CORRUPT_MESSAGE if the buffer
   * does not hold all of it.
   */
  static at(buffer: Buffer, start = 0): BatchView {
    const size = wholeBatchSize(buffer, start)
    if (size === 0) throw corrupt('truncated batch')
    return new BatchView(buffer, start, size)
  }

  get end(): number {
    return this.start + this.sizeInBytes
  }

  /** All bytes of the batch or legacy message. The result shares memory with `buffer`. */
  get bytes(): Buffer {
    const isAll = this.start === 0 && this.sizeInBytes === this.buffer.length
    return isAll ? this.buffer : this.buffer.subarray(this.start, this.end)
  }

  get magic(): Magic {
    return this.buffer[this.start + BatchField.MAGIC] as Magic
  }

  /**
   * The first offset of the batch. For a compressed legacy message this getter returns the last offset instead, because
   * the first offset is stored only inside the compressed data.
   */
  get baseOffset(): number {
    return readInt64(this.buffer, this.start)
  }

  get lastOffset(): number {
    return this.magic === 2 ? this.baseOffset + this.lastOffsetDelta : this.baseOffset
  }

  get nextOffset(): number {
    return this.lastOffset + 1
  }

  get partitionLeaderEpoch(): number {
    return this.magic === 2 ? this.buffer.readInt32BE(this.start + BatchField.PARTITION_LEADER_EPOCH) : NO_LEADER_EPOCH
  }

  get crc(): number {
    return this.buffer.readUInt32BE(this.start + (this.magic === 2 ? BatchField.CRC : MessageField.CRC))
  }

  get attributes(): number {
    if (this.magic === 2) return this.buffer.readInt16BE(this.start + BatchField.ATTRIBUTES)
    return this.buffer[this.start + MessageField.ATTRIBUTES]!
  }

  /** The id of the compression codec, from three bits of the attributes. Ids 5 to 7 are not assigned. */
  get codec(): number {
    return this.attributes & Attribute.CODEC
  }

  get isCompressed(): boolean {
    return this.codec !== 0
  }

  get timestampType(): TimestampType {
    const flagged = this.magic > 0 && (this.attributes & Attribute.LOG_APPEND_TIME) !== 0
    return flagged ? TimestampType.LOG_APPEND_TIME : TimestampType.CREATE_TIME
  }

  get isTransactional(): boolean {
    return this.magic === 2 && (this.attributes & Attribute.TRANSACTIONAL) !== 0
  }

  get isControl(): boolean {
    return this.magic === 2 && (this.attributes & Attribute.CONTROL) !== 0
  }

  get hasDeleteHorizon(): boolean {
    return this.magic === 2 && (this.attributes & Attribute.DELETE_HORIZON) !== 0
  }

  /**
   * Time in ms from which compaction may remove the batch's tombstones or transaction marker (KIP-534); -1 if not set.
   */
  get deleteHorizonMs(): number {
    return this.hasDeleteHorizon ? this.baseTimestamp : NO_TIMESTAMP
  }

  get lastOffsetDelta(): number {
    return this.magic === 2 ? this.buffer.readInt32BE(this.start + BatchField.LAST_OFFSET_DELTA) : 0
  }

  /**
   * The timestamp in ms to which the records' timestamp deltas are added. It is the delete horizon if the batch has
   * one, and otherwise the first record's timestamp.
   */
  get baseTimestamp(): number {
    return this.magic === 2 ? readInt64(this.buffer, this.start + BatchField.BASE_TIMESTAMP) : this.maxTimestamp
  }

  /** The largest timestamp in milliseconds, or -1 if no record has a timestamp. */
  get maxTimestamp(): number {
    if (this.magic === 2) return readInt64(this.buffer, this.start + BatchField.MAX_TIMESTAMP)
    return this.magic === 1 ? readInt64(this.buffer, this.start + MessageField.TIMESTAMP) : NO_TIMESTAMP
  }

  /**
   * The exact maximum timestamp. Unlike `maxTimestamp`, this getter does not round values beyond 2^53, such as times in
   * nanoseconds.
   */
  get exactMaxTimestamp(): Int64 {
    const { maxTimestamp } = this
    if (Number.isSafeInteger(maxTimestamp)) return maxTimestamp
    return this.buffer.readBigInt64BE(
      this.start + (this.magic === 2 ? BatchField.MAX_TIMESTAMP : MessageField.TIMESTAMP),
    )
  }

  get producerId(): number {
    return this.magic === 2 ? readInt64(this.buffer, this.start + BatchField.PRODUCER_ID) : NO_PRODUCER_ID
  }

  get hasProducerId(): boolean {
    return this.producerId > NO_PRODUCER_ID
  }

  get producerEpoch(): number {
    return this.magic === 2 ? this.buffer.readInt16BE(this.start + BatchField.PRODUCER_EPOCH) : NO_PRODUCER_EPOCH
  }

  get baseSequence(): number {
    return this.magic === 2 ? this.buffer.readInt32BE(this.start + BatchField.BASE_SEQUENCE) : NO_SEQUENCE
  }

  get lastSequence(): number {
    const first = this.baseSequence
    return first === NO_SEQUENCE ? NO_SEQUENCE : addToSequence(first, this.lastOffsetDelta)
  }

  /** The number of records that the header declares, or -1 for a compressed legacy message. */
  get recordCount(): number {
    if (this.magic === 2) return this.buffer.readInt32BE(this.start + BatchField.RECORD_COUNT)
    return this.isCompressed ? -1 : 1
  }

  /** The records of a v2 batch as stored, possibly compressed. Shares memory with `buffer`. */
  get recordBytes(): Buffer {
    return this.buffer.subarray(this.start + BatchField.RECORDS, this.end)
  }

  /** Sets the base offset. The checksum stays valid, because it does not cover this field. */
  setBaseOffset(offset: number): void {
    writeInt64(this.buffer, offset, this.start)
  }

  /** Sets the base offset of a v2 batch so that its last offset is `offset`. */
  setLastOffset(offset: number): void {
    this.setBaseOffset(offset - this.lastOffsetDelta)
  }

  /** Sets the leader epoch of a v2 batch. The checksum stays valid, because it does not cover this field. */
  setPartitionLeaderEpoch(epoch: number): void {
    this.buffer.writeInt32BE(epoch, this.start + BatchField.PARTITION_LEADER_EPOCH)
  }

  /**
   * Sets the timestamp type and the maximum timestamp of a v2 batch, and updates the checksum. Writes nothing if both
   * are unchanged.
   */
  setTimestamps(type: TimestampType, maxTimestamp: Int64): void {
    if (this.timestampType === type && this.maxTimestamp === maxTimestamp) return
    const others = this.attributes & Attribute.KNOWN & ~Attribute.LOG_APPEND_TIME
    const attributes = others | (type === TimestampType.LOG_APPEND_TIME ? Attribute.LOG_APPEND_TIME : 0)
    this.buffer.writeInt16BE(attributes, this.start + BatchField.ATTRIBUTES)
    writeInt64(this.buffer, maxTimestamp, this.start + BatchField.MAX_TIMESTAMP)
    writeBatchCrc(this.buffer, this.start, this.end)
  }

  /** Removes the producer's identity from the batch, so that it is neither idempotent nor transactional. */
  clearProducer(): void {
    if (!this.hasProducerId) return
    const attributes = this.attributes & ~Attribute.TRANSACTIONAL
    this.buffer.writeInt16BE(attributes, this.start + BatchField.ATTRIBUTES)
    writeInt64(this.buffer, NO_PRODUCER_ID, this.start + BatchField.PRODUCER_ID)
    this.buffer.writeInt16BE(NO_PRODUCER_EPOCH, this.start + BatchField.PRODUCER_EPOCH)
    this.buffer.writeInt32BE(NO_SEQUENCE, this.start + BatchField.BASE_SEQUENCE)
    writeBatchCrc(this.buffer, this.start, this.end)
  }

  verifyCrc(): boolean {
    if (this.magic === 2) return crc32c(this.buffer, this.start + BatchField.ATTRIBUTES, this.end) === this.crc
    return crc32(this.buffer, this.start + MessageField.MAGIC, this.end) === this.crc
  }

  /** Verifies the checksum, and throws a ProtocolError with CORRUPT_MESSAGE if it is wrong. */
  ensureValid(): void {
    if (!this.verifyCrc()) throw corrupt(`wrong checksum in the batch at offset ${this.baseOffset}`)
  }
}

/** Computes the checksum of the v2 batch at `buffer[start, end)`, and writes it into the header of that batch. */
export function writeBatchCrc(buffer: Buffer, start: number, end: number): void {
  buffer.writeUInt32BE(crc32c(buffer, start + BatchField.ATTRIBUTES, end), start + BatchField.CRC)
}

/**
 * Returns the total size that the batch or legacy message at position `at` declares in its header. The buffer must hold
 * at least the first 17 bytes of that header.
 *
 * @throws ProtocolError CORRUPT_MESSAGE for an invalid size or magic
 */
export function claimedBatchSize(buffer: Buffer, at: number): number {
  const size = buffer.readInt32BE(at + BatchField.LENGTH)
  const magic = buffer[at + BatchField.MAGIC]!
  if (magic > 2) throw corrupt(`unknown record format (magic) ${magic}`)
  const least = magic === 2 ? BATCH_OVERHEAD - LOG_OVERHEAD : MESSAGE_OVERHEAD[magic as 0 | 1]
  if (size < least) throw corrupt(`an entry of magic ${magic} with an invalid size of ${size} bytes`)
  return LOG_OVERHEAD + size
}

/**
 * Returns the size of the batch or legacy message that starts at `at`. Returns 0 if that batch or message extends
 * beyond `end`, as the last batch in a Fetch response may do.
 *
 * @throws ProtocolError CORRUPT_MESSAGE for an invalid size or magic
 */
export function wholeBatchSize(buffer: Buffer, at: number, end = buffer.length): number {
  const rest = end - at
  if (rest < LOG_OVERHEAD) return 0
  if (buffer.readInt32BE(at + BatchField.LENGTH) < MESSAGE_OVERHEAD[0]) {
    throw corrupt(`an entry with an invalid size of ${buffer.readInt32BE(at + BatchField.LENGTH)} bytes`)
  }
  if (rest < HEADER_UP_TO_MAGIC) return 0
  const size = claimedBatchSize(buffer, at)
  return size > rest ? 0 : size
}

/**
 * Returns the complete batches and legacy messages in `buffer[start, end)`. Skips a truncated batch at the end.
 *
 * @throws ProtocolError CORRUPT_MESSAGE on reaching an entry with an invalid size or magic
 */
export function* batches(buffer: Buffer, start = 0, end = buffer.length): Generator<BatchView, void, undefined> {
  let at = start
  for (;;) {
    const size = wholeBatchSize(buffer, at, end)
    if (size === 0) return
    yield new BatchView(buffer, at, size)
    at += size
  }
}

const firstHeader = (records: Buffer): BatchView | undefined =>
  records.length < BATCH_OVERHEAD ? undefined : new BatchView(records, 0, records.length)

/** Returns the batch at the start of `records` if it has a producer id. Reads only the header. */
export function idempotentBatch(records: Buffer): BatchView | undefined {
  const batch = firstHeader(records)
  return batch?.hasProducerId ? batch : undefined
}

/** Returns the batch at the start of `records` if it belongs to a transaction. Reads only the header. */
export function transactionalBatch(records: Buffer): BatchView | undefined {
  const batch = firstHeader(records)
  return batch?.isTransactional ? batch : undefined
}
