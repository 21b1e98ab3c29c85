// The clients for the benchmarks that add network latency between brokers. Each client has its own connections and one
// request in flight.
import { API_KEY } from '../../../protocol/api/index.ts'
import { buildBatch } from '../../../protocol/records/build.ts'
import { until } from '../../../test/soak/waiting.ts'
import type { Connection } from '../../connection.ts'
import { startFromEarliest } from '../java-workloads.ts'
import type { Cluster } from './cluster.ts'

const TIMEOUT_MS = 30_000
const ACKS_ALL = -1
/**
 * How many batches are written for the share consumers, and how many records each has. The total is more than the
 * consumers can acknowledge in one measurement.
 */
const SHARED = { batches: 500, records: 100 }
const ACCEPT = 1
const RECORD_LIMIT_MODE = 1

/** Performs one operation of a client, such as one commit or one transaction. A measurement calls it repeatedly. */
export type Step = () => Promise<unknown>
export type Clients = (cluster: Cluster) => Promise<Step[]>

/**
 * Sets up the clients one after the other, because many new connections at once could overflow a broker's listen
 * backlog.
 */
async function each<T>(items: readonly T[], setUp: (item: T) => Promise<Step>): Promise<Step[]> {
  const steps: Step[] = []
  for (const item of items) steps.push(await setUp(item))
  return steps
}

const recordsOf = (count: number) =>
  Array.from({ length: count }, () => ({ timestamp: Date.now(), key: null, value: Buffer.alloc(100) }))

async function produce(
  leader: Connection,
  name: string,
  records: Buffer,
  { version = 12, acks = ACKS_ALL, transactionalId = null as string | null } = {},
) {
  const topicData = [{ name, partitionData: [{ index: 0, records }] }]
  const request = { transactionalId, acks, timeoutMs: TIMEOUT_MS, topicData }
  return (await leader.call(API_KEY.PRODUCE, version, request)).responses[0]!.partitionResponses[0]!
}

const offsetOf = (name: string) => [
  { name, partitions: [{ partitionIndex: 0, committedOffset: 1, committedMetadata: null }] },
]

export const producers =
  (count: number): Clients =>
  async (cluster) => {
    const { name } = await cluster.createTopic()
    return each(Array.from({ length: count }), async () => {
      const leader = await cluster.connect('leader')
      return () => cluster.untilAccepted(() => produce(leader, name, buildBatch({ records: recordsOf(1) })))
    })
  }

/** Returns a function that sets up consumers, all of which commit offsets for the same group. */
export const committers =
  (count: number): Clients =>
  async (cluster) => {
    const { name } = await cluster.createTopic()
    const [groupId] = await cluster.namesAt('group', 1)
    const request = { groupId: groupId!, memberId: '', topics: offsetOf(name) }
    return each(Array.from({ length: count }), async () => {
      const groups = await cluster.connect('group')
      const commit = async () => (await groups.call(API_KEY.OFFSET_COMMIT, 8, request)).topics[0]!.partitions[0]!
      return () => cluster.untilAccepted(commit)
    })
  }

/**
 * The request versions for Kafka's two transaction protocols. In the old protocol, the client adds partitions to a
 * transaction. In the new one (KIP-890), the broker does.
 */
const VERSIONS = {
  'by clients': { produce: 9, commit: 3, end: 3 },
  'by brokers': { produce: 12, commit: 5, end: 5 },
} as const

/**
 * Returns producers whose transactions each write one record and commit one offset. All producers use the same group.
 */
export const transactionalProducers =
  (count: number, added: keyof typeof VERSIONS): Clients =>
  async (cluster) => {
    const { name } = await cluster.createTopic()
    const [groupId] = await cluster.namesAt('group', 1)
    return each(await cluster.namesAt('transaction', count), (transactionalId) =>
      transactionalProducer(cluster, { name, groupId: groupId!, transactionalId }, added),
    )
  }

async function transactionalProducer(
  cluster: Cluster,
  { name, groupId, transactionalId }: Readonly<Record<'name' | 'groupId' | 'transactionalId', string>>,
  added: keyof typeof VERSIONS,
): Promise<Step> {
  const versions = VERSIONS[added]
  const coordinator = await cluster.connect('transaction')
  const groups = await cluster.connect('group')
  const leader = await cluster.connect('leader')
  const init = () => coordinator.call(API_KEY.INIT_PRODUCER_ID, 4, { transactionalId, transactionTimeoutMs: 60_000 })
  let producer: { producerId: bigint; producerEpoch: number } | undefined
  let baseSequence = 0
  return async () => {
    producer ??= await cluster.untilAccepted(init)
    const { producerId, producerEpoch } = producer
    const ids = { transactionalId, producerId, producerEpoch }
    if (added === 'by clients') await cluster.untilAccepted(() => addPartition(coordinator, ids, name))
    const header = { producerId: Number(producerId), producerEpoch, baseSequence, isTransactional: true }
    const batch = buildBatch({ records: recordsOf(1), ...header })
    await cluster.untilAccepted(() => produce(leader, name, batch, { version: versions.produce, transactionalId }))
    if (added === 'by clients') {
      await cluster.untilAccepted(() => coordinator.call(API_KEY.ADD_OFFSETS_TO_TXN, 3, { ...ids, groupId }))
    }
    await cluster.untilAccepted(async () => {
      const request = { ...ids, groupId, topics: offsetOf(name) }
      return (await groups.call(API_KEY.TXN_OFFSET_COMMIT, versions.commit, request)).topics[0]!.partitions[0]!
    })
    const end = () => coordinator.call(API_KEY.END_TXN, versions.end, { ...ids, committed: true })
    const ended = await cluster.untilAccepted(end)
    // In the protocol of KIP-890, each transaction has a new producer epoch, and sequence numbers start at 0 in each
    // epoch.
    if (added === 'by brokers') producer = ended
    else baseSequence++
  }
}

