import { createRequire } from 'node:module'
import t from 'tap'
import { Codec, compress, decompress } from '../../../protocol/compression/index.ts'
import { missingPackages, withPackageLoader } from '../../../protocol/compression/packages.ts'
import { ErrorCode } from '../../../protocol/errors.ts'

t.test(
  'a codec without its prebuilt package throws UNSUPPORTED_COMPRESSION_TYPE, and the message names it',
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

t.test('without the native packages, snappy and lz4 work in WebAssembly and agree with them', async (t) => {
  const data = Buffer.alloc(200_000, 'odradek')
  const codecs = [Codec.SNAPPY, Codec.LZ4]
  const native = codecs.map((codec) => compress(codec, data))
  const putBack = withPackageLoader((name) => {
    if (!name.includes('wasm')) throw new Error(`Cannot find module '${name}'`)
    return createRequire(import.meta.url)(name)
  })
  t.teardown(putBack)
  const written = codecs.map((codec, index) => {
    const damaged = Buffer.from(native[index]!).fill(0xff, 24, 40)
    t.throws(() => decompress(codec, damaged), { code: ErrorCode.UNKNOWN_SERVER_ERROR })
    t.ok(decompress(codec, native[index]!).equals(data))
    return compress(codec, data)
  })
  t.match(missingPackages, [{ fallback: 'snappy-wasm' }, { fallback: 'lz4-wasm-nodejs' }])
  putBack()
  for (const [index, codec] of codecs.entries()) t.ok(decompress(codec, written[index]!).equals(data))
})
