import t, { type Test } from 'tap'
import { API_KEY } from '../../../protocol/api/index.ts'
import { ErrorCode } from '../../../protocol/errors.ts'
import type { TestBroker } from '../../api/harness.ts'
import { runCommand } from '../../entry/cli/command.ts'
import { until } from '../../until.ts'
import { beginJoin, captureLog, groupId, JAVA, JOINS, joinAlone, KAFKAJS, newId, start } from './wire-members.ts'

t.test('a classic member whose client has disconnected stays until a rebalance waits for it', async (t) => {
  const { test, members, end, wait } = await start(t)
  const wire = await test.connect(KAFKAJS)
  const { memberId } = await joinAlone(wire)
  await end(wire)
  await wait()
  t.same(await members(), [memberId])
  const next = await beginJoin(test)
  t.match(await next.joined, { errorCode: ErrorCode.NONE, leader: next.memberId, members: { length: 1 } })
})

t.test('a join that was waiting, and a member id that was never used, hold up no one', async (t) => {
  const { test, members, end } = await start(t)
  const [first, idle] = [await test.connect(KAFKAJS), await test.connect(KAFKAJS)]
  await joinAlone(first)
  await newId(idle)
  const killed = await beginJoin(test)
  const last = await beginJoin(test)
  for (const wire of [killed.wire, idle, first]) await end(wire)
  await last.joined
  await until(async () => (await members()).length === 1)
  t.same(await members(), [last.memberId])
})

const KEEPERS: Record<string, (t: Test) => Promise<Awaited<ReturnType<typeof start>>>> = {
  async 'is paused'(t) {
    const started = await start(t)
    await joinAlone(await started.test.connect(KAFKAJS))
    return started
  },
  async 'has reconnected'(t) {
    const started = await start(t)
    const wire = await started.test.connect(KAFKAJS)
    const member = await joinAlone(wire)
    await started.end(wire)
    await started.test.send(API_KEY.HEARTBEAT, 3, member)
    return started
  },
  async 'has ended one of two connections'(t) {
    const started = await start(t)
    const [one, other] = [await started.test.connect(KAFKAJS), await started.test.connect(KAFKAJS)]
    await other.send(API_KEY.HEARTBEAT, 3, await joinAlone(one))
    await started.end(other)
    return started
  },
  async 'was disconnected by an injected fault'(t) {
    const started = await start(t)
    const wire = await started.test.connect(KAFKAJS)
    const member = await joinAlone(wire)
    started.test.broker.faults.disconnect('Heartbeat', { times: 1 })
    await t.rejects(wire.send(API_KEY.HEARTBEAT, 3, member))
    return started
  },
  async 'is of an unknown library'(t) {
    const started = await start(t)
    const wire = await started.test.connect('home-made')
    await joinAlone(wire)
    await started.end(wire)
    return started
  },
  async 'still has another connection'(t) {
    const started = await start(t)
    const [wire] = [await started.test.connect(JAVA), await started.test.connect(JAVA)]
    await joinAlone(wire)
    await started.end(wire)
    return started
  },
  async 'has disconnected from a broker in production'(t) {
    const started = await start(t, { profile: 'production' })
    const wire = await started.test.connect(KAFKAJS)
    await joinAlone(wire)
    await started.end(wire)
    return started
  },
}

for (const [what, arrange] of Object.entries(KEEPERS)) {
  t.test(`a rebalance waits for the session of a member that ${what}`, async (t) => {
    const { test, members, wait } = await arrange(t)
    await beginJoin(test)
    await wait()
    t.equal((await members()).length, 2)
  })
}

for (const [type, join] of Object.entries(JOINS)) {
  t.test(`a ${type} group drops a disconnected member when another joins, and keeps a paused one`, async (t) => {
    const { test, members, end, wait } = await start(t)
    const [paused, killed] = [await test.connect(KAFKAJS), await test.connect(KAFKAJS)]
    await join(paused, 'paused')
    await join(killed, 'killed')
    await end(killed)
    await join(await test.connect(KAFKAJS), 'next')
    await wait()
    t.same(await members(), ['next', 'paused'])
  })
}

t.test('a survivor gets the partitions of a killed member', async (t) => {
  const { test, members, end, wait } = await start(t)
  const [killed, survivor] = [await test.connect(KAFKAJS), await test.connect(KAFKAJS)]
  await JOINS.share(survivor, 'survivor')
  let { memberEpoch, assignment } = await JOINS.share(killed, 'killed')
  await until(async () => {
    const request = { groupId, memberId: 'killed', memberEpoch }
    ;({ memberEpoch, assignment } = await killed.send(API_KEY.SHARE_GROUP_HEARTBEAT, 1, request))
    return assignment?.topicPartitions.length
  })
  await end(killed)
  await wait()
  t.same(await members(), ['killed', 'survivor'], 'a living client may still be about to reconnect')
  await test.broker.clock.advance('3s')
  t.same(await members(), ['survivor'])
})

