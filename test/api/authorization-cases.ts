import { API_KEY, type ApiKey } from '../../protocol/api/index.ts'
import { ErrorCode } from '../../protocol/errors.ts'
import { ZERO_UUID } from '../../protocol/wire/uuid.ts'
import type { ListenerKind } from '../../src/api/handler.ts'
import { encodePrincipal, userPrincipal } from '../../src/security/principal.ts'
import { aclOf, EVERY_ACL, type Grant, onCluster, onGroup, onTopic, onTransactionalId } from './authorization.ts'
import { batchOf, type RequestOf, SOFTWARE } from './harness.ts'
import { joinOf } from './streams-commands.ts'

const {
  TOPIC_AUTHORIZATION_FAILED: TOPIC,
  GROUP_AUTHORIZATION_FAILED: GROUP,
  CLUSTER_AUTHORIZATION_FAILED: CLUSTER,
  TRANSACTIONAL_ID_AUTHORIZATION_FAILED: TRANSACTIONAL_ID,
} = ErrorCode

/**
 * Describes one authorization test: a request, the error that an unauthorized client gets, and the permissions that
 * allow the request. If no permissions are listed, any client may send the request.
 */
export interface Case {
  readonly key: ApiKey
  readonly version: number
  readonly body: object
  readonly on?: ListenerKind
  readonly refusal?: number
  /** The alternative sets of permissions that allow the request. Any one of the sets is sufficient. */
  readonly grants?: readonly (readonly Grant[])[]
  readonly what?: string
}

function of<Key extends ApiKey>(
  key: Key,
  version: number,
  body: RequestOf<Key>,
  rest: Omit<Case, 'key' | 'version' | 'body'> = {},
): Case {
  return { key, version, body: body as object, ...rest }
}

/** Returns the fields of a test case whose request needs permission for one operation on the cluster resource. */
const cluster = (operation: Grant[0], on: ListenerKind = 'broker') => ({
  on,
  refusal: CLUSTER,
  grants: [[onCluster(operation)]],
})
const byController = cluster('CLUSTER_ACTION', 'controller')

const ELSEWHERE = { clusterId: 'another-cluster-entirely' }
const TOPICS = [{ name: 't', partitions: [{ partitionIndex: 0, offset: 0 }] }]
const wanted = { partition: 0, partitionIndex: 0, fetchOffset: 0, partitionMaxBytes: 1, timestamp: -1n, leaderEpoch: 0 }
const fetched = (replicaId: number) => ({
  maxWaitMs: 0,
  minBytes: 0,
  replicaId,
  topics: [{ topic: 't', partitions: [wanted] }],
  forgottenTopicsData: [],
})
const inShareSession = { groupId: 'g', memberId: 'm', shareSessionEpoch: 1, topics: [] }
const shareState = {
  groupId: 'g',
  topics: [{ topicId: ZERO_UUID, partitions: [{ ...wanted, stateEpoch: 0, startOffset: 0, stateBatches: [] }] }],
}
const produced = {
  acks: -1,
  timeoutMs: 1000,
  topicData: [{ name: 't', partitionData: [{ index: 0, records: batchOf(['v']) }] }],
}
const inTransaction = batchOf(['v'], { producerId: 1, producerEpoch: 0, baseSequence: 0, isTransactional: true })
const MARKER = {
  producerId: 1n,
  producerEpoch: 0,
  transactionResult: true,
  coordinatorEpoch: 0,
  topics: [{ name: 't', partitionIndexes: [9] }],
}
const heartbeat = { groupId: 'g', generationId: 1, memberId: 'm' }
const join = {
  groupId: 'g',
  sessionTimeoutMs: 6000,
  rebalanceTimeoutMs: 6000,
  memberId: 'm',
  protocolType: 'consumer',
  protocols: [{ name: 'range', metadata: Buffer.alloc(0) }],
}
const committed = {
  groupId: 'g',
  topics: [{ name: 't', partitions: [{ partitionIndex: 0, committedOffset: 1, committedMetadata: '' }] }],
}
const idOf = { transactionTimeoutMs: 1000, producerId: -1n, producerEpoch: -1 }
const transaction = { transactionalId: 'x', producerId: 1n, producerEpoch: 0 }
const added = [{ name: 't', partitions: [0] }]
/** The body of AddPartitionsToTxn as clients send it, up to v3. */
const byClient = {
  v3AndBelowTransactionalId: 'x',
  v3AndBelowProducerId: 1n,
  v3AndBelowProducerEpoch: 0,
  v3AndBelowTopics: added,
}
const byBroker = { ...transaction, verifyOnly: false, topics: added }
/**
 * Returns the fields of a test case for a transactional producer's request. The request needs WRITE on the
 * transactional id, and also the permissions in `others`.
 */
