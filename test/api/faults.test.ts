import t from 'tap'
import { API_KEY } from '../../protocol/api/index.ts'
import { ErrorCode } from '../../protocol/errors.ts'
import { buildBatch } from '../../protocol/records/build.ts'
import { ZERO_UUID } from '../../protocol/wire/uuid.ts'
import type { FaultOptions } from '../../src/api/faults/fault.ts'
import { coordinator } from './group-harness.ts'
import { batchOf, TestBroker } from './harness.ts'

const partitions = [{ partition: 0, fetchOffset: 0, partitionMaxBytes: 1000 }]
const asked = { name: 'a', partitions: [{ partitionIndex: 0 }] }

t.test('fault injection', async (t) => {
  const broker = await TestBroker.start(t, { topics: { a: 2, b: 1 } })
  await coordinator(broker, 'g')
  const { faults } = broker.broker
  /** Injects a fault, runs a request, and asserts that the fault has affected that request. */
  const during = async <T>(api: string, error: string, request: () => Promise<T>, options: FaultOptions = {}) => {
    const fault = faults.error(api, error, options)
    const response = await request()
    fault.remove()
    t.equal(fault.hits, 1, `${api}: ${error}`)
    return response
  }

  /** Returns a function that fetches the first partition of a topic. */
  const fetching = async (name: string) => {
    const { topics } = await broker.send(API_KEY.METADATA, 12, { topics: [{ name }] })
    const { topicId } = topics[0]!
    const request = { maxWaitMs: 0, minBytes: 0, topics: [{ topicId, partitions }], forgottenTopicsData: [] }
    return (more = {}) => broker.send(API_KEY.FETCH, 17, { ...request, ...more })
  }

  t.test(
    'Fetch returns an injected error as a partition error, but returns an injected fetch session error as the top-level error',
    async (t) => {
      const fetch = await fetching('a')
      const { sessionId } = await fetch({ sessionEpoch: 0 })
      const later = { sessionId, sessionEpoch: 1, topics: [] }
      const fault = faults.error('Fetch', 'NOT_LEADER_OR_FOLLOWER', { times: 1 })
      t.match(
        await fetch(later),
        { errorCode: ErrorCode.FETCH_SESSION_ID_NOT_FOUND },
        'the client must name partitions',
      )
      t.match(await fetch(), {
        errorCode: ErrorCode.NONE,
        responses: [{ partitions: [{ partitionIndex: 0, errorCode: ErrorCode.NOT_LEADER_OR_FOLLOWER }] }],
      })
      t.equal(fault.hits, 1)
      t.match(await during('Fetch', 'INVALID_FETCH_SESSION_EPOCH', fetch), {
        errorCode: ErrorCode.INVALID_FETCH_SESSION_EPOCH,
        responses: [],
      })
    },
  )

  t.test('Metadata returns an injected error as a topic or partition error, and still lists the brokers', async (t) => {
    const metadata = () => broker.send(API_KEY.METADATA, 13, { topics: [{ name: 'a' }, { name: 'b' }] })
    const unknown = await during('Metadata', 'UNKNOWN_TOPIC_OR_PARTITION', metadata, { topic: 'a' })
    t.match(unknown, {
      errorCode: ErrorCode.NONE,
      brokers: [{ nodeId: 1 }],
      topics: [
        { name: 'a', errorCode: ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, topicId: ZERO_UUID, partitions: [] },
        { name: 'b', errorCode: ErrorCode.NONE, partitions: [{ leaderId: 1 }] },
      ],
    })
    const options = { topic: 'a', partition: 1 }
    const { topics } = await during('Metadata', 'LEADER_NOT_AVAILABLE', metadata, options)
    t.match(topics[0], {
      errorCode: ErrorCode.NONE,
      partitions: [
        { errorCode: ErrorCode.NONE, leaderId: 1 },
        { errorCode: ErrorCode.LEADER_NOT_AVAILABLE, leaderId: -1 },
      ],
    })
  })

  t.test(
    'OffsetFetch returns an injected error as a partition or group error, depending on the error code',
    async (t) => {
      const groups = [{ groupId: 'g', topics: [{ name: 'a', partitionIndexes: [0] }] }]
      const offsets = () => broker.send(API_KEY.OFFSET_FETCH, 9, { groups })
      t.match(await during('OffsetFetch', 'UNSTABLE_OFFSET_COMMIT', offsets), {
        groups: [{ errorCode: 0, topics: [{ partitions: [{ errorCode: ErrorCode.UNSTABLE_OFFSET_COMMIT }] }] }],
      })
      t.match(await during('OffsetFetch', 'NOT_COORDINATOR', offsets), {
        groups: [{ errorCode: ErrorCode.NOT_COORDINATOR, topics: [] }],
      })
    },
  )

  t.test(
    'OffsetDelete, ElectLeaders and AlterPartitionReassignments report an injected error for the partition',
    async (t) => {
      const { GROUP_SUBSCRIBED_TO_TOPIC, ELECTION_NOT_NEEDED, NO_REASSIGNMENT_IN_PROGRESS } = ErrorCode
      const remove = () => broker.send(API_KEY.OFFSET_DELETE, 0, { groupId: 'g', topics: [asked] })
      t.match(await during('OffsetDelete', 'GROUP_SUBSCRIBED_TO_TOPIC', remove), {
        errorCode: 0,
        topics: [{ name: 'a', partitions: [{ errorCode: GROUP_SUBSCRIBED_TO_TOPIC }] }],
      })
      const topicPartitions = [{ topic: 'a', partitions: [0] }]
      const elect = () => broker.send(API_KEY.ELECT_LEADERS, 2, { electionType: 0, topicPartitions })
      t.match(await during('ElectLeaders', 'ELECTION_NOT_NEEDED', elect), {
        errorCode: 0,
        replicaElectionResults: [{ partitionResult: [{ errorCode: ELECTION_NOT_NEEDED }] }],
      })
      const cancelled = { name: 'a', partitions: [{ partitionIndex: 0, replicas: null }] }
      const cancel = () => broker.send(API_KEY.ALTER_PARTITION_REASSIGNMENTS, 0, { topics: [cancelled] })
      t.match(await during('AlterPartitionReassignments', 'NO_REASSIGNMENT_IN_PROGRESS', cancel), {
        errorCode: 0,
        responses: [{ name: 'a', partitions: [{ errorCode: NO_REASSIGNMENT_IN_PROGRESS }] }],
      })
    },
  )

  t.test(
    'an injected error appears in each log directory of a DescribeLogDirs response, and in each group of a DescribeGroups response',
    async (t) => {
      const describe = () => broker.send(API_KEY.DESCRIBE_LOG_DIRS, 4, { topics: null })
      const { errorCode, results } = await during('DescribeLogDirs', 'KAFKA_STORAGE_ERROR', describe)
      t.match({ errorCode, results }, { errorCode: 0, results: [{ errorCode: ErrorCode.KAFKA_STORAGE_ERROR }] })
      t.same(results[0]!.topics, [])
      const groups = () => broker.send(API_KEY.DESCRIBE_GROUPS, 5, { groups: ['g'] })
      t.match(await during('DescribeGroups', 'GROUP_ID_NOT_FOUND', groups), {
        groups: [{ groupId: 'g', errorCode: ErrorCode.GROUP_ID_NOT_FOUND, groupState: 'Dead' }],
      })
    },
  )

  t.test(
    'UNKNOWN_MEMBER_ID injected into LeaveGroup appears in the response entry of the leaving member, not as the top-level error code',
    async (t) => {
      const leave = () => broker.send(API_KEY.LEAVE_GROUP, 5, { groupId: 'g', members: [{ memberId: 'm' }] })
      t.match(await during('LeaveGroup', 'UNKNOWN_MEMBER_ID', leave), {
        errorCode: 0,
        members: [{ memberId: 'm', errorCode: ErrorCode.UNKNOWN_MEMBER_ID }],
      })
    },
  )

  t.test(
    'an error injected for one topic does not affect the other topics in the same CreateTopics or DeleteTopics request',
    async (t) => {
      const created = await during(
        'CreateTopics',
        'POLICY_VIOLATION',
        () =>
          broker.send(API_KEY.CREATE_TOPICS, 7, {
            topics: ['c', 'd'].map((name) => ({
              name,
              numPartitions: 1,
              replicationFactor: 1,
              assignments: [],
              configs: [],
            })),
          }),
        { topic: 'c' },
      )
      t.match(created.topics, [
        { name: 'c', errorCode: ErrorCode.POLICY_VIOLATION },
        { name: 'd', errorCode: 0 },
      ])
      const remove = () => broker.send(API_KEY.DELETE_TOPICS, 5, { topicNames: ['b', 'd'], timeoutMs: 5000 })
      t.match((await during('DeleteTopics', 'TOPIC_DELETION_DISABLED', remove, { topic: 'b' })).responses, [
        { name: 'b', errorCode: ErrorCode.TOPIC_DELETION_DISABLED },
        { name: 'd', errorCode: 0 },
      ])
    },
  )

  t.test(
    'while a Fetch error is injected for one topic, the broker disables fetch sessions but still serves other topics',
    async (t) => {
      const fetch = await fetching('b')
      const { sessionId } = await fetch({ sessionEpoch: 0 })
      t.not(sessionId, 0)
      const fault = faults.error('Fetch', 'NOT_LEADER_OR_FOLLOWER', { topic: 'a' })
      t.match(await fetch({ sessionId, sessionEpoch: 1 }), { errorCode: ErrorCode.FETCH_SESSION_ID_NOT_FOUND })
      t.match(await fetch({ sessionEpoch: 0 }), { errorCode: 0, sessionId: 0, responses: [{ partitions: [{}] }] })
      fault.remove()
      t.equal(fault.hits, 0)
    },
  )

  t.test('several faults can apply to the same request', async (t) => {
    const both = [0, 1].map((partition) => faults.error('Produce', 'MESSAGE_TOO_LARGE', { topic: 'a', partition }))
    const name = 'a'
    const records = buildBatch({ baseOffset: 0, records: [{ key: null, value: Buffer.from('x'), timestamp: 1 }] })
    const requestOf = (...indexes: number[]) => ({
      acks: -1,
      timeoutMs: 1000,
      topicData: [{ name, partitionData: indexes.map((index) => ({ index, records })) }],
    })
    const produce = (...indexes: number[]) => broker.send(API_KEY.PRODUCE, 9, requestOf(...indexes))
    t.match(
      (await produce(0, 1)).responses.flatMap(({ partitionResponses }) => partitionResponses),
      [
        { index: 0, errorCode: ErrorCode.MESSAGE_TOO_LARGE },
        { index: 1, errorCode: ErrorCode.MESSAGE_TOO_LARGE },
      ],
    )
    for (const fault of both) fault.remove()
    t.same(
      both.map(({ hits }) => hits),
      [1, 1],
    )
    const offsetAfter = async () => (await produce(0)).responses[0]!.partitionResponses[0]!.baseOffset
    t.equal(await offsetAfter(), 0, 'nothing was written')
    const { NOT_ENOUGH_REPLICAS_AFTER_APPEND } = ErrorCode
    t.match(await during('Produce', 'NOT_ENOUGH_REPLICAS_AFTER_APPEND', () => produce(0)), {
      responses: [{ partitionResponses: [{ errorCode: NOT_ENOUGH_REPLICAS_AFTER_APPEND }] }],
    })
    t.equal(await offsetAfter(), 2, 'the record was written before the error')
    const lost = faults.disconnect('Produce', { handled: true })
    await t.rejects((await broker.connect()).send(API_KEY.PRODUCE, 9, requestOf(0)))
    lost.remove()
    t.equal(await offsetAfter(), 4, 'only the response was lost')
  })

  t.test('with an injected error, AddPartitionsToTxn still adds either all partitions or none', async (t) => {
    const topics = ['a', 'b'].map((name) => ({ name, partitions: [0] }))
    const add = () =>
      broker.send(API_KEY.ADD_PARTITIONS_TO_TXN, 3, {
        v3AndBelowTransactionalId: 't',
        v3AndBelowProducerId: 1n,
        v3AndBelowProducerEpoch: 0,
        v3AndBelowTopics: topics,
      })
    const { resultsByTopicV3AndBelow } = await during('AddPartitionsToTxn', 'TOPIC_AUTHORIZATION_FAILED', add, {
      topic: 'a',
    })
    t.match(resultsByTopicV3AndBelow, [
      { name: 'a', resultsByPartition: [{ partitionErrorCode: ErrorCode.TOPIC_AUTHORIZATION_FAILED }] },
      { name: 'b', resultsByPartition: [{ partitionErrorCode: ErrorCode.OPERATION_NOT_ATTEMPTED }] },
    ])
  })

  t.test('an ApiVersions response with an injected error still lists the supported versions', async (t) => {
    const ask = () => broker.send(API_KEY.API_VERSIONS, 0, {})
    t.match(await during('ApiVersions', 'UNSUPPORTED_VERSION', ask), {
      errorCode: ErrorCode.UNSUPPORTED_VERSION,
      apiKeys: [{ apiKey: API_KEY.API_VERSIONS, minVersion: 0, maxVersion: 5 }],
    })
  })

  t.test('the promise of fault.hit() rejects if the fault is removed before a request has hit it', async (t) => {
    const fault = faults.error('Produce', 'MESSAGE_TOO_LARGE', { topic: 'a' })
    const waiting = fault.hit()
    fault.remove()
    const message = 'the fault ended after 0 requests: Produce: MESSAGE_TOO_LARGE for topic a'
    await t.rejects(waiting, { message })
    await t.rejects(fault.hit(), { message })
  })
})

