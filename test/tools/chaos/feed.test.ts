import { join } from 'node:path'
import t from 'tap'
import type { ChaosFeed } from '../../../src/tools/chaos/controls.ts'
import { Feed, firstNumber } from '../../../src/tools/chaos/feed.ts'
import { feedSource, numbered } from '../../../src/tools/chaos/feed-source.ts'
import { Scene } from './recorded-cluster.ts'

const LINE = '{"key":"ö-{{n}}","value":{"id":{{n}}},"timestamp":5}'

/** Writes the first `count` records of a feed. */
async function feedFirst(scene: Scene, given: ChaosFeed, count: number, index = 0): Promise<void> {
  const feed = new Feed(scene.cluster.observed!, feedSource('feed', given), index)
  await feed.prepare()
  await feed.run(20 * count, async () => feed.stop())
}

t.test('a feed file gives the same records however an editor has saved it', async (t) => {
  const files = {
    plain: LINE,
    windows: `\uFEFF${LINE}\r\n\r\n`,
    wide: Buffer.from(`\uFEFF${LINE}\n`, 'utf16le'),
    array: `[\n${LINE}\n]`,
  }
  const dir = t.testdir(files)
  for (const name of Object.keys(files)) {
    const records = feedSource('feed', { topic: 'orders', file: join(dir, name) }).records!.map((one) =>
      numbered(one, 17),
    )
    t.same(
      records.map(({ key, value, timestamp }) => [`${key}`, `${value}`, timestamp]),
      [['ö-17', '{"id":17}', undefined]],
      name,
    )
  }
})

t.test('an empty or malformed feed is refused with its line', async (t) => {
  const read = (records: string) => () => feedSource('feed', { topic: 'orders', records })
  t.throws(read(' \n'), /the feed of orders has no records/)
  t.throws(read(`${LINE}\n\n{"value":`), /the feed of orders, line 3/)
  t.throws(read('{"id":{{n}}}'), /line 1: this is not a record/)
  t.throws(read('{"value":1,"partition":{{n}}}'), /line 1: "partition" must be .*, got \{\{n\}\}/)
})

t.test('a feed repeats its records with a running number, and is not the traffic of the application', async (t) => {
  const scene = await Scene.open(t)
  scene.fail()
  await feedFirst(scene, { topic: 'orders', records: [{ value: 'a{{n}}' }, { value: 'b' }] }, 3)
  t.same(
    (await scene.controls.messages('orders')).map(({ value, headers }) => `${value} ${headers['odradek-feed']}`),
    ['a1 1', 'b 2', 'a3 3'],
  )
  t.has(await scene.recorder.judge(), { provedNothing: true, failures: [{ metTraffic: false }] })
  await scene.consumeTo(3)
  t.has((await scene.recorder.judge()).counts, { fed: 3, sent: 0, stored: 0, delivered: 3 })
  await feedFirst(scene, { topic: 'new', records: ['without a key'] }, 3)
  t.same((await scene.controls.messages('new')).map(({ partition }) => partition).sort(), [0, 1, 2])
})

t.test("a feed is framed by its topic's schema, and a field of a framed record can be matched", async (t) => {
  const scene = await Scene.open(t, { config: { 'odradek.schema.registry.listener': '0' } })
  const text = JSON.stringify({ type: 'record', name: 'Order', fields: [{ name: 'id', type: 'int' }] })
  await scene.cluster.nodes[0]!.broker!.registry!.prepare(
    [
      { subject: 'orders-value', text, file: undefined },
      { subject: 'invoices-key', text: '"string"', file: undefined },
    ],
    true,
  )
  scene.recordWith({ match: 'field:id=key' })
  await t.rejects(
    feedFirst(scene, { topic: 'orders', records: `${LINE}\n{"value":{"id":"x"}}` }, 1),
    /line 2: the value cannot be encoded by orders-value(?!.*digits)/,
  )
  await t.rejects(
    feedFirst(scene, { topic: 'orders', records: '{"value":{"id":{{n}}00}}' }, 1),
    /line 1: .*expected an int.*; \{\{n\}\} has up to eight digits/,
  )
  await feedFirst(scene, { topic: 'orders', records: LINE }, 2)
  await feedFirst(scene, { topic: scene.output }, 1)
  await scene.consumeTo(2)
  t.same(await scene.summary(), ['missing ö-2@1'])
  await feedFirst(scene, { topic: 'orders' }, 1)
  t.match(await scene.controls.messages('orders', { decode: true }), [
    { value: { id: 1 } },
    { value: { id: 2 } },
    { value: { id: Number } },
  ])
})

t.test('a feed uses neither the numbers of an earlier run nor the made-up keys of another feed', async (t) => {
  const scene = await Scene.open(t)
  for (const index of [0, 0, 1]) await feedFirst(scene, { topic: 'orders' }, 1, index)
  t.same(
    (await scene.controls.messages('orders')).map(({ key }) => key),
    ['1', '2', '100000001'],
  )
})

t.test('a later run begins after the numbers that an earlier run can have used, and they fit 32 bits', async (t) => {
  const startMs = Date.UTC(2030, 0, 1, 12)
  for (const rate of [1, 20, 1000, 10_000])
    t.ok(firstNumber(startMs + 60_000, rate) >= firstNumber(startMs, rate) + 60 * rate)
  t.ok(firstNumber(Date.UTC(2200, 0), 10_000) < 2 ** 31)
})
