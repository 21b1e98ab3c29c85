import * as fc from 'fast-check'
import t from 'tap'
import type { Flow } from '../../../src/tools/console/answers.ts'
import { MOST, partOf } from '../../../src/tools/console/flow/part.ts'
import { graphOf } from '../../../src/tools/console/page/flow/graph.ts'
import { BOX_HEIGHT, layoutOf } from '../../../src/tools/console/page/flow/layout.ts'
import { Rates } from '../../../src/tools/console/page/flow/rates.ts'

type Pairs = readonly (readonly [id: string, topic: string])[]

function flowWith(writes: Pairs, reads: Pairs, members: (groupId: string) => string[]): Flow {
  const figures = { total: 0, counts: 'received', commits: null, lag: 0, isUncommitted: false, leastLag: null } as const
  return {
    atMs: 0,
    epoch: 1,
    topics: [...new Set([...writes, ...reads].map(([, name]) => name))].map((name) => ({
      name,
      partitions: 1,
      total: name.startsWith('idle') ? 0 : 1,
    })),
    groups: [...new Set(reads.map(([id]) => id))].map((id) => ({
      id,
      state: 'Stable',
      members: 1,
      clientIds: members(id),
    })),
    writes: writes.map(([clientId, topic]) => ({ clientId, topic, total: 0 })),
    reads: reads.map(([id, topic]) => ({ by: 'group', id, topic, ...figures })),
    matching: { topics: 0, arrows: 0 },
    defaultIds: [],
    unchecked: [],
  }
}

t.test('a client is drawn inside its group, unless the group has others or the id is shared', async (t) => {
  const arrowsOf = (shop: string, ...members: string[]) => {
    const writes = Object.entries({ in: shop, out: members[0]! }).map(([topic, id]) => [id, topic] as const)
    return graphOf(flowWith(writes, [['g', 'in']], () => members)).arrows.map(({ from, to }) => `${from} > ${to}`)
  }
  t.same(arrowsOf('shop', 'app'), ['client shop > topic in', 'group g > topic out', 'topic in > group g'])
  t.same(arrowsOf('shop', 'a', 'b').slice(1), ['client a > topic out', 'topic in > group g', 'group g > client a'])
  t.same(arrowsOf('kafkajs', 'kafkajs'), [
    'client kafkajs > topic in',
    'client kafkajs > topic out',
    'topic in > group g',
  ])
})

t.test('the writes under a default id are not those of a group whose member has that id too', async (t) => {
  const flow = { ...flowWith([['rdkafka', 'out']], [['g', 'in']], () => ['rdkafka']), defaultIds: ['rdkafka'] }
  t.same(
    graphOf(flow).arrows.map(({ from, to }) => `${from} > ${to}`),
    ['client rdkafka > topic out', 'topic in > group g'],
  )
})

const labelsOf = (flow: Flow) => graphOf(flow).boxes.map(({ kind, label }) => `${kind} ${label}`)

t.test('the clients and groups of a service are one box, also if it writes its own retries', async (t) => {
  const writes: Pairs = [
    ['pay-client', 'out'],
    ['pay-server', 'out'],
    ['pay-server', 'retry'],
  ]
  const reads: Pairs = [
    ['pay-server', 'in'],
    ['pay-client', 'retry'],
  ]
  const flow = flowWith(writes, reads, (id) => [id])
  t.same(labelsOf(flow), ['group pay', 'topic in', 'topic out', 'topic retry'])
  t.same(
    graphOf(flow).arrows.map(({ uses }) => uses.length),
    [2, 1, 1, 1],
  )
  const thread = (name: string) => `app-0f8fad5b-d9cb-469f-a165-70867728950e-StreamThread-${name}`
  t.same(
    labelsOf(
      flowWith([[thread('1-producer'), 'out']], [['app', 'in']], () => ['1-consumer', '2-consumer'].map(thread)),
    ),
    ['group app', 'topic in', 'topic out'],
  )
})

t.test('a producer and a consumer of one topic stay two boxes, however alike their ids are', async (t) => {
  t.same(labelsOf(flowWith([['a-producer', 'in']], [['g', 'in']], () => ['a-consumer'])), [
    'client a-producer',
    'group g',
    'topic in',
  ])
})

