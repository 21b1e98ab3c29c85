import t from 'tap'
import { LargeSearches } from '../../../src/coordinator/group/consumer/large-searches.ts'

t.test(
  'only one group at a time may match topics against a large regular expression, and a waiting group gets its turn after one second',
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
