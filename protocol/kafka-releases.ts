import type { API_KEY } from './api/index.ts'

/**
 * The API versions, features and defaults of each release of Apache Kafka. For releases up to 3.2, the data describes
 * brokers that use ZooKeeper. For 3.3 and later, it describes brokers that use KRaft.
 */

export const KAFKA_RELEASES = [
  '2.8',
  '3.0',
  '3.1',
  '3.2',
  '3.3',
  '3.4',
  '3.5',
  '3.6',
  '3.7',
  '3.8',
  '3.9',
  '4.0',
  '4.1',
  '4.2',
  '4.3',
  '4.4',
] as const
export type KafkaRelease = (typeof KAFKA_RELEASES)[number]

type ApiName = keyof typeof API_KEY
type Range = readonly [oldest: number, newest: number]

/** What has changed in a Kafka release since the previous release. */
interface Changes {
  /**
   * The client APIs whose supported versions changed in this release. A number is the new highest version. A pair is
   * the new lowest and highest version. Null means that the API was removed.
   */
  readonly apis?: Readonly<Partial<Record<ApiName, number | Range | null>>>
  /**
   * The features whose levels changed in this release. `[1, 0]` means that levels up to 1 are supported, and that a new
   * cluster starts at level 0. A plain `1` is short for `[1, 1]`.
   */
  readonly features?: Readonly<Record<string, number | readonly [highest: number, fresh: number]>>
  /** Maps each configuration key whose default changed in this release to the default that it had before. */
  readonly formerDefaults?: Readonly<Record<string, unknown>>
}

