import t from 'tap'
import { LargeSearches } from '../../../src/coordinator/group/consumer/large-searches.ts'

t.test(
  'consumer groups take turns at matching topics against expensive regular expressions, and each turn lasts at most one second',
  async (t) => {
    const searches = new LargeSearches()
    const mayRun = (nowMs: number, ...groupIds: string[]) => groupIds.filter((id) => searches.mayRun(id, nowMs))
    t.same(mayRun(0, 'a', 'b'), ['a'])
    t.same(mayRun(999, 'b', 'a'), ['a'])
    t.same(mayRun(1000, 'a', 'b'), ['b'])
    searches.finish()
    t.same(mayRun(1001, 'a', 'c'), ['a'])
    t.same(mayRun(2001, 'c'), ['c'], 'a group that has stopped asking loses its place')
  },
)
