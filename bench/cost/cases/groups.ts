import { setTimeout as sleep } from 'node:timers/promises'
import { API_KEY } from '../../../protocol/api/index.ts'
import { ErrorCode, errorName } from '../../../protocol/errors.ts'
import { joinOf } from '../../../test/api/streams-commands.ts'
import { until } from '../../../test/soak/waiting.ts'
import { Connection } from '../../connection.ts'
import { type CostCase, type Load, tally } from '../case.ts'

/**
 * These benchmark cases create group members, committed offsets and transactional ids that cost a coordinator a lot of
 * CPU time or memory.
 */

const TIMEOUT_MS = 120_000
const TOPICS_IN_REQUEST = 1000
const HOUR_MS = 3_600_000

const settings = {
  'offsets.topic.num.partitions': 4,
  'group.streams.initial.rebalance.delay.ms': 500,
  'group.streams.assignment.interval.ms': 0,
}
const flags = [
  ...['--topic', 'wide:100'],
  ...Object.entries(settings).flatMap(([key, value]) => ['--set', `${key}=${value}`]),
]

const groupCase = (load: (connection: Connection) => Promise<string>, topics = 0): CostCase => ({
  flags,
  prepare: withConnection((connection) => prepare(connection, topics)),
  load: withConnection(load),
})

export const cases: Record<string, CostCase> = {
  membersWith10000Topics: groupCase(membersWithManyTopics, 10_000),
  streamsGroupOf100000Tasks: groupCase(streamsGroup),
  joinsWith99000TopicNames: groupCase((connection) => joinWithNames(connection, () => 'group')),
  groupsWith99000TopicNames: { ...groupCase((connection) => joinWithNames(connection, String)), restarts: true },
  classicGroupsOf900kB: groupCase(classicGroups),
  offsetsWithLongMetadata: groupCase(longOffsets),
  transactionalIdsOf30kB: groupCase(longTransactionalIds),
}

function withConnection(work: (connection: Connection) => Promise<string>): Load {
  return async ({ address }) => {
    const connection = await Connection.open(address)
    try {
      return await work(connection)
    } finally {
      connection.close()
    }
  }
}

/** Calls `send` the given number of times, one call after the other, and counts the error codes. */
async function repeat(times: number, send: (index: number) => Promise<{ errorCode: number }>): Promise<string> {
  const outcomes: string[] = []
  for (let index = 0; index < times; index++) outcomes.push(errorName((await send(index)).errorCode))
  return tally(outcomes)
}

const namesOf = (count: number, nameOf: (index: number) => string) =>
  Array.from({ length: count }, (_, index) => nameOf(index))

async function prepare(connection: Connection, topicCount: number): Promise<string> {
  await connection.call(API_KEY.FIND_COORDINATOR, 2, { key: 'group', keyType: 0 })
  return repeat(topicCount / TOPICS_IN_REQUEST, async (request) => {
    const names = namesOf(TOPICS_IN_REQUEST, (index) => `topic-${request}-${index}`)
    const topics = names.map((name) => ({ name, numPartitions: 1, replicationFactor: 1, assignments: [], configs: [] }))
    return (await connection.call(API_KEY.CREATE_TOPICS, 7, { topics, timeoutMs: TIMEOUT_MS })).topics[0]!
  })
}

const JOIN = { memberEpoch: 0, rebalanceTimeoutMs: HOUR_MS, topicPartitions: [] }

/**
 * Makes one member of a consumer group subscribe by regular expression, and waits until that member has been assigned
 * the matching topics. Then makes 1,000 more members join the same group.
 */
