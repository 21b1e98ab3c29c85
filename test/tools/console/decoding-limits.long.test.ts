import { deepStrictEqual, ok } from 'node:assert'
import * as fc from 'fast-check'
import t from 'tap'
import type { Clock } from '../../../src/base/time.ts'
import { ledPartitions } from '../../../src/tools/client/topic-partitions.ts'
import type { Found } from '../../../src/tools/console/answers.ts'
import type { Call } from '../../../src/tools/console/endpoint.ts'
import { Contents } from '../../../src/tools/console/records/filter/contents.ts'
import { filterOf } from '../../../src/tools/console/records/filter/filter.ts'
import { type Search, search } from '../../../src/tools/console/records/search.ts'
import { serdesOf } from '../../../src/tools/console/serdes.ts'
import type { Serdes } from '../../../src/tools/records/serdes.ts'
import { NO_FORMATS } from '../../../src/tools/records/stated-formats.ts'
import { start } from '../controls/setup.ts'
import { connect } from '../findings/setup.ts'

const { broker } = await start(t, { mixed: 3, schemas: 1, unknown: 1, large: 1 })
const client = await connect(t, broker.port)
const FIRST_UNKNOWN_ID = 1000

const framed = (schemaId: number, cents: number) => Buffer.from([0, 0, 0, schemaId >> 8, schemaId & 0xff, cents])
const upTo = (length: number) => Array.from({ length }, (_, at) => at)
const sum = (numbers: readonly number[]) => numbers.reduce((total, one) => total + one, 0)

interface Options extends Partial<Pick<Search, 'from' | 'limit'>> {
  readonly where?: string
  /** The time that each record takes to decode. */
  readonly costMs?: number
}

/** Follows the cursor of a search to its end, and checks that each request makes progress. */
async function searchAll(topic: string, { from = 'oldest', limit = 200, where = 'cents = 1', costMs = 0 }: Options) {
  let nowMs = 0
  let lookups = 0
  const decoderOf = async ({ id }: { id: number }) => {
    lookups++
    if (id >= FIRST_UNKNOWN_ID) throw new Error('no such schema')
    return (payload: Buffer) => {
      nowMs += costMs
      return { cents: payload[0] }
    }
  }
  const codec = { decoderOf, source: async () => ({ schema: '' }) }
  const costly = { formatOf: () => undefined, lookup: {}, codec } as unknown as Serdes
  const call = { client, serdes: serdesOf(NO_FORMATS, undefined) } as Call
  const partitions = ledPartitions(await client.topics([topic]))
  const pages: Found[] = []
  for (let cursor: string | null | undefined; cursor !== null; cursor = pages.at(-1)!.cursor) {
    const contents = new Contents(costly, { monotonicMs: () => nowMs } as Clock)
    const filter = filterOf({ where }, contents)
    const wanted = { from, at: 0, filter, limit, cursor, after: undefined, headers: [], columns: [] }
    pages.push(await search(call, partitions, wanted))
    ok(pages.at(-1)!.searched > 0, `no progress at ${cursor}`)
  }
  const records = pages.flatMap((page) => page.records)
  return {
    offsets: upTo(partitions.length).map((index) =>
      records.filter((one) => one.partition === index).map((one) => one.offset),
    ),
    searched: pages.map((page) => page.searched),
    undecoded: sum(pages.map((page) => page.undecoded.count)),
    lookups,
  }
}

t.test('a search tests each record once, wherever its requests run out of time', async (t) => {
  const batchSizes = [[300], [1, 40, 2, 17], [5]]
  const isUnknown = (offset: number) => offset % 29 === 3
  for (const [partition, sizes] of batchSizes.entries()) {
    const records = upTo(sum(sizes)).map((at) => ({
      partition,
      value: framed(isUnknown(at) ? FIRST_UNKNOWN_ID : 1, at % 7),
    }))
    for (const size of sizes) await broker.produce('mixed', records.splice(0, size))
  }
  const all = batchSizes.map((sizes) => upTo(sum(sizes)))
  const searches = fc.record({
    from: fc.constantFrom('oldest', 'newest'),
    limit: fc.integer({ min: 10, max: 200 }),
    costMs: fc.nat(250),
    below: fc.nat(7),
  })
  const property = fc.property(searches, async ({ below, ...options }) => {
    const { offsets, searched, undecoded } = await searchAll('mixed', { ...options, where: `cents < ${below}` })
    const matches = all.map((each) => each.filter((at) => !isUnknown(at) && at % 7 < below))
    deepStrictEqual(offsets, options.from === 'newest' ? matches.map((each) => each.toReversed()) : matches)
    deepStrictEqual([sum(searched), undecoded], [all.flat().length, all.flat().filter(isUnknown).length])
  })
  await t.resolves(fc.assert(property, { numRuns: 30 }))
})

t.test('a request ends after 10 seconds of decoding or 200 schemas, and the next continues there', async (t) => {
  await broker.produce(
    'schemas',
    upTo(210).map((id) => ({ value: framed(id, Number(id === 5 || id === 205)) })),
  )
  for (const from of ['oldest', 'newest'] as const) {
    const whole = { offsets: [from === 'oldest' ? [5, 205] : [205, 5]], undecoded: 0, lookups: 210 }
    t.strictSame(await searchAll('schemas', { from }), { ...whole, searched: [200, 10] })
    t.strictSame(await searchAll('schemas', { from, costMs: 100 }), { ...whole, searched: [101, 101, 8] })
    t.strictSame(
      await searchAll('schemas', { from, costMs: 60_000 }),
      { ...whole, searched: [51, 51, 51, 51, 6] },
      'a thread that has not run for a minute goes on decoding',
    )
  }
})

t.test('a request looks up at most 200 unknown schemas, and still decodes with those that it has', async (t) => {
  const ids = [1, ...upTo(250).map((at) => FIRST_UNKNOWN_ID + at), 1]
  await broker.produce(
    'unknown',
    ids.map((id) => ({ value: framed(id, 1) })),
  )
  t.strictSame(await searchAll('unknown', {}), { offsets: [[0, 251]], searched: [252], undecoded: 250, lookups: 201 })
})

t.test('a newest-first search through large records advances even if each request is late at once', async (t) => {
  for (const _ of upTo(12)) await broker.produce('large', [{ value: Buffer.alloc(900_000, 'x') }])
  let nowMs = 0
  const { system } = client
  Object.assign(client, { system: { ...system, clock: { monotonicMs: () => (nowMs += 60_000) } } })
  t.teardown(() => void Object.assign(client, { system }))
  t.strictSame((await searchAll('large', { from: 'newest', where: '' })).offsets, [upTo(12).reverse()])
})
