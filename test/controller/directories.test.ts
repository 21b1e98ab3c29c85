import t from 'tap'
import { ELECTION_TYPE } from '../../protocol/api/43-elect-leaders.ts'
import { ErrorCode } from '../../protocol/errors.ts'
import { assignReplicasToDirs } from '../../src/controller/assign-replicas.ts'
import { brokerHeartbeat } from '../../src/controller/broker-heartbeat.ts'
import { electLeaders } from '../../src/controller/elect-leaders.ts'
import { isAcceptable } from '../../src/controller/leadership.ts'
import { FEATURE } from '../../src/metadata/features.ts'
import type { MetadataImage } from '../../src/metadata/image.ts'
import { record } from '../../src/metadata/record.ts'
import { clusterOf, decisionConfig, directoryOf, heartbeatOf, replayed } from './harness.ts'
import { partitionIn, TOPIC, withTopic } from './partitions.ts'

const [ONE, TWO] = [directoryOf(1), directoryOf(11)]

/**
 * Returns the metadata image of a healthy cluster, in which the tests then break disks. Broker 1 stores partition 0 in
 * the log directory `ONE` and partition 1 in `TWO`. Broker 2 stores partitions 0, 1 and 2.
 */
const broken = (one: { fenced?: boolean } = {}): MetadataImage => {
  const cluster = replayed(clusterOf({ id: 1, ...one }, 2), [
    record('BrokerRegistrationChangeRecord', 2, { brokerId: 1, brokerEpoch: 1n, logDirs: [ONE, TWO] }),
  ])
  const at = (directory: string) => ({ replicas: [1, 2], directories: [directory, directoryOf(2)] })
  return withTopic(cluster, at(ONE), at(TWO), { replicas: [2], directories: [directoryOf(2)] })
}

function beat(image: MetadataImage, offlineLogDirs: string[]) {
  const request = { ...heartbeatOf(1, 1n, 100), offlineLogDirs }
  const context = { config: decisionConfig, registrationOffset: 5, shutdownSeenByAll: false }
  const { records } = brokerHeartbeat(image, request, context)
  return { records, after: replayed(image, records) }
}

t.test(
  'when a log directory fails, its replicas stop leading and the directory is removed from the broker registration',
  async (t) => {
    const { records, after } = beat(broken(), [ONE])
    t.strictSame(
      records.map(({ type, version }) => [type, version]),
      [
        ['PartitionChangeRecord', 2],
        ['BrokerRegistrationChangeRecord', 2],
      ],
    )
    t.match(partitionIn(after, 0), { leader: 2, isr: [2], leaderEpoch: 6 })
    t.match(partitionIn(after, 1), { leader: 1, isr: [1, 2], leaderEpoch: 5 })
    t.strictSame(after.cluster.brokers.get(1)!.logDirs, [TWO])
    t.strictSame(beat(after, [ONE]).records, [], 'no records if it is reported again')
  },
)

t.test(
  'when all log directories of a broker fail at once, its partitions get new leaders, but its registration still lists the directories',
  async (t) => {
    const { after } = beat(broken(), [ONE, TWO])
    t.match([partitionIn(after, 0), partitionIn(after, 1)], [{ leader: 2 }, { leader: 2 }])
    t.strictSame(after.cluster.brokers.get(1)!.logDirs, [ONE, TWO])
  },
)

t.test(
  'a broker that is unfenced does not become the leader of partitions that it stores in a failed log directory',
  async (t) => {
    const unled = { replicas: [1], isr: [], elr: [1], leader: -1 }
    const cluster = broken({ fenced: true })
    const image = withTopic(
      { ...cluster, topics: clusterOf(1).topics },
      { ...unled, directories: [ONE] },
      { ...unled, directories: [TWO] },
    )
    const { after } = beat(image, [ONE])
    t.equal(after.cluster.brokers.get(1)!.fenced, false)
    t.match([partitionIn(after, 0), partitionIn(after, 1)], [{ leader: -1 }, { leader: 1 }])
  },
)

t.test(
  'the controller ignores failed log directories in a broker heartbeat if metadata.version is older than 3.7-IV2',
  async (t) => {
    const old = replayed(broken(), [
      record('FeatureLevelRecord', 0, { name: FEATURE.METADATA_VERSION, featureLevel: 16 }),
    ])
    t.strictSame(beat(old, [ONE]).records, [])
  },
)

