import t from 'tap'
import { RequestBudget } from '../../src/net/budget.ts'
import { ManualTime } from '../../src/testing/manual-time.ts'

function setUp() {
  const time = new ManualTime()
  const events: string[] = []
  const waiter = (name: string) => ({
    arrivedBytes: 0,
    isHeldUp: false,
    advance: () => events.push(`advance ${name}`),
    evict: () => events.push(`evict ${name}`),
  })
  return { time, events, budget: new RequestBudget(() => 100, time), a: waiter('a'), b: waiter('b'), c: waiter('c') }
}

t.test('the oldest partly received request is resumed, even if a newer one has waited longer', async (t) => {
  const { budget, events, a, b, c } = setUp()
  t.same([budget.reserve(100, a), budget.reserve(10, b)], [true, false])
  t.same([budget.take(101, c), budget.reserve(200, a)], [true, false])
  budget.release(1)
  t.same(events, [])
  budget.release(1)
  t.same(events, ['advance a'])
  budget.release(1)
  t.same(events, ['advance a'], 'once')
})

t.test('a stalled client is evicted on time while other connections close', async (t) => {
  const { budget, events, time, a, b, c } = setUp()
  budget.reserve(100, a)
  budget.reserve(10, b)
  await time.run(1999)
  budget.forget(c)
  budget.release(0)
  await time.run(1)
  t.same(events, ['evict a'])
  budget.forget(a)
  t.equal(time.pending, 0)
})
