import t from 'tap'
import { API_KEY } from '../../../protocol/api/index.ts'
import { ErrorCode } from '../../../protocol/errors.ts'
import { coordinator } from '../../api/group-harness.ts'
import { TestBroker } from '../../api/harness.ts'
import { run } from '../../node/broker-process.ts'
import { until } from '../../until.ts'
import { KEEP_SESSIONS, kindsOf, onlyFinding } from './setup.ts'

const groupId = 'billing'

interface Subscription {
  readonly subscribedTopicNames?: string[]
  readonly subscribedTopicRegex?: string
}

/**
 * Adds one group member for each subscription, and sends heartbeats until the group is stable. The members use the
 * consumer protocol (KIP-848).
 */
async function join(test: TestBroker, ...subscriptions: Subscription[]): Promise<void> {
  await coordinator(test, groupId)
  const members = subscriptions.map((subscription, at) => ({
    groupId,
    memberId: `member-${at}`,
    memberEpoch: 0,
    rebalanceTimeoutMs: 60_000,
    topicPartitions: [] as { topicId: string; partitions: number[] }[],
    ...subscription,
  }))
  await until(async () => {
    for (const member of members) {
      const { errorCode, memberEpoch, assignment } = await test.send(API_KEY.CONSUMER_GROUP_HEARTBEAT, 1, member)
      if (errorCode !== ErrorCode.NONE) return false
      member.memberEpoch = memberEpoch
      member.topicPartitions = assignment?.topicPartitions ?? member.topicPartitions
    }
    const request = { groupIds: [groupId], includeAuthorizedOperations: false }
    const { groups } = await test.send(API_KEY.CONSUMER_GROUP_DESCRIBE, 1, request)
    return groups[0]!.groupState === 'Stable' && members.some(({ topicPartitions }) => topicPartitions.length > 0)
  })
}

const ORDERS: Subscription = { subscribedTopicNames: ['orders'] }

t.test(
  'the health checks find no problem in a KIP-848 consumer group that has a partition for each member',
  async (t) => {
    const test = await TestBroker.start(t, { topics: { orders: { partitions: 2 } } })
    await join(test, ORDERS, ORDERS)
    await test.broker.clock.advance('2m', KEEP_SESSIONS)
    t.same(await kindsOf(test.broker), [])
  },
)

for (const [by, subscription] of Object.entries({ name: ORDERS, pattern: { subscribedTopicRegex: 'ord.*' } })) {
  t.test(
    `the health checks report members without partitions once their KIP-848 group has been stable for a while (subscription by topic ${by})`,
    async (t) => {
      const test = await TestBroker.start(t, { topics: { orders: { partitions: 1 } } })
      await join(test, subscription, subscription)
      t.same(await kindsOf(test.broker), [])
      await test.broker.clock.advance('2m', KEEP_SESSIONS)
      t.match(await onlyFinding(t, test.broker), {
        kind: 'idle-members',
        summary: 'Group billing has 2 members for 1 partition.',
      })
    },
  )
}

t.test('doctor names the missing topic to which a KIP-848 member subscribes', async (t) => {
  const test = await TestBroker.start(t, { topics: { orders: { partitions: 1 }, refunds: { partitions: 1 } } })
  await join(test, { subscribedTopicNames: ['orders', 'refnuds'] })
  await test.broker.clock.advance('15s', KEEP_SESSIONS)
  t.match(await onlyFinding(t, test.broker), { kind: 'missing-topic', groupId, advice: /^Subscribe to refunds/ })
  const { stdout } = await run(['doctor', '-b', test.broker.bootstrapServers])
  t.match(stdout, 'Group billing subscribes to topic refnuds, which does not exist.')
})
