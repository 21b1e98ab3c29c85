import t from 'tap'
import { API_KEY } from '../../../protocol/api/index.ts'
import { Positions } from '../../../src/api/activity/positions.ts'
import { ManualTime } from '../../../src/testing/manual-time.ts'
import * as members from '../../coordinator/group/wire-members.ts'

const { ASSIGNMENT, groupId } = members

t.test('expectStop after waitForGroup also covers a member without partitions that syncs last', async (t) => {
  const { test, end } = await members.start(t)
  const { broker, wire: looker } = test
  const leader = await test.connect(members.KAFKAJS)
  const { memberId } = await members.joinAlone(leader)
  const follower = await members.beginJoin(test)
  const { generationId } = await members.sendJoin(leader, memberId)
  await follower.joined
  const sync = { groupId, generationId, assignments: [] }
  await leader.send(API_KEY.SYNC_GROUP, 3, { ...sync, memberId, assignments: [{ memberId, assignment: ASSIGNMENT }] })
  await members.fetchOrders(leader, 0)

  const expected = broker.waitForGroup(groupId, { members: 2, service: true }).then(() => broker.expectStop(groupId))
  await looker.send(API_KEY.LIST_GROUPS, 0, {}, { clientId: 'admin' })
  await follower.wire.send(API_KEY.SYNC_GROUP, 3, { ...sync, memberId: follower.memberId })
  await expected
  for (const wire of [leader, follower.wire]) await end(wire)
  await t.resolves(broker.waitForIdle({ quietMs: 0 }))
})

t.test('a member that never asks for its assignment holds a wait up only for a while', async (t) => {
  const time = new ManualTime()
  const positions = new Positions(time, () => [])
  const [link, member] = [{ clientId: 'c' } as never, { groupId: 'g', memberId: 'm' }]
  const look = () => positions.missingIn({ groupId: 'g', members: [{ memberId: 'm', partitions: [] }] }, [])
  positions.assigned(link, member)
  t.equal(look(), undefined)
  positions.heard(link, member, 'join', true)
  t.equal(look(), 'member m has not asked for its assignment yet')
  time.advance(2001)
  t.equal(Array.from({ length: 50 }, look).at(-1), undefined)
})
