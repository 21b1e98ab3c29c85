import t from 'tap'
import { type Entry, TrafficFold } from '../../../../src/entry/cli/watch/fold.ts'
import type { ClusterEvent } from '../../../../src/journal/events.ts'
import { committed, received, wrote } from '../../../journal/traffic-events.ts'

const record = (atMs: number, offset: number) => [
  wrote(atMs, offset),
  received(atMs, offset),
  committed(atMs, offset + 1),
]
const records = (length: number) => Array.from({ length }, (_, at) => record(500 * at, at)).flat()
const summaries = (entries: readonly Entry[]) =>
  entries.flatMap((one) => (one.kind === 'summary' ? one.text.replace(/ since \S+/, '') : []))

t.test('steady traffic folds from its third record, and a record after a pause gets its lines again', async (t) => {
  const fold = new TrafficFold()
  t.same(fold.next(records(12), 0), records(2))
  t.same(fold.next([], 4999), [])
  t.same(summaries(fold.next([], 5000)), ['orders shop wrote 10 records; billing received 10 offsets and committed'])
  t.same(fold.next(record(20_000, 12), 20_000), record(20_000, 12))
})

t.test('a quiet topic with many groups, an abort and a reset get their lines beside steady traffic', async (t) => {
  const fold = new TrafficFold()
  fold.past(records(12))
  const rare: ClusterEvent[] = [
    { ...wrote(6000, 0), topic: 'dlq' },
    ...[...'abcde'].map((id) => ({ ...received(6000, 0), topic: 'dlq', groupIds: [id] })),
    { kind: 'transaction', atMs: 6000, nodeId: 1, transactionalId: 'pay', outcome: 'aborted' },
    { ...committed(6000, 0), memberId: '', connection: 2 },
  ]
  t.same(fold.next([...rare, ...record(6000, 12)], 0), rare)
})

t.test('the past has one summary for each stretch of traffic', async (t) => {
  const past = new TrafficFold().past([...records(1002), ...record(600_000, 1002)])
  t.match(past.slice(6), { length: 4, 0: { text: /wrote 1,000 records/ }, 1: wrote(600_000, 1002) })
})

t.test('a hundred busy topics take turns, and no record goes uncounted', async (t) => {
  const fold = new TrafficFold()
  const rounds = Array.from({ length: 200 }, (_, round) => {
    const events = Array.from({ length: round < 100 ? 100 : 0 }, (_, at) => ({
      ...wrote(500 * round, round),
      topic: `t${at}`,
    }))
    return fold.next(events, 500 * round)
  }).slice(2)
  t.equal(Math.max(...rounds.map(({ length }) => length)), 2)
  t.equal(
    summaries(rounds.flat()).reduce((sum, text) => sum + Number(/wrote (\d+)/.exec(text)![1]), 0),
    9800,
  )
})

t.test('the repeats of one offset are told at once, and then added up', async (t) => {
  const fold = new TrafficFold()
  const repeated = { ...received(0, 0), kind: 'repeated', count: 40 } as const
  const countsAt = (nowMs: number) => fold.next([repeated], nowMs).map((one) => one.kind === 'repeated' && one.count)
  t.same([0, 500, 1000, 5000].map(countsAt), [[40], [], [], [120]])
})

t.test('a summary keeps the doubt about a presumed reader', async (t) => {
  const reads = [0, 1, 2, 3].map((at) => ({ ...received(at, at), isPresumed: true as const }))
  t.same(summaries(new TrafficFold().past(reads)), ['orders client shop, perhaps for billing, received 2 offsets'])
})
