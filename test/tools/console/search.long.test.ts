// Needs: bundles
import { deepStrictEqual } from 'node:assert'
import * as fc from 'fast-check'
import t from 'tap'
import { startBroker } from '../../../src/entry/library/start-broker.ts'
import type { Found, ShownRecord } from '../../../src/tools/console/answers.ts'
import { routesAt } from './routes.ts'

const broker = await startBroker({ console: true, config: { 'message.max.bytes': 20_000_000 } })
t.teardown(() => broker.stop())
const { get, post, refusal, ok } = routesAt(broker.consoleUrl)
const START_MS = Date.now() - 1_000_000

const placeOf = ({ partition, offset }: { partition: number; offset: number }) => `${partition}:${offset}`
const textOf = ({ value }: ShownRecord) => Buffer.from(value!.base64, 'base64').toString()

async function searchAll(topic: string, criteria: object) {
  const records: ShownRecord[] = []
  let searched = 0
  for (let cursor: string | null | undefined; cursor !== null;) {
    const found: Found = await post(`topics/${topic}/search`, { ...criteria, cursor })
    records.push(...found.records)
    searched += found.searched
    cursor = found.cursor
  }
  return { records, searched }
}

t.test(
  'the result pages of any search contain each matching record once, in offset order within its partition',
  async (t) => {
    await post('topics', { name: 'mixed', partitions: 3 })
    const WORDS = ['Äpfel', 'äPFEL [x]', 'pear', 'a.c']
    for (let batch = 0; batch < 12; batch++) {
      const records = Array.from({ length: 1 + ((batch * 7) % 11) }, (_, at) => ({
        key: `key-${(batch + at) % 5}`,
        value: WORDS[(batch * 3 + at) % 4]!,
        headers: at === 2 ? { Rare: 'yes' } : {},
        partition: batch % 3,
        // The timestamps are out of order, because producers may write them in any order.
        timestamp: START_MS + batch * 10 + ((at * 37) % 50),
      }))
      await broker.produce('mixed', records)
    }
    const all = await broker.messages('mixed')
    const maybe = <T>(values: fc.Arbitrary<T>) => fc.option(values, { nil: undefined })
    const searches = fc.record({
      from: fc.constantFrom('newest', 'oldest', 'offset'),
      at: fc.nat(30),
      limit: fc.integer({ min: 3, max: 40 }),
      partition: maybe(fc.nat(2)),
      key: maybe(fc.constantFrom('key-1', 'key')),
      text: maybe(fc.constantFrom('äpfel', '[X]', '.', 'rare', 'EY-3', 'nothing')),
    })
    const property = fc.property(searches, async (criteria) => {
      const { from, at, partition, key, text = '' } = criteria
      const scope = all.filter(
        (one) => one.partition === (partition ?? one.partition) && (from !== 'offset' || one.offset >= at),
      )
      const matches = scope.filter(
        (one) =>
          one.key === (key ?? one.key) &&
          [one.key, one.value, ...Object.entries(one.headers).flat()].some((part) =>
            part!.toLowerCase().includes(text.toLowerCase()),
          ),
      )
      const byPartition = (records: readonly { partition: number; offset: number }[]) =>
        records.toSorted((one, other) => one.partition - other.partition).map(placeOf)
      const { records, searched } = await searchAll('mixed', criteria)
      deepStrictEqual(byPartition(records), byPartition(from === 'newest' ? matches.toReversed() : matches))
      deepStrictEqual(searched, scope.length)
    })
    await t.resolves(fc.assert(property, { numRuns: 40 }))
  },
)

t.test(
  'a search merges the partitions by timestamp, starting at the oldest record, the newest record or a given time',
  async (t) => {
    await post('topics', { name: 'timed', partitions: 3 })
    const values = Array.from({ length: 30 }, (_, at) => String(at))
    await broker.produce(
      'timed',
      values.map((value, at) => ({ value, partition: at < 20 ? at % 2 : 2, timestamp: START_MS + at })),
    )
    const valuesOf = async (criteria: object) =>
      (await searchAll('timed', { ...criteria, limit: 4 })).records.map(textOf)
    t.same(await valuesOf({ from: 'oldest' }), values)
    t.same(await valuesOf({}), values.toReversed())
    t.same(await valuesOf({ from: 'time', at: START_MS + 19 }), values.slice(19))
    t.same(await valuesOf({ from: 'time', at: START_MS + 30 }), [])
  },
)

t.test('a search picks up newly written records, and skips over records that were deleted', async (t) => {
  await broker.produce('moving', ['a', 'b', 'c'])
  const { ends, cursor } = await post<Found>('topics/moving/search', { from: 'oldest', limit: 1 })
  await broker.produce('moving', ['d'])
  t.same((await post<Found>('topics/moving/search', { after: ends })).records.map(textOf), ['d'])
  await ok('DELETE', 'topics/moving/records')
  t.match(await post('topics/moving/search', { from: 'oldest', cursor }), { records: { length: 0 }, cursor: null })
  t.match(await refusal('GET', 'topics/moving/record?place=0:1'), /^404 .* no record at offset 1/)
})

t.test('a search shows shortened values for 3 MB records, but a download returns the whole value', async (t) => {
  const big = Buffer.alloc(3_000_000, 0xff)
  for (let at = 0; at < 5; at++) await broker.produce('big', [{ value: big }])
  const { records } = await searchAll('big', {})
  t.same(records.map(placeOf), ['0:4', '0:3', '0:2', '0:1', '0:0'])
  t.match(records[0]!.value, { bytes: big.length, base64: /^.{400}$/ })
  t.ok((await get<ShownRecord>('topics/big/record?place=0:2')).value!.base64.length < 100_000)
  const [whole] = await post<{ value: string }[]>('topics/big/download', { places: '0:2' })
  t.ok(Buffer.from(whole!.value, 'base64').equals(big))
})

t.test('an invalid search is refused with the reason', async (t) => {
  const search = (criteria: object, topic = 'timed') => refusal('POST', `topics/${topic}/search`, criteria)
  t.match(await search({}, 'absent'), /^404 There is no topic absent/)
  t.match(await search({ partition: 3 }), /^404 Topic timed has no partition 3/)
  t.match(await search({ from: 'top' }), /^400 from must be one of newest/)
  t.match(await search({ limit: 201 }), /^400 limit must be from 1 to 200/)
  t.match(await search({ text: 'x'.repeat(201) }), /^400 .* at most 200 characters/)
  for (const cursor of ['x', '0:1', '0:0:9999999999999999'])
    t.match(await search({ cursor }), /^400 cursor must be like/)
  for (const cursor of ['7:0:1', '0:0:1,0:0:1'])
    t.match(await search({ cursor }), /^400 The cursor is of another search/)
  t.match(await post('topics/timed/search', { cursor: '0:500:600' }), {
    cursor: null,
    problems: [/OFFSET_OUT_OF_RANGE/],
    leftOut: [0],
  })
})
