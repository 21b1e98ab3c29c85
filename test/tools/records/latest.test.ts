import assert from 'node:assert/strict'
import * as fc from 'fast-check'
import t from 'tap'
import { murmur2 } from '../../../protocol/records/partitioner.ts'
import { LatestRecords, TooManyKeysError } from '../../../src/tools/records/latest.ts'

const bytes = (data: string | number[] | null) => (data === null ? null : Buffer.from(data as string))
const record = (offset: number, key: string | number[] | null, value: string | null, timestamp = offset) => ({
  offset,
  timestamp,
  key: bytes(key),
  value: bytes(value),
  headers: [],
})
const stock = (partition: number) => ({ topic: 'stock', partition })
const shown = (latest: LatestRecords) =>
  [...latest.records()].map(({ partition, record }) => `${partition}@${record.offset} ${record.value}`)

t.test('the newest record of each key stays, without deleted keys and records that have no key', async (t) => {
  const latest = new LatestRecords()
  latest.add(stock(0), [record(0, 'lamp', '1'), record(1, 'desk', '2'), record(2, null, '3'), record(3, '', '')])
  latest.add(stock(0), [record(4, 'lamp', '4'), record(5, 'desk', null), record(6, 'sofa', null)])
  t.strictSame([shown(latest), latest.size, latest.keyless], [['0@3 ', '0@4 4'], 2, 1])
})

t.test('keys that read as the same text are told apart by their bytes', async (t) => {
  const latest = new LatestRecords()
  latest.add(stock(0), [record(0, [0xfe], 'a'), record(1, [0xff], 'b')])
  t.strictSame(shown(latest), ['0@0 a', '0@1 b'])
})

t.test('keys with the same hash are kept apart, in any order of updates and deletions', async (t) => {
  const keys = ['key-1k1lm24', 'key-080shvf']
  t.equal(murmur2(Buffer.from(keys[0]!)), murmur2(Buffer.from(keys[1]!)))
  const writes = fc.array(fc.tuple(fc.constantFrom(...keys), fc.constantFrom('value', null)), { maxLength: 12 })
  await fc.assert(
    fc.property(writes, (all) => {
      const latest = new LatestRecords()
      const records = all.map(([key, value], offset) => record(offset, key, value))
      latest.add(stock(0), records)
      const isLive = ([key, value]: (typeof all)[number], at: number) =>
        value !== null && all.findLastIndex(([other]) => other === key) === at
      const live = records.filter((_, at) => isLive(all[at]!, at))
      assert.deepEqual([[...latest.records()].map((one) => one.record), latest.size], [live, live.length])
      assert(live.every(({ offset, key }) => latest.holds(stock(0), offset, key!)))
    }),
  )
})

t.test('a key counts for each partition, and partitions are merged by the timestamps that remain', async (t) => {
  const latest = new LatestRecords()
  latest.add(stock(1), [record(0, 'lamp', 'old', 900), record(1, 'lamp', 'a', 20), record(2, 'desk', 'b', 5)])
  latest.add(stock(0), [record(0, 'lamp', 'c', 10), record(1, 'desk', null, 11), record(2, 'sofa', 'd', 30)])
  t.strictSame(shown(latest), ['0@0 c', '1@1 a', '1@2 b', '0@2 d'])
})

t.test('a record keeps its bytes and headers after the memory of its batch is used again', async (t) => {
  const batch = Buffer.from([1, 0xff, 0x80])
  const made = (from: Buffer) => ({
    ...record(0, null, null),
    key: from.subarray(0, 1),
    value: from.subarray(1),
    headers: [
      { key: 'größe', value: from.subarray(2) },
      { key: 'größe', value: null },
    ],
  })
  const expected = made(Buffer.from(batch))
  const latest = new LatestRecords()
  latest.add(stock(0), [made(batch)])
  batch.fill(0)
  t.strictSame([...latest.records()], [{ ...stock(0), record: expected }])
})

t.test('the limits count live keys, and not updates or deleted keys', async (t) => {
  const limits = { keys: 2, bytes: 1024 * 1024 }
  const latest = new LatestRecords(limits)
  const large = 'x'.repeat(400_000)
  for (let at = 0; at < 30; at += 3)
    latest.add(stock(0), [record(at, 'lamp', large), record(at + 1, `k${at}`, large), record(at + 2, `k${at}`, null)])
  t.throws(
    () => latest.add(stock(1), [record(0, 'a', ''), record(1, 'b', '')]),
    new TooManyKeysError('stock has more than 2 live keys'),
  )
  t.throws(
    () => new LatestRecords(limits).add(stock(0), [record(0, 'a', large.repeat(3))]),
    new TooManyKeysError('the latest records of stock take more than 1 MiB'),
  )
})

t.test('the records are refused before they fill the memory of the process', async (t) => {
  const latest = new LatestRecords({ keys: 1e6, bytes: 256 * 2 ** 20, memoryBytes: 96 * 2 ** 20 })
  const add = (key: number) => latest.add(stock(0), [record(key, `k${key}`, 'x'.repeat(100_000))])
  for (let round = 0; round < 300; round++) add(round % 100)
  t.throws(() => {
    for (let key = 100; key < 130; key++) add(key)
  }, new TooManyKeysError("the latest records of stock do not fit into the process's memory of 96 MiB"))
})

t.test('values that grow, shrink and return after a deletion leave the other values alone', async (t) => {
  const change = fc.tuple(fc.constantFrom('a', 'b', 'c', 'd'), fc.option(fc.string({ maxLength: 40, size: 'max' })))
  const property = fc.property(fc.array(change, { maxLength: 60, size: 'max' }), (changes) => {
    const [latest, expected] = [new LatestRecords(), new Map<string, string>()]
    for (const [offset, [key, value]] of changes.entries()) {
      latest.add(stock(0), [record(offset, key, value)])
      expected.delete(key)
      if (value !== null) expected.set(key, `0@${offset} ${value}`)
    }
    assert.deepEqual(shown(latest), [...expected.values()])
  })
  await t.resolves(fc.assert(property))
})
