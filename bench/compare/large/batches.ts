// The batches of `compare large`. They are encoded beforehand, so that the clients cost little.
import { Codec } from '../../../protocol/compression/index.ts'
import { xxhash32 } from '../../../protocol/compression/xxhash32.ts'
import { BATCH_OVERHEAD, writeBatchCrc } from '../../../protocol/records/batch.ts'
import { buildBatch } from '../../../protocol/records/build.ts'
import { valuesOf } from '../values.ts'

/** The key and the other fields of a record. */
const RECORD_OVERHEAD = 20
const LZ4_BLOCKS_OF_4_MIB = 0x70
let json: Buffer | undefined

export const recordsIn = (batchBytes: number, valueBytes: number): number =>
  Math.max(1, Math.floor(batchBytes / (valueBytes + RECORD_OVERHEAD)))

/** Builds a batch whose values are consecutive pieces of JSON orders, from piece `first` on. */
export function jsonBatch(codec: Codec, valueBytes: number, keys: readonly number[], first = 0): Buffer {
  json ??= Buffer.concat(valuesOf('JSON', 500))
  const pieces = Math.floor(json.length / valueBytes)
  const records = keys.map((key, at) => {
    const start = ((first + at) % pieces) * valueBytes
    return { timestamp: Date.now(), key: Buffer.from(`key-${key}`), value: json!.subarray(start, start + valueBytes) }
  })
  const batch = buildBatch({ codec, records })
  return codec === Codec.LZ4 ? withLargeBlocks(batch) : batch
}

/** Lets the frame declare the block size of franz-go and Sarama, which costs a decoder more than the Java client's. */
function withLargeBlocks(batch: Buffer): Buffer {
  const frame = batch.subarray(BATCH_OVERHEAD)
  frame[5] = LZ4_BLOCKS_OF_4_MIB
  frame[6] = xxhash32(frame, 4, 6) >>> 8
  writeBatchCrc(batch, 0, batch.length)
  return batch
}
