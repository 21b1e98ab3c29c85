import { crc32c } from '../checksum.ts'
import { DecodeError } from '../errors.ts'
import { message } from '../schema/message.ts'
import { array, int16, int32, int53, uint32 } from '../schema/types.ts'
import { Reader } from '../wire/reader.ts'
import { Writer } from '../wire/writer.ts'

/**
 * The content of an `<offset>.snapshot` file, which holds the producer state of a partition up to that offset (KIP-98).
 * The file starts with an int16 version, followed by the fields below. `crc` is the CRC-32C of all bytes that follow
 * the `crc` field.
 */

export const ProducerSnapshot = message(
  'ProducerSnapshot',
  { versions: [1, 1], flexible: 'never' },
  {
    crc: uint32,
    producerEntries: array({
      producerId: int53,
      epoch: int16,
      lastSequence: int32,
      lastOffset: int53,
      offsetDelta: int32,
      timestamp: int53,
      coordinatorEpoch: int32,
      currentTxnFirstOffset: int53,
    }),
  },
)
export type ProducerSnapshot = typeof ProducerSnapshot.T
/** The state of one producer: its last batch, and the first offset of its open transaction (-1 if none is open). */
export type ProducerEntry = ProducerSnapshot['producerEntries'][number]

const VERSION = 1
const CRC_AT = 2
const ENTRIES_AT = CRC_AT + 4

export const snapshotCrc = (bytes: Buffer): number => bytes.readUInt32BE(CRC_AT)

export function encodeProducerSnapshot(producerEntries: readonly ProducerEntry[]): Buffer {
  const writer = new Writer()
  writer.int16(VERSION)
  ProducerSnapshot.encode(writer, VERSION, { crc: 0, producerEntries })
  const bytes = writer.finishContiguous()
  bytes.writeUInt32BE(crc32c(bytes, ENTRIES_AT), CRC_AT)
  return bytes
}

const ROWS_AT = ENTRIES_AT + 4
const ROW_BYTES = 46

/** Encodes a producer snapshot a few entries at a time, so that the caller can do other work in between. */
export class ProducerSnapshotWriter {
  readonly #bytes: Buffer
  #end = ROWS_AT

  constructor(maxEntries: number) {
    this.#bytes = Buffer.allocUnsafeSlow(ROWS_AT + maxEntries * ROW_BYTES)
  }

  /** Encodes these entries, and returns the number of bytes that they take. */
  add(entries: readonly ProducerEntry[]): number {
    const added = encodeProducerSnapshot(entries).copy(this.#bytes, this.#end, ROWS_AT)
    this.#end += added
    return added
  }

  finish(): Buffer {
    const bytes = this.#bytes.subarray(0, this.#end)
    bytes.writeInt16BE(VERSION)
    bytes.writeInt32BE((this.#end - ROWS_AT) / ROW_BYTES, ENTRIES_AT)
    bytes.writeUInt32BE(crc32c(bytes, ENTRIES_AT), CRC_AT)
    return bytes
  }
}

/**
 * Decodes a producer snapshot file, and returns the state of each producer. Throws a DecodeError if the version is
 * unknown, the checksum is wrong, or an entry is malformed.
 */
export function decodeProducerSnapshot(bytes: Buffer): ProducerEntry[] {
  const reader = new Reader(bytes)
  const version = reader.int16()
  if (version !== VERSION) throw new DecodeError(`producer snapshot: unknown version ${version}`)
  const { crc, producerEntries } = ProducerSnapshot.decode(reader, version)
  if (crc !== crc32c(bytes, ENTRIES_AT)) throw new DecodeError('producer snapshot: wrong checksum')
  return producerEntries
}