t.test("a group's empty topics are one box, and a single one keeps its name", async (t) => {
  const reads: Pairs = [
    ['g', 'idle-1'],
    ['g', 'idle-2'],
    ['g', 'users'],
    ['h', 'idle-3'],
  ]
  t.same(labelsOf(flowWith([], reads, (id) => [id])), [
    'empty 2 empty topics',
    'group g',
    'group h',
    'topic idle-3',
    'topic users',
  ])
})

t.test('any flow, also with circles and odd names, gets the same layout each time, without overlaps', async (t) => {
  const name = fc.constantFrom('', 'a', 'a-client', 'a.reply', 'idle', 'idle2', '__proto__', 'constructor')
  const pairs = fc.uniqueArray(fc.tuple(name, name), { minLength: 1, maxLength: 6, selector: String })
  const property = fc.property(pairs, pairs, fc.constantFrom(300, 1200), (writes, reads, width) => {
    const graph = graphOf(flowWith(writes, reads, (id) => [id]))
    const [layout, again] = [
      layoutOf(graph, () => 100, { width, height: 700 }),
      layoutOf(graph, () => 100, { width, height: 700 }),
    ]
    const places = [...layout.boxes.values()]
    const areApart = places.every((one, at) =>
      places.slice(at + 1).every(({ x, y }) => Math.abs(x - one.x) > 100 || Math.abs(y - one.y) > BOX_HEIGHT),
    )
    const lines = JSON.stringify([...layout.arrows])
    const areInside = places.every(({ x, y }) => x > 50 && x < layout.width - 50 && y > 0 && y < layout.height)
    return areApart && areInside && !/NaN|null/.test(lines) && lines === JSON.stringify([...again.arrows])
  })
  await t.resolves(fc.assert(property, { numRuns: 20 }))
})

t.test('a part of a large cluster prefers busy topics, and gives each of them an arrow', async (t) => {
  const topics = Array.from({ length: 5000 }, (_, at) => `t${at}`)
  const read = (id: string, topic: string) => ({ role: 'group', id, topic }) as const
  const arrows = [...topics.map((id) => read(id, 't4000')), ...topics.slice(1000).map((topic) => read('all', topic))]
  const part = partOf(topics, arrows, (topic) => (['t0', 't4000', 't4999'].includes(topic) ? 1000 : 1e9))
  t.same([part.topics[0], ...part.topics.slice(-2)], ['t1000', 't4000', 't4999'])
  t.same([part.topics.length, part.arrows.length], [MOST.topics, MOST.arrows])
  t.ok(part.arrows.includes(arrows.at(-1)!))
  const mostlyEmpty = partOf(topics, arrows.slice(5000), (topic) => (topic === 't4999' ? 1e9 : undefined))
  t.same([mostlyEmpty.topics[0], mostlyEmpty.arrows.length], ['t4999', 1 + MOST.folded])
})

t.test('a rate follows the last seconds, and skips a total that has begun anew', async (t) => {
  const rates = new Rates()
  const rateAt = (second: number, epoch: number, total: number | null) => {
    rates.add(1000 * second, epoch, [['a', total]])
    return rates.of('a')
  }
  t.same([rateAt(1, 1, 500), rateAt(3, 1, 520), rateAt(5, 2, 9000), rateAt(7, 2, 9060)], [null, 10, 10, 20])
  t.same([rateAt(9, 2, 0), rateAt(20, 2, 0), rateAt(21, 2, null)], [20, 0, null])
  t.same([rateAt(22, 2, 0), rateAt(22.25, 2, 1), rateAt(25, 2, 6)], [null, null, 2], 'a moment gives no rate')
})

t.test(
  'commits give a rate if they come every five seconds, and none if they come every 30 or have ended',
  async (t) => {
    const ratesWith = (everySeconds: number, untilSecond = 100) => {
      const rates = new Rates()
      const all = Array.from({ length: 50 }, (_, load) => {
        const second = Math.min(2 * load, untilSecond)
        rates.add(2000 * load, 1, [['a', 7 * (second - (second % everySeconds))]])
        return rates.ifSteady('a')
      })
      return [...new Set(all.slice(20))]
    }
    t.same([ratesWith(5), ratesWith(30), ratesWith(5, 20)], [[7], [null], [null]])
  },
)
