import { setFlagsFromString } from 'node:v8'
import { runInNewContext } from 'node:vm'
import t from 'tap'
import { Journal } from '../../src/journal/journal.ts'
import { JournalMerge } from '../../src/journal/merge.ts'
import { ManualTime } from '../../src/testing/manual-time.ts'

const wrote = (start: number, clientId = 'shop') =>
  ({
    kind: 'wrote',
    clientId,
    host: '::1',
    connection: 1,
    topic: 'orders',
    partition: 0,
    start,
    end: start + 1,
    lastMs: 0,
  }) as const

function readInto(merge: JournalMerge, nodeId: number, journal: Journal): number {
  for (let pages = 1; ; pages++) {
    const { journalId, revision } = merge.cursorOf(nodeId)
    const page = journal.page(journalId === journal.id ? revision : 0, (entry) => entry)
    merge.add(nodeId, { ...page, hasTraffic: true })
    if (!page.hasMore) return pages
  }
}

t.test('a full journal drops its oldest traffic, keeps its rare events, and says so once', async (t) => {
  const journal = new Journal(new ManualTime(), 'a')
  journal.add('rare', { kind: 'topic-deleted', topic: 'old', topicId: 'id' })
  for (let offset = 0; offset < 30_000; offset++) journal.add('traffic', wrote(offset))
  const merge = new JournalMerge()
  t.ok(readInto(merge, 1, journal) > 1, 'it comes in pages')
  const items = merge.take(true)
  t.match(items.slice(0, 2), [{ kind: 'gap', cause: 'forgotten' }, { kind: 'topic-deleted' }])
  const starts = items.slice(2).map((item) => (item.kind === 'wrote' ? item.start : -1))
  t.ok(starts[0]! > 0 && starts.every((start, at) => start === 30_000 - starts.length + at), 'the newest are all there')
  journal.add('traffic', wrote(30_000))
  readInto(merge, 1, journal)
  t.match(merge.take(true), [{ start: 30_000 }], 'a reader that keeps up misses nothing')
})

t.test('a fact that still holds outlasts newer ones, and leaves them room', async (t) => {
  const journal = new Journal(new ManualTime(), 'a', () => 0.05)
  const flood = (holds: boolean) =>
    Array.from({ length: 1000 }, (_, at) => journal.add('starts', wrote(at), () => holds))
  let isOpen = true
  const oldest = journal.add('starts', wrote(0), () => isOpen)
  flood(false)
  t.ok(
    flood(true)
      .slice(-20)
      .every(({ revision }) => revision > 0),
  )
  t.equal(oldest.revision, 1)
  isOpen = false
  flood(false)
  t.equal(oldest.revision, 0)
})

t.test('a journal stays within 8 MiB, whatever the names', async (t) => {
  setFlagsFromString('--expose-gc')
  const collect = runInNewContext('gc')
  const heapBytes = () => collect() ?? process.memoryUsage().heapUsed
  for (const length of [1, 300]) {
    const before = heapBytes()
    const journal = new Journal(new ManualTime(), 'a')
    const name = (at: number) => Buffer.from(`${at}`.padEnd(length, '€')).toString()
    for (const shelf of ['rare', 'starts', 'traffic', 'tools'] as const)
      for (let at = 0; at < 15_000; at++)
        journal.add(shelf, wrote(2 ** 40 + at, name(at)), shelf === 'starts' ? () => at % 2 === 0 : undefined)
    t.ok(heapBytes() - before < 8 << 20 && journal.id, `names of ${length} characters`)
  }
})

t.test('a reader gets only the growth of an entry, and does not change how it grows', async (t) => {
  const journal = new Journal(new ManualTime(), 'a')
  const merge = new JournalMerge()
  const entry = journal.add('traffic', wrote(0))
  readInto(merge, 1, journal)
  t.match(merge.take(true), [{ start: 0, end: 1 }])
  entry.end = 5
  journal.revise(entry)
  readInto(merge, 1, journal)
  t.match(merge.take(true), [{ start: 1, end: 5 }])
  t.match(journal.page(0, (one) => one).entries, { length: 1, 0: { start: 0, end: 5 } })
})

t.test('a fact that is newer than the answer of another broker waits for one round', async (t) => {
  const time = new ManualTime()
  const [first, second] = [new Journal(time, 'a'), new Journal(time, 'b')]
  const merge = new JournalMerge()
  readInto(merge, 1, first)
  first.add('traffic', wrote(0))
  time.advance(1)
  second.add('traffic', wrote(1))
  readInto(merge, 2, second)
  t.same(merge.take(false), [])
  readInto(merge, 1, first)
  time.advance(1)
  for (const [at, journal] of [first, second].entries()) readInto(merge, at + 1, journal)
  t.match(merge.take(false), [{ start: 0 }, { start: 1 }])
})

t.test('a broker that is away, and its new journal, each give one gap', async (t) => {
  const merge = new JournalMerge()
  readInto(merge, 1, new Journal(new ManualTime(), 'a'))
  for (const _ of [1, 2]) merge.failed(1, 'it does not answer', 0)
  readInto(merge, 1, new Journal(new ManualTime(), 'b'))
  t.same(
    merge.take(true).map((item) => item.kind === 'gap' && item.cause),
    ['unreachable', 'restarted'],
  )
})