const topics = [{ name: 'orders', partitions: [{ partitionIndex: 0, committedOffset: 0n, committedMetadata: null }] }]
const CHANGES = {
  async reset(test: TestBroker) {
    const request = { groupId, memberId: '', generationIdOrMemberEpoch: -1, topics }
    return (await test.send(API_KEY.OFFSET_COMMIT, 8, request)).topics[0]!.partitions[0]!.errorCode
  },
  async 'deletion of offsets'(test: TestBroker) {
    return (await test.send(API_KEY.OFFSET_DELETE, 0, { groupId, topics })).topics[0]!.partitions[0]!.errorCode
  },
  async deletion(test: TestBroker) {
    return (await test.send(API_KEY.DELETE_GROUPS, 2, { groupsNames: [groupId] })).results[0]!.errorCode
  },
}

for (const [name, change] of Object.entries(CHANGES)) {
  t.test(`a living member blocks a ${name}, and a killed one does not`, async (t) => {
    const { test, end, wait } = await start(t)
    const wire = await test.connect(KAFKAJS)
    await JOINS.consumer(wire, 'killed', name === 'reset' ? 'pod-1' : null)
    t.not(await change(test), ErrorCode.NONE)
    await end(wire)
    await wait()
    t.equal(await change(test), ErrorCode.NONE)
  })
}

t.test('a description, with which tools begin a reset, waits for the grace of a killed member', async (t) => {
  const { test, end } = await start(t, { logLevel: 'info' })
  const log = captureLog(t)
  const wire = await test.connect(KAFKAJS)
  await joinAlone(wire)
  await end(wire)
  await test.broker.clock.advance('3500ms')
  const { groups } = await test.send(API_KEY.DESCRIBE_GROUPS, 5, { groups: [groupId] })
  t.match(groups[0], { groupState: 'Empty', members: { length: 0 } })
  t.match(log(), /disconnected without leaving\. Apache Kafka would have waited for it for up to 600 s.*group=billing/)
})

t.test('a description leaves a member alone that reconnects, and a look of our own tools any member', async (t) => {
  const { test, members, end, wait } = await start(t)
  const [first, second] = [await test.connect(KAFKAJS), await test.connect(KAFKAJS)]
  const member = await joinAlone(first)
  await end(first)
  await test.broker.clock.advance('600ms')
  const describe = async (name: string) =>
    (await test.connect(name)).send(API_KEY.DESCRIBE_GROUPS, 5, { groups: [groupId] })
  const described = describe('exporter')
  await test.isResponding()
  t.match(await second.send(API_KEY.HEARTBEAT, 3, member), { errorCode: ErrorCode.NONE })
  t.match((await described).groups[0], { groupState: 'Stable' })
  await end(second)
  for (let round = 0; round < 3; round++) await wait()
  await describe('odradek')
  t.same(await members(), [member.memberId])
})

t.test('reset-offsets removes a killed member only with --execute', async (t) => {
  const { test, members, end, wait } = await start(t)
  const wire = await test.connect(KAFKAJS)
  await joinAlone(wire, 'pod-1')
  await end(wire)
  await wait()
  const reset = [
    'groups',
    'reset-offsets',
    groupId,
    '--topic',
    'orders',
    '--to-earliest',
    '-b',
    test.broker.bootstrapServers,
  ]
  t.match(await runCommand(reset), { code: 1 })
  t.equal((await members()).length, 1)
  t.match(await runCommand([...reset, '--execute']), { code: 0 })
})

t.test('a killed static member stays beside a survivor, and goes when a rebalance waits for it', async (t) => {
  const { test, members, end, wait } = await start(t)
  const wire = await test.connect(KAFKAJS)
  await JOINS.consumer(await test.connect(KAFKAJS), 'survivor')
  await JOINS.consumer(wire, 'killed', 'pod-1')
  await end(wire)
  await wait()
  await test.send(API_KEY.CONSUMER_GROUP_DESCRIBE, 1, { groupIds: [groupId], includeAuthorizedOperations: false })
  await CHANGES.reset(test)
  t.same(await members(), ['killed', 'survivor'])
  await JOINS.consumer(await test.connect(KAFKAJS), 'next')
  await wait()
  t.same(await members(), ['next', 'survivor'])
})

t.test('a static member that has left for a restart keeps its place', async (t) => {
  const { test, members, end, wait } = await start(t)
  const wire = await test.connect(KAFKAJS)
  await JOINS.consumer(wire, 'away', 'pod-1')
  await wire.send(API_KEY.CONSUMER_GROUP_HEARTBEAT, 1, {
    groupId,
    memberId: 'away',
    instanceId: 'pod-1',
    memberEpoch: -2,
  })
  await end(wire)
  await wait()
  t.same(await members(), ['away'])
})