// biome-ignore format: several APIs per line
const CHANGES: Readonly<Record<KafkaRelease, Changes>> = {
  '2.8': {
    apis: {
      PRODUCE: 9, FETCH: 12, LIST_OFFSETS: 6, METADATA: 11, OFFSET_COMMIT: 8, OFFSET_FETCH: 7, FIND_COORDINATOR: 3,
      JOIN_GROUP: 7, HEARTBEAT: 4, LEAVE_GROUP: 4, SYNC_GROUP: 5, DESCRIBE_GROUPS: 5, LIST_GROUPS: 4, SASL_HANDSHAKE: 1,
      API_VERSIONS: 3, CREATE_TOPICS: 7, DELETE_TOPICS: 6, DELETE_RECORDS: 2, INIT_PRODUCER_ID: 4,
      OFFSET_FOR_LEADER_EPOCH: 4, ADD_PARTITIONS_TO_TXN: 3, ADD_OFFSETS_TO_TXN: 3, END_TXN: 3, WRITE_TXN_MARKERS: 1,
      TXN_OFFSET_COMMIT: 3, DESCRIBE_ACLS: 2, CREATE_ACLS: 2, DELETE_ACLS: 2, DESCRIBE_CONFIGS: 4, ALTER_CONFIGS: 2,
      ALTER_REPLICA_LOG_DIRS: 2, DESCRIBE_LOG_DIRS: 2, SASL_AUTHENTICATE: 2, CREATE_PARTITIONS: 3,
      CREATE_DELEGATION_TOKEN: 2, RENEW_DELEGATION_TOKEN: 2, EXPIRE_DELEGATION_TOKEN: 2, DESCRIBE_DELEGATION_TOKEN: 2,
      DELETE_GROUPS: 2, ELECT_LEADERS: 2, INCREMENTAL_ALTER_CONFIGS: 1, ALTER_PARTITION_REASSIGNMENTS: 0,
      LIST_PARTITION_REASSIGNMENTS: 0, OFFSET_DELETE: 0, DESCRIBE_CLIENT_QUOTAS: 1, ALTER_CLIENT_QUOTAS: 1,
      DESCRIBE_USER_SCRAM_CREDENTIALS: 0, ALTER_USER_SCRAM_CREDENTIALS: 0, UPDATE_FEATURES: 0,
      DESCRIBE_CLUSTER: 0, DESCRIBE_PRODUCERS: 0,
    },
  },
  '3.0': {
    apis: { LIST_OFFSETS: 7, OFFSET_FETCH: 8, FIND_COORDINATOR: 4, DESCRIBE_TRANSACTIONS: 0, LIST_TRANSACTIONS: 0 },
    formerDefaults: { 'principal.builder.class': null },
  },
  '3.1': { apis: { FETCH: 13, METADATA: 12 } },
  '3.2': { apis: { JOIN_GROUP: 9, LEAVE_GROUP: 5, DESCRIBE_LOG_DIRS: 3 } },
  '3.3': {
    apis: {
      DESCRIBE_ACLS: 3, CREATE_ACLS: 3, DELETE_ACLS: 3, DESCRIBE_LOG_DIRS: 4, CREATE_DELEGATION_TOKEN: null,
      RENEW_DELEGATION_TOKEN: null, EXPIRE_DELEGATION_TOKEN: null, DESCRIBE_DELEGATION_TOKEN: null,
      DESCRIBE_USER_SCRAM_CREDENTIALS: null, ALTER_USER_SCRAM_CREDENTIALS: null, DESCRIBE_QUORUM: 1,
      UPDATE_FEATURES: 1, UNREGISTER_BROKER: 0,
    },
    features: { 'metadata.version': 7 },
  },
  '3.4': { features: { 'metadata.version': 8 }, formerDefaults: { 'metadata.max.retention.bytes': -1 } },
  '3.5': {
    apis: { FETCH: 15, LIST_OFFSETS: 8, DESCRIBE_USER_SCRAM_CREDENTIALS: 0, ALTER_USER_SCRAM_CREDENTIALS: 0 },
    features: { 'metadata.version': 11 },
  },
  '3.6': {
    apis: {
      ADD_PARTITIONS_TO_TXN: 4, CREATE_DELEGATION_TOKEN: 3, RENEW_DELEGATION_TOKEN: 2, EXPIRE_DELEGATION_TOKEN: 2,
      DESCRIBE_DELEGATION_TOKEN: 3,
    },
    features: { 'metadata.version': 14 },
  },
  '3.7': {
    apis: {
      PRODUCE: 10, FETCH: 16, OFFSET_COMMIT: 9, OFFSET_FETCH: 9, DESCRIBE_CLUSTER: 1, CONSUMER_GROUP_HEARTBEAT: 0,
      GET_TELEMETRY_SUBSCRIPTIONS: 0, PUSH_TELEMETRY: 0, LIST_CONFIG_RESOURCES: 0,
    },
    features: { 'metadata.version': 19 },
  },
  '3.8': {
    apis: {
      PRODUCE: 11, FIND_COORDINATOR: 5, LIST_GROUPS: 5, INIT_PRODUCER_ID: 5, ADD_PARTITIONS_TO_TXN: 5,
      ADD_OFFSETS_TO_TXN: 4, END_TXN: 4, TXN_OFFSET_COMMIT: 4, LIST_TRANSACTIONS: 1, CONSUMER_GROUP_DESCRIBE: 0,
      DESCRIBE_TOPIC_PARTITIONS: 0,
    },
    features: { 'metadata.version': 20 },
  },
  '3.9': {
    apis: {
      FETCH: 17, LIST_OFFSETS: 9, FIND_COORDINATOR: 6, API_VERSIONS: 4, DESCRIBE_QUORUM: 2, ADD_RAFT_VOTER: 0,
      REMOVE_RAFT_VOTER: 0,
    },
    features: { 'metadata.version': 21, 'kraft.version': 1 },
    formerDefaults: {
      'remote.log.manager.copier.thread.pool.size': 10,
      'remote.log.manager.expiration.thread.pool.size': 10,
    },
  },
  // Kafka 4.0 dropped the oldest versions of many APIs (KIP-896).
  '4.0': {
    apis: {
      PRODUCE: [3, 12], FETCH: [4, 17], LIST_OFFSETS: [1, 10], METADATA: 13, OFFSET_COMMIT: [2, 9],
      OFFSET_FETCH: [1, 9], DESCRIBE_GROUPS: 6, CREATE_TOPICS: [2, 7], DELETE_TOPICS: [1, 6],
      OFFSET_FOR_LEADER_EPOCH: [2, 4], END_TXN: 5, WRITE_TXN_MARKERS: [1, 1], TXN_OFFSET_COMMIT: 5,
      DESCRIBE_ACLS: [1, 3], CREATE_ACLS: [1, 3], DELETE_ACLS: [1, 3], DESCRIBE_CONFIGS: [1, 4],
      ALTER_REPLICA_LOG_DIRS: [1, 2], DESCRIBE_LOG_DIRS: [1, 4], CREATE_DELEGATION_TOKEN: [1, 3],
      RENEW_DELEGATION_TOKEN: [1, 2], EXPIRE_DELEGATION_TOKEN: [1, 2], DESCRIBE_DELEGATION_TOKEN: [1, 3],
      UPDATE_FEATURES: 2, DESCRIBE_CLUSTER: 2, CONSUMER_GROUP_HEARTBEAT: 1, CONSUMER_GROUP_DESCRIBE: 1,
    },
    features: {
      'metadata.version': 25,
      'group.version': 1,
      'transaction.version': 2,
      'eligible.leader.replicas.version': [1, 0],
    },
    formerDefaults: {
      'group.consumer.assignors': [
        'org.apache.kafka.coordinator.group.assignor.UniformAssignor',
        'org.apache.kafka.coordinator.group.assignor.RangeAssignor',
      ],
      'group.consumer.migration.policy': 'disabled',
      // Kafka 3.8 and 3.9 declare a default of 10 ms, but never apply it to classic groups. To match that behavior, use
      // -1, which turns lingering off.
      'group.coordinator.append.linger.ms': -1,
      'group.coordinator.rebalance.protocols': ['classic'],
      'group.coordinator.threads': 1,
      'log.message.timestamp.after.max.ms': 2 ** 63,
      'metric.reporters': [],
      'num.recovery.threads.per.data.dir': 1,
      'remote.log.manager.copier.thread.pool.size': -1,
      'remote.log.manager.expiration.thread.pool.size': -1,
      'remote.log.manager.thread.pool.size': 10,
    },
  },
  '4.1': {
    apis: {
      PRODUCE: 13, FETCH: 18, ALTER_PARTITION_REASSIGNMENTS: 1, LIST_TRANSACTIONS: 2, LIST_CONFIG_RESOURCES: 1,
      SHARE_GROUP_HEARTBEAT: [1, 1], SHARE_GROUP_DESCRIBE: [1, 1], SHARE_FETCH: [1, 1], SHARE_ACKNOWLEDGE: [1, 1],
      INITIALIZE_SHARE_GROUP_STATE: 0, READ_SHARE_GROUP_STATE: 0, WRITE_SHARE_GROUP_STATE: 0,
      DELETE_SHARE_GROUP_STATE: 0, READ_SHARE_GROUP_STATE_SUMMARY: 0, DESCRIBE_SHARE_GROUP_OFFSETS: 0,
      ALTER_SHARE_GROUP_OFFSETS: 0, DELETE_SHARE_GROUP_OFFSETS: 0,
    },
    features: { 'metadata.version': 27, 'eligible.leader.replicas.version': 1, 'share.version': [1, 0] },
    formerDefaults: {
      'group.coordinator.rebalance.protocols': ['classic', 'consumer'],
      'group.share.partition.max.record.locks': 200,
      'share.coordinator.append.linger.ms': 10,
    },
  },
  '4.2': {
    apis: {
      LIST_OFFSETS: 11, OFFSET_COMMIT: 10, OFFSET_FETCH: 10, WRITE_TXN_MARKERS: 2, SHARE_FETCH: 2, SHARE_ACKNOWLEDGE: 2,
      ADD_RAFT_VOTER: 1, WRITE_SHARE_GROUP_STATE: 1, READ_SHARE_GROUP_STATE_SUMMARY: 1, STREAMS_GROUP_HEARTBEAT: 0,
      STREAMS_GROUP_DESCRIBE: 0, DESCRIBE_SHARE_GROUP_OFFSETS: 1,
    },
    features: { 'metadata.version': 29, 'share.version': 1, 'streams.version': 1 },
    formerDefaults: {
      'group.coordinator.append.linger.ms': 5,
      'sasl.oauthbearer.expected.audience': null,
      'share.coordinator.append.linger.ms': 5,
    },
  },
  '4.3': { apis: { DESCRIBE_LOG_DIRS: 5 }, features: { 'metadata.version': 30 } },
  '4.4': {
    apis: {
      API_VERSIONS: 5, TXN_OFFSET_COMMIT: 6, DELETE_GROUPS: 3, STREAMS_GROUP_HEARTBEAT: 1, STREAMS_GROUP_DESCRIBE: 1,
      STREAMS_GROUP_TOPOLOGY_DESCRIPTION_UPDATE: 0,
      UNREGISTER_CONTROLLER: 0,
    },
    features: { 'metadata.version': 33, 'share.version': 2 },
  },
}