const transactional = (...others: readonly Grant[]) => ({
  refusal: TRANSACTIONAL_ID,
  grants: [[onTransactionalId('WRITE', 'x'), ...others]],
})
const config = (resourceType: number, resourceName: string) => ({
  resources: [{ resourceType, resourceName, configs: [], configurationKeys: [] }],
  validateOnly: false,
})
const RESOURCES: readonly [type: number, name: string, refusal: number, on: (operation: Grant[0]) => Grant][] = [
  [2, 't', TOPIC, (operation) => onTopic(operation, 't')],
  [32, 'g', GROUP, (operation) => onGroup(operation, 'g')],
  [4, '1', CLUSTER, onCluster],
  [16, 'm', CLUSTER, onCluster],
]
const configs = (key: 32 | 33 | 44, version: number, operation: Grant[0]): Case[] =>
  RESOURCES.flatMap(([type, name, refusal, on]) =>
    (['broker', 'controller'] as const).map((listener) =>
      of(key, version, config(type, name), {
        on: listener,
        refusal,
        grants: [[on(operation)]],
        what: `${type} on the ${listener}`,
      }),
    ),
  )
const newTopic = { topics: [{ name: 'new', numPartitions: 1, replicationFactor: 1, assignments: [], configs: [] }] }
const voter = { voterId: 9, voterDirectoryId: ZERO_UUID, listeners: [] }
const FEATURE = { minSupportedVersion: 0, maxSupportedVersion: 1 }
const registration = { incarnationId: ZERO_UUID, listeners: [], features: [] }
const read = (group: string, topic: string): Grant[] => [onGroup('READ', group), onTopic('READ', topic)]

