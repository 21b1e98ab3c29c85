import t from 'tap'
import { KeyHash } from '../../../../src/log/operations/compact/key-hash.ts'
import { KeyOffsets } from '../../../../src/log/operations/compact/key-offsets.ts'
import { SeededRandom } from '../../../../src/testing/seeded-random.ts'

const SECRET = Buffer.from('00112233445566778899aabbccddeeff', 'hex')

function hashOf(key: Buffer, secret = SECRET): string {
  const hash = new KeyHash(secret)
  hash.compute(Buffer.concat([Buffer.from('<'), key, Buffer.from('>')]), 1, key.length + 1)
  return Buffer.from(hash.words.buffer).toString('hex')
}

t.test(
  "the cleaner's table of keys and offsets hashes keys with Chaskey-12, and the hash depends on a secret value",
  async (t) => {
    // These are the published test vectors of Chaskey-12. Each key is the length of an input that consists of the bytes
    // 0, 1, 2 and so on. Each value is the first 8 bytes of that input's hash.
    const known = { 0: 'dd3e1849d6824555', 15: '6a3ee3d35c043397', 16: 'd13970d7be9b2350', 63: 'fc7f9df7991b87bc' }
    for (const [length, tag] of Object.entries(known)) {
      t.equal(hashOf(Buffer.from(Array.from({ length: Number(length) }, (_, i) => i))).slice(0, 16), tag)
    }
    t.not(hashOf(Buffer.from('k')), hashOf(Buffer.from('k'), Buffer.alloc(16)))
  },
)

t.test(
  "the cleaner's table of keys and offsets keeps the latest offset of each key, until the table is full",
  async (t) => {
    const keys = new KeyOffsets({ records: 1000, maxBytes: 24 * 100, loadFactor: 0.9 }, SECRET)
    for (let i = 0; i < 90; i++) t.ok(keys.set(i, Buffer.from(`key ${i}`)))
    t.notOk(keys.set(90, Buffer.from('another')))
    for (let i = 0; i < 90; i++) t.equal(keys.get(Buffer.from(`key ${i}`)), i)
    t.equal(keys.get(Buffer.from('another')), -1)
  },
)

t.test("if the same key is added twice, the cleaner's offset map keeps only the second offset", async (t) => {
  const keys = new KeyOffsets({ records: 3, maxBytes: 24 * 4, loadFactor: 0.9 }, SECRET)
  keys.set(0, Buffer.from('a'))
  keys.set(1, Buffer.from('b'))
  keys.set(2, Buffer.from('a'))
  t.equal(keys.get(Buffer.from('a')), 2)
  t.same(
    [keys.set(3, Buffer.from('c')), keys.set(4, Buffer.from('d'))],
    [true, false],
    'the key has one of three slots',
  )
})

t.test("the cleaner's key table can tell when all records in an offset range have been superseded", async (t) => {
  const keys = new KeyOffsets({ records: 100, maxBytes: 1_000_000, loadFactor: 0.9 }, SECRET)
  for (let offset = 1000; offset < 1100; offset++) keys.set(offset, Buffer.from(offset === 1040 ? 'once' : 'often'))
  const ranges = [
    [990, 999],
    [1000, 1031],
    [1032, 1047],
    [1048, 1095],
    [1090, 1099],
  ] as const
  t.same(
    ranges.map(([first, last]) => keys.mayHaveNewest(first, last)),
    [true, false, true, false, true],
  )
})

t.test(
  'a record is the newest exactly if no later one has its key, with and without a bit for its offset',
  async (t) => {
    const random = new SeededRandom(1)
    for (const records of [2, 40, 200]) {
      const keys = new KeyOffsets({ records, maxBytes: 1_000_000, loadFactor: 0.01 }, SECRET)
      const log = Array.from({ length: 100 }, (_, at) => ({
        offset: 7 + 2 * at,
        key: Buffer.from(`${random.below(records - 1)}`),
      }))
      for (const { offset, key } of log) keys.set(offset, key)
      t.same(
        log.filter(({ offset, key }) => keys.isNewest(offset, key, 0, key.length)),
        log.filter(({ key }, at) => log.findLastIndex((other) => other.key.equals(key)) === at),
      )
    }
  },
)

t.test(
  'of two records with one offset, which a plain batch may have, the one that is not replaced stays',
  async (t) => {
    const keys = new KeyOffsets({ records: 100, maxBytes: 1_000_000, loadFactor: 0.9 }, SECRET)
    const [a, b] = [Buffer.from('a'), Buffer.from('b')]
    keys.set(0, a)
    keys.set(0, b)
    t.ok(keys.mayHaveNewest(0, 1))
    keys.set(50, a)
    t.same([keys.mayHaveNewest(0, 1), keys.isNewest(0, a, 0, 1), keys.isNewest(0, b, 0, 1)], [true, false, true])
  },
)

t.test(
  "the cleaner's offset map tells two keys apart even if they have the same MurmurHash3 hash (x86, 128 bits, seed 0)",
  async (t) => {
    const first = Buffer.from('first key of two that collide...')
    const second = Buffer.from('7365636f6e64206b6579202e2e2e2e2ee85b0a0f98d8f7eefc862289c7fe6530', 'hex')
    const keys = new KeyOffsets({ records: 10, maxBytes: 1000, loadFactor: 0.9 }, SECRET)
    keys.set(0, first)
    keys.set(1, second)
    t.same([keys.get(first), keys.get(second)], [0, 1])
  },
)
