import { execFileSync } from 'node:child_process'
import plain from 'crc-32/crc32c.js'
import fc from 'fast-check'
import t from 'tap'
import { crc32c } from '../../protocol/checksum.ts'
import { Crc32cFolder } from '../../protocol/crc32c-fold.ts'
import { SeededRandom } from '../../src/testing/seeded-random.ts'

const DATA = new SeededRandom(1).bytes(200_000)
const expected = (bytes: Uint8Array, sofar = 0) => plain.buf(bytes, sofar | 0) >>> 0

t.test(
  'folded bytes have the checksum of the message, for each length around the ends of the first windows',
  async (t) => {
    const folder = new Crc32cFolder()
    const wrong: number[] = []
    for (const from of [1024, 16 * 1024, 32 * 1024]) {
      for (let length = from; length < from + 1800; length++) {
        const bytes = DATA.subarray(length % 16, (length % 16) + length)
        const folded = folder.fold(bytes, 0)
        if (folded.length >= 1024 || expected(folded, -1) !== expected(bytes)) wrong.push(length)
      }
    }
    t.strictSame(wrong, [])
  },
)

t.test('a checksum of any range continues any other', async () => {
  fc.assert(
    fc.property(fc.nat(100), fc.nat(190_000), fc.integer({ min: 0, max: 2 ** 32 - 1 }), (start, length, sofar) => {
      return crc32c(DATA, start, start + length, sofar) === expected(DATA.subarray(start, start + length), sofar)
    }),
    { seed: 1, numRuns: 500 },
  )
})

t.test('checksums are the same without WebAssembly', async (t) => {
  const module = new URL('../../protocol/checksum.js', import.meta.url)
  const script = `const { crc32c } = await import('${module}')
    delete globalThis.WebAssembly
    console.log(String(crc32c(Buffer.alloc(50_000, 'abc'))))`
  const printed = execFileSync(process.execPath, ['--input-type=module', '-e', script], { encoding: 'utf8' })
  t.equal(Number(printed), expected(Buffer.alloc(50_000, 'abc')))
})
