import { execFileSync } from 'node:child_process'
import * as fc from 'fast-check'
import { uncompressSync as lz4Uncompress } from 'lz4-napi'
import t from 'tap'
import { Compressor } from '../../../protocol/compression/compressor.ts'
import {
  Codec,
  compress,
  decompress,
  decompressInPieces,
  decompressToScratch,
} from '../../../protocol/compression/index.ts'
import { withPackageLoader } from '../../../protocol/compression/packages.ts'
import { Scratch } from '../../../protocol/compression/scratch.ts'

const CODECS = [Codec.LZ4, Codec.SNAPPY]
const MIB = 1024 * 1024

/**
 * Generates test data in which random bytes alternate with repeating patterns of many lengths. A compressor stores the
 * random bytes as they are and the repetitions as back-references, so the data exercises both parts of a decoder.
 */
const data = fc
  .array(fc.tuple(fc.uint8Array({ minLength: 1, maxLength: 300, size: 'max' }), fc.nat(40), fc.nat(700)), {
    maxLength: 12,
  })
  .map((parts) =>
    Buffer.concat(parts.flatMap(([bytes, period, run]) => [bytes, Buffer.alloc(run, bytes.subarray(0, period + 1))])),
  )

/** Generates edits that corrupt a block. Each edit is a position and the byte to write there. */
const edits = fc.array(fc.tuple(fc.nat(), fc.oneof(fc.nat(255), fc.constantFrom(0, 0x0f, 0xf0, 0xfc, 0xff))), {
  minLength: 1,
  maxLength: 3,
})

function outcomeOf(work: () => Buffer | undefined): string | undefined {
  try {
    return work()?.toString('hex')
  } catch (error) {
    return (error as Error).message
  }
}

/** Runs `work` with a package loader that throws, so that `work` cannot fall back to the npm package of a codec. */
function withoutPackages<T>(work: () => T): T {
  const putBack = withPackageLoader(() => {
    throw new Error('not to be used')
  })
  try {
    return work()
  } finally {
    putBack()
  }
}

t.test('our own block decoders read what the lz4 and snappy packages have compressed', async (t) => {
  await fc.assert(
    fc.property(fc.constantFrom(...CODECS), data, fc.constantFrom(1, 1, 40), (codec, part, times) => {
      const plain = Buffer.concat(Array(times).fill(part))
      const compressed = compress(codec, plain)
      return withoutPackages(() => decompressToScratch(codec, compressed)!.equals(plain))
    }),
    { numRuns: 1000 },
  )
  t.pass()
})

t.test(
  'for a damaged or truncated snappy or lz4 frame, decompressToScratch() gives the same bytes or error as decompress() with the option strict: true',
  async (t) => {
    await fc.assert(
      fc.property(fc.constantFrom(...CODECS), data, edits, fc.nat(3), (codec, plain, changes, cut) => {
        const whole = Buffer.from(compress(codec, plain))
        for (const [at, byte] of changes) whole[at % whole.length] = byte
        const frame = whole.subarray(0, whole.length - cut)
        return (
          outcomeOf(() => decompressToScratch(codec, frame)) ===
          outcomeOf(() => decompress(codec, frame, { strict: true }))
        )
      }),
      { numRuns: 5000 },
    )
    t.pass()
  },
)

t.test(
  'decompressing random bytes never produces more than maxBytes, and never overwrites data that was added to the scratch buffer with add()',
  async (t) => {
    const scratch = new Scratch()
    const earlier = Buffer.alloc(100, 7)
    const block = fc.array(fc.oneof(fc.nat(255), fc.nat(20), fc.constant(255)), { maxLength: 40 }).map(Buffer.from)
    let decodable = 0
    await fc.assert(
      fc.property(fc.constantFrom('lz4', 'snappy'), block, fc.nat(400), (codec, bytes, maxBytes) => {
        scratch.clear()
        scratch.add(earlier)
        const decoded = scratch.decode(codec, bytes, maxBytes)
        if (decoded === undefined) return scratch.bytes.equals(earlier)
        decodable++
        const prefixed = Buffer.concat([Buffer.of(0, 2, 0, 0), bytes])
        const agrees = codec !== 'lz4' || decoded.equals(lz4Uncompress(prefixed))
        return agrees && decoded.length <= maxBytes && scratch.bytes.equals(earlier)
      }),
      { numRuns: 20_000 },
    )
    t.ok(decodable > 100)
  },
)

t.test(
  'the snappy decoder reads 4-byte lengths and distances, which the snappy npm package never writes',
  async (t) => {
    const block = Buffer.from('0d' + 'fc02000000616263' + '2703000000', 'hex')
    t.equal(withoutPackages(() => decompressToScratch(Codec.SNAPPY, block))?.toString(), 'abcabcabcabca')
    t.throws(() => decompressToScratch(Codec.SNAPPY, Buffer.from('01fcffffffff61', 'hex')), /snappy/)
  },
)

t.test('the scratch buffer for decompression holds 8 MiB of output, and not one byte more', async (t) => {
  for (const codec of [...CODECS, Codec.GZIP, Codec.ZSTD]) {
    const plain = Buffer.alloc(8 * MIB + 1, 'odradek')
    t.ok(decompressToScratch(codec, compress(codec, plain.subarray(1)))?.equals(plain.subarray(1)))
    t.equal(decompressToScratch(codec, compress(codec, plain)), undefined)
  }
})

t.test('zstd frames are decoded whole into the shared buffer, up to its end', async (t) => {
  const orders = Buffer.from(Array.from({ length: 9000 }, (_, n) => `{"order":${n ** 2 % 977}}`).join())
  for (const bytes of [1, 900_000, 3 * MIB, 8 * MIB, 8 * MIB + 1]) {
    const plain = Buffer.alloc(bytes, orders)
    const decoded = decompressToScratch(Codec.ZSTD, compress(Codec.ZSTD, plain))
    t.equal(decoded?.equals(plain), bytes > 8 * MIB ? undefined : true, `${bytes} bytes`)
  }
})

t.test('decompressToScratch also decodes snappy and lz4 in a runtime that has no WebAssembly', async (t) => {
  const code = `
    const { compress, decompressToScratch } = await import('${new URL('../../../protocol/compression/index.ts', import.meta.url)}')
    delete globalThis.WebAssembly
    console.log([${CODECS}].map((codec) => decompressToScratch(codec, compress(codec, Buffer.alloc(40, 'ab')))).join())`
  const output = execFileSync(process.execPath, ['--input-type=module', '-e', code], { encoding: 'utf8' })
  t.equal(output.trim(), ['ab'.repeat(20), 'ab'.repeat(20)].join())
})

t.test('the pieces of one batch stay intact while other batches are decoded and compressed', async (t) => {
  for (const codec of CODECS) {
    const texts = ['first', 'second'].map((word) => Buffer.alloc(200_000, word))
    const other = compress(codec, texts[1]!)
    const compressor = new Compressor({ codec })
    for (const piece of decompressInPieces(codec, compress(codec, texts[0]!))) {
      decompressToScratch(codec, other)
      const between = new Compressor({ codec })
      for (const { length } of decompressInPieces(codec, other)) between.write(texts[1]!, 0, length)
      between.finish()
      compressor.write(piece, 0, piece.length)
    }
    t.ok(decompress(codec, compressor.finish()).equals(texts[0]!), `codec ${codec}`)
  }
})