async function membersWithManyTopics(connection: Connection): Promise<string> {
  const heartbeat = (memberId: string, memberEpoch = 0) => {
    const request = { ...JOIN, groupId: 'group', memberId, memberEpoch, subscribedTopicRegex: 'topic-.*' }
    return connection.call(API_KEY.CONSUMER_GROUP_HEARTBEAT, 1, request)
  }
  let epoch = 0
  const assignedTopics = async () => {
    const { memberEpoch, assignment } = await heartbeat('first', epoch)
    epoch = memberEpoch
    return assignment?.topicPartitions.length ?? 0
  }
  await until(TIMEOUT_MS, 'the first member had no topics', assignedTopics, (count) => count > 0)
  return repeat(1000, (index) => heartbeat(`member-${index}`))
}

/**
 * Starts a streams group with 1,000 subtopologies and one member, and then adds nine more members. Each join causes a
 * new assignment.
 */
async function streamsGroup(connection: Connection): Promise<string> {
  const topology = namesOf(1000, (index) => `${index}:wide`).join(';')
  const epochs = new Map<number, number>()
  const heartbeat = async (member: number) => {
    const join = { ...joinOf(`member-${member}`, topology), groupId: 'group' }
    const memberEpoch = epochs.get(member) ?? 0
    const request = { ...join, memberEpoch, topology: memberEpoch === 0 ? join.topology : null }
    const response = await connection.call(API_KEY.STREAMS_GROUP_HEARTBEAT, 0, request)
    if (response.errorCode === ErrorCode.NONE) epochs.set(member, response.memberEpoch)
    return response
  }
  const first = await repeat(1, heartbeat)
  await sleep(2 * settings['group.streams.initial.rebalance.delay.ms'])
  return `${first}; then ${await repeat(20, (index) => heartbeat(index % 10))}`
}

/** Makes sixty members join consumer groups. Each subscribes to topic names that no other member has. */
const joinWithNames = (connection: Connection, groupOf: (member: number) => string) =>
  repeat(60, (member) => {
    const subscribedTopicNames = namesOf(99_000, (index) => `${member}-${index}`)
    const request = { ...JOIN, groupId: groupOf(member), memberId: `member-${member}`, subscribedTopicNames }
    return connection.call(API_KEY.CONSUMER_GROUP_HEARTBEAT, 1, request)
  })

/** Adds members to classic groups. Each member subscribes to 90,000 topics. */
function classicGroups(connection: Connection): Promise<string> {
  const names = namesOf(90_000, (index) => `\0\x08${String(index).padStart(8)}`)
  const metadata = Buffer.from(`\0\0\0\0\0\0${names.join('')}`)
  metadata.writeInt32BE(names.length, 2)
  const member = { memberId: '', sessionTimeoutMs: HOUR_MS / 2, rebalanceTimeoutMs: HOUR_MS, protocolType: 'consumer' }
  const protocols = [{ name: 'range', metadata }]
  return repeat(100, (index) => connection.call(API_KEY.JOIN_GROUP, 3, { ...member, groupId: `${index}`, protocols }))
}

/**
 * Makes each of 1,000 groups commit 100 offsets, with 4 kB of metadata for each offset. Returns how often each error
 * code occurred.
 */
function longOffsets(connection: Connection): Promise<string> {
  const offset = { committedOffset: 0, committedMetadata: 'x'.repeat(4000) }
  const partitions = Array.from({ length: 100 }, (_, partitionIndex) => ({ partitionIndex, ...offset }))
  return repeat(1000, async (index) => {
    const request = { groupId: `${index}`, memberId: '', topics: [{ name: 'wide', partitions }] }
    return (await connection.call(API_KEY.OFFSET_COMMIT, 8, request)).topics[0]!.partitions[0]!
  })
}

async function longTransactionalIds(connection: Connection): Promise<string> {
  await connection.call(API_KEY.FIND_COORDINATOR, 2, { key: 'any', keyType: 1 })
  return repeat(10_000, (index) => {
    const request = { transactionalId: String(index).padEnd(30_000), transactionTimeoutMs: 60_000 }
    return connection.call(API_KEY.INIT_PRODUCER_ID, 4, request)
  })
}
