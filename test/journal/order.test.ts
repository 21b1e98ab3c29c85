import t from 'tap'
import type { Entry } from '../../protocol/journal.ts'
import { JournalMerge } from '../../src/journal/merge.ts'
import { writesFirst } from '../../src/journal/order.ts'
import { committed, received, wrote } from './traffic-events.ts'

t.test('a run of reads follows its writes, and each commit follows its reads', async (t) => {
  t.same(
    [...writesFirst([wrote(1, 0), received(2, 0, 3, 8), wrote(3, 1), committed(5, 2), wrote(7, 2), wrote(8, 3)])],
    [wrote(1, 0), wrote(3, 1), received(5, 0, 2), committed(5, 2), wrote(7, 2), received(7, 2, 3, 8), wrote(8, 3)],
  )
})

t.test('a read waits neither for a duplicate, nor for a later record that takes its offset', async (t) => {
  const events = [wrote(1, 0), received(2, 0), { ...wrote(2, 0), isDuplicate: true as const }, wrote(9, 0)]
  t.same([...writesFirst(events)], events)
})

t.test('a write does not wait for a slower broker while its read goes ahead', async (t) => {
  const merge = new JournalMerge()
  const page = {
    journalId: 'a',
    sinceMs: 0,
    hasTraffic: true,
    revision: 3,
    hasMore: false,
    forgotten: { count: 0, untilMs: 0, revision: 0 },
  }
  const entries = [received(2, 0, 2, 7), wrote(6, 1), wrote(8, 2)].map(
    (one, id): Entry => ({ ...one, id, revision: id + 1 }),
  )
  merge.add(1, { ...page, nowMs: 9, entries })
  merge.add(2, { ...page, nowMs: 5, entries: [] })
  t.same(
    merge.take(false).map(({ atMs }) => atMs),
    [2, 6],
  )
})
