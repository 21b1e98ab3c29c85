import { Readable, type Transform } from 'node:stream'
import * as zlib from 'node:zlib'
import { Codec } from './codec.ts'
import { MAX_DECOMPRESSED_BYTES, reasonOf, tooLarge, undecodable } from './failures.ts'
import { decompress } from './index.ts'
import { lz4Blocks } from './lz4.ts'
import { snappyBlocks } from './snappy.ts'

const PIECE_BYTES = 256 * 1024

/** Undefined before Node 22.15. */
type CreateZstd = ((options: { chunkSize: number }) => Transform) | undefined

/**
 * Decompresses the records of a v2 batch in pieces, so that they are never all in memory. Node decompresses gzip and
 * zstd in another thread. Before Node 22.15 zstd is decompressed as one piece of at most MAX_DECOMPRESSED_BYTES.
 * @throws as `decompress`
 */
export async function* decompressInPieces(codec: number, data: Buffer, maxBytes: number): AsyncGenerator<Buffer> {
  const createZstd = (zlib as { createZstdDecompress?: CreateZstd }).createZstdDecompress
  if (codec === Codec.GZIP) yield* limited('gzip', data, zlib.createGunzip({ chunkSize: PIECE_BYTES }), maxBytes)
  else if (codec === Codec.LZ4) yield* lz4Blocks(data, maxBytes, 2)
  else if (codec === Codec.SNAPPY) yield* snappyBlocks(data, maxBytes)
  else if (codec === Codec.ZSTD && createZstd !== undefined)
    yield* limited('zstd', data, createZstd({ chunkSize: PIECE_BYTES }), maxBytes)
  else yield decompress(codec, data, { maxBytes: Math.min(maxBytes, MAX_DECOMPRESSED_BYTES) })
}

async function* limited(name: string, data: Buffer, inflater: Transform, maxBytes: number): AsyncGenerator<Buffer> {
  let total = 0
  const pieces = Readable.from([data])
    .on('error', () => {})
    .pipe(inflater)
    [Symbol.asyncIterator]()
  try {
    for (;;) {
      const { done, value } = await nextOf(name, pieces)
      if (done) return
      total += value.length
      if (total > maxBytes) throw tooLarge(name, maxBytes)
      yield value
    }
  } finally {
    inflater.destroy()
  }
}

async function nextOf(name: string, pieces: AsyncIterator<Buffer>): Promise<IteratorResult<Buffer>> {
  try {
    return await pieces.next()
  } catch (error) {
    throw undecodable(name, reasonOf(error), error)
  }
}
