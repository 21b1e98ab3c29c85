import t from 'tap'
import { API_KEY } from '../../../protocol/api/index.ts'
import { ErrorCode } from '../../../protocol/errors.ts'
import { coordinator } from '../../api/group-harness.ts'
import { TestBroker } from '../../api/harness.ts'
import { joinOf } from '../../api/streams-commands.ts'
import { until } from '../../until.ts'
import { KEEP_SESSIONS, onlyFinding } from './setup.ts'

t.test('a streams group whose source topic does not exist is reported', async (t) => {
  const test = await TestBroker.start(t, { topics: { invoices: { partitions: 1 } } })
  await coordinator(test, 'app')
  const request = {
    ...joinOf('a', '0:invioces'),
    groupId: 'app',
    memberId: 'a',
    memberEpoch: 0,
    endpointInformationEpoch: 0,
  }
  await until(async () => (await test.send(API_KEY.STREAMS_GROUP_HEARTBEAT, 0, request)).errorCode === ErrorCode.NONE)
  await test.broker.clock.advance('15s', KEEP_SESSIONS)
  t.match(await onlyFinding(t, test.broker), {
    kind: 'missing-topic',
    groupId: 'app',
    advice: /^Subscribe to invoices/,
  })
})
