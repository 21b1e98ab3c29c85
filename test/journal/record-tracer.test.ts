import t from 'tap'
import type { ClusterEvent } from '../../src/journal/events.ts'
import type { PlacedRecord } from '../../src/journal/record-history.ts'
import { RecordTracer } from '../../src/journal/record-tracer.ts'

const COMMON = { nodeId: 1, clientId: 'app', host: '127.0.0.1', connection: 1, topic: 'orders', partition: 0 }
const AT_5 = { start: 5, end: 6 }

const wrote = (more = {}) => ({ kind: 'wrote', clientId: 'shop', start: 0, end: 10, ...more })
const received = (groupIds: string[], more = {}) => ({ kind: 'received', groupIds, ...AT_5, ...more })
const began = (offset: number, groupIds = ['a'], more = {}) => ({ kind: 'began', offset, groupIds, ...more })
const skips = (groupIds = ['a'], more = {}) => began(10, groupIds, { skipped: { start: 0, end: 10 }, ...more })
const committed = (offset: number, more = {}) => ({ kind: 'committed', groupId: 'a', memberId: 'm', offset, ...more })
const reset = (offset: number) => committed(offset, { memberId: '', clientId: 'admin' })
const acknowledged = (outcome: string) => ({ kind: 'acknowledged', groupId: 'a', outcome, ...AT_5 })

/** Returns the fate of offset 5. The events are a second apart. */
function fateOf(
  facts: object[],
  commits: Record<string, number> = {},
  sinceMs = 0,
  record: Partial<PlacedRecord> = {},
) {
  const events = facts.map((fact, at) => ({ ...COMMON, atMs: 1000 * at, lastMs: 1000 * at + 500, ...fact }))
  const groups = Object.entries(commits).map(([groupId, offset]) => ({
    groupId,
    topics: ['orders'],
    offsets: offset < 0 ? [] : [{ ...COMMON, offset }],
  }))
  const tracer = new RecordTracer(events as unknown as ClusterEvent[], groups, { sinceMs, lack: 'a gap' })
  return tracer.fateOf({ ...COMMON, offset: 5, timestamp: 100, ...record })
}

const statesOf = (...args: Parameters<typeof fateOf>) =>
  fateOf(...args)
    .groups.map(({ groupId, state, note }) => `${groupId}: ${state}${note ? ` (${note})` : ''}`)
    .join(', ')

t.test('a group waits for a record, receives it, and commits it', async (t) => {
  t.equal(statesOf([wrote()]), '')
  t.equal(statesOf([wrote()], { a: -1, b: 5 }), 'a: waiting, b: waiting')
  t.equal(statesOf([wrote(), received(['a']), committed(3)], { a: 3 }), 'a: received')
  t.equal(statesOf([wrote(), received(['a']), committed(6)], { a: 6 }), 'a: committed')
  t.equal(statesOf([wrote(), received(['a'])]), 'a: received', 'a consumer that is no member has no group yet')
  t.equal(statesOf([wrote(), received(['a']), committed(6)]), '', 'a deleted group is left out')
  const joined = { kind: 'assigned', groupId: 'a', assignment: [{ topic: 'orders', partitions: [0] }] }
  t.equal(statesOf([joined, wrote()]), '', 'also if it has never committed')
  t.equal(
    statesOf([wrote(), received(['a']), committed(6), reset(0)], { a: 0 }),
    'a: waiting (it was set back)',
    'after a rewind',
  )
})

t.test('a start or a commit beyond a record skips it, until the group goes back', async (t) => {
  t.equal(statesOf([wrote(), skips()], { a: -1 }), 'a: skipped (it began at 10)')
  t.equal(
    statesOf([skips(), committed(11)], { a: 11 }, 9000),
    'a: skipped (it began at 10, but may have received it before)',
  )
  t.equal(statesOf([wrote(), reset(10)], { a: 10 }), 'a: skipped (client admin committed 10)')
  t.equal(statesOf([wrote(), skips(), began(0)], { a: -1 }), 'a: waiting')
  t.equal(statesOf([wrote(), skips(), reset(5)], { a: 5 }), 'a: waiting')
  t.equal(statesOf([wrote(), skips(), began(0), received(['a']), committed(6)], { a: 6 }), 'a: committed')
})

