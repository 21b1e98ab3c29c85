import { createHash } from 'node:crypto'
import { createRequire } from 'node:module'
import t from 'tap'
import { Codec, compress, decompress } from '../../../protocol/compression/index.ts'
import { missingPackages, withPackageLoader } from '../../../protocol/compression/packages.ts'
import { ErrorCode } from '../../../protocol/errors.ts'

t.test(
  'if the prebuilt npm package of a codec is missing, the codec throws UNSUPPORTED_COMPRESSION_TYPE with an error message that names the package',
  async (t) => {
    const putBack = withPackageLoader((name) => {
      throw new Error(`Cannot find module '${name}'`)
    })
    t.teardown(putBack)
    const data = Buffer.from('data')
    const refusal = (name: string) => ({ code: ErrorCode.UNSUPPORTED_COMPRESSION_TYPE, message: new RegExp(name) })
    t.throws(() => compress(Codec.SNAPPY, data), refusal('snappy'))
    t.throws(() => decompress(Codec.SNAPPY, Buffer.from('0410646174610a', 'hex')), refusal('snappy'))
    t.throws(() => compress(Codec.LZ4, data), refusal('lz4-napi'))
    t.equal(decompress(Codec.GZIP, compress(Codec.GZIP, data)).toString(), 'data')
    putBack()
    t.equal(decompress(Codec.SNAPPY, compress(Codec.SNAPPY, data)).toString(), 'data')
  },
)

function onlyWasm(name: string): unknown {
  if (!name.includes('wasm')) throw new Error(`Cannot find module '${name}'`)
  return createRequire(import.meta.url)(name)
}

t.test(
  'the WebAssembly fallbacks of snappy and lz4 handle inputs of many sizes, with literals and matches of many lengths',
  async (t) => {
    const text = Buffer.from(Array.from({ length: 20_000 }, (_, n) => `{"order":${n ** 2 % 977}}`).join())
    const noise = createHash('shake256', { outputLength: 600 }).digest()
    const sizes = [0, 14, 15, 16, 19, 20, 269, 270, 271, 274, 525, 600]
    const inputs = [
      ...[1, 300, 65_535, 65_537, text.length].map((size) => text.subarray(0, size)),
      ...sizes.flatMap((literals) =>
        sizes.map((run) => Buffer.concat([noise.subarray(0, literals), Buffer.alloc(run)])),
      ),
    ]
    const cases = [Codec.SNAPPY, Codec.LZ4].flatMap((codec) =>
      inputs.map((data) => ({ codec, data, native: compress(codec, data) })),
    )
    t.teardown(withPackageLoader(onlyWasm))
    const wrong = cases.filter(({ codec, data, native }) =>
      [native, compress(codec, data)].some((compressed) => !decompress(codec, compressed).equals(data)),
    )
    t.equal(wrong.length, 0)
  },
)

t.test('the WebAssembly fallbacks of snappy and lz4 give the same results as the native packages', async (t) => {
  const data = Buffer.alloc(200_000, 'odradek')
  const codecs = [Codec.SNAPPY, Codec.LZ4]
  const native = codecs.map((codec) => compress(codec, data))
  const putBack = withPackageLoader(onlyWasm)
  t.teardown(putBack)
  const written = codecs.map((codec, index) => {
    // Corrupt the compressed data. For LZ4, start at byte 19, so that the first back-reference gets an invalid
    // distance.
    const damaged = Buffer.from(native[index]!).fill(0xff, codec === Codec.LZ4 ? 19 : 24, 40)
    t.throws(() => decompress(codec, damaged), { code: ErrorCode.UNKNOWN_SERVER_ERROR })
    t.ok(decompress(codec, native[index]!).equals(data))
    return compress(codec, data)
  })
  t.match(missingPackages, [{ fallback: 'snappy-wasm' }, { fallback: 'lz4-wasm-nodejs' }])
  putBack()
  for (const [index, codec] of codecs.entries()) t.ok(decompress(codec, written[index]!).equals(data))
})
