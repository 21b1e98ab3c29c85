import { gunzipSync, gzipSync } from 'node:zlib'
import t from 'tap'
import { gzipPieces } from '../../../protocol/compression/gzip.ts'
import { SeededRandom } from '../../../src/testing/seeded-random.ts'

const random = new SeededRandom(1)
const textOf = (bytes: number): Buffer => Buffer.alloc(bytes, random.bytes(40).toString('hex'))
const decoded = (data: Buffer): Buffer =>
  Buffer.concat(Array.from(gzipPieces(data, true), (piece) => Buffer.from(piece)))

function verdictOf(decode: (data: Buffer) => Buffer, data: Buffer): string {
  try {
    return decode(data).toString('hex')
  } catch {
    return 'refused'
  }
}

t.test(
  "gzip data is decoded correctly whether it is smaller or larger than the decoder's 1 MiB output buffer",
  async (t) => {
    for (const bytes of [0, 1, 16_384, 2 ** 20 - 1, 2 ** 20, 2 ** 20 + 1, 2 ** 20 + 2, 5]) {
      const text = textOf(bytes)
      t.ok(decoded(gzipSync(text)).equals(text), `${bytes} bytes`)
    }
  },
)

t.test(
  'damaged gzip data gives the same result or error as with gunzipSync, and does not affect the data that is decoded next',
  async (t) => {
    const text = textOf(200)
    const whole = gzipSync(text)
    const flipped = Array.from({ length: 8 * whole.length }, (_, bit) =>
      Buffer.from(whole.map((byte, at) => (at === bit >>> 3 ? byte ^ (1 << (bit & 7)) : byte))),
    )
    const cut = Array.from({ length: whole.length - 1 }, (_, at) => whole.subarray(0, at + 1))
    const longer = [Buffer.of(0), whole, whole.subarray(0, 20), whole.subarray(-8)].map((more) =>
      Buffer.concat([whole, more]),
    )
    const differs = (data: Buffer) =>
      verdictOf(decoded, data) !== verdictOf(gunzipSync, data) || !decoded(whole).equals(text)
    t.same([...flipped, ...cut, ...longer].filter(differs), [])
  },
)

t.test(
  'gzipPieces() does not reuse its output buffer for a second call while the first caller is still reading from that buffer',
  async (t) => {
    const text = textOf(1000)
    for (const piece of gzipPieces(gzipSync(text), true)) {
      decoded(gzipSync(textOf(1000)))
      t.ok(piece.equals(text))
    }
  },
)
