import fc from 'fast-check'
import t from 'tap'
import type { Flow } from '../../../src/tools/console/answers.ts'
import { MOST, partOf } from '../../../src/tools/console/flow/part.ts'
import { graphOf } from '../../../src/tools/console/page/flow/graph.ts'
import { BOX_HEIGHT, layoutOf } from '../../../src/tools/console/page/flow/layout.ts'
import { Rates } from '../../../src/tools/console/page/flow/rates.ts'

type Pairs = readonly (readonly [id: string, topic: string])[]

function flowWith(writes: Pairs, reads: Pairs, members: (groupId: string) => string[]): Flow {
  const figures = { total: 0, counts: 'received', lag: 0, isUncommitted: false } as const
  return {
    epoch: 1,
    topics: [...new Set([...writes, ...reads].map(([, name]) => name))].map((name) => ({
      name,
      partitions: 1,
      total: 0,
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

t.test('any flow, also with circles and odd names, gets the same layout each time, without overlaps', async (t) => {
  const name = fc.constantFrom('', 'a', 'b', '__proto__', 'constructor')
  const pairs = fc.uniqueArray(fc.tuple(name, name), { minLength: 1, maxLength: 6, selector: String })
  const property = fc.property(pairs, pairs, (writes, reads) => {
    const graph = graphOf(flowWith(writes, reads, (id) => [id]))
    const [layout, again] = [layoutOf(graph, () => 100), layoutOf(graph, () => 100)]
    const places = [...layout.boxes.values()]
    const areApart = places.every((one, at) =>
      places.slice(at + 1).every(({ x, y }) => Math.abs(x - one.x) > 100 || Math.abs(y - one.y) > BOX_HEIGHT),
    )
    const lines = JSON.stringify([...layout.arrows])
    return areApart && !/NaN|null/.test(lines) && lines === JSON.stringify([...again.arrows])
  })
  t.doesNotThrow(() => fc.assert(property, { numRuns: 20 }))
})

t.test('a part of a large cluster prefers topics in use, and gives each of them an arrow', async (t) => {
  const topics = Array.from({ length: 5000 }, (_, at) => `t${at}`)
  const arrows = [...topics.map((id) => ({ topic: 't4000', id })), { topic: 't4999', id: 'last' }]
  const all = partOf(topics, arrows, Boolean, Boolean)
  t.same(all.topics.slice(0, 3), ['t4000', 't4999', 't0'])
  t.same(
    [all.topics.length, all.arrows.length, all.matching],
    [MOST.topics, MOST.arrows, { topics: 5000, arrows: 5001 }],
  )
  t.ok(all.arrows.includes(arrows.at(-1)!))
})

t.test('a rate follows the last seconds, and skips a total that has begun anew', async (t) => {
  const rates = new Rates()
  const rateAt = (second: number, epoch: number, total: number | null) => {
    rates.add(1000 * second, epoch, [['a', total]])
    return rates.of('a')
  }
  t.same([rateAt(1, 1, 500), rateAt(3, 1, 520), rateAt(5, 2, 9000), rateAt(7, 2, 9060)], [null, 10, 10, 20])
  t.same([rateAt(9, 2, 0), rateAt(20, 2, 0), rateAt(21, 2, null)], [20, 0, null])
})