interface Assignment {
  directory?: string
  topicId?: string
  partition?: number
  broker?: number
  epoch?: bigint
}

function assign(image: MetadataImage, assignment: Assignment) {
  const { directory = TWO, topicId = TOPIC.topicId, partition = 0, broker = 1, epoch = BigInt(broker) } = assignment
  const topics = [{ topicId, partitions: [{ partitionIndex: partition }] }]
  const request = { brokerId: broker, brokerEpoch: epoch, directories: [{ id: directory, topics }] }
  const { records, response } = assignReplicasToDirs(image, request, decisionConfig)
  const code = response.directories.at(0)?.topics.at(0)?.partitions.at(0)?.errorCode
  return { top: response.errorCode, code, records, after: replayed(image, records) }
}

t.test('AssignReplicasToDirs stores the new log directory of a replica in the partition metadata', async (t) => {
  const { after, code } = assign(broken(), {})
  t.equal(code, ErrorCode.NONE)
  t.match(partitionIn(after), { directories: [TWO, directoryOf(2)], leader: 1, isr: [1, 2], partitionEpoch: 10 })
  t.strictSame(assign(after, {}).records, [], 'no records for the same directory')
})

t.test(
  'AssignReplicasToDirs is refused for a stale broker epoch, an unknown replica or an old metadata.version',
  async (t) => {
    const image = broken()
    t.equal(assign(image, { epoch: 7n }).top, ErrorCode.STALE_BROKER_EPOCH)
    t.equal(assign(image, { broker: 9 }).top, ErrorCode.STALE_BROKER_EPOCH)
    t.equal(assign(image, { topicId: 'UUUUUUUUUUUUUUUUUUUUUQ' }).code, ErrorCode.UNKNOWN_TOPIC_ID)
    t.equal(assign(image, { partition: 9 }).code, ErrorCode.UNKNOWN_TOPIC_OR_PARTITION)
    t.equal(assign(image, { partition: 2 }).code, ErrorCode.NOT_LEADER_OR_FOLLOWER)
    const old = replayed(image, [record('FeatureLevelRecord', 0, { name: FEATURE.METADATA_VERSION, featureLevel: 16 })])
    t.equal(assign(old, {}).top, ErrorCode.UNSUPPORTED_VERSION)
  },
)

t.test('a replica in an offline directory leaves the ISR and cannot lead', async (t) => {
  const { after, code } = assign(broken(), { directory: directoryOf(5) })
  t.equal(code, ErrorCode.NONE)
  t.match(partitionIn(after), { directories: [directoryOf(5), directoryOf(2)], leader: 2, isr: [2] })
})

t.test(
  "AssignReplicasToDirs refuses to reassign a leaderless partition's replica from an offline disk to another disk, which may hold only a stale copy",
  async (t) => {
    const gone = directoryOf(5)
    const only = { replicas: [1, 2], leader: -1, directories: [gone, directoryOf(2)] }
    const imageOf = (partition: object) =>
      withTopic({ ...broken(), topics: clusterOf(1).topics }, { ...only, isr: [], ...partition })
    for (const waiting of [{ isr: [1] }, { elr: [1] }, { lastKnownElr: [1] }]) {
      const { code, records } = assign(imageOf(waiting), {})
      t.equal(code, ErrorCode.ELIGIBLE_LEADERS_NOT_AVAILABLE)
      t.strictSame(records, [])
    }
    const { after } = assign(imageOf({ isr: [2], leader: 2 }), {})
    t.match(partitionIn(after), { directories: [TWO, directoryOf(2)], leader: 2 }, 'another replica leads')

    const image = imageOf({ lastKnownElr: [1] })
    const request = { electionType: ELECTION_TYPE.UNCLEAN, topicPartitions: null, timeoutMs: 1000 }
    const elected = replayed(image, electLeaders(image, request, decisionConfig).records)
    t.match(partitionIn(elected), { leader: 2, isr: [2] }, 'an unclean election accepts the loss')
    const registration = { brokerId: 1, brokerEpoch: 1n, logDirs: [ONE, gone] }
    const returned = replayed(image, [record('BrokerRegistrationChangeRecord', 2, registration)])
    t.ok(isAcceptable(returned, partitionIn(returned), 1), 'it can lead once its disk is back')
  },
)
