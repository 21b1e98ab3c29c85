import t from 'tap'
import { TREND_STEP_MS, TREND_STEPS } from '../../../protocol/observations.ts'
import { type CurrentOffset, OffsetTrends } from '../../../src/api/observer/trends.ts'
import { ManualTime } from '../../../src/testing/manual-time.ts'
import { extendedHistory } from '../../../src/tools/console/page/parts/replica-history.ts'
import { axisTop, knownRuns, perSecond } from '../../../src/tools/console/page/parts/samples.ts'
import { pastOf, pastReplicasOf } from '../../../src/tools/console/past.ts'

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

t.test("a partition's past has the roles that the newest metadata gave, and outlasts its leader", async (t) => {
  const { brokers, sample } = samplers(3)
  const first = { partitionEpoch: 0, leader: 1, isr: [1, 2, 3], down: [] }
  const second = { partitionEpoch: 1, leader: 2, isr: [2, 3], down: [1] }
  const replica = (roles: typeof second | typeof first, logEnd: number, offset: number) => [
    { ...ORDERS, offset, replica: { ...roles, logEnd } },
  ]
  sample(replica(first, 5, 3), replica(first, 5, 3), replica(first, 3, 2))
  sample([], replica(first, 5, 3), replica(second, 3, 3))
  const pastWith = (...ids: number[]) =>
    pastReplicasOf(new Map(ids.map((id) => [id, brokers[id - 1]!.answer(() => true, true)])), 0, 0).map(
      ({ leader, isr, down, logEnds, highWatermark }) =>
        `${leader} [${isr}] [${down}] ${highWatermark} ${logEnds.map(({ nodeId, offset }) => `${nodeId}:${offset}`).sort()}`,
    )
  t.same(pastWith(1, 2, 3), ['1 [1,2,3] [] 3 1:5,2:5,3:3', '2 [2,3] [1] 3 2:5,3:3'])
  t.same(pastWith(2, 3), ['1 [1,2,3] [] 3 2:5,3:3', '2 [2,3] [1] 3 2:5,3:3'])
  t.equal(brokers[1]!.answer(() => true).offsets[0]!.replica, undefined, 'the sums of the plots do not need them')
})

t.test("the brokers' samples fill the gaps of a page's own, and old ones or those before a long gap go", async (t) => {
  const at = (seconds: number) => ({
    atMs: 1000 * seconds,
    leader: 1,
    isr: [],
    down: [],
    logEnds: [],
    highWatermark: 0,
  })
  const extended = (own: number[], newest: number, ofBrokers: number[]) =>
    extendedHistory(own.map(at), at(newest), ofBrokers.map(at)).map(({ atMs }) => atMs / 1000)
  t.same(extended([11], 21, [0, 5, 10, 15, 20]), [0, 5, 11, 15, 21])
  t.same(extended([11, 21], 21, []), [11, 21])
  t.same(extended([0, 2, 100], 102, []), [100, 102])
  t.same(extended([0, 40, 80, 120, 160, 200, 240, 280], 310, [])[0], 40)
})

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
