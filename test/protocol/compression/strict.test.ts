// Each test input in this file was also given to the Java client 4.4.0. That client can read the inputs that Odradek
// accepts, and fails on those that Odradek rejects.
import { createRequire } from 'node:module'
import { gzipSync } from 'node:zlib'
import t, { type Test } from 'tap'
import { Codec, compress, decompress, decompressToScratch } from '../../../protocol/compression/index.ts'
import { withPackageLoader } from '../../../protocol/compression/packages.ts'
import { ErrorCode } from '../../../protocol/errors.ts'
import { BatchView, writeBatchCrc } from '../../../protocol/records/batch.ts'
import { buildBatch } from '../../../protocol/records/build.ts'
import { readRecords } from '../../../protocol/records/record.ts'
import { walkRecords } from '../../../protocol/records/walk.ts'

const HEADER_BYTES = 61
const join = (...parts: (string | Buffer)[]): Buffer =>
  Buffer.concat(parts.map((part) => (typeof part === 'string' ? Buffer.from(part, 'hex') : part)))
const int32 = (value: number): Buffer => Buffer.from(Uint32Array.of(value).buffer)
const letters = (count: number): Buffer => Buffer.alloc(count, 'a')
const batchWith = (value: Buffer): Buffer => buildBatch({ records: [{ timestamp: 1, key: null, value }] })
const SMALL = batchWith(letters(20)).subarray(HEADER_BYTES)
const LARGE = batchWith(letters(70_000)).subarray(HEADER_BYTES)

const LZ4 = '04224d18604082'
const LZ4_WITH_CHECKSUM = '04224d186440a7'
const END = '00000000'
const stored = (bytes: Buffer): Buffer => join(int32(0x80000000 + bytes.length), bytes)

/**
 * Encodes the beginning of `plain` as an LZ4 block. The block has 12 literal bytes, then back-references with the
 * lengths in `matches`, and finally `lastLiterals` literal bytes.
 */
function lz4Block(plain: Buffer, matches: number[], lastLiterals: number): Buffer {
  const sequences = matches.map((length, index) => {
    const literals = plain.subarray(0, index === 0 ? 12 : 0)
    const more = length - 19
    const rest = more < 0 ? '' : join(Buffer.alloc(Math.floor(more / 255), 255), Buffer.of(more % 255))
    return join(Buffer.of((literals.length << 4) | Math.min(length - 4, 15)), literals, '0100', rest)
  })
  const at = matches.reduce((sum, length) => sum + length, 12)
  const block = join(...sequences, Buffer.of(lastLiterals << 4), plain.subarray(at, at + lastLiterals))
  return join(int32(block.length), block, stored(plain.subarray(at + lastLiterals, at + lastLiterals + 65_536)))
}

const snappyHeader = (version: string) => `82534e4150505900${version}${version}`
const snappyBlock = compress(Codec.SNAPPY, SMALL).subarray(16)
const emptyMembers = (count: number): Buffer => Buffer.concat(Array(count).fill(gzipSync('')))
/**
 * Wraps `plain` in a zstd frame with a declared content size and one uncompressed block. `window` is the header byte
 * for the window size, in hex.
 */
const zstdFrame = (window: string, plain: Buffer): Buffer =>
  join('28b52ffd80', window, int32(plain.length), int32((plain.length << 3) | 1).subarray(0, 3), plain)

type Case = [name: string, codec: Codec, plain: Buffer, data: Buffer]

