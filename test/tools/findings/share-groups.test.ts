import t from 'tap'
import { API_KEY } from '../../../protocol/api/index.ts'
import { ErrorCode } from '../../../protocol/errors.ts'
import { coordinator } from '../../api/group-harness.ts'
import { TestBroker } from '../../api/harness.ts'
import { until } from '../../until.ts'
import { KEEP_SESSIONS, kindsOf, onlyFinding } from './setup.ts'

const groupId = 'workers'

async function join(test: TestBroker, memberId: string, ...subscribedTopicNames: string[]): Promise<void> {
  await coordinator(test, groupId)
  const request = { groupId, memberId, memberEpoch: 0, subscribedTopicNames }
  await until(async () => (await test.send(API_KEY.SHARE_GROUP_HEARTBEAT, 1, request)).errorCode === ErrorCode.NONE)
}

t.test('the health checks find no problem in a share group that has more members than partitions', async (t) => {
  const test = await TestBroker.start(t, { topics: { jobs: { partitions: 1 } } })
  for (const member of ['a', 'b', 'c']) await join(test, member, 'jobs')
  await test.broker.clock.advance('2m', KEEP_SESSIONS)
  t.same(await kindsOf(test.broker), [])
})

t.test('a share group that subscribes to a missing topic is reported', async (t) => {
  const test = await TestBroker.start(t, { topics: { invoices: { partitions: 1 } } })
  await join(test, 'a', 'invioces')
  await test.broker.clock.advance('15s', KEEP_SESSIONS)
  t.match(await onlyFinding(t, test.broker), { kind: 'missing-topic', groupId, advice: /^Subscribe to invoices/ })
})