t.test('a delivery counts only for the member that got it', async (t) => {
  const stateAfter = (...facts: object[]) => fateOf([wrote(), received(['a']), ...facts], { a: 11 }).groups[0]
  const doubt = { state: 'skipped', isUncertain: true, note: /a handler may have seen it$/ }
  t.match(stateAfter(began(6, ['a'], { abandoned: AT_5 }), committed(11)), doubt)
  t.match(stateAfter(committed(6, { ownedSinceMs: 1900 })), doubt)
  t.match(stateAfter(began(9, ['a'], { was: 6, skipped: { start: 6, end: 9 } }), committed(11)), {
    state: 'committed',
    isUncertain: true,
  })
  t.match(stateAfter(committed(9)), { state: 'committed', isUncertain: true }, 'a seek by a commit')
  const done = { groupId: 'a', state: 'committed', note: null }
  t.strictSame(stateAfter(committed(9, { previous: 6 })), done)
  t.strictSame(stateAfter(committed(6), reset(0), skips(), committed(11)), done)
  t.strictSame(stateAfter(skips(), began(0), received(['a']), committed(6)), done)
})

t.test('a read of another record at the same offset does not count', async (t) => {
  const skipped = 'a: skipped (client app committed 6 before the record was written)'
  t.equal(statesOf([received(['a']), committed(6), wrote({ nodeId: 2 })], { a: 6 }), skipped)
  const ofEpoch = (leaderEpoch: number) => [wrote({ leaderEpoch: 1 }), received(['a'], { leaderEpoch, nodeId: 2 })]
  t.same(
    [0, 1, 2].map((epoch) => statesOf(ofEpoch(epoch), { a: 0 }, 0, { leaderEpoch: 1 })),
    ['a: waiting', 'a: received', 'a: waiting'],
  )
})

t.test('a commit counts as a skip only if no read can be missing', async (t) => {
  t.equal(statesOf([committed(10)], { a: 10 }), 'a: committed', 'the record is older than the journal')
  t.equal(statesOf([wrote(), committed(10)], { a: 10 }, 1), 'a: committed', 'events are missing')
  t.equal(
    statesOf([wrote(), received([]), committed(10)], { a: 10 }),
    'a: committed (client app has received it, perhaps for this group)',
  )
  const skipped = 'a: skipped (client app committed 10)'
  t.equal(statesOf([wrote(), received([], { clientId: 'kcat' }), committed(10)], { a: 10 }), skipped)
  t.equal(statesOf([wrote(), received([], { isTool: true }), committed(10)], { a: 10 }), skipped)
  const looked = [wrote(), received([]), { kind: 'disconnected', open: 0 }, committed(10, { memberId: '' })]
  t.equal(statesOf(looked, { a: 10 }), skipped)
  t.same(fateOf([received([], { clientId: 'kcat' }), received([], { isTool: true })]).readers, ['kcat'])
})

