// Needs: bundles
// The suite in compat/features/console tests
// the console in a browser.
import t from 'tap'
import { API_KEY } from '../../../protocol/api/index.ts'
import { startBroker } from '../../../src/entry/library/start-broker.ts'
import type { Found, Group, Groups, Quota, Reset, User } from '../../../src/tools/console/answers.ts'
import { Wire } from '../../api/harness.ts'
import { joinOf } from '../../api/streams-commands.ts'
import { Program, run } from '../../node/broker-process.ts'
import { routesAt } from './routes.ts'

const schema = { type: 'record', name: 'Order', fields: [{ name: 'id', type: 'long' }] }
const broker = await startBroker({
  console: true,
  topics: { orders: 2 },
  schemaRegistry: { schemas: { 'a/b': { schema } } },
})
t.teardown(() => broker.stop())
const { get, post, ok, refusal, until } = routesAt(broker.consoleUrl)

t.test(
  "for consumer, share and streams groups, the web console lists a group's members, and can reset the group's offsets after all members have left",
  async (t) => {
    await broker.produce('orders', ['a', 'b', 'c'])
    const wire = await Wire.open(broker.port)
    t.teardown(() => wire.close())
    t.match(await refusal('GET', 'group?id=nobody'), /^404 There is no group nobody/)
    const subscribedTopicNames = ['orders']
    const heartbeats = {
      consumer: (member: { groupId: string; memberId: string; memberEpoch: number }) =>
        wire.send(API_KEY.CONSUMER_GROUP_HEARTBEAT, 1, {
          ...member,
          ...(member.memberEpoch === 0 && { subscribedTopicNames, rebalanceTimeoutMs: 60_000, topicPartitions: [] }),
        }),
      share: (member: { groupId: string; memberId: string; memberEpoch: number }) =>
        wire.send(API_KEY.SHARE_GROUP_HEARTBEAT, 1, { ...member, subscribedTopicNames }),
      streams: (member: { groupId: string; memberId: string; memberEpoch: number }) =>
        wire.send(API_KEY.STREAMS_GROUP_HEARTBEAT, 0, {
          endpointInformationEpoch: 0,
          ...(member.memberEpoch === 0 && joinOf('m', '0:orders')),
          ...member,
        }),
    }
    for (const [type, heartbeat] of Object.entries(heartbeats)) {
      const member = { groupId: type, memberId: 'm', memberEpoch: 0 }
      const group = await until<Group>(
        `group?id=${type}`,
        ({ members }) => members[0]?.partitions.length === 2,
        async () => {
          member.memberEpoch = (await heartbeat(member)).memberEpoch
        },
      )
      t.match(group, { type, members: [{ id: 'm' }], partitions: [{ topic: 'orders', end: 3 }, { end: 0 }] })
      t.match((await get<Groups>('groups')).groups.at(-1), { id: type, type, members: 1, topics: ['orders'] })
      const { changes } = await get<Reset>(`group/reset-preview?id=${type}&topic=orders&to=offset&value=1`)
      t.match(changes, [{ offset: 1 }, { offset: 0 }])
      t.match(await refusal('POST', 'group/offsets', { id: type, offsets: changes }), /^400 .* has members/)
      await heartbeat({ ...member, memberEpoch: -1 })
      await post('group/offsets', { id: type, offsets: changes })
      t.match(await until<Group>(`group?id=${type}`, ({ lag }) => lag === 2), {
        partitions: [{ committed: 1 }, { committed: 0 }],
      })
      await ok('DELETE', `group?id=${type}`)
    }
    t.strictSame(await get('groups'), { groups: [], problems: [] })
  },
)

t.test('the HTTP API returns status 400 for an unexpected body field or query parameter', async (t) => {
  t.match(await refusal('DELETE', 'topics/orders/records', { partition: 1 }), /^400 there is no field partition/)
  t.match(
    await refusal('POST', 'topics/orders/configs?value=1', { name: 'retention.ms' }),
    /^400 .* no parameter value/,
  )
})

