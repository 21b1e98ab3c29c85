import t from 'tap'
import { TREND_STEP_MS, TREND_STEPS } from '../../../protocol/observations.ts'
import { type CurrentOffset, OffsetTrends } from '../../../src/api/observer/trends.ts'
import { ManualTime } from '../../../src/testing/manual-time.ts'
import { axisTop, knownRuns, perSecond } from '../../../src/tools/console/page/parts/samples.ts'
import { pastOf } from '../../../src/tools/console/past.ts'

const ORDERS = { topic: 'orders', partition: 0 }

/**
 * Sets up offset sampling for `count` fake brokers. Call the returned `sample` with each broker's offsets to record one
 * sample.
 */
function samplers(count: number) {
  const time = new ManualTime()
  let current: CurrentOffset[][] = []
  const brokers = Array.from(
    { length: count },
    (_, at) =>
      new OffsetTrends({
        time: { clock: time, timers: time },
        offsets: () => current[at] ?? [],
        isServing: () => true,
      }),
  )
  const sample = (...offsets: CurrentOffset[][]) => {
    current = offsets
    time.advance(TREND_STEP_MS)
  }
  const past = (groupId?: string) =>
    pastOf(
      brokers.map((broker) => broker.answer(() => true)),
      { topics: new Set(['orders']), groupId },
      time.wallMs(),
    )
  return { brokers, sample, past }
}

t.test(
  'the web console computes past lag from the offsets sampled by all brokers, even if two brokers report the same partition or a group changes coordinator',
  async (t) => {
    const { sample, past } = samplers(2)
    const end = (offset: number) => ({ ...ORDERS, offset })
    const commit = (groupId: string, offset: number) => ({ ...ORDERS, groupId, offset })
    sample([end(10), commit('a', 4)], [end(9), { topic: '__consumer_offsets', partition: 0, offset: 1 }])
    sample([end(30), commit('a', 4)], [end(30), commit('b', 0)])
    sample([end(30)], [end(35), commit('a', 20), commit('b', 0)])
    t.same(
      past().map(({ written, lag }) => [written, lag]),
      [
        [10, 6],
        [30, 56],
        [35, 50],
      ],
    )
    t.same(
      past('a').map(({ committed, lag }) => [committed, lag]),
      [
        [4, 6],
        [4, 26],
        [20, 15],
      ],
    )
    t.equal(past()[0]!.agoMs - past()[2]!.agoMs, 2 * TREND_STEP_MS)
  },
)

t.test(
  'a broker keeps five minutes of offset samples, and a chart begins at the earliest time for which every broker has a sample',
  async (t) => {
    const { brokers, sample, past } = samplers(2)
    for (let offset = 1; offset <= 100; offset++) sample([{ ...ORDERS, offset }])
    t.match(past(), { length: TREND_STEPS, 0: { written: 100 - TREND_STEPS + 1 } })
    t.equal(brokers[0]!.answer(() => true).offsets[0]!.changes.length, TREND_STEPS)
    brokers[1]!.clear()
    t.same(past(), [])
    sample([{ ...ORDERS, offset: 101 }])
    t.match(past(), { length: 1, 0: { written: 101 } })
  },
)

t.test(
  'the console gets no past offsets for its charts from a broker with over 2000 partitions, because such a broker stops recording them',
  async (t) => {
    const { sample, past } = samplers(1)
    sample([{ ...ORDERS, offset: 1 }])
    sample(Array.from({ length: 2001 }, (_, partition) => ({ ...ORDERS, partition, offset: 1 })))
    t.same(past(), [])
  },
)

t.test('a chart has a gap where its value was unknown, and computes no rate across the gap', async (t) => {
  const totals = [0, 50, null, 9000, 9100].map((value, at) => ({ atMs: 5000 * at, value }))
  t.same(
    perSecond(totals).map(({ value }) => value),
    [10, null, null, 20],
  )
  t.same(
    knownRuns(totals).map(({ length }) => length),
    [2, 2],
  )
  t.same([0, 1, 2, 99, 300].map(axisTop), [2, 2, 4, 200, 400])
})
