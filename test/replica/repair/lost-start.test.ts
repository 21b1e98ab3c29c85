import t from 'tap'
import { ErrorCode } from '../../../protocol/errors.ts'
import { firstOffsetElsewhere } from '../../../src/replica/repair/lost-start.ts'
import type { PeerCopy } from '../../../src/replica/repair/peer-reader.ts'
import { batch, offsets, storedAt, World } from '../world.ts'

t.test('of the lost offsets 2 to 7, a log gives up only those that every other replica lacks', async (t) => {
  type Peer = (offset: number) => PeerCopy | undefined
  const beginsAt =
    (start: number, resumesAt = start): Peer =>
    (offset) => ({ batches: offset < start ? [] : [storedAt(offset)], resumesAt })
  const cases: [what: string, others: Peer[], first: number][] = [
    ['all lack them', [beginsAt(9), beginsAt(9)], 8],
    ['one has some', [beginsAt(8), beginsAt(3)], 3],
    ['one has all', [beginsAt(8), beginsAt(2)], 2],
    ['one is fenced', [beginsAt(8)], 2],
    ['one is silent', [beginsAt(8), () => undefined], 2],
    ['Apache Kafka lacks them', [beginsAt(8), beginsAt(8, -1)], 8],
    ['Apache Kafka has the last', [beginsAt(8), beginsAt(7, -1)], 2],
    [
      'Apache Kafka answers only once',
      [beginsAt(8), (offset) => (offset > 2 ? undefined : beginsAt(8, -1)(offset))],
      2,
    ],
  ]
  for (const [what, others, first] of cases) {
    const peers = {
      of: () => [...others.keys()],
      read: async (id: number, _: unknown, offset: number) => others[id]!(offset),
    }
    t.equal(
      await firstOffsetElsewhere(peers as never, { replicas: [0, 1, 2] } as never, { start: 2, end: 8 } as never),
      first,
      what,
    )
  }
})

async function withoutOldestSegment({ isClean }: { isClean: boolean }): Promise<World> {
  const spec = { config: { 'internal.segment.bytes': '100' } }
  const before = await World.start()
  before.createTopic('t', spec)
  for (const value of 'abc') await before.produce(batch([value]))
  const { path } = before.partition('t').log.segments[0]!
  await before.logs.shutdown(1n)
  for (const suffix of ['.log', '.index', '.timeindex']) before.disk.remove(path.replace('.log', suffix))
  if (!isClean) before.disk.remove(before.disk.paths().find((name) => name.endsWith('.kafka_cleanshutdown'))!)
  const w = await World.start({ disk: before.disk })
  w.createTopic('t', spec)
  t.strictSame(offsets((await w.fetchOne({ fetchOffset: 1 })).records), [1])
  return w
}

t.test('the only replica begins after an oldest segment that retention may have removed before a crash', async (t) => {
  t.equal((await withoutOldestSegment({ isClean: false })).partition('t').logStartOffset, 1)
})

t.test('readers stop at an oldest segment that is known to be lost', async (t) => {
  const w = await withoutOldestSegment({ isClean: true })
  t.equal((await w.fetchOne({ fetchOffset: 0 })).errorCode, ErrorCode.CORRUPT_MESSAGE)
})
