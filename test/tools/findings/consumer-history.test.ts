import t, { type Test } from 'tap'
import type { ClusterEvent } from '../../../src/journal/events.ts'
import type { Client } from '../../../src/tools/client/client.ts'
import { JournalReader } from '../../../src/tools/client/journal.ts'
import { abandonedRecords } from '../../../src/tools/findings/checks/abandoned-records.ts'
import { missedRecords } from '../../../src/tools/findings/checks/missed-records.ts'
import { ConsumerHistory } from '../../../src/tools/findings/consumer-history.ts'
import { Coverage } from '../../../src/tools/findings/coverage.ts'
import type { Survey } from '../../../src/tools/findings/survey.ts'

const CLIENT = { atMs: 1, nodeId: 1, clientId: 'app', host: '', connection: 1 }
const ORDERS = { topic: 'orders', partition: 0 }

async function historyOf(t: Test, events: ClusterEvent[]): Promise<ConsumerHistory> {
  t.capture(JournalReader.prototype, 'read', async () => events)
  const consumers = new ConsumerHistory({ system: {} } as Client)
  await consumers.update()
  return consumers
}

t.test('the restart of a broker ends the memberships of only the groups that it has coordinated last', async (t) => {
  const assigned = (groupId: string, nodeId: number): ClusterEvent => ({
    ...CLIENT,
    ...{ kind: 'assigned', nodeId, groupId, memberId: 'm', cause: 'returned', assignment: [] },
  })
  const { groups } = await historyOf(t, [
    ...[assigned('here', 1), assigned('elsewhere', 2), assigned('moved', 1), assigned('moved', 2)],
    { kind: 'gap', cause: 'restarted', nodeId: 1, atMs: 2 },
  ])
  t.same([...groups.keys()], ['elsewhere', 'moved'])
})

for (const [name, groupsOf, found] of [
  ['each of another group', (at: number) => [`g${at}`], 300],
  ['all of one group', () => ['g0'], 2],
  ['each of one of two groups', () => ['g0', 'g1'], 2],
] as const)
  t.test(`the work for missed records grows in step with the starts at the end: ${name}`, async (t) => {
    const starts = Array.from(
      { length: 300 },
      (_, at): ClusterEvent<'began'> => ({
        ...{ ...CLIENT, ...ORDERS, kind: 'began', connection: at, groupIds: groupsOf(at), reason: 'end', commit: -1 },
        ...{ offset: 3, logStart: 0, logEnd: 3, isEnd: true, skipped: { start: 0, end: 3 } },
      }),
    )
    const consumers = await historyOf(t, starts)
    let looks = 0
    for (const reading of consumers.readings.get('orders-0')!)
      for (const [key, value] of Object.entries(reading))
        Object.defineProperty(reading, key, { get: () => ++looks && value })
    const groupIds = new Set(starts.flatMap((one) => one.groupIds))
    let candidates = 0
    const survey = {
      ...{ consumers, nowMs: 2, groups: groupIds, spans: new Map([['orders-0', { ...ORDERS, start: 0, end: 3 }]]) },
      offsets: async () => Array.from(groupIds, (groupId) => ({ ...ORDERS, groupId, offset: 3 })),
      firstOf: (all: unknown[]) => {
        candidates = all.length
        return []
      },
    }
    await missedRecords(survey as unknown as Survey)
    t.equal(candidates, found)
    t.ok(looks < 30 * starts.length, `${looks} looks at readings`)
  })

t.test("a presumed reader's start at the end counts for a group only once the reader is proven", async (t) => {
  const reader = { ...CLIENT, ...ORDERS, groupIds: ['billing'] }
  const own: ClusterEvent<'began'> = {
    ...{ ...reader, kind: 'began', reason: 'end', commit: -1 },
    ...{ offset: 3, logStart: 0, logEnd: 3, isEnd: true, skipped: { start: 0, end: 3 } },
  }
  const presumed = { ...own, isPresumed: true } as const
  const summariesOf = async (...events: ClusterEvent[]) => {
    const survey = {
      ...{ consumers: await historyOf(t, events), nowMs: 2, groups: new Set(['billing']), clients: [] },
      spans: new Map([['orders-0', { ...ORDERS, start: 0, end: 4, stable: 4 }]]),
      client: { commands: { moveGroupToStart: () => '' } },
      offsets: async () => [],
      firstOf: (all: unknown[]) => all,
      attempt: async () => ({ ageMs: 0, records: 3, unread: 0 }),
    }
    return (await missedRecords(survey as unknown as Survey)).map(({ summary }) => summary)
  }
  const missed = ['Group billing began at the end of topic orders, and missed 3 records.']
  t.same(await summariesOf(presumed), [])
  t.same(await summariesOf(presumed, { ...own, connection: 2 }), missed)
  t.same(await summariesOf(presumed, { ...reader, kind: 'received', lastMs: 1, start: 3, end: 4 }), missed)
})

t.test('a presumed reader does not abandon the records that a group has left uncommitted', async (t) => {
  const first: ClusterEvent<'began'> = {
    ...{ ...CLIENT, ...ORDERS, kind: 'began', groupIds: ['billing'], reason: 'end', commit: -1 },
    ...{ offset: 0, logStart: 0, logEnd: 0, isEnd: true },
  }
  for (const isPresumed of [true, undefined] as const) {
    const next = { ...first, connection: 2, offset: 3, abandoned: { start: 0, end: 3 }, isPresumed }
    let suspects = 0
    const survey = {
      ...{ consumers: await historyOf(t, [first, next]), nowMs: 2, groups: new Set(['billing']) },
      ...{ spans: new Map([['orders-0', { ...ORDERS, start: 0, end: 3 }]]), judgesRepeats: true },
      positionOf: () => ({ offset: 0 }),
      offsets: async () => [],
      firstOf: (all: unknown[]) => {
        suspects = all.length
        return []
      },
    }
    await abandonedRecords(survey as unknown as Survey)
    t.equal(suspects, isPresumed ? 0 : 1)
  }
})

t.test('a coverage overlaps exactly the ranges that share an offset with one of its own', async (t) => {
  const all = [0, 1, 2, 3, 4].flatMap((start) => [0, 1, 2, 4].map((length) => ({ start, end: start + length })))
  const wrong = all
    .flatMap((one) => all.map((other) => [one, other]))
    .filter((ranges) =>
      all.some((asked) => {
        const shares = ranges.some(({ start, end }) => Math.max(start, asked.start) < Math.min(end, asked.end))
        return asked.start < asked.end && new Coverage(ranges).overlaps(asked) !== shares
      }),
    )
  t.same(wrong, [])
})
