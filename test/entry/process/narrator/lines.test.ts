import t from 'tap'
import { EventLines } from '../../../../src/entry/process/narrator/event-lines.ts'
import { FindingLines } from '../../../../src/entry/process/narrator/finding-lines.ts'
import type { ClusterEvent } from '../../../../src/journal/events.ts'
import { commitsOutOfOrder } from '../../../../src/tools/findings/checks/commits.ts'
import type { Finding } from '../../../../src/tools/findings/finding.ts'

const began = (fields: Partial<ClusterEvent<'began'>>): ClusterEvent => ({
  ...{ kind: 'began', atMs: 1, nodeId: 1, clientId: 'app', host: '', connection: 1, groupIds: ['billing'] },
  ...{ topic: 'orders', partition: 0, offset: 5, logStart: 0, logEnd: 9, isEnd: false, reason: 'commit', commit: 5 },
  ...fields,
})

t.test('the partitions of one start share a line, also if they arrive in two rounds', async (t) => {
  const lines = new EventLines(0)
  lines.add(began({ partition: 1, offset: 0, reason: 'start', commit: -1 }))
  t.same(lines.take(), [])
  lines.add(began({}))
  t.same(lines.take(), [])
  t.same(lines.take(), ['billing began orders-0 at its commit; orders-1 at the start, since it has no commit'])
  t.notOk(lines.isWaiting)
})

t.test("the start of a presumed reader keeps its doubt, and does not replace the group's own", async (t) => {
  const lines = new EventLines(0)
  for (const isPresumed of [true, undefined] as const)
    for (const partition of [0, 1]) lines.add(began({ partition, isPresumed }))
  t.same(lines.take(true), [
    'client app, perhaps for billing, began orders (2 partitions) at its commit',
    'billing began orders (2 partitions) at its commit',
  ])
})

t.test('a look, a seek and a new connection get no line, and a flood gets sixteen', async (t) => {
  const lines = new EventLines(0)
  lines.add(began({ groupIds: [] }))
  lines.add(began({ groupIds: ['console-consumer-7'] }))
  lines.add(began({ reason: 'continued', commit: undefined }))
  lines.add(began({ reason: 'seek', was: 7, commit: undefined }))
  t.notOk(lines.isWaiting)
  for (let at = 0; at < 100; at++) lines.add(began({ groupIds: [`group-${at}`] }))
  t.match([...lines.take(), ...lines.take()], { length: 16, 15: /^85 more/ })
})

t.test('a finding is told at its second report, and again only after a minute without it', async (t) => {
  const lines = new FindingLines()
  const told = (second: number, ...findings: Finding[]) =>
    lines.take({ findings, unchecked: [], failures: [] }, 1000 * second).length
  const stuck = (offset: number, seconds: number): Finding => ({
    kind: 'group-stuck',
    key: [offset],
    severity: 'error',
    summary: `It is stuck, last in a-${seconds}.`,
    evidence: [],
    advice: '',
    partition: seconds,
  })
  t.same([told(0, stuck(0, 0)), told(1), told(2, stuck(0, 0))], [0, 0, 0])
  t.same([told(3, stuck(1, 3)), told(4, stuck(1, 4)), told(5, stuck(1, 5))], [0, 1, 0])
  t.same([told(6), told(7, stuck(1, 7)), told(8, stuck(1, 8))], [0, 0, 0])
  t.same([told(9, stuck(2, 9)), told(10, stuck(2, 10))], [0, 1], 'another offset is another finding')
  t.same([told(70), told(71, stuck(1, 1)), told(72, stuck(1, 2))], [0, 0, 1])
})

t.test("a client's new topics share a line, and so do the topics of a group's start", async (t) => {
  const lines = new EventLines(0)
  for (const topic of 'abcdefg') {
    const created = { kind: 'topic-created', atMs: 1, nodeId: 1, topic, topicId: topic, partitions: 1 } as const
    lines.add(created)
    lines.add({ ...created, clientId: 'app' })
    lines.add(began({ topic, ...(topic === 'g' && { reason: 'end', commit: -1, skipped: { start: 0, end: 5 } }) }))
  }
  t.same(lines.take(true), [
    '7 topics were created with 1 partition each, because app asked for them: a, b, c, d, e and 2 more',
    'billing began a, b, c, d, e and 1 more (6 partitions) at its commit; g-0 at the end, since it has no commit. It will not get 5 offsets of g',
  ])
})

t.test('a start in several partitions names the uncommitted offsets that it passes', async (t) => {
  const lines = new EventLines(0)
  for (const partition of [0, 1])
    lines.add(began({ partition, reason: 'end', commit: -1, abandoned: { start: 2, end: 5 } }))
  t.match(lines.take(true), [/It will not get 6 offsets of orders again, which it has received/])
})

t.test('a member without a subscription gets one line, unless it subscribes at once', async (t) => {
  const lines = new EventLines(0)
  const joined: ClusterEvent<'assigned'> = {
    ...{ kind: 'assigned', atMs: 1, nodeId: 1, clientId: 'app', host: '', connection: 1, groupId: 'billing' },
    ...{ memberId: 'one', cause: 'joined', assignment: [], subscription: { topics: [], members: 1 } },
  }
  const told = (...events: ClusterEvent[]) => {
    for (const event of events) lines.add(event)
    return lines.take(true)
  }
  t.same(told(joined, { ...joined, assignment: [{ topic: 'orders', partitions: [0] }] }), [])
  t.same(told(joined), ['billing: client app joined, and got no partition. It subscribes to no topic'])
  t.same(told(joined), [])
})

t.test('commits out of order are one finding, whichever partition has had the last', async (t) => {
  const lines = new FindingLines()
  const told = [0, 0, 1, 1, 2, 2].flatMap((partition) => {
    const setbacks = { topic: 'orders', partition, count: 10, from: 5, to: 3, lastMs: 1e9 }
    const survey = { groupHistory: new Map([['g', { groupId: 'g', setbacks }]]), partitionHistory: new Map() }
    return lines.take({ findings: commitsOutOfOrder(survey as never), unchecked: [], failures: [] }, 0)
  })
  t.equal(told.length, 1)
})
