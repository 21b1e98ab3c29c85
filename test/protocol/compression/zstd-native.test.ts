import { execFileSync } from 'node:child_process'
import * as zlib from 'node:zlib'
import t from 'tap'
import { wasmPieces, zstdPieces } from '../../../protocol/compression/zstd-decoder.ts'
import { compressZstd } from '../../../protocol/compression/zstd-encoder.ts'
import { canDecodeNatively, nativePieces } from '../../../protocol/compression/zstd-native.ts'
import { SeededRandom } from '../../../src/testing/seeded-random.ts'
import { ODD_ZSTD_FRAME } from './odd-zstd-frame.ts'

/** The numeric ids by which libzstd's encoder identifies three of its parameters. */
const [LEVEL, HAS_CONTENT_SIZE, HAS_CHECKSUM] = [100, 200, 201]

const random = new SeededRandom(1)
const WORDS = Array.from({ length: 50 }, () => random.bytes(6).toString('hex'))
const textOf = (bytes: number): Buffer =>
  Buffer.alloc(bytes, Array.from({ length: 5000 }, () => WORDS[random.below(WORDS.length)]).join(' '))

/**
 * Compresses `text` four times, and returns the zstd frames. The frames differ in whether they have the optional
 * content size and checksum fields.
 */
const framesOf = (text: Buffer, level: number): Buffer[] =>
  [0, 1, 2, 3].map((bits) =>
    zlib.zstdCompressSync(text, {
      params: { [LEVEL]: level, [HAS_CONTENT_SIZE]: bits & 1, [HAS_CHECKSUM]: bits >> 1 },
    }),
  )

const joined = (pieces: Iterable<Buffer>): Buffer => Buffer.concat(Array.from(pieces, (piece) => Buffer.from(piece)))

/** Returns the checksum of the decoded bytes, or the error's message. */
function verdictOf(pieces: Iterable<Buffer>): number | string {
  try {
    return zlib.crc32(joined(pieces))
  } catch (error) {
    return (error as Error).message
  }
}

function differing(frames: readonly Buffer[]): string[] {
  const differs = (frame: Buffer, strict: boolean) =>
    verdictOf(zstdPieces(frame, strict)) !== verdictOf(wasmPieces(frame, strict))
  return frames.filter((frame) => differs(frame, true) || differs(frame, false)).map((frame) => frame.toString('hex'))
}

function flipped(frame: Buffer, bit: number): Buffer {
  const copy = Buffer.from(frame)
  copy[bit >>> 3]! ^= 1 << (bit & 7)
  return copy
}

t.test("Node's zstd decodes valid frames of every size without falling back to the WebAssembly decoder", async (t) => {
  for (const bytes of [0, 1, 255, 256, 16_384, 16_385, 70_000, 2 ** 20, 2 ** 21 + 1]) {
    const text = textOf(bytes)
    const decodes = (frame: Buffer) => canDecodeNatively(frame) && joined(nativePieces(frame, true)).equals(text)
    t.ok(framesOf(text, 1).every(decodes), `${bytes} bytes`)
  }
})

t.test(
  'the native and the WebAssembly zstd decoder give the same result or error for a frame that is truncated or followed by extra bytes',
  async (t) => {
    for (const frame of framesOf(textOf(100), 3)) {
      const cut = Array.from({ length: frame.length - 1 }, (_, at) => frame.subarray(0, at + 1))
      const longer = [Buffer.of(0), frame, frame.subarray(0, 8)].map((more) => Buffer.concat([frame, more]))
      t.same(differing([...cut, ...longer]), [])
    }
  },
)

t.test(
  'the native zstd decoder and the WebAssembly decoder return the same bytes or the same error for a frame with one flipped bit',
  async (t) => {
    // The native and WebAssembly decoders are known to disagree about corrupt Huffman-coded data. So compress at level
    // -2, which uses no Huffman coding.
    for (const frame of [framesOf(textOf(1000), -2)[1]!, framesOf(textOf(20_000), -2)[0]!]) {
      const inHeaders = Array.from({ length: 56 }, (_, bit) => 32 + bit)
      const anywhere = Array.from({ length: 40 }, () => random.below(8 * frame.length))
      t.same(differing([...inHeaders, ...anywhere].map((bit) => flipped(frame, bit))), [])
    }
  },
)

t.test(
  'if the native zstd decoder fails partway through a frame, the retry with the WebAssembly decoder skips the bytes that were already returned',
  async (t) => {
    const text = textOf(3 * 2 ** 20)
    const frame = framesOf(text, 1)[3]!
    const pieces: Buffer[] = []
    t.throws(() => {
      for (const piece of zstdPieces(flipped(frame, 8 * frame.length - 1), false)) pieces.push(Buffer.from(piece))
    }, /cannot decompress zstd/)
    t.ok(joined(pieces).equals(text.subarray(0, 2 * 2 ** 20)))
  },
)

t.test(
  'for a frame with a damaged Huffman stream, the strict flag of zstdPieces() does not change whether decoding succeeds',
  async (t) => {
    t.throws(() => joined(wasmPieces(ODD_ZSTD_FRAME, true)), /cannot decompress zstd/)
    const accepted = verdictOf(zstdPieces(ODD_ZSTD_FRAME, true))
    t.equal(verdictOf(zstdPieces(ODD_ZSTD_FRAME, false)), accepted)
  },
)

t.test('a kept encoder writes the same frames as a new one, whatever came before', async (t) => {
  const inputs = [0, 1, 16_000, 2 ** 20, 2 ** 20 + 1, 300].flatMap((bytes) => [textOf(bytes), random.bytes(bytes)])
  const cases = inputs.flatMap((data) => [3, -5, 1, 5].map((level) => ({ data, level })))
  const frames = cases.map(({ data, level }) => compressZstd(data, level))
  const differs = ({ data, level }: (typeof cases)[number], at: number) =>
    !frames[at]!.equals(zlib.zstdCompressSync(data, { params: { [LEVEL]: level } }))
  t.same(
    cases.filter(differs).map(({ data, level }) => [data.length, level]),
    [],
  )
})

t.test('zstd is still written if the private function of a stream is gone or does nothing', async (t) => {
  const encoder = new URL('../../../protocol/compression/zstd-encoder.ts', import.meta.url)
  for (const handle of ['undefined', '{ writeSync() {} }']) {
    const program = `import zlib from 'node:zlib'
      import { syncBuiltinESMExports } from 'node:module'
      const stream = { _handle: ${handle}, _writeState: new Uint32Array(2), on: () => stream }
      Object.defineProperty(zlib, 'createZstdCompress', { value: () => stream })
      syncBuiltinESMExports()
      const { compressZstd } = await import('${encoder}')
      process.stdout.write(zlib.zstdDecompressSync(compressZstd(Buffer.from('text'), 3)))`
    t.equal(execFileSync(process.execPath, ['--input-type=module', '-e', program], { encoding: 'utf8' }), 'text')
  }
})