t.test('an event of one of several groups counts once each of them has had it', async (t) => {
  const [both, commits] = [['a', 'b'], { a: -1, b: -1 }]
  const doubt = 'a: waiting (one of a, b has received it), b: waiting (one of a, b has received it)'
  t.equal(statesOf([wrote(), received(both), received(both)], commits), doubt)
  t.equal(statesOf([wrote(), received(both), received(both, { nodeId: 2, connection: 2 })], commits), doubt)
  t.equal(statesOf([wrote(), received(both), received(both, { connection: 2 })], commits), doubt, 'as after a restart')
  t.equal(
    statesOf([wrote(), received(both), received(both, { connection: 2, rivals: [1] })], commits),
    'a: received, b: received',
  )
  t.match(statesOf([wrote(), received(both), committed(6)], { a: 6 }), /^a: committed \(one of.*, b: waiting \(one of/)
  t.match(statesOf([wrote(), skips(both)], commits), /^a: waiting \(one of a, b has skipped it\)/)
  t.match(
    statesOf([wrote(), skips(both), skips(both, { connection: 2, rivals: [1] })], commits),
    /^a: skipped .* b: skipped/,
  )
})

t.test('a choice among the groups of one client id is stated with a doubt', async (t) => {
  const assignment = [{ topic: 'orders', partitions: [0] }]
  const joined = (groupId: string, more = {}) => ({
    kind: 'assigned',
    cause: 'joined',
    groupId,
    memberId: 'm',
    assignment,
    ...more,
  })
  const doubted = (facts: object[], commit: number, ofB = {}) =>
    fateOf([joined('a'), joined('b', ofB), { kind: 'topic-deleted' }, wrote(), ...facts], {
      a: commit,
      b: commit,
      c: 0,
    })
      .groups.filter(({ isUncertain }) => isUncertain)
      .map(({ state, note }) => `${state} (${note})`)
  const doubt = 'inferred, since a, b share the client id app'
  // The commit of a may be its position in the deleted topic, and the reader that of b.
  const commits = [committed(6), committed(10, { groupId: 'b' })]
  const read = [received(['a']), ...commits]
  t.same(doubted(read, 10), [`committed (${doubt})`, `skipped (client app committed 10; ${doubt})`])
  t.same(doubted([skips()], -1), [`skipped (it began at 10; ${doubt})`, `waiting (${doubt})`])
  t.same(doubted([skips(), ...commits], 10), [], 'no one has received it')
  t.same(doubted([received(['a'], { isShareFetch: true })], 0), [], 'a share group is named')
  for (const other of [{ clientId: 'other' }, { host: '192.0.2.1' }, { assignment: [] }])
    t.same(doubted(read, 10, other), [], JSON.stringify(other))
})

t.test('a share group acknowledges single records', async (t) => {
  const after = (outcome: string) => statesOf([wrote(), received(['a']), acknowledged(outcome)], { a: 0 })
  t.same(['accepted', 'released', 'rejected'].map(after), [
    'a: committed',
    'a: waiting (released)',
    'a: committed (rejected)',
  ])
  t.equal(statesOf([wrote()], { a: 10 }), 'a: skipped (it stands at 10)')
})

t.test('a record that a share group passes without accepting or rejecting it is skipped', async (t) => {
  const stateAfter = (...facts: object[]) =>
    fateOf([wrote(), received(['a'], { isShareFetch: true }), ...facts], { a: 10 }).groups[0]
  const dropped = { state: 'skipped', isUncertain: true, note: /unacknowledged.*a handler may have seen it$/ }
  t.match(stateAfter(), dropped)
  t.match(stateAfter(acknowledged('released')), dropped)
  t.strictSame(stateAfter(acknowledged('accepted')), { groupId: 'a', state: 'committed', note: null })
})

t.test('a reset under the client id of a member that has gone does not commit what it had fetched', async (t) => {
  const left = { kind: 'departed', groupId: 'a', memberId: 'm', how: 'left', uncommitted: [{ ...COMMON, ...AT_5 }] }
  const stateAfter = (...facts: object[]) => statesOf([wrote(), received(['a']), ...facts], { a: 6 })
  t.match(stateAfter(left, committed(6, { memberId: '' })), /^a: skipped .* a handler may have seen it/)
  t.equal(stateAfter(committed(6, { memberId: '' })), 'a: committed', 'a consumer that is no member')
  t.equal(stateAfter(left, committed(6, { memberId: '', transactionalId: 'tx' })), 'a: committed')
})

t.test('the writer is known from the write, or from another write of the same producer', async (t) => {
  const shop = { clientId: 'shop', host: '127.0.0.1' }
  t.has(fateOf([wrote()]), { writer: shop, writerNote: null, atMs: 100 })
  t.equal(fateOf([wrote()], {}, 0, { timestamp: 9e9 }).atMs, 500, 'a timestamp cannot move a record out of its time')
  const elsewhere = wrote({ topic: 'other', producerId: 7 })
  t.same(fateOf([elsewhere], {}, 0, { producerId: 7 }).writer, shop)
  t.has(fateOf([elsewhere], {}, 0, { producerId: 8 }), { writer: null, writerNote: 'a gap' })
  t.equal(fateOf([wrote({ producerId: 7 })], {}, 0, { producerId: 8 }).writer, null, 'that write was truncated')
  t.equal(fateOf([wrote(), wrote({ clientId: 'later' })]).writer?.clientId, 'later')
  t.has(fateOf([wrote(), received(['a']), { kind: 'topic-deleted' }]), { writer: null, groups: { length: 0 } })
})

t.test('a record that is sent to a member after its removal is noted as left uncommitted', async (t) => {
  const member = { groupId: 'a', memberId: 'm' }
  const joined = { kind: 'assigned', ...member, cause: 'joined', assignment: [{ topic: 'orders', partitions: [0] }] }
  const removed = { kind: 'departed', ...member, how: 'expelled', uncommitted: [] }
  const stateAfter = (...facts: object[]) => statesOf([wrote(), joined, removed, ...facts], { a: -1 })
  const successor = { ...joined, memberId: 'n' }
  t.equal(stateAfter(received(['a']), successor), 'a: received (its member has gone without committing it)')
  for (const change of [successor, joined, { kind: 'disconnected', open: 0 }])
    t.equal(stateAfter(received(['a']), change, received(['a'])), 'a: received')
})