t.test(
  'a request gets no injected error if the error fault is removed while a delay fault is still holding the request',
  async (t) => {
    const broker = await TestBroker.start(t)
    const { faults } = broker.broker
    const delay = faults.delay('ListGroups', 1)
    const error = faults.error('ListGroups', 'COORDINATOR_NOT_AVAILABLE')
    const removed = delay.hit().then(() => error.remove())
    t.match(await broker.send(API_KEY.LIST_GROUPS, 0, {}), { errorCode: ErrorCode.NONE })
    await removed
    t.equal(error.hits, 0)
  },
)

t.test('an injected fault with a probability picks requests with a seeded random generator', async (t) => {
  const broker = await TestBroker.start(t)
  /** Injects a fault, sends `count` requests, and returns the indexes of the requests that the fault has hit. */
  const hitsOf = async (count: number, options: FaultOptions) => {
    const fault = broker.broker.faults.error('ListGroups', 'INVALID_REQUEST', options)
    const hits: number[] = []
    for (let i = 0; i < count; i++)
      if ((await broker.send(API_KEY.LIST_GROUPS, 0, {})).errorCode === ErrorCode.INVALID_REQUEST) hits.push(i)
    fault.remove()
    return hits
  }

  t.same(await hitsOf(10, { probability: 0.5, seed: 1 }), [5, 6])
  let firstHits = 0
  for (let i = 0; i < 50; i++) firstHits += (await hitsOf(1, { probability: 0.1 })).length
  t.equal(firstHits, 5, 'without a seed, the first request is hit with the given probability')
  for (const seed of [1, 2, 3, 7, 42]) t.same(await hitsOf(3, { probability: 0.001, seed }), [], `seed ${seed}`)
  let seededHits = 0
  for (let seed = 1; seed <= 100; seed++) seededHits += (await hitsOf(1, { probability: 0.5, seed })).length
  t.ok(seededHits > 35 && seededHits < 65, 'about half of the small seeds hit the first request')
})

t.test(
  'when a fault injected for one topic closes the connection, the records for other topics in the same Produce request are still appended',
  async (t) => {
    const broker = await TestBroker.start(t, { topics: { a: 1, b: 1, c: 1, d: 1 } })
    const { faults, messages } = broker.broker
    /** Writes one record to each topic in a single request, and returns how many records each topic then has. */
    const produce = async (acks: number, ...names: string[]) => {
      const topicData = names.map((name) => ({ name, partitionData: [{ index: 0, records: batchOf(['x']) }] }))
      await t.rejects((await broker.connect()).send(API_KEY.PRODUCE, 9, { acks, timeoutMs: 1000, topicData }))
      return Promise.all(names.map(async (name) => (await messages(name)).length))
    }

    faults.error('Produce', 'NOT_ENOUGH_REPLICAS', { topic: 'a' })
    t.same(await produce(0, 'a', 'b'), [0, 1], 'after an error with acks=0, the other topic has its record')
    faults.disconnect('Produce', { topic: 'c', handled: true })
    t.same(await produce(-1, 'c', 'd'), [1, 1], 'after a disconnect with the option handled, both topics have theirs')
  },
)