t.test('a classic rebalance does not wait for a killed static member', async (t) => {
  const { test, end } = await start(t)
  const wire = await test.connect(KAFKAJS)
  await joinAlone(wire, 'pod-1')
  await end(wire)
  t.match(await (await beginJoin(test)).joined, { errorCode: ErrorCode.NONE, members: { length: 1 } })
})

for (const type of ['consumer', 'streams'] as const) {
  t.test(`in a ${type} group the successor of a killed static member gets its id, and a twin does not`, async (t) => {
    const { test, members, end } = await start(t)
    const [first, second] = [await test.connect(KAFKAJS), await test.connect(KAFKAJS)]
    await JOINS[type](first, 'killed', 'pod-1')
    t.match(await JOINS[type](second, 'twin', 'pod-1'), { errorCode: ErrorCode.UNRELEASED_INSTANCE_ID })
    await end(first)
    t.match(await JOINS[type](second, 'next', 'pod-1'), { errorCode: ErrorCode.NONE })
    t.same(await members(), ['next'])
  })
}

t.test('in production the successor is refused, and the log says when the id is free', async (t) => {
  const { test, end } = await start(t, { profile: 'production', logLevel: 'warn' })
  const log = captureLog(t)
  const [first, second] = [await test.connect(KAFKAJS), await test.connect(KAFKAJS)]
  await JOINS.consumer(first, 'killed', 'pod-1')
  await JOINS.consumer(second, 'twin', 'pod-1')
  t.notMatch(log(), /no longer connected/)
  const cut = await test.connect(KAFKAJS)
  await JOINS.consumer(cut, 'cut-off', 'pod-2')
  test.broker.faults.disconnect('Metadata', { times: 1 })
  await t.rejects(cut.send(API_KEY.METADATA, 9, { topics: [] }))
  await JOINS.consumer(second, 'twin', 'pod-2')
  t.notMatch(log(), /no longer connected/, 'the broker has closed that connection')
  await end(first)
  t.match(await JOINS.consumer(second, 'next', 'pod-1'), { errorCode: ErrorCode.UNRELEASED_INSTANCE_ID })
  t.match(log(), /is no longer connected\. The id is free 45 s after.*instance=pod-1/)
})

t.test('a joining member of a consumer group gets the partitions of a killed one with its first answer', async (t) => {
  const { test, end } = await start(t)
  const killed = await test.connect('librdkafka')
  await JOINS.consumer(killed, 'killed')
  await end(killed)
  const answer = await JOINS.consumer(await test.connect('librdkafka'), 'next')
  t.same(answer.assignment?.topicPartitions[0]?.partitions, [0, 1])
})

t.test('a removed member that returns makes its group wait for sessions, and the log says so', async (t) => {
  const { test, members, end, wait } = await start(t, { logLevel: 'warn' })
  const log = captureLog(t)
  const first = await test.connect(KAFKAJS)
  const member = await joinAlone(first)
  await end(first)
  const second = await beginJoin(test)
  const { generationId } = await second.joined
  await second.wire.send(API_KEY.SYNC_GROUP, 3, { groupId, memberId: second.memberId, generationId, assignments: [] })
  const returned = await test.connect(KAFKAJS)
  t.match(await returned.send(API_KEY.HEARTBEAT, 3, member), { errorCode: ErrorCode.UNKNOWN_MEMBER_ID })
  t.match(log(), /has returned.*waits for the sessions.*group=billing/)
  for (const wire of [returned, second.wire]) await end(wire)
  await beginJoin(test)
  await wait()
  t.equal((await members()).length, 2)
})

const PARTITIONS_KEY = 'odradek.group.new.partitions.rebalance.enable'
for (const [who, library, options, errorCode] of [
  ['librdkafka in development', 'librdkafka', {}, ErrorCode.REBALANCE_IN_PROGRESS],
  ['librdkafka in production', 'librdkafka', { profile: 'production' }, ErrorCode.NONE],
  ['Java in development', JAVA, {}, ErrorCode.NONE],
  ['any client if the key is set', undefined, { config: { [PARTITIONS_KEY]: true } }, ErrorCode.REBALANCE_IN_PROGRESS],
] as const) {
  t.test(`a classic heartbeat of ${who} gets ${errorCode} after its topic has grown`, async (t) => {
    const { test, wait } = await start(t, { ...options, topics: { orders: 2, others: 1 } })
    const member = await joinAlone(await test.connect(library))
    const heartbeatAfter = async (name: string) => {
      await test.send(API_KEY.CREATE_PARTITIONS, 3, {
        topics: [{ name, count: 3, assignments: null }],
        timeoutMs: 10_000,
        validateOnly: false,
      })
      await wait()
      return (await test.send(API_KEY.HEARTBEAT, 3, member)).errorCode
    }
    t.equal(await heartbeatAfter('others'), ErrorCode.NONE)
    t.equal(await heartbeatAfter('orders'), errorCode)
  })
}
