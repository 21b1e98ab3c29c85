import t from 'tap'
import { ErrorCode, errorName } from '../../../protocol/errors.ts'
import type { GroupType } from '../../../src/coordinator/group/group.ts'
import { commitOf, Harness } from './harness.ts'
import { beat } from './streams-client.ts'

const DAY_MS = 86_400_000
const config = { 'offsets.retention.check.interval.ms': DAY_MS }

async function shareBeat(g: Harness, memberId: string, memberEpoch: number) {
  const request = { groupId: 'g', memberId, memberEpoch, rackId: null, subscribedTopicNames: ['orders'] }
  const response = g.coordinator.shares.heartbeat(request, { apiVersion: 1, clientId: 'client', clientHost: '/::1' })
  await g.time.settle()
  return response
}

async function joinClassic(g: Harness) {
  const joined = g.join(3, {})
  await g.time.run(0)
  return joined.value
}

const JOIN: Record<GroupType, (g: Harness, memberId: string) => Promise<{ errorCode?: number } | undefined>> = {
  classic: joinClassic,
  consumer: (g, memberId) => g.now(g.beat(memberId, 0)),
  share: (g, memberId) => shareBeat(g, memberId, 0),
  streams: (g, memberId) => beat(g, memberId, 0),
}
const KINDS = Object.keys(JOIN) as GroupType[]

const listed = async (g: Harness) => (await g.now(g.list(5)))!.groups.map(({ groupType }) => groupType).join()

/** Returns a coordinator with a group that is empty because the session of its only member has expired. */
async function withEmpty(kind: GroupType): Promise<Harness> {
  const g = await Harness.start({ config })
  await JOIN[kind](g, 'first')
  await g.time.run(120_000)
  return g
}

const commit = (g: Harness) => {
  const topics = [{ name: 'orders', partitions: [commitOf(0, 7)] }]
  return g.now(g.commit(8, { groupId: 'g', memberId: '', generationIdOrMemberEpoch: -1, topics }))
}

async function offsets(g: Harness): Promise<unknown[]> {
  const { groups } = (await g.now(g.fetch(8, { groups: [{ groupId: 'g', topics: null }] })))!
  return groups[0]!.topics.flatMap(({ partitions }) => partitions.map(({ committedOffset }) => committedOffset))
}

t.test(
  'a group with members keeps its type, except that a classic group is converted when a KIP-848 member joins',
  async (t) => {
    for (const first of KINDS) {
      for (const second of KINDS.filter((kind) => kind !== first)) {
        const g = await Harness.start({ config })
        await JOIN[first](g, 'first')
        const { errorCode = 0 } = (await JOIN[second](g, 'second'))!
        const isMixed = [first, second].sort().join() === 'classic,consumer'
        const refusal = second === 'classic' ? 'INCONSISTENT_GROUP_PROTOCOL' : 'GROUP_ID_NOT_FOUND'
        const expected = isMixed ? ['NONE', 'consumer'] : [refusal, first]
        t.same([errorName(errorCode as ErrorCode), await listed(g)], expected, `${second} joins ${first}`)
      }
    }
  },
)

t.test(
  'an empty group can be converted from classic to consumer or streams and back, and keeps its offsets',
  async (t) => {
    for (const first of KINDS) {
      for (const second of KINDS.filter((kind) => kind !== first)) {
        const before = await withEmpty(first)
        await commit(before)
        await JOIN[second](before, 'second')
        const g = await before.restart({ config })
        const changes = [first, second].includes('classic') && ![first, second].includes('share')
        const expected = [changes ? second : first, first === 'share' ? [] : [7]]
        t.same([await listed(g), await offsets(g)], expected, `${second} joins ${first}`)
      }
    }
  },
)

t.test(
  'a deleted group is not loaded after a restart, and a group that stays empty expires unless it is a share group',
  async (t) => {
    for (const kind of KINDS) {
      const deleted = await withEmpty(kind)
      await commit(deleted)
      t.match(await deleted.now(deleted.delete('g')), { results: [{ errorCode: ErrorCode.NONE }] })
      t.equal(await listed(await deleted.restart({ config })), '', kind)

      const unused = await withEmpty(kind)
      await commit(unused)
      await unused.time.run(8 * DAY_MS)
      t.equal(await listed(await unused.restart({ config })), kind === 'share' ? kind : '', kind)
    }
  },
)

t.test('the history of a share group names the member whose join began a rebalance', async (t) => {
  const g = await Harness.start()
  await shareBeat(g, 'a', 0)
  t.match(g.events, [
    { event: 'join', reason: 'member a joined' },
    { event: 'rebalance', reason: 'member a joined' },
  ])
})
