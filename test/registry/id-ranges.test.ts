import { deepStrictEqual, equal } from 'node:assert'
import * as fc from 'fast-check'
import t from 'tap'
import { IdRanges } from '../../src/registry/id-ranges.ts'

t.test('ranges hold the same ids as a set, and neighbours are joined', async (t) => {
  const range = fc.tuple(fc.integer({ min: 1, max: 40 }), fc.nat(4))
  const property = fc.property(fc.array(range), (added) => {
    const [ranges, set] = [new IdRanges(), new Set<number>()]
    for (const [first, more] of added) {
      const { size } = set
      for (let id = first; id <= first + more; id++) set.add(id)
      equal(ranges.add(first, first + more), set.size > size)
    }
    const all = Array.from({ length: 50 }, (_, at) => at + 1)
    deepStrictEqual(new Set(all.filter((id) => ranges.has(id))), set)
    equal(ranges.ranges.length, all.filter((id) => set.has(id) && !set.has(id - 1)).length)
    equal(
      ranges.firstFree,
      all.find((id) => !set.has(id)),
    )
  })
  await t.resolves(fc.assert(property))
})

t.test('of too many single ids the lowest are kept, and no free id is lost', async (t) => {
  const ranges = new IdRanges()
  for (let id = 30_000; id > 0; id -= 2) ranges.add(id)
  t.same([ranges.ranges.length, ranges.ranges.at(-1), ranges.firstFree], [10_000, [20_000, 20_000], 1])
})
