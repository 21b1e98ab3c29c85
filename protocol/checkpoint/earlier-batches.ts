// The content of an `<offset>.batches` file: the batches that come before each producer's last, which is the only one
// in the producer snapshot of that offset. Apache Kafka has no such file, and ignores it.
//
//   int16 version, uint32 CRC-32C of all that follows, uint32 CRC of the snapshot
//   for each batch: int64 producerId, int32 lastSequence, int64 lastOffset, int32 offsetDelta, int64 timestamp
import { crc32c } from '../checksum.ts'
import { DecodeError } from '../errors.ts'
import { Reader } from '../wire/reader.ts'
import { Writer } from '../wire/writer.ts'
import { snapshotCrc } from './producer-snapshot.ts'

/** One appended batch of a producer. */
export interface ProducerBatch {
  lastSequence: number
  lastOffset: number
  /** Last offset minus first offset. */
  offsetDelta: number
  /** Largest timestamp of the batch, in ms. */
  timestamp: number
}

const VERSION = 0
const CRC_AT = 2
const SNAPSHOT_CRC_AT = CRC_AT + 4
const HEADER_BYTES = SNAPSHOT_CRC_AT + 4

/** Four batches take less than three times the room of their producer's entry in the snapshot. */
export const maxEarlierBatchesBytes = (snapshotBytes: number): number => 3 * snapshotBytes

/** Encodes the file one producer at a time. */
export class EarlierBatchesWriter {
  #writer: Writer | undefined

  /** Adds all of `batches` but the last. They are in the order of the log. */
  add(producerId: number, batches: readonly ProducerBatch[]): void {
    if (batches.length < 2) return
    if (this.#writer === undefined) {
      this.#writer = new Writer()
      this.#writer.raw(new Uint8Array(HEADER_BYTES))
    }
    const writer = this.#writer
    for (let at = 0; at < batches.length - 1; at++) {
      const { lastSequence, lastOffset, offsetDelta, timestamp } = batches[at]!
      writer.int53(producerId)
      writer.int32(lastSequence)
      writer.int53(lastOffset)
      writer.int32(offsetDelta)
      writer.int53(timestamp)
    }
  }

  /** Returns undefined if no producer has an earlier batch. */
  finish(snapshot: Buffer): Buffer | undefined {
    const bytes = this.#writer?.finishContiguous()
    if (bytes === undefined) return undefined
    bytes.writeInt16BE(VERSION)
    bytes.writeUInt32BE(snapshotCrc(snapshot), SNAPSHOT_CRC_AT)
    bytes.writeUInt32BE(crc32c(bytes, SNAPSHOT_CRC_AT), CRC_AT)
    return bytes
  }
}

export interface EarlierBatches {
  /** Ties the file to its snapshot, which another program may have replaced. */
  readonly snapshotCrc: number
  /** The batches of each producer id, oldest first. */
  readonly byProducer: ReadonlyMap<number, readonly ProducerBatch[]>
}

/** @throws DecodeError if the version is unknown or the file is damaged */
export function decodeEarlierBatches(bytes: Buffer): EarlierBatches {
  const reader = new Reader(bytes)
  const version = reader.int16()
  if (version !== VERSION) throw new DecodeError(`earlier batches: unknown version ${version}`)
  const [crc, snapshotCrc] = [reader.uint32(), reader.uint32()]
  if (crc !== crc32c(bytes, SNAPSHOT_CRC_AT)) throw new DecodeError('earlier batches: wrong checksum')
  const byProducer = new Map<number, ProducerBatch[]>()
  while (reader.remaining > 0) {
    const producerId = reader.int53()
    const batch = {
      lastSequence: reader.int32(),
      lastOffset: reader.int53(),
      offsetDelta: reader.int32(),
      timestamp: reader.int53(),
    }
    if (!byProducer.get(producerId)?.push(batch)) byProducer.set(producerId, [batch])
  }
  return { snapshotCrc, byProducer }
}