t.test(
  'if a Kafka Streams task reads two topics with different partition counts, the console does not list partitions that the smaller topic lacks',
  async (t) => {
    await post('topics', { name: 'rates' })
    const wire = await Wire.open(broker.port)
    t.teardown(() => wire.close())
    const member = { groupId: 'app', memberId: 'm', memberEpoch: 0, endpointInformationEpoch: 0 }
    const heartbeat = async () => {
      const request = { ...(member.memberEpoch === 0 && joinOf('m', '0:orders,rates')), ...member }
      member.memberEpoch = (await wire.send(API_KEY.STREAMS_GROUP_HEARTBEAT, 0, request)).memberEpoch
    }
    const group = await until<Group>('group?id=app', ({ members }) => members[0]?.partitions.length, heartbeat)
    for (const { partitions } of [group, group.members[0]!])
      t.strictSame(partitions.map(({ topic, partition }) => `${topic}-${partition}`).sort(), [
        'orders-0',
        'orders-1',
        'rates-0',
      ])
    member.memberEpoch = -1
    await heartbeat()
    await ok('DELETE', 'group?id=app')
  },
)

t.test(
  'the console decodes a record value with its registered schema, whether the console runs inside a broker or as a separate process',
  async (t) => {
    await post('topics', { name: 'framed' })
    await post('topics/framed/records', { record: { value: '{"id":9007199254740993}' }, subject: 'a/b' })
    t.match(await refusal('POST', 'topics/framed/records', { record: { value: '{}' }, subject: 'a/b' }), /^400 .*id/)
    t.match(await refusal('DELETE', 'topics/_schemas'), /^400 _schemas is an internal topic/)
    const servers = ['-b', broker.bootstrapServers, '--schema-registry', broker.schemaRegistryUrl!]
    const program = new Program({ args: ['console', '--port', '0', ...servers] })
    t.teardown(() => program.kill())
    await program.waitFor('it had an address', ({ stdout }) => stdout.endsWith('\n'))
    for (const routes of [routesAt(broker.consoleUrl), routesAt(/^console: (.*)/.exec(program.stdout)![1])]) {
      const { records } = await routes.post<Found>('topics/framed/search')
      t.match(records[0]!.value!.decoded, { schemaId: 1, type: 'AVRO', json: '{"id":9007199254740993}' })
      t.match(await routes.get('subject?name=a/b'), { versions: [1], compatibility: 'BACKWARD' })
      t.match(await routes.refusal('GET', 'subject?name=none'), /^404/)
    }
  },
)

t.test(
  'the console and the command line report a topic that does not exist, and suggest the most similar topic name',
  async (t) => {
    t.equal(await refusal('GET', 'topics/nope'), '404 There is no topic nope.')
    for (const [method, path] of [
      ['GET', 'topics/ordres'],
      ['DELETE', 'topics/ordres'],
      ['POST', 'topics/ordres/search'],
      ['GET', 'topics/ordres/configs'],
    ])
      t.equal(await refusal(method!, path!), '404 There is no topic ordres. Did you mean orders?')
    const { stderr } = await run(['consume', 'ordres', '--exit', '-b', broker.bootstrapServers])
    t.equal(stderr, 'odradek: There is no topic ordres. Did you mean orders? (UNKNOWN_TOPIC_OR_PARTITION)\n')
  },
)

t.test('odradek console refuses to listen beyond loopback without a login', async (t) => {
  const { code, stderr } = await run(['console', '--host', '192.0.2.1', '-b', broker.bootstrapServers])
  t.match({ code, stderr }, { code: 1, stderr: /needs --login or \$ODRADEK_CONSOLE_PASSWORD/ })
})

t.test('the console creates and deletes SCRAM users and client quotas', async (t) => {
  await post('users', { name: 'alice', password: 'secret' })
  await post('quotas', { user: '<default>', clientId: 'batch', key: 'consumer_byte_rate', value: 1024 })
  const quotas = await until<Quota[]>('quotas', ({ length }) => length > 0)
  t.strictSame(quotas, [{ user: '<default>', clientId: 'batch', ip: null, key: 'consumer_byte_rate', value: 1024 }])
  t.match(await get('users'), [{ name: 'alice', mechanisms: ['SCRAM-SHA-256', 'SCRAM-SHA-512'] }])
  await ok('DELETE', 'users?name=alice')
  await ok('DELETE', 'quotas?user=<default>&clientId=batch&key=consumer_byte_rate')
  await until<Quota[]>('quotas', ({ length }) => length === 0)
  t.strictSame(await get<User[]>('users'), [])
})

t.test("injected faults affect the console's writes, but not its reads", async (t) => {
  const metadata = broker.faults.disconnect('Metadata')
  broker.faults.error('Produce', 'NOT_ENOUGH_REPLICAS', { times: 1 })
  t.match(await refusal('POST', 'topics/orders/records', { record: { value: 'x' } }), /^400 .*NOT_ENOUGH_REPLICAS/)
  t.equal(metadata.hits, 0)
  metadata.remove()
})