/** The authorization test cases. There is a case for every API on each listener that serves it. */
export const CASES: readonly Case[] = [
  of(API_KEY.PRODUCE, 12, produced, { refusal: TOPIC, grants: [[onTopic('WRITE', 't')]] }),
  of(
    API_KEY.PRODUCE,
    12,
    {
      ...produced,
      transactionalId: 'x',
      topicData: [{ name: 't', partitionData: [{ index: 9, records: inTransaction }] }],
    },
    {
      refusal: TRANSACTIONAL_ID,
      grants: [[onTopic('WRITE', 't'), onTransactionalId('WRITE', 'x')]],
      what: 'in a transaction',
    },
  ),
  of(API_KEY.FETCH, 12, fetched(-1), { refusal: TOPIC, grants: [[onTopic('READ', 't')]] }),
  of(API_KEY.FETCH, 12, fetched(2), { refusal: TOPIC, grants: [[onCluster('CLUSTER_ACTION')]], what: 'of a follower' }),
  of(API_KEY.FETCH, 13, { ...fetched(-1), topics: [] }, { ...byController, what: 'of the metadata log' }),
  of(
    API_KEY.LIST_OFFSETS,
    9,
    { replicaId: -1, topics: [{ name: 't', partitions: [wanted] }] },
    {
      refusal: TOPIC,
      grants: [[onTopic('DESCRIBE', 't')], [onTopic('READ', 't')]],
    },
  ),
  of(API_KEY.METADATA, 12, { topics: [{ name: 't' }] }, { refusal: TOPIC, grants: [[onTopic('DESCRIBE', 't')]] }),
  ...['auto-1', 'auto-2'].map((name, first) => {
    const creators = [onTopic('CREATE', name), onCluster('CREATE')]
    const grants = [creators[first]!, creators[1 - first]!].map((creator) => [onTopic('DESCRIBE', name), creator])
    const body = { topics: [{ name }], allowAutoTopicCreation: true }
    return of(API_KEY.METADATA, 12, body, { refusal: TOPIC, grants, what: `that creates ${name}` })
  }),
  of(API_KEY.OFFSET_COMMIT, 9, committed, { refusal: GROUP, grants: [read('g', 't')] }),
  of(
    API_KEY.OFFSET_FETCH,
    1,
    { groupId: 'g', topics: [{ name: 't', partitionIndexes: [0] }] },
    {
      refusal: GROUP,
      grants: [[onGroup('DESCRIBE', 'g'), onTopic('DESCRIBE', 't')]],
    },
  ),
  of(
    API_KEY.OFFSET_FETCH,
    9,
    { groups: [{ groupId: 'g', topics: [{ name: 't', partitionIndexes: [0] }] }] },
    {
      refusal: GROUP,
      grants: [[onGroup('DESCRIBE', 'g'), onTopic('DESCRIBE', 't')], read('g', 't')],
    },
  ),
  of(
    API_KEY.FIND_COORDINATOR,
    4,
    { keyType: 0, coordinatorKeys: ['g'] },
    {
      refusal: GROUP,
      grants: [[onGroup('DESCRIBE', 'g')]],
    },
  ),
  of(
    API_KEY.FIND_COORDINATOR,
    6,
    { keyType: 2, coordinatorKeys: ['g:AAAAAAAAAAAAAAAAAAAAAQ:0'] },
    cluster('CLUSTER_ACTION'),
  ),
  of(
    API_KEY.FIND_COORDINATOR,
    4,
    { keyType: 1, coordinatorKeys: ['x'] },
    { refusal: TRANSACTIONAL_ID, grants: [[onTransactionalId('DESCRIBE', 'x')]] },
  ),
  of(
    API_KEY.TXN_OFFSET_COMMIT,
    3,
    { ...committed, transactionalId: 'x', producerId: 1n, producerEpoch: 0 },
    {
      refusal: TRANSACTIONAL_ID,
      grants: [[...read('g', 't'), onTransactionalId('WRITE', 'x')]],
    },
  ),
  of(API_KEY.JOIN_GROUP, 5, join, { refusal: GROUP, grants: [[onGroup('READ', 'g')]] }),
  of(API_KEY.HEARTBEAT, 4, heartbeat, { refusal: GROUP, grants: [[onGroup('READ', 'g')]] }),
  of(API_KEY.LEAVE_GROUP, 2, heartbeat, { refusal: GROUP, grants: [[onGroup('READ', 'g')]] }),
  of(API_KEY.SYNC_GROUP, 4, { ...heartbeat, assignments: [] }, { refusal: GROUP, grants: [[onGroup('READ', 'g')]] }),
  of(
    API_KEY.CONSUMER_GROUP_HEARTBEAT,
    1,
    { groupId: 'g', memberId: 'm', memberEpoch: 1, subscribedTopicNames: ['t'] },
    { refusal: GROUP, grants: [[onGroup('READ', 'g'), onTopic('DESCRIBE', 't')]] },
  ),
  of(
    API_KEY.CONSUMER_GROUP_DESCRIBE,
    1,
    { groupIds: ['g'], includeAuthorizedOperations: false },
    { refusal: GROUP, grants: [[onGroup('DESCRIBE', 'g')]] },
  ),
  of(
    API_KEY.SHARE_GROUP_HEARTBEAT,
    1,
    { groupId: 'g', memberId: 'm', memberEpoch: 1, subscribedTopicNames: ['t'] },
    { refusal: GROUP, grants: [[onGroup('READ', 'g'), onTopic('DESCRIBE', 't')]] },
  ),
  of(
    API_KEY.SHARE_GROUP_DESCRIBE,
    1,
    { groupIds: ['g'], includeAuthorizedOperations: false },
    { refusal: GROUP, grants: [[onGroup('DESCRIBE', 'g')]] },
  ),
  of(
    API_KEY.STREAMS_GROUP_HEARTBEAT,
    1,
    { groupId: 'g', ...joinOf('m', '0:t'), memberEpoch: 1 },
    { refusal: GROUP, grants: [[onGroup('READ', 'g'), onTopic('DESCRIBE', 't')]] },
  ),
  of(
    API_KEY.STREAMS_GROUP_DESCRIBE,
    1,
    { groupIds: ['g'], includeAuthorizedOperations: false },
    { refusal: GROUP, grants: [[onGroup('DESCRIBE', 'g')]] },
  ),
  of(
    API_KEY.SHARE_FETCH,
    2,
    { ...inShareSession, maxWaitMs: 0, minBytes: 0, maxRecords: 1, batchSize: 1, forgottenTopicsData: [] },
    { refusal: GROUP, grants: [[onGroup('READ', 'g')]] },
  ),
  of(API_KEY.SHARE_ACKNOWLEDGE, 2, inShareSession, { refusal: GROUP, grants: [[onGroup('READ', 'g')]] }),
  of(API_KEY.INITIALIZE_SHARE_GROUP_STATE, 0, shareState, cluster('CLUSTER_ACTION')),
  of(API_KEY.READ_SHARE_GROUP_STATE, 0, shareState, cluster('CLUSTER_ACTION')),
  of(API_KEY.WRITE_SHARE_GROUP_STATE, 1, shareState, cluster('CLUSTER_ACTION')),
  of(API_KEY.DELETE_SHARE_GROUP_STATE, 0, shareState, cluster('CLUSTER_ACTION')),
  of(API_KEY.READ_SHARE_GROUP_STATE_SUMMARY, 1, shareState, cluster('CLUSTER_ACTION')),
  of(
    API_KEY.DESCRIBE_SHARE_GROUP_OFFSETS,
    1,
    { groups: [{ groupId: 'g', topics: [{ topicName: 't', partitions: [0] }] }] },
    { refusal: GROUP, grants: [[onGroup('DESCRIBE', 'g'), onTopic('DESCRIBE', 't')]] },
  ),
  of(
    API_KEY.ALTER_SHARE_GROUP_OFFSETS,
    0,
    { groupId: 'shared', topics: [{ topicName: 't', partitions: [{ partitionIndex: 9, startOffset: 0 }] }] },
    { refusal: GROUP, grants: [[onGroup('READ', 'shared'), onTopic('READ', 't')]] },
  ),
  of(
    API_KEY.DELETE_SHARE_GROUP_OFFSETS,
    0,
    { groupId: 'g', topics: [{ topicName: 't' }] },
    { refusal: GROUP, grants: [[onGroup('DELETE', 'g')]] },
  ),
  of(
    API_KEY.STREAMS_GROUP_TOPOLOGY_DESCRIPTION_UPDATE,
    0,
    { groupId: 'g', memberId: 'm', topologyEpoch: 0, topologyDescription: { subtopologies: [], globalStores: [] } },
    { refusal: GROUP, grants: [[onGroup('READ', 'g')]] },
  ),
  of(API_KEY.DESCRIBE_GROUPS, 5, { groups: ['g'] }, { refusal: GROUP, grants: [[onGroup('DESCRIBE', 'g')]] }),
  of(
    API_KEY.DESCRIBE_PRODUCERS,
    0,
    { topics: [{ name: 't', partitionIndexes: [0] }] },
    { refusal: TOPIC, grants: [[onTopic('READ', 't')]] },
  ),
  of(API_KEY.LIST_GROUPS, 5, {}),
  of(API_KEY.GET_TELEMETRY_SUBSCRIPTIONS, 0, { clientInstanceId: ZERO_UUID }),
  of(API_KEY.PUSH_TELEMETRY, 0, {
    clientInstanceId: ZERO_UUID,
    subscriptionId: 0,
    terminating: false,
    compressionType: 0,
    metrics: Buffer.alloc(0),
  }),
  of(API_KEY.API_VERSIONS, 3, SOFTWARE),
  of(API_KEY.API_VERSIONS, 3, SOFTWARE, { on: 'controller' }),
  of(API_KEY.SASL_HANDSHAKE, 1, { mechanism: 'PLAIN' }),
  of(API_KEY.SASL_AUTHENTICATE, 2, { authBytes: Buffer.alloc(0) }),
  of(API_KEY.SASL_HANDSHAKE, 1, { mechanism: 'PLAIN' }, { on: 'controller' }),
  of(API_KEY.SASL_AUTHENTICATE, 2, { authBytes: Buffer.alloc(0) }, { on: 'controller' }),
  ...(['broker', 'controller'] as const).flatMap((on) => [
    of(
      API_KEY.CREATE_TOPICS,
      7,
      { ...newTopic, validateOnly: true },
      {
        on,
        refusal: TOPIC,
        grants: [
          [onTopic('CREATE', 'new'), onTopic('DESCRIBE_CONFIGS', 'new')],
          [onCluster('CREATE'), onTopic('DESCRIBE_CONFIGS', 'new')],
        ],
      },
    ),
    of(
      API_KEY.DELETE_TOPICS,
      6,
      { topics: [{ name: `goes-${on}`, topicId: ZERO_UUID }], timeoutMs: 1000 },
      {
        on,
        refusal: TOPIC,
        grants: [[onTopic('DELETE', `goes-${on}`)], [onCluster('DELETE')]],
      },
    ),
    ...(on === 'broker'
      ? [
          of(
            API_KEY.WRITE_TXN_MARKERS,
            1,
            { markers: [MARKER] },
            { refusal: CLUSTER, grants: [[onCluster('CLUSTER_ACTION')], [onCluster('ALTER')]] },
          ),
        ]
      : []),
    of(API_KEY.DESCRIBE_ACLS, 3, EVERY_ACL, cluster('DESCRIBE', on)),
    of(API_KEY.CREATE_ACLS, 3, { creations: [aclOf(onTopic('READ', 'u'))] }, cluster('ALTER', on)),
    of(API_KEY.DELETE_ACLS, 3, { filters: [{ ...EVERY_ACL, resourceNameFilter: 'u' }] }, cluster('ALTER', on)),
    of(
      API_KEY.CREATE_PARTITIONS,
      3,
      { topics: [{ name: 't', count: 1, assignments: null }], timeoutMs: 1000, validateOnly: true },
      {
        on,
        refusal: TOPIC,
        grants: [[onTopic('ALTER', 't')]],
      },
    ),
    of(
      API_KEY.ELECT_LEADERS,
      2,
      { topicPartitions: [{ topic: 't', partitions: [0] }], electionType: 0 },
      cluster('ALTER', on),
    ),
    of(API_KEY.ALTER_PARTITION_REASSIGNMENTS, 1, { topics: [] }, cluster('ALTER', on)),
    of(API_KEY.LIST_PARTITION_REASSIGNMENTS, 0, { topics: null }, cluster('DESCRIBE', on)),
    of(
      API_KEY.ALTER_CLIENT_QUOTAS,
      1,
      { entries: [{ entity: [{ entityType: 'user', entityName: 'u' }], ops: [] }], validateOnly: true },
      cluster('ALTER_CONFIGS', on),
    ),
    of(
      API_KEY.ALTER_USER_SCRAM_CREDENTIALS,
      0,
      { deletions: [{ name: 'u', mechanism: 1 }], upsertions: [] },
      cluster('ALTER', on),
    ),
    of(
      API_KEY.DESCRIBE_QUORUM,
      2,
      { topics: [{ topicName: '__cluster_metadata', partitions: [{ partitionIndex: 0 }] }] },
      cluster('DESCRIBE', on),
    ),
    of(API_KEY.UPDATE_FEATURES, 2, { featureUpdates: [], validateOnly: true }, cluster('ALTER', on)),
    of(API_KEY.UNREGISTER_BROKER, 0, { brokerId: 99 }, cluster('ALTER', on)),
    of(API_KEY.UNREGISTER_CONTROLLER, 0, { controllerId: 99 }, cluster('ALTER', on)),
    of(API_KEY.DESCRIBE_DELEGATION_TOKEN, 3, { owners: null }, { on }),
    of(API_KEY.DESCRIBE_USER_SCRAM_CREDENTIALS, 0, { users: null }, cluster('DESCRIBE', on)),
    of(API_KEY.ADD_RAFT_VOTER, 1, { ...ELSEWHERE, ...voter, timeoutMs: 1000 }, cluster('ALTER', on)),
    of(API_KEY.REMOVE_RAFT_VOTER, 0, { ...ELSEWHERE, ...voter }, cluster('ALTER', on)),
  ]),
  of(
    API_KEY.DELETE_RECORDS,
    2,
    { topics: TOPICS, timeoutMs: 1000 },
    { refusal: TOPIC, grants: [[onTopic('DELETE', 't')]] },
  ),
  of(
    API_KEY.INIT_PRODUCER_ID,
    4,
    { ...idOf, transactionalId: null },
    {
      refusal: CLUSTER,
      grants: [[onCluster('IDEMPOTENT_WRITE')], [onTopic('WRITE', '*')]],
    },
  ),
  of(API_KEY.INIT_PRODUCER_ID, 4, { ...idOf, transactionalId: 'x' }, transactional()),
  of(API_KEY.ADD_PARTITIONS_TO_TXN, 3, byClient, transactional(onTopic('WRITE', 't'))),
  of(API_KEY.ADD_PARTITIONS_TO_TXN, 5, { transactions: [byBroker] }, cluster('CLUSTER_ACTION')),
  of(API_KEY.ADD_OFFSETS_TO_TXN, 4, { ...transaction, groupId: 'g' }, transactional(onGroup('READ', 'g'))),
  of(API_KEY.END_TXN, 5, { ...transaction, committed: true }, transactional()),
  of(
    API_KEY.DESCRIBE_TRANSACTIONS,
    0,
    { transactionalIds: ['x'] },
    { refusal: TRANSACTIONAL_ID, grants: [[onTransactionalId('DESCRIBE', 'x')]] },
  ),
  of(API_KEY.LIST_TRANSACTIONS, 2, { stateFilters: [], producerIdFilters: [] }),
  of(
    API_KEY.OFFSET_FOR_LEADER_EPOCH,
    4,
    { replicaId: -1, topics: [{ topic: 't', partitions: [wanted] }] },
    {
      refusal: TOPIC,
      grants: [[onTopic('DESCRIBE', 't')], [onCluster('CLUSTER_ACTION')]],
    },
  ),
  ...configs(API_KEY.DESCRIBE_CONFIGS, 4, 'DESCRIBE_CONFIGS'),
  ...configs(API_KEY.ALTER_CONFIGS, 2, 'ALTER_CONFIGS'),
  ...configs(API_KEY.INCREMENTAL_ALTER_CONFIGS, 1, 'ALTER_CONFIGS'),
  of(
    API_KEY.ALTER_REPLICA_LOG_DIRS,
    2,
    { dirs: [{ path: '/x', topics: [{ name: 't', partitions: [0] }] }] },
    cluster('ALTER'),
  ),
  of(API_KEY.DESCRIBE_LOG_DIRS, 4, { topics: null }, cluster('DESCRIBE')),
  ...(['broker', 'controller'] as const).flatMap((on) => [
    of(API_KEY.CREATE_DELEGATION_TOKEN, 2, { renewers: [], maxLifetimeMs: -1 }, { on }),
    of(API_KEY.RENEW_DELEGATION_TOKEN, 2, { hmac: Buffer.alloc(0), renewPeriodMs: -1 }, { on }),
    of(API_KEY.EXPIRE_DELEGATION_TOKEN, 2, { hmac: Buffer.alloc(0), expiryTimePeriodMs: -1 }, { on }),
  ]),
  // OffsetDelete must come before DeleteGroups. Once the group is deleted, the broker would no longer check the topic
  // ACLs.
  of(
    API_KEY.OFFSET_DELETE,
    0,
    { groupId: 'g', topics: [{ name: 't', partitions: [{ partitionIndex: 0 }] }] },
    { refusal: GROUP, grants: [[onGroup('DELETE', 'g'), onTopic('READ', 't')]] },
  ),
  of(API_KEY.DELETE_GROUPS, 2, { groupsNames: ['g'] }, { refusal: GROUP, grants: [[onGroup('DELETE', 'g')]] }),
  of(API_KEY.DESCRIBE_CLIENT_QUOTAS, 1, { components: [], strict: false }, cluster('DESCRIBE_CONFIGS')),
  of(API_KEY.VOTE, 2, { ...ELSEWHERE, topics: [] }, byController),
  of(API_KEY.BEGIN_QUORUM_EPOCH, 1, { ...ELSEWHERE, topics: [], leaderEndpoints: [] }, byController),
  of(API_KEY.END_QUORUM_EPOCH, 1, { ...ELSEWHERE, topics: [], leaderEndpoints: [] }, byController),
  of(API_KEY.ALTER_PARTITION, 3, { brokerId: 9, topics: [] }, byController),
  of(
    API_KEY.ENVELOPE,
    0,
    {
      requestData: Buffer.alloc(0),
      requestPrincipal: encodePrincipal(userPrincipal('a')),
      clientHostAddress: Buffer.alloc(4),
    },
    byController,
  ),
  of(API_KEY.FETCH_SNAPSHOT, 1, { ...ELSEWHERE, topics: [] }, byController),
  of(API_KEY.DESCRIBE_CLUSTER, 2, { includeClusterAuthorizedOperations: true }),
  of(
    API_KEY.DESCRIBE_CLUSTER,
    2,
    { includeClusterAuthorizedOperations: true, endpointType: 2 },
    cluster('ALTER', 'controller'),
  ),
  of(
    API_KEY.BROKER_REGISTRATION,
    4,
    { ...ELSEWHERE, ...registration, brokerId: 9, rack: null, logDirs: [] },
    byController,
  ),
  of(
    API_KEY.BROKER_HEARTBEAT,
    2,
    { brokerId: 9, brokerEpoch: 1n, currentMetadataOffset: 0, wantFence: false, wantShutDown: false },
    byController,
  ),
  of(API_KEY.ALLOCATE_PRODUCER_IDS, 0, { brokerId: 9, brokerEpoch: 1n }, byController),
  of(API_KEY.CONTROLLER_REGISTRATION, 0, { ...registration, controllerId: 9, zkMigrationReady: false }, byController),
  of(API_KEY.ASSIGN_REPLICAS_TO_DIRS, 0, { brokerId: 9, brokerEpoch: 1n, directories: [] }, byController),
  of(API_KEY.LIST_CONFIG_RESOURCES, 1, { resourceTypes: [] }, cluster('DESCRIBE_CONFIGS')),
  of(
    API_KEY.DESCRIBE_TOPIC_PARTITIONS,
    0,
    { topics: [{ name: 't' }] },
    { refusal: TOPIC, grants: [[onTopic('DESCRIBE', 't')]] },
  ),
  of(
    API_KEY.UPDATE_RAFT_VOTER,
    0,
    { ...ELSEWHERE, ...voter, currentLeaderEpoch: 0, kRaftVersionFeature: FEATURE },
    byController,
  ),
]