async function addPartition(
  coordinator: Connection,
  ids: { transactionalId: string; producerId: bigint; producerEpoch: number },
  name: string,
) {
  const { resultsByTopicV3AndBelow } = await coordinator.call(API_KEY.ADD_PARTITIONS_TO_TXN, 3, {
    v3AndBelowTransactionalId: ids.transactionalId,
    v3AndBelowProducerId: ids.producerId,
    v3AndBelowProducerEpoch: ids.producerEpoch,
    v3AndBelowTopics: [{ name, partitions: [0] }],
  })
  return { errorCode: resultsByTopicV3AndBelow[0]!.resultsByPartition[0]!.partitionErrorCode }
}

/** Returns share consumers of one partition, which fetch and acknowledge one record at a time. */
export const shareConsumers =
  (groupCount: number, membersOfEach: number): Clients =>
  async (cluster) => {
    const { name, topicId } = await cluster.createTopic()
    const leader = await cluster.connect('leader')
    const batch = buildBatch({ records: recordsOf(SHARED.records) })
    for (let count = 0; count < SHARED.batches; count++) {
      await cluster.untilAccepted(() => produce(leader, name, batch, { acks: 1 }))
    }
    const groupIds = await cluster.namesAt('share', groupCount, `:${topicId}:0`)
    await Promise.all(groupIds.map((groupId) => startShareGroup(cluster, groupId, name)))
    const members = groupIds.flatMap((groupId) =>
      Array.from({ length: membersOfEach }, (_, at) => ({
        groupId,
        memberId: `member${at}`.padEnd(21, 'x').concat('A'),
      })),
    )
    return each(members, (member) => shareConsumer(cluster, member, topicId))
  }

/**
 * Joins a share group and waits for an assignment. The assignment shows that the broker has initialized the share state
 * of the partition.
 */
async function startShareGroup(cluster: Cluster, groupId: string, topic: string): Promise<void> {
  await startFromEarliest(cluster.addressOf('leader'), groupId)
  const coordinator = await cluster.connectToCoordinatorOf(groupId)
  let memberEpoch = 0
  const heartbeat = async () => {
    const request = { groupId, memberId: 'first', memberEpoch, subscribedTopicNames: [topic] }
    const response = await cluster.untilAccepted(() => coordinator.call(API_KEY.SHARE_GROUP_HEARTBEAT, 1, request))
    memberEpoch = response.memberEpoch
    return response.assignment?.topicPartitions.length ?? 0
  }
  await until(TIMEOUT_MS, `the share group ${groupId} had no assignment`, heartbeat, (topics) => topics > 0)
}

async function shareConsumer(
  cluster: Cluster,
  member: { groupId: string; memberId: string },
  topicId: string,
): Promise<Step> {
  const leader = await cluster.connect('leader')
  let epoch = 0
  const withAcknowledgements = (offsets: readonly { firstOffset: number; lastOffset: number }[]) => {
    const acknowledgementBatches = offsets.map((range) => ({ ...range, acknowledgeTypes: [ACCEPT] }))
    const topics = [{ topicId, partitions: [{ partitionIndex: 0, acknowledgementBatches }] }]
    return { ...member, shareSessionEpoch: epoch++, topics }
  }
  const limits = { maxWaitMs: 500, minBytes: 1, maxRecords: 1, batchSize: 1, shareAcquireMode: RECORD_LIMIT_MODE }
  const fetch = async () => {
    const request = { ...withAcknowledgements([]), ...limits, forgottenTopicsData: [] }
    const { errorCode, responses } = await leader.call(API_KEY.SHARE_FETCH, 2, request)
    return responses[0]?.partitions[0] ?? { errorCode, acquiredRecords: [] }
  }
  return async () => {
    const acquire = async () => (await cluster.untilAccepted(fetch)).acquiredRecords
    const acquired = await until(TIMEOUT_MS, 'a share consumer got no record', acquire, ({ length }) => length > 0)
    await cluster.untilAccepted(async () => {
      const response = await leader.call(API_KEY.SHARE_ACKNOWLEDGE, 2, withAcknowledgements(acquired))
      return response.responses[0]?.partitions[0] ?? response
    })
  }
}