const REFUSED: Case[] = [
  ['lz4 with four literals after the last match', Codec.LZ4, SMALL, join(LZ4, lz4Block(SMALL, [5, 5], 4), END)],
  ['lz4 with a match late in a full block', Codec.LZ4, LARGE, join(LZ4, lz4Block(LARGE, [65_513, 6], 5), END)],
  ['lz4 with an empty stored block first', Codec.LZ4, SMALL, join(LZ4, '00000080', stored(SMALL), END)],
  ['lz4 with an empty compressed block first', Codec.LZ4, SMALL, join(LZ4, '0100000000', stored(SMALL), END)],
  ['lz4 without its content checksum', Codec.LZ4, SMALL, join(LZ4_WITH_CHECKSUM, stored(SMALL), END, '000000')],
  [
    'snappy with version 0 in a later header',
    Codec.SNAPPY,
    SMALL,
    join(snappyHeader('00000001'), snappyBlock, snappyHeader('00000000')),
  ],
  ['zstd with a window above 128 MiB', Codec.ZSTD, LARGE, zstdFrame('89', LARGE)],
  ['zstd with a block that exceeds its window', Codec.ZSTD, LARGE, zstdFrame('30', LARGE)],
  ['gzip with 20,000 empty members', Codec.GZIP, SMALL, join(emptyMembers(20_000), gzipSync(SMALL))],
]

const ACCEPTED: Case[] = [
  ['lz4 with five literals after the last match', Codec.LZ4, SMALL, join(LZ4, lz4Block(SMALL, [5, 4], 5), END)],
  [
    'lz4 with the last possible match of a full block',
    Codec.LZ4,
    LARGE,
    join(LZ4, lz4Block(LARGE, [65_512, 7], 5), END),
  ],
  ['lz4 with an empty block last', Codec.LZ4, SMALL, join(LZ4, stored(SMALL), '00000080', END)],
  ['lz4 with a wrong content checksum', Codec.LZ4, SMALL, join(LZ4_WITH_CHECKSUM, stored(SMALL), END, END)],
  ['snappy with version 0 in the first header', Codec.SNAPPY, SMALL, join(snappyHeader('00000000'), snappyBlock)],
  ['zstd with a window of 128 MiB', Codec.ZSTD, LARGE, zstdFrame('88', LARGE)],
  ['zstd with a larger window around a small content', Codec.ZSTD, SMALL, zstdFrame('89', SMALL)],
  ['gzip with a few empty members', Codec.GZIP, SMALL, join(emptyMembers(3), gzipSync(SMALL))],
]

/** Returns a batch whose header has a record count of 1, and whose compressed records are the bytes in `data`. */
function batchOf(codec: Codec, data: Buffer): BatchView {
  const bytes = join(batchWith(letters(0)).subarray(0, HEADER_BYTES), data)
  bytes.writeInt32BE(bytes.length - 12, 8)
  bytes.writeInt16BE(codec, 21)
  writeBatchCrc(bytes, 0, bytes.length)
  return BatchView.at(bytes)
}

const verify = (codec: Codec, data: Buffer) => [...walkRecords(batchOf(codec, data), () => {}, { verify: true })]

function checkRefused(t: Test, [name, codec, plain, data]: Case): void {
  const error = { code: ErrorCode.UNKNOWN_SERVER_ERROR, message: /^cannot decompress/ }
  t.throws(() => decompressToScratch(codec, data) ?? verify(codec, data), error, name)
  t.throws(() => verify(codec, data), error, name)
  t.ok(decompress(codec, data).equals(plain), `${name}: a stored batch is still read`)
  t.equal([...readRecords(batchOf(codec, data))].length, 1)
}

function checkAccepted(t: Test, [name, codec, plain, data]: Case): void {
  t.ok(decompressToScratch(codec, data)?.equals(plain), name)
  t.doesNotThrow(() => verify(codec, data), name)
}

t.test('compressed data from a producer is refused if the Java client could not read it', async (t) => {
  for (const one of REFUSED) checkRefused(t, one)
})

t.test('unusual compressed data that the Java client reads is accepted', async (t) => {
  for (const one of ACCEPTED) checkAccepted(t, one)
})

t.test('the WebAssembly fallback of lz4 refuses and accepts the same data as the native package', async (t) => {
  const load = createRequire(import.meta.url)
  t.teardown(
    withPackageLoader((name) => {
      if (name === 'lz4-napi') throw new Error('no binary for this platform')
      return load(name)
    }),
  )
  for (const one of REFUSED) if (one[1] === Codec.LZ4) checkRefused(t, one)
  for (const one of ACCEPTED) if (one[1] === Codec.LZ4) checkAccepted(t, one)
})
