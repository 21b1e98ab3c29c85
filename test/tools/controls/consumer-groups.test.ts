import t from 'tap'
import { API_KEY } from '../../../protocol/api/index.ts'
import { ErrorCode } from '../../../protocol/errors.ts'
import { coordinator } from '../../api/group-harness.ts'
import { TestBroker } from '../../api/harness.ts'
import { runCommand } from '../../entry/cli/command.ts'

const groupId = 'readers'

/**
 * Returns a group member that uses the consumer protocol (KIP-848). The member sends a heartbeat only when the test
 * asks for one, and accepts its assignment at once.
 */
function memberOf(test: TestBroker, memberId: string) {
  let memberEpoch = 0
  let topicPartitions: { topicId: string; partitions: number[] }[] = []
  const subscription = { rebalanceTimeoutMs: 60_000, subscribedTopicNames: ['orders'] }
  async function heartbeat(): Promise<number> {
    const request = { groupId, memberId, memberEpoch, topicPartitions, ...subscription }
    const answer = await test.send(API_KEY.CONSUMER_GROUP_HEARTBEAT, 1, request)
    memberEpoch = answer.memberEpoch
    topicPartitions = answer.assignment?.topicPartitions ?? []
    return answer.errorCode
  }
  return {
    heartbeat,
    async join() {
      await coordinator(test, groupId)
      while ((await heartbeat()) !== ErrorCode.NONE);
    },
    commit(committedOffset: number) {
      const topics = [{ name: 'orders', partitions: [{ partitionIndex: 0, committedOffset, committedMetadata: '' }] }]
      return test.send(API_KEY.OFFSET_COMMIT, 9, { groupId, memberId, generationIdOrMemberEpoch: memberEpoch, topics })
    },
    leave: () => test.send(API_KEY.CONSUMER_GROUP_HEARTBEAT, 1, { groupId, memberId, memberEpoch: -1 }),
  }
}

t.test('a group that uses the new consumer protocol (KIP-848)', async (t) => {
  const test = await TestBroker.start(t, {
    topics: { orders: { partitions: 1, seed: ['a', 'b'] }, other: { partitions: 1, seed: ['c'] } },
    controls: 0,
  })
  const { broker } = test
  const odradek = async (...args: string[]) => {
    const { stdout, stderr } = await runCommand([...args, '-b', broker.bootstrapServers])
    return stdout + stderr
  }
  const member = memberOf(test, 'member-1')
  await member.join()
  await member.commit(2)

  await t.test(
    'is seen as stable by waitForGroup(), and appears in the output of `odradek groups` and in the metrics',
    async (t) => {
      const group = await broker.waitForGroup(groupId, { members: 1, timeoutMs: 1 })
      t.match(group, { state: 'Stable', members: [{ memberId: 'member-1' }] })
      t.equal((await broker.waitForNoLag(groupId)).length, 1)
      t.match(await odradek('groups', 'list'), /readers/)
      t.match(await odradek('groups', 'describe', groupId), /orders +0 +2 +2 +0 .*member-1/)
      const metrics = await (await fetch(`${broker.controlsUrl}/metrics`)).text()
      t.match(metrics, '_group_count{protocol="consumer"} 1\n')
      t.match(metrics, '_consumer_group_count{state="Stable"} 1\n')
      t.match(metrics, '_consumer_group_rebalance_count 1\n')
    },
  )

  await t.test(
    'lets the command `odradek consume` join, although that command uses the classic protocol',
    async (t) => {
      t.equal(await odradek('consume', 'other', '--group', groupId, '-o', 'beginning', '-e'), 'c\n')
      t.equal(await member.heartbeat(), ErrorCode.NONE)
      t.match(await odradek('groups', 'describe', groupId), /Stable, 1 members.* other +0 +1 +1 +0 /s)
    },
  )

  await t.test('refuses commands that change its offsets while it has members', async (t) => {
    const reset = () =>
      odradek('groups', 'reset-offsets', groupId, '--topic', 'orders', '--to-offset', '1', '--execute')
    t.match(await reset(), /has members \(Stable\)/)
    t.match(await odradek('groups', 'delete', groupId), /^odradek: .*readers/)
    await member.leave()
    t.match(await reset(), /readers +orders +0 +2 +1\n/)
    t.equal(await odradek('consume', 'orders', '--group', groupId, '-e'), 'b\n', 'as a classic group again')
  })

  await t.test(
    'removes a silent member once the clock is advanced past the session timeout, and activity.groupEvents() gives the reason for the removal',
    async (t) => {
      const silent = memberOf(test, 'silent')
      await silent.join()
      await broker.clock.advance('46s')
      t.match(broker.activity.groupEvents(groupId).at(-1), {
        groupId,
        reason: 'member silent sent no heartbeat for 45000 ms',
      })
      t.equal(await silent.heartbeat(), ErrorCode.UNKNOWN_MEMBER_ID)
    },
  )

  await t.test(
    'is removed when the broker is reset, and gets its offsets back when a snapshot is restored',
    async (t) => {
      await memberOf(test, 'member-2').join()
      await broker.snapshot()
      await broker.reset()
      t.same((await test.send(API_KEY.LIST_GROUPS, 5, { statesFilter: [], typesFilter: [] })).groups, [])
      await broker.restore()
      t.match(await odradek('groups', 'describe', groupId), /orders +0 +2 +2 +0/)
      await odradek('groups', 'delete', groupId)
      t.notMatch(await odradek('groups', 'list'), /readers/)
    },
  )
})
