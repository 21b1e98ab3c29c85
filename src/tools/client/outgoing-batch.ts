import { Codec, compress } from '../../../protocol/compression/index.ts'
import { BATCH_OVERHEAD, BatchView, NO_TIMESTAMP } from '../../../protocol/records/batch.ts'
import {
  type BatchHeader,
  finishBatch,
  prependHeader,
  type RecordInput,
  sizeOfBody,
  writeRecord,
} from '../../../protocol/records/build.ts'
import { readRecords } from '../../../protocol/records/record.ts'
import { sizeOfVarint } from '../../../protocol/records/varint.ts'
import { release, type SlabPool } from '../../base/slabs.ts'

export type ProducerStamp = Required<Pick<BatchHeader, 'producerId' | 'producerEpoch' | 'baseSequence'>>

const FIRST_BYTES = 256

/** A batch whose records are encoded as they are added, so that no object of a record waits for the broker. */
export class OutgoingBatch {
  /** For each record, the number by which the user knows it, such as its line. */
  readonly numbers: number[] = []
  recordCount = 0
  /** Before compression. */
  sizeBytes = BATCH_OVERHEAD
  readonly #pool: SlabPool
  #bytes: Buffer
  #baseTimestamp = NO_TIMESTAMP
  #maxTimestamp = NO_TIMESTAMP
  #compressed: Buffer | undefined

  /** @param likelyBytes saves the copies of a growing buffer */
  constructor(pool: SlabPool, likelyBytes = FIRST_BYTES) {
    this.#pool = pool
    this.#bytes = pool.take(likelyBytes)
  }

  /** Returns false if the record would take the batch above `maxBytes`. The first record always fits. */
  tryAdd(record: RecordInput, number: number, maxBytes: number): boolean {
    const { timestamp } = record
    if (this.recordCount === 0) this.#baseTimestamp = timestamp
    const size = sizeOfBody(record, this.recordCount, this.#baseTimestamp)
    const end = this.sizeBytes + sizeOfVarint(size) + size
    if (end > maxBytes && this.recordCount > 0) return false
    if (end > this.#bytes.length) this.#grow(Math.max(end, Math.min(2 * end, maxBytes)))
    this.sizeBytes = writeRecord(this.#bytes, this.sizeBytes, record, this.recordCount++, size, this.#baseTimestamp)
    this.numbers.push(number)
    if (timestamp > this.#maxTimestamp) this.#maxTimestamp = timestamp
    return true
  }

  #grow(bytes: number): void {
    const larger = this.#pool.take(bytes)
    this.#bytes.copy(larger, 0, 0, this.sizeBytes)
    release(this.#bytes)
    this.#bytes = larger
  }

  encode(codec: Codec, stamp?: ProducerStamp): Buffer {
    const plain = this.#bytes.subarray(0, this.sizeBytes)
    if (codec !== Codec.NONE) this.#compressed ??= prependHeader(compress(codec, plain.subarray(BATCH_OVERHEAD)))
    return finishBatch(codec === Codec.NONE ? plain : this.#compressed!, {
      codec,
      baseTimestamp: this.#baseTimestamp,
      maxTimestamp: this.#maxTimestamp,
      lastOffsetDelta: this.recordCount - 1,
      recordCount: this.recordCount,
      ...stamp,
    })
  }

  /** Copies the records, except those at the indexes `without`, into a batch of `firstBytes` and others of `maxBytes`. */
  split(firstBytes: number, maxBytes: number, without: ReadonlySet<number> = new Set()): OutgoingBatch[] {
    const parts: OutgoingBatch[] = []
    const limit = () => (parts.length > 1 ? maxBytes : firstBytes)
    let at = -1
    for (const record of readRecords(BatchView.at(this.encode(Codec.NONE)))) {
      if (without.has(++at)) continue
      while (!parts.at(-1)?.tryAdd(record, this.numbers[at]!, limit()))
        parts.push(new OutgoingBatch(this.#pool, Math.min(this.sizeBytes, parts.length > 0 ? maxBytes : firstBytes)))
    }
    return parts
  }

  /** Lets a later batch overwrite the bytes. No socket may still hold them. */
  release(): void {
    release(this.#bytes)
  }
}
