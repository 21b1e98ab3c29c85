import t from 'tap'
import { SESSION_LIMITS } from '../../../protocol/share/limits.ts'
import { type ShareSession, ShareSessions } from '../../../src/replica/share/share-sessions.ts'

const partitionsOf = (count: number) => Array.from({ length: count }, (_, partition) => ({ topicId: 't', partition }))

function setUp(heapBytes = 2 ** 31) {
  const sessions = new ShareSessions(
    2000,
    async () => {},
    () => heapBytes / 2 ** 31,
  )
  const open = (memberId: string) => sessions.open('workers', memberId, {} as never) as ShareSession
  return { sessions, open }
}

t.test(
  'clients may add nonexistent partitions to share sessions, but the broker keeps only a limited total number of such partitions',
  async (t) => {
    const { sessions, open } = setUp()
    const asked = partitionsOf(1000)
    let kept = 0
    for (let member = 0; member < 60; member++) {
      const session = open(`member-${member}`)
      if (sessions.update(session, asked, [], () => false)?.length !== 1000) t.fail(`member ${member}`)
      kept += session.partitions.size
    }
    t.equal(kept, SESSION_LIMITS.unknownOfBroker)
  },
)

t.test(
  'the total number of partitions in all share sessions is limited, and the partitions of a closed or replaced session no longer count',
  async (t) => {
    const { sessions, open } = setUp()
    const asked = partitionsOf(SESSION_LIMITS.partitionsOfSession)
    const fits = (session: ShareSession, added = asked) => sessions.update(session, added, [], () => true) !== undefined
    const full = Array.from({ length: 10 }, (_, member) => open(`member-${member}`))
    t.ok(full.every((session) => fits(session)))
    t.notOk(fits(open('late'), partitionsOf(1)))
    t.ok(fits(open('member-0')), 'a session that replaces another')
    await sessions.close(full[1]!)
    t.ok(fits(open('late')))
    t.notOk(fits(full[2]!, [{ topicId: 'other', partition: 0 }]), 'one more partition than a session may have')
  },
)

t.test('a small heap lowers the limit of partitions in all share sessions', async (t) => {
  const { sessions, open } = setUp(2 ** 27)
  t.ok(sessions.update(open('a'), partitionsOf(12_500), [], () => true))
  t.notOk(sessions.update(open('b'), partitionsOf(1), [], () => true))
})

t.test('closing a session that was replaced does not touch its successor', async (t) => {
  let releases = 0
  const sessions = new ShareSessions(
    1,
    async () => void releases++,
    () => 1,
  )
  const open = (memberId: string) => sessions.open('workers', memberId, {} as never) as ShareSession
  const first = open('a')
  await sessions.close(first)
  open('a')
  await sessions.close(first)
  t.strictSame([releases, sessions.size], [1, 1])
})
