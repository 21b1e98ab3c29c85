import t, { type Test } from 'tap'
import { API_KEY } from '../../../protocol/api/index.ts'
import { ErrorCode } from '../../../protocol/errors.ts'
import type { BrokerOptions } from '../../../src/entry/library/start-broker.ts'
import { TestBroker, type Wire } from '../../api/harness.ts'
import { joinOf } from '../../api/streams-commands.ts'
import { until } from '../../until.ts'

/** A subscription of the consumer protocol, in version 0, to the topic `orders`. */
const SUBSCRIPTION = Buffer.from('0000' + '00000001' + '0006' + '6f7264657273' + 'ffffffff', 'hex')
const groupId = 'billing'
const JAVA = 'apache-kafka-java'
/** A library that never closes a connection while it lives. */
const KAFKAJS = 'kafkajs'

async function membersOf({ wire }: TestBroker): Promise<string[]> {
  const request = { groupIds: [groupId], groups: [groupId], includeAuthorizedOperations: false }
  const answers = [
    await wire.send(API_KEY.DESCRIBE_GROUPS, 5, request),
    await wire.send(API_KEY.CONSUMER_GROUP_DESCRIBE, 1, request),
    await wire.send(API_KEY.SHARE_GROUP_DESCRIBE, 1, request),
    await wire.send(API_KEY.STREAMS_GROUP_DESCRIBE, 1, request),
  ]
  return answers.flatMap(({ groups }) => groups[0]!.members.map(({ memberId }) => memberId)).sort()
}

async function start(t: Test, options: BrokerOptions = {}) {
  const test = await TestBroker.start(t, { topics: { orders: 2 }, ...options })
  // The first request decides which client a connection belongs to, and the members are of the client `test`.
  await test.wire.send(API_KEY.FIND_COORDINATOR, 3, { key: groupId }, { clientId: 'admin' })
  const members = async () => membersOf(test)
  /** Ends a connection, and returns when the broker has seen that. */
  const end = async (wire: Wire) => {
    wire.socket.end()
    await wire.closed
    await test.isResponding()
  }
  /** Lets the grace pass, but no session timeout. */
  const wait = async () => {
    for (const step of ['1s', '1s']) await test.broker.clock.advance(step)
  }
  return { test, members, end, wait }
}

function sendJoin(wire: Wire, memberId: string, groupInstanceId: string | null = null) {
  const timeouts = { sessionTimeoutMs: 600_000, rebalanceTimeoutMs: 600_000 }
  const protocols = [{ name: 'range', metadata: SUBSCRIPTION }]
  const request = { groupId, memberId, groupInstanceId, protocolType: 'consumer', protocols, ...timeouts }
  return wire.send(API_KEY.JOIN_GROUP, 5, request)
}

const newId = async (wire: Wire) => (await sendJoin(wire, '')).memberId

/** Makes a connection the only member of the classic group. */
async function joinAlone(wire: Wire, groupInstanceId: string | null = null) {
  const { memberId, generationId } = await sendJoin(wire, groupInstanceId ? '' : await newId(wire), groupInstanceId)
  const member = { groupId, memberId, generationId, groupInstanceId }
  await wire.send(API_KEY.SYNC_GROUP, 3, { ...member, assignments: [] })
  return member
}

/** Sends a JoinGroup that has to wait. */
async function beginJoin(test: TestBroker) {
  const wire = await test.connect(KAFKAJS)
  const memberId = await newId(wire)
  const joined = sendJoin(wire, memberId)
  joined.catch(() => {})
  await until(async () => (await membersOf(test)).includes(memberId))
  return { wire, memberId, joined }
}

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
  async 'is static'(t) {
    const started = await start(t)
    const wire = await started.test.connect(KAFKAJS)
    await joinAlone(wire, 'pod-1')
    await started.end(wire)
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

const subscription = { groupId, memberEpoch: 0, subscribedTopicNames: ['orders'] }
const JOINS = {
  consumer: (wire: Wire, memberId: string, instanceId: string | null = null) => {
    const request = { ...subscription, memberId, instanceId, rebalanceTimeoutMs: 600_000, topicPartitions: [] }
    return wire.send(API_KEY.CONSUMER_GROUP_HEARTBEAT, 1, request)
  },
  share: (wire: Wire, memberId: string) => wire.send(API_KEY.SHARE_GROUP_HEARTBEAT, 1, { ...subscription, memberId }),
  streams: (wire: Wire, memberId: string) =>
    wire.send(API_KEY.STREAMS_GROUP_HEARTBEAT, 1, { groupId, ...joinOf(memberId, '0:orders') }),
}

for (const [type, join] of Object.entries(JOINS)) {
  t.test(`a ${type} group drops a disconnected member when another joins, and keeps a paused one`, async (t) => {
    const { test, members, end, wait } = await start(t)
    const [paused, killed] = [await test.connect(KAFKAJS), await test.connect(KAFKAJS)]
    await join(paused, 'paused')
    await join(killed, 'killed')
    await end(killed)
    await wait()
    t.same(await members(), ['killed', 'paused'])
    await join(await test.connect(KAFKAJS), 'next')
    await wait()
    t.same(await members(), ['next', 'paused'])
  })
}

t.test('a consumer group keeps a static member whose client has disconnected', async (t) => {
  const { test, members, end, wait } = await start(t)
  const wire = await test.connect(KAFKAJS)
  await JOINS.consumer(wire, 'killed', 'pod-1')
  await end(wire)
  await JOINS.consumer(await test.connect(KAFKAJS), 'next')
  await wait()
  t.same(await members(), ['killed', 'next'])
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
  const written = t.capture(process.stderr, 'write', () => true)
  const first = await test.connect(KAFKAJS)
  const member = await joinAlone(first)
  await end(first)
  const second = await beginJoin(test)
  const { generationId } = await second.joined
  await second.wire.send(API_KEY.SYNC_GROUP, 3, { groupId, memberId: second.memberId, generationId, assignments: [] })
  const returned = await test.connect(KAFKAJS)
  t.match(await returned.send(API_KEY.HEARTBEAT, 3, member), { errorCode: ErrorCode.UNKNOWN_MEMBER_ID })
  t.match(String(written()[0]?.args[0]), /has returned.*waits for the sessions.*group=billing/)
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
