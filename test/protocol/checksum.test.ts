import { gunzipSync, gzipSync } from 'node:zlib'
import plainCrc32c from 'crc-32/crc32c.js'
import * as fc from 'fast-check'
import t from 'tap'
import { crc32, crc32c, crc32cOf } from '../../protocol/checksum.ts'
import { SeededRandom } from '../../src/testing/seeded-random.ts'

const CHECK = Buffer.from('123456789')

t.test('CRC-32C returns the published checksum of the standard test input, as an unsigned integer', async (t) => {
  t.equal(crc32c(CHECK), 0xe3069283)
  t.equal(crc32c(Buffer.alloc(32)), 0x8a9136aa)
  t.equal(crc32c(Buffer.alloc(32, 0xff)), 0x62a8ab43)
})

t.test('CRC-32 returns the published checksum of the standard test input, as an unsigned integer', async (t) => {
  t.equal(crc32(CHECK), 0xcbf43926)
})

t.test(
  'CRC-32C and CRC-32 do not depend on whether the data is passed as a whole buffer, as a range of a larger buffer, or in two parts',
  async () => {
    await fc.assert(
      fc.property(fc.uint8Array({ maxLength: 2000 }), fc.nat(2000), (bytes, cut) => {
        const data = Buffer.from(bytes)
        const at = Math.min(cut, data.length)
        const [head, tail] = [data.subarray(0, at), data.subarray(at)]
        const framed = Buffer.concat([Buffer.alloc(3, 7), data, Buffer.alloc(5, 9)])
        return [crc32c, crc32].every((crc) => {
          const whole = crc(data)
          return crc(framed, 3, 3 + data.length) === whole && crc(tail, 0, tail.length, crc(head)) === whole
        })
      }),
    )
  },
)

t.test('the checksum of a list of buffers equals the checksum of their concatenation', async (t) => {
  t.equal(crc32cOf([CHECK.subarray(0, 4), Buffer.alloc(0), CHECK.subarray(4)]), crc32c(CHECK))
})

t.test(
  'for a large buffer, crc32 agrees with gzip, and crc32c gives the same checksum in one call as in many small steps',
  async (t) => {
    const data = Buffer.alloc(100_000, 'abcdefghijk')
    const member = gzipSync(data)
    t.equal(gunzipSync(member).length, data.length)
    t.equal(crc32(data), member.readUInt32LE(member.length - 8))
    let pieces = 0
    for (let at = 0; at < data.length; at += 100) pieces = crc32c(data, at, at + 100, pieces)
    t.equal(crc32c(data), pieces)
  },
)

t.test(
  'crc32c(), which uses a faster algorithm for large buffers, gives the same checksums for such buffers as a plain JavaScript implementation of CRC-32C',
  async (t) => {
    const random = new SeededRandom(1)
    const data = random.bytes(100_000)
    const around = (size: number) => Array.from({ length: 67 }, (_, at) => size - 33 + at)
    // Test the sizes at which crc32c changes its behaviour. From 12,288 bytes on, it uses `Crc32cFolder`, which splits
    // the input into chunks of 32,768 bytes and a tail of 5,275 bytes.
    const sizes = [...around(400), ...around(12_288), ...around(5275 + 32_768), ...around(5275 + 65_536), 99_000]
    const wrong = sizes.filter((size) => {
      const [start, sofar] = [random.below(100), random.bytes(4).readUInt32LE()]
      const expected = plainCrc32c.buf(data.subarray(start, start + size), sofar) >>> 0
      return crc32c(data, start, start + size, sofar) !== expected
    })
    t.same(wrong, [])
  },
)
