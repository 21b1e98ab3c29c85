// Members of the group `billing` on real connections.
import type { Test } from 'tap'
import { API_KEY } from '../../../protocol/api/index.ts'
import { DOCTOR_CLIENT_ID } from '../../../src/clients/identity.ts'
import type { BrokerOptions } from '../../../src/entry/library/start-broker.ts'
import { TestBroker, type Wire } from '../../api/harness.ts'
import { joinOf } from '../../api/streams-commands.ts'
import { until } from '../../until.ts'

/** A subscription of the consumer protocol, in version 0, to the topic `orders`. */
const SUBSCRIPTION = Buffer.from('0000' + '00000001' + '0006' + '6f7264657273' + 'ffffffff', 'hex')
/** An assignment of the consumer protocol, in version 0, of the partition `orders-0`. */
export const ASSIGNMENT = Buffer.from(
  '0000' + '00000001' + '0006' + '6f7264657273' + '0000000100000000' + 'ffffffff',
  'hex',
)
export const groupId = 'billing'
export const JAVA = 'apache-kafka-java'
/** A library that never closes a connection while it lives. */
export const KAFKAJS = 'kafkajs'

/** Asks as `odradek doctor`, whose looks remove no member. */
async function membersOf({ wire }: TestBroker): Promise<string[]> {
  const doctor = { clientId: DOCTOR_CLIENT_ID }
  const request = { groupIds: [groupId], groups: [groupId], includeAuthorizedOperations: false }
  const answers = [
    await wire.send(API_KEY.DESCRIBE_GROUPS, 5, request, doctor),
    await wire.send(API_KEY.CONSUMER_GROUP_DESCRIBE, 1, request, doctor),
    await wire.send(API_KEY.SHARE_GROUP_DESCRIBE, 1, request, doctor),
    await wire.send(API_KEY.STREAMS_GROUP_DESCRIBE, 1, request, doctor),
  ]
  return answers.flatMap(({ groups }) => groups[0]!.members.map(({ memberId }) => memberId)).sort()
}

export async function start(t: Test, options: BrokerOptions = {}) {
  const config = {
    'offsets.topic.num.partitions': 1,
    'share.coordinator.state.topic.num.partitions': 1,
    ...options.config,
  }
  const test = await TestBroker.start(t, { topics: { orders: 2 }, ...options, config })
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

export function sendJoin(
  wire: Wire,
  memberId: string,
  groupInstanceId: string | null = null,
  sessionTimeoutMs = 600_000,
) {
  const timeouts = { sessionTimeoutMs, rebalanceTimeoutMs: 600_000 }
  const protocols = [{ name: 'range', metadata: SUBSCRIPTION }]
  const request = { groupId, memberId, groupInstanceId, protocolType: 'consumer', protocols, ...timeouts }
  return wire.send(API_KEY.JOIN_GROUP, 5, request)
}

export const newId = async (wire: Wire) => (await sendJoin(wire, '')).memberId

/** Makes a connection the only member of the classic group. */
export async function joinAlone(wire: Wire, groupInstanceId: string | null = null, sessionTimeoutMs?: number) {
  const { memberId, generationId } = await sendJoin(
    wire,
    groupInstanceId ? '' : await newId(wire),
    groupInstanceId,
    sessionTimeoutMs,
  )
  const member = { groupId, memberId, generationId, groupInstanceId }
  await wire.send(API_KEY.SYNC_GROUP, 3, { ...member, assignments: [] })
  return member
}

const subscription = { groupId, memberEpoch: 0, subscribedTopicNames: ['orders'] }
export const JOINS = {
  consumer: (wire: Wire, memberId: string, instanceId: string | null = null) => {
    const request = { ...subscription, memberId, instanceId, rebalanceTimeoutMs: 600_000, topicPartitions: [] }
    return wire.send(API_KEY.CONSUMER_GROUP_HEARTBEAT, 1, request)
  },
  share: (wire: Wire, memberId: string) => wire.send(API_KEY.SHARE_GROUP_HEARTBEAT, 1, { ...subscription, memberId }),
  streams: (wire: Wire, memberId: string, instanceId: string | null = null) =>
    wire.send(API_KEY.STREAMS_GROUP_HEARTBEAT, 1, { groupId, ...joinOf(memberId, '0:orders'), instanceId }),
}

export function fetchOrders(wire: Wire, fetchOffset: number, clientId = 'test') {
  const topics = [{ topic: 'orders', partitions: [{ partition: 0, fetchOffset, partitionMaxBytes: 1 << 20 }] }]
  return wire.send(API_KEY.FETCH, 11, { maxWaitMs: 0, minBytes: 1, topics }, { clientId })
}

/** Sends a JoinGroup that has to wait. */
export async function beginJoin(test: TestBroker) {
  const wire = await test.connect(KAFKAJS)
  const memberId = await newId(wire)
  const joined = sendJoin(wire, memberId)
  joined.catch(() => {})
  await until(async () => (await membersOf(test)).includes(memberId))
  return { wire, memberId, joined }
}

/** Collects the broker's log until the end of the test. */
export function captureLog(t: Test): () => string {
  let log = ''
  t.capture(process.stderr, 'write', (text) => {
    log += text
    return true
  })
  return () => log
}
