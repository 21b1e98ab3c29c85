import * as fc from 'fast-check'
import t from 'tap'
import { startBroker } from '../../../src/entry/library/start-broker.ts'
import type { Found, Latest, Matches, Placement, Trace } from '../../../src/tools/console/answers.ts'
import { kafkaOf } from '../../journal/setup.ts'
import { routesAt } from './routes.ts'

const broker = await startBroker({ console: true })
t.teardown(() => broker.stop())
const { get, post, refusal } = routesAt(broker.consoleUrl)

async function allMatches(topic: string, criteria: object) {
  const steps: Matches[] = []
  do steps.push(await post(`topics/${topic}/matches`, { ...criteria, cursor: steps.at(-1)?.cursor ?? undefined }))
  while (steps.at(-1)!.cursor !== null)
  const lines = steps.flatMap((step) => step.lines.split('\n').slice(0, -1)).map((line) => JSON.parse(line))
  const total = (name: 'count' | 'uncommitted') => steps.reduce((sum, step) => sum + step[name], 0)
  return { steps, lines, count: total('count'), uncommitted: total('uncommitted') }
}

async function latestOf(topic: string): Promise<Latest> {
  let latest = await post<Latest>(`topics/${topic}/latest`)
  while (latest.remaining > 0) latest = await post(`topics/${topic}/latest`, { id: latest.id })
  return latest
}

t.test(
  'all matches are counted, and are downloaded in parts, once each and in the order of each partition',
  async (t) => {
    await post('topics', { name: 'orders', partitions: 3 })
    const value = (at: number) => JSON.stringify({ at, even: at % 2 === 0, note: 'x'.repeat(2000) })
    await broker.produce(
      'orders',
      Array.from({ length: 3000 }, (_, at) => ({ value: value(at), partition: at % 3 })),
    )
    t.match(await allMatches('orders', { where: 'even = true' }), { count: 1500, lines: [] })
    t.match(await allMatches('orders', { partition: 1, from: 'offset', at: 990 }), { count: 10 })
    const { steps, lines } = await allMatches('orders', { where: 'even = true', lines: true })
    t.ok(steps.length > 2 && steps.every((step) => step.lines.length < 1_100_000))
    for (const partition of [0, 1, 2])
      t.same(
        lines.filter((line) => line.partition === partition).map((line) => line.value),
        Array.from({ length: 3000 }, (_, at) => at)
          .filter((at) => at % 3 === partition && at % 2 === 0)
          .map(value),
      )
  },
)

t.test(
  'aborted and unstable records are counted, but are neither downloaded nor the latest of their key',
  async (t) => {
    await post('topics', { name: 'stock', partitions: 1 })
    const producer = kafkaOf(broker.bootstrapServers).producer({ transactionalId: 'stock' })
    await producer.connect()
    t.teardown(() => producer.disconnect())
    for (const end of ['commit', 'abort', 'open'] as const) {
      const transaction = await producer.transaction()
      await transaction.send({ topic: 'stock', messages: [{ key: 'lamp', value: end }] })
      if (end !== 'open') await transaction[end]()
    }
    t.match(await allMatches('stock', { lines: true }), { count: 3, uncommitted: 2, lines: [{ value: 'commit' }] })
    t.match(await allMatches('stock', { lines: true, latest: (await latestOf('stock')).id }), {
      count: 1,
      lines: [{ value: 'commit' }],
    })
  },
)

t.test(
  'the latest view has the last value of each key in each partition, and names its other partitions',
  async (t) => {
    const write = fc.record({
      key: fc.option(fc.constantFrom('a', 'b', 'c', 'd'), { freq: 10 }),
      value: fc.option(fc.constantFrom('1', '2')),
      partition: fc.nat(2),
    })
    let topics = 0
    const property = fc.property(
      fc.array(write, { minLength: 1, maxLength: 30, size: 'max' }),
      fc.constantFrom('newest', 'oldest'),
      async (writes, from) => {
        const name = `table-${++topics}`
        await post('topics', { name, partitions: 3 })
        await broker.produce(name, writes)
        const last = new Map(writes.map((one) => [`${one.partition} ${one.key}`, one]))
        const live = [...last.values()].filter(({ key, value }) => key !== null && value !== null)
        const othersOf = (one: (typeof live)[number]) =>
          live.flatMap((other) => (other !== one && other.key === one.key ? other.partition : [])).sort()
        const { id, keys, keyless, split } = await latestOf(name)
        await broker.produce(name, [{ key: 'later', value: '1' }])
        const shown: string[] = []
        for (let cursor: string | null | undefined; cursor !== null;) {
          const found: Found = await post(`topics/${name}/search`, { latest: id, from, limit: 3, cursor })
          shown.push(
            ...found.records.map(
              (one) => `${one.partition} ${atob(one.key!.base64)} ${atob(one.value!.base64)} ${one.alsoIn ?? ''}`,
            ),
          )
          cursor = found.cursor
        }
        t.same(shown.sort(), live.map((one) => `${one.partition} ${one.key} ${one.value} ${othersOf(one)}`).sort())
        const splitKeys = new Set(live.filter((one) => othersOf(one).length > 0).map(({ key }) => key))
        t.same([keys, keyless, split], [live.length, writes.filter(({ key }) => key === null).length, splitKeys.size])
        t.equal(
          (await allMatches(name, { latest: id, text: '2' })).count,
          live.filter(({ value }) => value === '2').length,
        )
      },
    )
    await fc.assert(property, { numRuns: 15 })
    t.match(
      await refusal('POST', 'topics/orders/search', { latest: (await latestOf('table-1')).id }),
      /^409 .*Search again/,
    )
  },
)

t.test('the placement of a record names the partitions that have its key', async (t) => {
  await post('topics', { name: 'keyed', partitions: 6 })
  const placementOf = (record: object) =>
    post<Placement>('topics/keyed/placement', { record: { value: null, ...record } })
  const { partition } = await placementOf({ key: 'lamp' })
  const other = (partition! + 1) % 6
  await broker.produce('keyed', [
    { key: 'lamp', value: '1', partition: other },
    { key: 'lamps', value: '2', partition: partition! },
  ])
  t.same(await placementOf({ key: 'lamp' }), { partition, holders: [other], isComplete: true })
  t.match(await post('topics/keyed/records', { record: { key: 'lamp', value: null } }), { partition })
  t.same((await placementOf({ key: 'lamp' })).holders, [partition, other].sort())
  t.same(await placementOf({ value: 'x' }), { partition: null, holders: [], isComplete: true })
})

t.test('a number with commas gets a hint, and a header without a value matches any value', async (t) => {
  await broker.produce('prices', [{ value: '{"cents":19800,"text":"19,700"}', headers: { source: 'till' } }, 'other'])
  t.match(
    await refusal('POST', 'topics/prices/search', { where: 'cents > 19,700' }),
    /^400 .*column 9: write the number as 19700/,
  )
  for (const where of ['cents > 19700', 'text = "19,700"', 'text contains 9,700'])
    t.equal((await allMatches('prices', { where })).count, 1)
  t.match(await refusal('POST', 'topics/prices/search', { where: 'status = PAID,NEW' }), /^400 .*joined by "or"/)
  await broker.produce('buyers', [{ value: '{"cents":100000,"customer":{"city":"Berlin"}}' }])
  for (const where of ['customer contains berlin', 'cents > "29900"'])
    t.equal((await allMatches('buyers', { where })).count, 1, where)
  t.equal((await get<Trace>('trace?header=source')).records.length, 1)
  t.equal((await get<Trace>('trace?header=source&value=')).records.length, 0)
})
