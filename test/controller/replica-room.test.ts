import t from 'tap'
import { ErrorCode } from '../../protocol/errors.ts'
import { planRebalance } from '../../src/controller/balance/plan.ts'
import { viewOf } from '../../src/controller/balance/view.ts'
import { brokerHeartbeat } from '../../src/controller/broker-heartbeat.ts'
import { createPartitions } from '../../src/controller/create-partitions.ts'
import { createTopics } from '../../src/controller/create-topics.ts'
import { alterPartitionReassignments } from '../../src/controller/reassign-partitions.ts'
import { EMPTY_IMAGE, type MetadataImage } from '../../src/metadata/image.ts'
import { imageRecords } from '../../src/metadata/image-records.ts'
import { record } from '../../src/metadata/record.ts'
import { replicaCountsOf } from '../../src/metadata/replica-counts.ts'
import {
  brokerRecords,
  clusterOf,
  contextOf,
  createRequest,
  decisionConfig,
  heartbeatOf,
  newTopic,
  replayed,
} from './harness.ts'

const { NONE, POLICY_VIOLATION } = ErrorCode
const clusterWith = (...limits: number[]) =>
  clusterOf(...limits.map((maxReplicas, at) => ({ id: at + 1, maxReplicas })))
const countsOf = ({ topics, cluster }: MetadataImage) =>
  [...cluster.brokers.keys()].map((id) => replicaCountsOf(topics).get(id) ?? 0)

const context = contextOf()

function create(image: MetadataImage, topics: Record<string, number>, replicationFactor = 1) {
  const wanted = Object.entries(topics).map(([name, numPartitions]) =>
    newTopic(name, { numPartitions, replicationFactor }),
  )
  const { records, response } = createTopics(image, createRequest(...wanted), context)
  return {
    after: replayed(image, records),
    results: response.topics,
    codes: response.topics.map(({ errorCode }) => errorCode),
  }
}

function reassign(image: MetadataImage, targets: number[][]) {
  const topics = [{ name: 'a', partitions: targets.map((replicas, partitionIndex) => ({ partitionIndex, replicas })) }]
  const request = { timeoutMs: 1000, allowReplicationFactorChange: true, topics }
  return alterPartitionReassignments(image, request, decisionConfig).response.responses[0]!.partitions.map(
    ({ errorCode }) => errorCode,
  )
}

t.test(
  'the topics of a request are accepted up to the limit, and a refusal names broker, limit and remedy',
  async (t) => {
    const { after, codes, results } = create(clusterWith(10), { a: 6, b: 5, c: 4 })
    t.same(codes, [NONE, POLICY_VIOLATION, NONE])
    t.match(
      results[1]!.errorMessage,
      /^broker 1 has memory for 10 replicas; it holds 6, and would get 5 more.*more memory/,
    )
    t.same(
      create(replayed(EMPTY_IMAGE, [...imageRecords(after)]), { d: 1 }).codes,
      [POLICY_VIOLATION],
      'after a snapshot',
    )
    t.same(create(after, { __consumer_offsets: 50 }).codes, [NONE])
    t.same(create(after, { __consumer_offsets: 5000 }).codes, [POLICY_VIOLATION])
    const deleted = replayed(after, [record('RemoveTopicRecord', 0, { topicId: after.topics.byName.get('a')!.id })])
    t.same(create(deleted, { b: 6 }).codes, [NONE], 'a deletion makes room')
  },
)

t.test('a full broker is passed over while others have room, and one that names no limit has none', async (t) => {
  t.same(countsOf(create(clusterWith(4, -1, -1), { a: 5000 }, 2).after)[0], 4)
  t.same(countsOf(create(clusterWith(1, 2, 7), { a: 10 }).after), [1, 2, 7])
  t.match(create(clusterWith(-1, 4, -1), { a: 5 }, 3).results, [
    { errorCode: POLICY_VIOLATION, errorMessage: /^broker 2/ },
  ])
})

t.test('added partitions need room, also with a manual assignment', async (t) => {
  const { after } = create(clusterWith(3), { a: 2 })
  const codeOf = (count: number, assignments: { brokerIds: number[] }[] | null) => {
    const request = { topics: [{ name: 'a', count, assignments }], timeoutMs: 1000, validateOnly: false }
    return createPartitions(after, request, contextOf()).response.results[0]!.errorCode
  }
  t.same(
    [codeOf(3, null), codeOf(4, null), codeOf(4, [{ brokerIds: [1] }, { brokerIds: [1] }])],
    [NONE, POLICY_VIOLATION, POLICY_VIOLATION],
  )
})

t.test('reassignments and plans fill a broker only to its limit, and one above it keeps what it has', async (t) => {
  const { after } = create(clusterWith(-1), { a: 12 })
  const image = replayed(
    after,
    brokerRecords([
      { id: 1, maxReplicas: 5 },
      { id: 2, maxReplicas: 2 },
    ]),
  )
  t.same(reassign(image, [[2], [1, 2], [2, 1], [1]]), [NONE, NONE, POLICY_VIOLATION, NONE])
  t.equal(planRebalance(viewOf(image, () => 'member')).length, 2)
  t.equal(planRebalance(viewOf(image, (id) => (id === 1 ? 'drained' : 'member'))).length, 2)
})

t.test('a broker far above its limit still gets the internal topics', async (t) => {
  const { after } = create(clusterWith(-1), { a: 1000 })
  const shrunk = replayed(after, brokerRecords([{ id: 1, maxReplicas: 10 }]))
  t.same(create(shrunk, { b: 1, __transaction_state: 50, _schemas: 5000 }).codes, [
    POLICY_VIOLATION,
    NONE,
    POLICY_VIOLATION,
  ])
})

t.test('a heartbeat lowers and raises the limit, and writes no record while it stays the same', async (t) => {
  const image = clusterWith(10)
  const recordsFor = (maxReplicas: number) => {
    const request = { ...heartbeatOf(1, BigInt(image.cluster.brokers.get(1)!.epoch), 0), maxReplicas }
    return brokerHeartbeat(image, request, {
      config: decisionConfig,
      registrationOffset: 0,
      shutdownSeenByAll: false,
    }).records
  }
  t.same([recordsFor(10), recordsFor(-1)], [[], []])
  t.same(create(replayed(image, recordsFor(5)), { a: 6 }).codes, [POLICY_VIOLATION])
  t.same(create(replayed(image, recordsFor(20)), { a: 20 }).codes, [NONE])
})
