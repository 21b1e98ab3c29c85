import t from 'tap'
import { ErrorCode, errorName } from '../../../protocol/errors.ts'
import { RefusalLog } from '../../../src/api/observer/refusal-log.ts'
import { silentLogger } from '../../../src/base/logger.ts'
import { start } from '../../tools/controls/setup.ts'
import { doctor, impatient, producerOf, send } from '../../tools/findings/setup.ts'

function refusalLog() {
  const lines: [string, unknown][] = []
  const log = new RefusalLog({ ...silentLogger, warn: (line, fields) => lines.push([line, fields]) })
  const add = (api: string, code: number, fields = {}, nowMs = 100_000) =>
    log.add({ clientId: 'shop', host: '::1' }, api, code, { error: errorName(code), ...fields }, nowMs)
  return { log, lines, add }
}

t.test('a refusal that no retry cures is logged once, with client, topic and remedy', async (t) => {
  const { log, lines, add } = refusalLog()
  for (const _ of [1, 2]) add('Produce', ErrorCode.MESSAGE_TOO_LARGE, { topic: 'orders' })
  add('CreateTopics', ErrorCode.INVALID_CONFIG, { topic: 'orders', message: 'Unknown topic config name: x' })
  t.match(lines, [
    [/^refused Produce with MESSAGE_TOO_LARGE\. Send smaller/, { client: 'shop', topic: 'orders' }],
    [/^refused CreateTopics with INVALID_CONFIG/, { reason: /Unknown topic config/ }],
  ])
  t.equal(lines.length, 2)
  t.match(log.recent(100_000), [{ count: 2 }, { count: 1 }])
})

t.test('each denial is logged once for its user, and again after half an hour without it', async (t) => {
  const { lines, add } = refusalLog()
  const deny = (principal: string, nowMs?: number) => {
    const denial = { principal, host: '::1', operation: 'DELETE', resourceType: 'TOPIC', name: 'orders' }
    add('DeleteTopics', ErrorCode.TOPIC_AUTHORIZATION_FAILED, { topic: 'orders', denial }, nowMs)
  }
  for (const user of ['User:alice', 'User:bruno', 'User:alice']) deny(user)
  deny('User:alice', 3_600_000)
  t.match(
    lines,
    ['User:alice', 'User:bruno', 'User:alice'].map((user) => [
      `"odradek acls add --allow-principal ${user} --operation Delete --topic orders"`,
      { user, operation: 'Delete', resource: 'topic orders' },
    ]),
  )
})

t.test('errors that clients retry or expect, and injected ones, are not logged', async (t) => {
  const { lines, add } = refusalLog()
  add('Produce', ErrorCode.NOT_LEADER_OR_FOLLOWER)
  add('Fetch', ErrorCode.OFFSET_OUT_OF_RANGE)
  add('Heartbeat', ErrorCode.UNKNOWN_MEMBER_ID)
  add('CreateTopics', ErrorCode.TOPIC_ALREADY_EXISTS)
  add('DescribeAcls', ErrorCode.SECURITY_DISABLED)
  add('Produce', ErrorCode.MESSAGE_TOO_LARGE, { isInjected: true })
  t.same(lines, [])
})

t.test('a change of the voters that is done already is not logged, but one that has failed is', async (t) => {
  const { lines, add } = refusalLog()
  const addBoth = (message: string) => {
    add('AddRaftVoter', ErrorCode.DUPLICATE_VOTER, { message })
    add('RemoveRaftVoter', ErrorCode.VOTER_NOT_FOUND, { message })
  }
  addBoth('nothing to change: node 2')
  t.same(lines, [])
  addBoth('node 2 has another directory id')
  t.match(
    lines.map(([line]) => line),
    [/^refused AddRaftVoter with DUPLICATE_VOTER/, /^refused RemoveRaftVoter with VOTER_NOT_FOUND/],
  )
})

t.test('a flood of different refusals gives 21 lines a minute, and is kept in bounded memory', async (t) => {
  const { log, lines, add } = refusalLog()
  for (let n = 0; n < 1000; n++) add('Metadata', ErrorCode.INVALID_TOPIC_EXCEPTION, { topic: `bad ${n}` })
  t.equal(lines.length, 21)
  t.equal(log.recent(100_000).length, 200)
  add('Produce', ErrorCode.INVALID_RECORD, {}, 200_000)
  t.equal(lines.length, 22)
})

t.test('doctor lists single refusals, also after a success, and exits with 0', async (t) => {
  const { broker } = await start(t, { orders: {} })
  const kafka = impatient(broker)
  const [admin, consumer, producer] = [kafka.admin(), kafka.consumer({ groupId: 'g' }), await producerOf(t, kafka)]
  t.teardown(() => Promise.all([admin.disconnect(), consumer.disconnect()]))
  await t.rejects(admin.createTopics({ topics: [{ topic: 'payments', replicationFactor: 3 }] }))
  await t.rejects(consumer.subscribe({ topic: 'orders.*' }))
  await t.rejects(send(producer, 'orders', { value: 'x'.repeat(2_000_000) }))
  await send(producer, 'orders')
  const { code, stdout } = await doctor(broker.bootstrapServers)
  t.equal(code, 0)
  t.match(stdout, /^Refused recently:/)
  t.match(stdout, /Client shop got INVALID_REPLICATION_FACTOR from CreateTopics for topic payments.*no more replicas/)
  t.match(stdout, /INVALID_TOPIC_EXCEPTION from Metadata for topic orders\.\*.*give a regular expression/)
  t.match(stdout, /MESSAGE_TOO_LARGE from Produce for topic orders.*max\.message\.bytes/)
  await broker.reset()
  t.equal((await doctor(broker.bootstrapServers)).stdout, 'No findings.\n')
})
