import t, { type Test } from 'tap'
import type { ClusterEvent } from '../../../src/journal/events.ts'
import type { Client } from '../../../src/tools/client/client.ts'
import { JournalReader } from '../../../src/tools/client/journal.ts'
import { missedRecords } from '../../../src/tools/findings/checks/missed-records.ts'
import { Chronicle } from '../../../src/tools/findings/chronicle.ts'
import { Coverage } from '../../../src/tools/findings/coverage.ts'
import type { Survey } from '../../../src/tools/findings/survey.ts'

const CLIENT = { atMs: 1, nodeId: 1, clientId: 'app', host: '', connection: 1 }
const ORDERS = { topic: 'orders', partition: 0 }

async function chronicleOf(t: Test, events: ClusterEvent[]): Promise<Chronicle> {
  t.capture(JournalReader.prototype, 'read', async () => events)
  const chronicle = new Chronicle({ system: {} } as Client)
  await chronicle.update()
  return chronicle
}

t.test('the restart of a broker ends the stories of only the groups that it has coordinated last', async (t) => {
  const assigned = (groupId: string, nodeId: number): ClusterEvent => ({
    ...CLIENT,
    ...{ kind: 'assigned', nodeId, groupId, memberId: 'm', cause: 'returned', assignment: [] },
  })
  const { groups } = await chronicleOf(t, [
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
    const chronicle = await chronicleOf(t, starts)
    let looks = 0
    for (const reading of chronicle.readings.get('orders-0')!)
      for (const [key, value] of Object.entries(reading))
        Object.defineProperty(reading, key, { get: () => ++looks && value })
    const groupIds = new Set(starts.flatMap((one) => one.groupIds))
    let candidates = 0
    const survey = {
      ...{ chronicle, nowMs: 2, groups: groupIds, spans: new Map([['orders-0', { ...ORDERS, start: 0, end: 3 }]]) },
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
