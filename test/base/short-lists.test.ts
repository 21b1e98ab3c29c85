import * as fc from 'fast-check'
import t from 'tap'
import { pushed, sortList } from '../../src/base/short-lists.ts'

t.test('lists are built and sorted as by push and sort', async (t) => {
  const byTens = (one: number, other: number) => Math.floor(one / 10) - Math.floor(other / 10)
  const agrees = (items: number[]) =>
    sortList(items.reduce<number[]>(pushed, []), byTens).join() === [...items].sort(byTens).join()
  await t.resolves(fc.assert(fc.property(fc.array(fc.nat(50), { maxLength: 12 }), agrees)))
})