const changesUntil = (release: KafkaRelease): Changes[] =>
  KAFKA_RELEASES.slice(0, KAFKA_RELEASES.indexOf(release) + 1).map((each) => CHANGES[each])

/** Returns, for each API, the range of versions that a broker of this Kafka release accepts from clients. */
export function apisOf(release: KafkaRelease): ReadonlyMap<ApiName, Range> {
  const ranges = new Map<ApiName, Range>()
  for (const { apis = {} } of changesUntil(release)) {
    for (const [api, change] of Object.entries(apis) as [ApiName, number | Range | null][]) {
      if (change === null) ranges.delete(api)
      else ranges.set(api, typeof change === 'number' ? [ranges.get(api)?.[0] ?? 0, change] : change)
    }
  }
  return ranges
}

export interface FeatureLevels {
  readonly highest: number
  /** The level that the feature has in a newly formatted cluster. */
  readonly fresh: number
}

/** Returns the feature flags of a Kafka release with their levels. The map is empty for releases before 3.3. */
export function featuresOf(release: KafkaRelease): ReadonlyMap<string, FeatureLevels> {
  const changes = changesUntil(release).flatMap(({ features = {} }) => Object.entries(features))
  return new Map(
    changes.map(([name, levels]) => {
      const [highest, fresh] = typeof levels === 'number' ? [levels, levels] : levels
      return [name, { highest, fresh }]
    }),
  )
}

/**
 * Returns the configuration defaults that differ between `release` and the newest Kafka release. The result maps each
 * configuration key to its default in `release`.
 */
export function formerDefaultsOf(release: KafkaRelease): Readonly<Record<string, unknown>> {
  const later = KAFKA_RELEASES.slice(KAFKA_RELEASES.indexOf(release) + 1)
  return Object.assign({}, ...later.toReversed().map((each) => CHANGES[each].formerDefaults))
}
