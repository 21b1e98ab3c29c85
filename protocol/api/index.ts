import type { AnyMessage } from '../schema/message.ts'
import { ProduceRequest, ProduceResponse } from './00-produce.ts'
import { FetchRequest, FetchResponse } from './01-fetch.ts'
import { ListOffsetsRequest, ListOffsetsResponse } from './02-list-offsets.ts'
import { MetadataRequest, MetadataResponse } from './03-metadata.ts'
import { OffsetCommitRequest, OffsetCommitResponse } from './08-offset-commit.ts'
import { OffsetFetchRequest, OffsetFetchResponse } from './09-offset-fetch.ts'
import { FindCoordinatorRequest, FindCoordinatorResponse } from './10-find-coordinator.ts'
import { JoinGroupRequest, JoinGroupResponse } from './11-join-group.ts'
import { HeartbeatRequest, HeartbeatResponse } from './12-heartbeat.ts'
import { LeaveGroupRequest, LeaveGroupResponse } from './13-leave-group.ts'
import { SyncGroupRequest, SyncGroupResponse } from './14-sync-group.ts'
import { DescribeGroupsRequest, DescribeGroupsResponse } from './15-describe-groups.ts'
import { ListGroupsRequest, ListGroupsResponse } from './16-list-groups.ts'
import { SaslHandshakeRequest, SaslHandshakeResponse } from './17-sasl-handshake.ts'
import { ApiVersionsRequest, ApiVersionsResponse } from './18-api-versions.ts'
import { CreateTopicsRequest, CreateTopicsResponse } from './19-create-topics.ts'
import { DeleteTopicsRequest, DeleteTopicsResponse } from './20-delete-topics.ts'
import { DeleteRecordsRequest, DeleteRecordsResponse } from './21-delete-records.ts'
import { InitProducerIdRequest, InitProducerIdResponse } from './22-init-producer-id.ts'
import { OffsetForLeaderEpochRequest, OffsetForLeaderEpochResponse } from './23-offset-for-leader-epoch.ts'
import { AddPartitionsToTxnRequest, AddPartitionsToTxnResponse } from './24-add-partitions-to-txn.ts'
import { AddOffsetsToTxnRequest, AddOffsetsToTxnResponse } from './25-add-offsets-to-txn.ts'
import { EndTxnRequest, EndTxnResponse } from './26-end-txn.ts'
import { WriteTxnMarkersRequest, WriteTxnMarkersResponse } from './27-write-txn-markers.ts'
import { TxnOffsetCommitRequest, TxnOffsetCommitResponse } from './28-txn-offset-commit.ts'
import { DescribeAclsRequest, DescribeAclsResponse } from './29-describe-acls.ts'
import { CreateAclsRequest, CreateAclsResponse } from './30-create-acls.ts'
import { DeleteAclsRequest, DeleteAclsResponse } from './31-delete-acls.ts'
import { DescribeConfigsRequest, DescribeConfigsResponse } from './32-describe-configs.ts'
import { AlterConfigsRequest, AlterConfigsResponse } from './33-alter-configs.ts'
import { AlterReplicaLogDirsRequest, AlterReplicaLogDirsResponse } from './34-alter-replica-log-dirs.ts'
import { DescribeLogDirsRequest, DescribeLogDirsResponse } from './35-describe-log-dirs.ts'
import { SaslAuthenticateRequest, SaslAuthenticateResponse } from './36-sasl-authenticate.ts'
import { CreatePartitionsRequest, CreatePartitionsResponse } from './37-create-partitions.ts'
import { CreateDelegationTokenRequest, CreateDelegationTokenResponse } from './38-create-delegation-token.ts'
import { RenewDelegationTokenRequest, RenewDelegationTokenResponse } from './39-renew-delegation-token.ts'
import { ExpireDelegationTokenRequest, ExpireDelegationTokenResponse } from './40-expire-delegation-token.ts'
import { DescribeDelegationTokenRequest, DescribeDelegationTokenResponse } from './41-describe-delegation-token.ts'
import { DeleteGroupsRequest, DeleteGroupsResponse } from './42-delete-groups.ts'
import { ElectLeadersRequest, ElectLeadersResponse } from './43-elect-leaders.ts'
import { IncrementalAlterConfigsRequest, IncrementalAlterConfigsResponse } from './44-incremental-alter-configs.ts'
import {
  AlterPartitionReassignmentsRequest,
  AlterPartitionReassignmentsResponse,
} from './45-alter-partition-reassignments.ts'
import {
  ListPartitionReassignmentsRequest,
  ListPartitionReassignmentsResponse,
} from './46-list-partition-reassignments.ts'
import { OffsetDeleteRequest, OffsetDeleteResponse } from './47-offset-delete.ts'
import { DescribeClientQuotasRequest, DescribeClientQuotasResponse } from './48-describe-client-quotas.ts'
import { AlterClientQuotasRequest, AlterClientQuotasResponse } from './49-alter-client-quotas.ts'
import {
  DescribeUserScramCredentialsRequest,
  DescribeUserScramCredentialsResponse,
} from './50-describe-user-scram-credentials.ts'
import {
  AlterUserScramCredentialsRequest,
  AlterUserScramCredentialsResponse,
} from './51-alter-user-scram-credentials.ts'
import { VoteRequest, VoteResponse } from './52-vote.ts'
import { BeginQuorumEpochRequest, BeginQuorumEpochResponse } from './53-begin-quorum-epoch.ts'
import { EndQuorumEpochRequest, EndQuorumEpochResponse } from './54-end-quorum-epoch.ts'
import { DescribeQuorumRequest, DescribeQuorumResponse } from './55-describe-quorum.ts'
import { AlterPartitionRequest, AlterPartitionResponse } from './56-alter-partition.ts'
import { UpdateFeaturesRequest, UpdateFeaturesResponse } from './57-update-features.ts'
import { EnvelopeRequest, EnvelopeResponse } from './58-envelope.ts'
import { FetchSnapshotRequest, FetchSnapshotResponse } from './59-fetch-snapshot.ts'
import { DescribeClusterRequest, DescribeClusterResponse } from './60-describe-cluster.ts'
import { DescribeProducersRequest, DescribeProducersResponse } from './61-describe-producers.ts'
import { BrokerRegistrationRequest, BrokerRegistrationResponse } from './62-broker-registration.ts'
import { BrokerHeartbeatRequest, BrokerHeartbeatResponse } from './63-broker-heartbeat.ts'
import { UnregisterBrokerRequest, UnregisterBrokerResponse } from './64-unregister-broker.ts'
import { DescribeTransactionsRequest, DescribeTransactionsResponse } from './65-describe-transactions.ts'
import { ListTransactionsRequest, ListTransactionsResponse } from './66-list-transactions.ts'
import { AllocateProducerIdsRequest, AllocateProducerIdsResponse } from './67-allocate-producer-ids.ts'
import { ConsumerGroupHeartbeatRequest, ConsumerGroupHeartbeatResponse } from './68-consumer-group-heartbeat.ts'
import { ConsumerGroupDescribeRequest, ConsumerGroupDescribeResponse } from './69-consumer-group-describe.ts'
import { ControllerRegistrationRequest, ControllerRegistrationResponse } from './70-controller-registration.ts'
import {
  GetTelemetrySubscriptionsRequest,
  GetTelemetrySubscriptionsResponse,
} from './71-get-telemetry-subscriptions.ts'
import { PushTelemetryRequest, PushTelemetryResponse } from './72-push-telemetry.ts'
import { AssignReplicasToDirsRequest, AssignReplicasToDirsResponse } from './73-assign-replicas-to-dirs.ts'
import { ListConfigResourcesRequest, ListConfigResourcesResponse } from './74-list-config-resources.ts'
import { DescribeTopicPartitionsRequest, DescribeTopicPartitionsResponse } from './75-describe-topic-partitions.ts'
import { ShareGroupHeartbeatRequest, ShareGroupHeartbeatResponse } from './76-share-group-heartbeat.ts'
import { ShareGroupDescribeRequest, ShareGroupDescribeResponse } from './77-share-group-describe.ts'
import { ShareFetchRequest, ShareFetchResponse } from './78-share-fetch.ts'
import { ShareAcknowledgeRequest, ShareAcknowledgeResponse } from './79-share-acknowledge.ts'
import { AddRaftVoterRequest, AddRaftVoterResponse } from './80-add-raft-voter.ts'
import { RemoveRaftVoterRequest, RemoveRaftVoterResponse } from './81-remove-raft-voter.ts'
import { UpdateRaftVoterRequest, UpdateRaftVoterResponse } from './82-update-raft-voter.ts'
import {
  InitializeShareGroupStateRequest,
  InitializeShareGroupStateResponse,
} from './83-initialize-share-group-state.ts'
import { ReadShareGroupStateRequest, ReadShareGroupStateResponse } from './84-read-share-group-state.ts'
import { WriteShareGroupStateRequest, WriteShareGroupStateResponse } from './85-write-share-group-state.ts'
import { DeleteShareGroupStateRequest, DeleteShareGroupStateResponse } from './86-delete-share-group-state.ts'
import {
  ReadShareGroupStateSummaryRequest,
  ReadShareGroupStateSummaryResponse,
} from './87-read-share-group-state-summary.ts'
import { StreamsGroupHeartbeatRequest, StreamsGroupHeartbeatResponse } from './88-streams-group-heartbeat.ts'
import { StreamsGroupDescribeRequest, StreamsGroupDescribeResponse } from './89-streams-group-describe.ts'
import {
  DescribeShareGroupOffsetsRequest,
  DescribeShareGroupOffsetsResponse,
} from './90-describe-share-group-offsets.ts'
import { AlterShareGroupOffsetsRequest, AlterShareGroupOffsetsResponse } from './91-alter-share-group-offsets.ts'
import { DeleteShareGroupOffsetsRequest, DeleteShareGroupOffsetsResponse } from './92-delete-share-group-offsets.ts'
import {
  StreamsGroupTopologyDescriptionUpdateRequest,
  StreamsGroupTopologyDescriptionUpdateResponse,
} from './93-streams-group-topology-description-update.ts'
import { UnregisterControllerRequest, UnregisterControllerResponse } from './94-unregister-controller.ts'

/**
 * This file lists the APIs that clients, brokers and controllers use. Their API keys range from 0 to 94. Keys 4 to 7
 * are left out, because Kafka 4.0 removed them. Every released version of each API is defined, and the handlers in
 * src/api determine which versions are served.
 */

/** Kinds of listener on which Apache Kafka serves an API. */
type ListenerKind = 'broker' | 'controller'

export interface Api {
  readonly key: number
  readonly name: string
  readonly request: AnyMessage
  readonly response: AnyMessage
  readonly listeners: readonly ListenerKind[]
}

const BROKER = ['broker'] as const
const CONTROLLER = ['controller'] as const
const BOTH = ['broker', 'controller'] as const

/** Keys of the APIs, with the names that Apache Kafka uses in ApiKeys. */
export const API_KEY = {
  PRODUCE: 0,
  FETCH: 1,
  LIST_OFFSETS: 2,
  METADATA: 3,
  OFFSET_COMMIT: 8,
  OFFSET_FETCH: 9,
  FIND_COORDINATOR: 10,
  JOIN_GROUP: 11,
  HEARTBEAT: 12,
  LEAVE_GROUP: 13,
  SYNC_GROUP: 14,
  DESCRIBE_GROUPS: 15,
  LIST_GROUPS: 16,
  SASL_HANDSHAKE: 17,
  API_VERSIONS: 18,
  CREATE_TOPICS: 19,
  DELETE_TOPICS: 20,
  DELETE_RECORDS: 21,
  INIT_PRODUCER_ID: 22,
  OFFSET_FOR_LEADER_EPOCH: 23,
  ADD_PARTITIONS_TO_TXN: 24,
  ADD_OFFSETS_TO_TXN: 25,
  END_TXN: 26,
  WRITE_TXN_MARKERS: 27,
  TXN_OFFSET_COMMIT: 28,
  DESCRIBE_ACLS: 29,
  CREATE_ACLS: 30,
  DELETE_ACLS: 31,
  DESCRIBE_CONFIGS: 32,
  ALTER_CONFIGS: 33,
  ALTER_REPLICA_LOG_DIRS: 34,
  DESCRIBE_LOG_DIRS: 35,
  SASL_AUTHENTICATE: 36,
  CREATE_PARTITIONS: 37,
  CREATE_DELEGATION_TOKEN: 38,
  RENEW_DELEGATION_TOKEN: 39,
  EXPIRE_DELEGATION_TOKEN: 40,
  DESCRIBE_DELEGATION_TOKEN: 41,
  DELETE_GROUPS: 42,
  ELECT_LEADERS: 43,
  INCREMENTAL_ALTER_CONFIGS: 44,
  ALTER_PARTITION_REASSIGNMENTS: 45,
  LIST_PARTITION_REASSIGNMENTS: 46,
  OFFSET_DELETE: 47,
  DESCRIBE_CLIENT_QUOTAS: 48,
  ALTER_CLIENT_QUOTAS: 49,
  DESCRIBE_USER_SCRAM_CREDENTIALS: 50,
  ALTER_USER_SCRAM_CREDENTIALS: 51,
  VOTE: 52,
  BEGIN_QUORUM_EPOCH: 53,
  END_QUORUM_EPOCH: 54,
  DESCRIBE_QUORUM: 55,
  ALTER_PARTITION: 56,
  UPDATE_FEATURES: 57,
  ENVELOPE: 58,
  FETCH_SNAPSHOT: 59,
  DESCRIBE_CLUSTER: 60,
  DESCRIBE_PRODUCERS: 61,
  BROKER_REGISTRATION: 62,
  BROKER_HEARTBEAT: 63,
  UNREGISTER_BROKER: 64,
  DESCRIBE_TRANSACTIONS: 65,
  LIST_TRANSACTIONS: 66,
  ALLOCATE_PRODUCER_IDS: 67,
  CONSUMER_GROUP_HEARTBEAT: 68,
  CONSUMER_GROUP_DESCRIBE: 69,
  CONTROLLER_REGISTRATION: 70,
  GET_TELEMETRY_SUBSCRIPTIONS: 71,
  PUSH_TELEMETRY: 72,
  ASSIGN_REPLICAS_TO_DIRS: 73,
  LIST_CONFIG_RESOURCES: 74,
  DESCRIBE_TOPIC_PARTITIONS: 75,
  SHARE_GROUP_HEARTBEAT: 76,
  SHARE_GROUP_DESCRIBE: 77,
  SHARE_FETCH: 78,
  SHARE_ACKNOWLEDGE: 79,
  ADD_RAFT_VOTER: 80,
  REMOVE_RAFT_VOTER: 81,
  UPDATE_RAFT_VOTER: 82,
  INITIALIZE_SHARE_GROUP_STATE: 83,
  READ_SHARE_GROUP_STATE: 84,
  WRITE_SHARE_GROUP_STATE: 85,
  DELETE_SHARE_GROUP_STATE: 86,
  READ_SHARE_GROUP_STATE_SUMMARY: 87,
  STREAMS_GROUP_HEARTBEAT: 88,
  STREAMS_GROUP_DESCRIBE: 89,
  DESCRIBE_SHARE_GROUP_OFFSETS: 90,
  ALTER_SHARE_GROUP_OFFSETS: 91,
  DELETE_SHARE_GROUP_OFFSETS: 92,
  STREAMS_GROUP_TOPOLOGY_DESCRIPTION_UPDATE: 93,
  UNREGISTER_CONTROLLER: 94,
} as const

// biome-ignore format: one line per API
export const API_TABLE = [
  { key: API_KEY.PRODUCE, name: 'Produce', request: ProduceRequest, response: ProduceResponse, listeners: BROKER },
  { key: API_KEY.FETCH, name: 'Fetch', request: FetchRequest, response: FetchResponse, listeners: BOTH },
  { key: API_KEY.LIST_OFFSETS, name: 'ListOffsets', request: ListOffsetsRequest, response: ListOffsetsResponse, listeners: BROKER },
  { key: API_KEY.METADATA, name: 'Metadata', request: MetadataRequest, response: MetadataResponse, listeners: BROKER },
  { key: API_KEY.OFFSET_COMMIT, name: 'OffsetCommit', request: OffsetCommitRequest, response: OffsetCommitResponse, listeners: BROKER },
  { key: API_KEY.OFFSET_FETCH, name: 'OffsetFetch', request: OffsetFetchRequest, response: OffsetFetchResponse, listeners: BROKER },
  { key: API_KEY.FIND_COORDINATOR, name: 'FindCoordinator', request: FindCoordinatorRequest, response: FindCoordinatorResponse, listeners: BROKER },
  { key: API_KEY.JOIN_GROUP, name: 'JoinGroup', request: JoinGroupRequest, response: JoinGroupResponse, listeners: BROKER },
  { key: API_KEY.HEARTBEAT, name: 'Heartbeat', request: HeartbeatRequest, response: HeartbeatResponse, listeners: BROKER },
  { key: API_KEY.LEAVE_GROUP, name: 'LeaveGroup', request: LeaveGroupRequest, response: LeaveGroupResponse, listeners: BROKER },
  { key: API_KEY.SYNC_GROUP, name: 'SyncGroup', request: SyncGroupRequest, response: SyncGroupResponse, listeners: BROKER },
  { key: API_KEY.DESCRIBE_GROUPS, name: 'DescribeGroups', request: DescribeGroupsRequest, response: DescribeGroupsResponse, listeners: BROKER },
  { key: API_KEY.LIST_GROUPS, name: 'ListGroups', request: ListGroupsRequest, response: ListGroupsResponse, listeners: BROKER },
  { key: API_KEY.SASL_HANDSHAKE, name: 'SaslHandshake', request: SaslHandshakeRequest, response: SaslHandshakeResponse, listeners: BOTH },
  { key: API_KEY.API_VERSIONS, name: 'ApiVersions', request: ApiVersionsRequest, response: ApiVersionsResponse, listeners: BOTH },
  { key: API_KEY.CREATE_TOPICS, name: 'CreateTopics', request: CreateTopicsRequest, response: CreateTopicsResponse, listeners: BOTH },
  { key: API_KEY.DELETE_TOPICS, name: 'DeleteTopics', request: DeleteTopicsRequest, response: DeleteTopicsResponse, listeners: BOTH },
  { key: API_KEY.DELETE_RECORDS, name: 'DeleteRecords', request: DeleteRecordsRequest, response: DeleteRecordsResponse, listeners: BROKER },
  { key: API_KEY.INIT_PRODUCER_ID, name: 'InitProducerId', request: InitProducerIdRequest, response: InitProducerIdResponse, listeners: BROKER },
  { key: API_KEY.OFFSET_FOR_LEADER_EPOCH, name: 'OffsetForLeaderEpoch', request: OffsetForLeaderEpochRequest, response: OffsetForLeaderEpochResponse, listeners: BROKER },
  { key: API_KEY.ADD_PARTITIONS_TO_TXN, name: 'AddPartitionsToTxn', request: AddPartitionsToTxnRequest, response: AddPartitionsToTxnResponse, listeners: BROKER },
  { key: API_KEY.ADD_OFFSETS_TO_TXN, name: 'AddOffsetsToTxn', request: AddOffsetsToTxnRequest, response: AddOffsetsToTxnResponse, listeners: BROKER },
  { key: API_KEY.END_TXN, name: 'EndTxn', request: EndTxnRequest, response: EndTxnResponse, listeners: BROKER },
  { key: API_KEY.WRITE_TXN_MARKERS, name: 'WriteTxnMarkers', request: WriteTxnMarkersRequest, response: WriteTxnMarkersResponse, listeners: BROKER },
  { key: API_KEY.TXN_OFFSET_COMMIT, name: 'TxnOffsetCommit', request: TxnOffsetCommitRequest, response: TxnOffsetCommitResponse, listeners: BROKER },
  { key: API_KEY.DESCRIBE_ACLS, name: 'DescribeAcls', request: DescribeAclsRequest, response: DescribeAclsResponse, listeners: BOTH },
  { key: API_KEY.CREATE_ACLS, name: 'CreateAcls', request: CreateAclsRequest, response: CreateAclsResponse, listeners: BOTH },
  { key: API_KEY.DELETE_ACLS, name: 'DeleteAcls', request: DeleteAclsRequest, response: DeleteAclsResponse, listeners: BOTH },
  { key: API_KEY.DESCRIBE_CONFIGS, name: 'DescribeConfigs', request: DescribeConfigsRequest, response: DescribeConfigsResponse, listeners: BOTH },
  { key: API_KEY.ALTER_CONFIGS, name: 'AlterConfigs', request: AlterConfigsRequest, response: AlterConfigsResponse, listeners: BOTH },
  { key: API_KEY.ALTER_REPLICA_LOG_DIRS, name: 'AlterReplicaLogDirs', request: AlterReplicaLogDirsRequest, response: AlterReplicaLogDirsResponse, listeners: BROKER },
  { key: API_KEY.DESCRIBE_LOG_DIRS, name: 'DescribeLogDirs', request: DescribeLogDirsRequest, response: DescribeLogDirsResponse, listeners: BROKER },
  { key: API_KEY.SASL_AUTHENTICATE, name: 'SaslAuthenticate', request: SaslAuthenticateRequest, response: SaslAuthenticateResponse, listeners: BOTH },
  { key: API_KEY.CREATE_PARTITIONS, name: 'CreatePartitions', request: CreatePartitionsRequest, response: CreatePartitionsResponse, listeners: BOTH },
  { key: API_KEY.CREATE_DELEGATION_TOKEN, name: 'CreateDelegationToken', request: CreateDelegationTokenRequest, response: CreateDelegationTokenResponse, listeners: BOTH },
  { key: API_KEY.RENEW_DELEGATION_TOKEN, name: 'RenewDelegationToken', request: RenewDelegationTokenRequest, response: RenewDelegationTokenResponse, listeners: BOTH },
  { key: API_KEY.EXPIRE_DELEGATION_TOKEN, name: 'ExpireDelegationToken', request: ExpireDelegationTokenRequest, response: ExpireDelegationTokenResponse, listeners: BOTH },
  { key: API_KEY.DESCRIBE_DELEGATION_TOKEN, name: 'DescribeDelegationToken', request: DescribeDelegationTokenRequest, response: DescribeDelegationTokenResponse, listeners: BOTH },
  { key: API_KEY.DELETE_GROUPS, name: 'DeleteGroups', request: DeleteGroupsRequest, response: DeleteGroupsResponse, listeners: BROKER },
  { key: API_KEY.ELECT_LEADERS, name: 'ElectLeaders', request: ElectLeadersRequest, response: ElectLeadersResponse, listeners: BOTH },
  { key: API_KEY.INCREMENTAL_ALTER_CONFIGS, name: 'IncrementalAlterConfigs', request: IncrementalAlterConfigsRequest, response: IncrementalAlterConfigsResponse, listeners: BOTH },
  { key: API_KEY.ALTER_PARTITION_REASSIGNMENTS, name: 'AlterPartitionReassignments', request: AlterPartitionReassignmentsRequest, response: AlterPartitionReassignmentsResponse, listeners: BOTH },
  { key: API_KEY.LIST_PARTITION_REASSIGNMENTS, name: 'ListPartitionReassignments', request: ListPartitionReassignmentsRequest, response: ListPartitionReassignmentsResponse, listeners: BOTH },
  { key: API_KEY.OFFSET_DELETE, name: 'OffsetDelete', request: OffsetDeleteRequest, response: OffsetDeleteResponse, listeners: BROKER },
  { key: API_KEY.DESCRIBE_CLIENT_QUOTAS, name: 'DescribeClientQuotas', request: DescribeClientQuotasRequest, response: DescribeClientQuotasResponse, listeners: BROKER },
  { key: API_KEY.ALTER_CLIENT_QUOTAS, name: 'AlterClientQuotas', request: AlterClientQuotasRequest, response: AlterClientQuotasResponse, listeners: BOTH },
  { key: API_KEY.DESCRIBE_USER_SCRAM_CREDENTIALS, name: 'DescribeUserScramCredentials', request: DescribeUserScramCredentialsRequest, response: DescribeUserScramCredentialsResponse, listeners: BOTH },
  { key: API_KEY.ALTER_USER_SCRAM_CREDENTIALS, name: 'AlterUserScramCredentials', request: AlterUserScramCredentialsRequest, response: AlterUserScramCredentialsResponse, listeners: BOTH },
  { key: API_KEY.VOTE, name: 'Vote', request: VoteRequest, response: VoteResponse, listeners: CONTROLLER },
  { key: API_KEY.BEGIN_QUORUM_EPOCH, name: 'BeginQuorumEpoch', request: BeginQuorumEpochRequest, response: BeginQuorumEpochResponse, listeners: CONTROLLER },
  { key: API_KEY.END_QUORUM_EPOCH, name: 'EndQuorumEpoch', request: EndQuorumEpochRequest, response: EndQuorumEpochResponse, listeners: CONTROLLER },
  { key: API_KEY.DESCRIBE_QUORUM, name: 'DescribeQuorum', request: DescribeQuorumRequest, response: DescribeQuorumResponse, listeners: BOTH },
  { key: API_KEY.ALTER_PARTITION, name: 'AlterPartition', request: AlterPartitionRequest, response: AlterPartitionResponse, listeners: CONTROLLER },
  { key: API_KEY.UPDATE_FEATURES, name: 'UpdateFeatures', request: UpdateFeaturesRequest, response: UpdateFeaturesResponse, listeners: BOTH },
  { key: API_KEY.ENVELOPE, name: 'Envelope', request: EnvelopeRequest, response: EnvelopeResponse, listeners: CONTROLLER },
  { key: API_KEY.FETCH_SNAPSHOT, name: 'FetchSnapshot', request: FetchSnapshotRequest, response: FetchSnapshotResponse, listeners: CONTROLLER },
  { key: API_KEY.DESCRIBE_CLUSTER, name: 'DescribeCluster', request: DescribeClusterRequest, response: DescribeClusterResponse, listeners: BOTH },
  { key: API_KEY.DESCRIBE_PRODUCERS, name: 'DescribeProducers', request: DescribeProducersRequest, response: DescribeProducersResponse, listeners: BROKER },
  { key: API_KEY.BROKER_REGISTRATION, name: 'BrokerRegistration', request: BrokerRegistrationRequest, response: BrokerRegistrationResponse, listeners: CONTROLLER },
  { key: API_KEY.BROKER_HEARTBEAT, name: 'BrokerHeartbeat', request: BrokerHeartbeatRequest, response: BrokerHeartbeatResponse, listeners: CONTROLLER },
  { key: API_KEY.UNREGISTER_BROKER, name: 'UnregisterBroker', request: UnregisterBrokerRequest, response: UnregisterBrokerResponse, listeners: BOTH },
  { key: API_KEY.DESCRIBE_TRANSACTIONS, name: 'DescribeTransactions', request: DescribeTransactionsRequest, response: DescribeTransactionsResponse, listeners: BROKER },
  { key: API_KEY.LIST_TRANSACTIONS, name: 'ListTransactions', request: ListTransactionsRequest, response: ListTransactionsResponse, listeners: BROKER },
  { key: API_KEY.ALLOCATE_PRODUCER_IDS, name: 'AllocateProducerIds', request: AllocateProducerIdsRequest, response: AllocateProducerIdsResponse, listeners: CONTROLLER },
  { key: API_KEY.CONSUMER_GROUP_HEARTBEAT, name: 'ConsumerGroupHeartbeat', request: ConsumerGroupHeartbeatRequest, response: ConsumerGroupHeartbeatResponse, listeners: BROKER },
  { key: API_KEY.CONSUMER_GROUP_DESCRIBE, name: 'ConsumerGroupDescribe', request: ConsumerGroupDescribeRequest, response: ConsumerGroupDescribeResponse, listeners: BROKER },
  { key: API_KEY.CONTROLLER_REGISTRATION, name: 'ControllerRegistration', request: ControllerRegistrationRequest, response: ControllerRegistrationResponse, listeners: CONTROLLER },
  { key: API_KEY.GET_TELEMETRY_SUBSCRIPTIONS, name: 'GetTelemetrySubscriptions', request: GetTelemetrySubscriptionsRequest, response: GetTelemetrySubscriptionsResponse, listeners: BROKER },
  { key: API_KEY.PUSH_TELEMETRY, name: 'PushTelemetry', request: PushTelemetryRequest, response: PushTelemetryResponse, listeners: BROKER },
  { key: API_KEY.ASSIGN_REPLICAS_TO_DIRS, name: 'AssignReplicasToDirs', request: AssignReplicasToDirsRequest, response: AssignReplicasToDirsResponse, listeners: CONTROLLER },
  { key: API_KEY.LIST_CONFIG_RESOURCES, name: 'ListConfigResources', request: ListConfigResourcesRequest, response: ListConfigResourcesResponse, listeners: BROKER },
  { key: API_KEY.DESCRIBE_TOPIC_PARTITIONS, name: 'DescribeTopicPartitions', request: DescribeTopicPartitionsRequest, response: DescribeTopicPartitionsResponse, listeners: BROKER },
  { key: API_KEY.SHARE_GROUP_HEARTBEAT, name: 'ShareGroupHeartbeat', request: ShareGroupHeartbeatRequest, response: ShareGroupHeartbeatResponse, listeners: BROKER },
  { key: API_KEY.SHARE_GROUP_DESCRIBE, name: 'ShareGroupDescribe', request: ShareGroupDescribeRequest, response: ShareGroupDescribeResponse, listeners: BROKER },
  { key: API_KEY.SHARE_FETCH, name: 'ShareFetch', request: ShareFetchRequest, response: ShareFetchResponse, listeners: BROKER },
  { key: API_KEY.SHARE_ACKNOWLEDGE, name: 'ShareAcknowledge', request: ShareAcknowledgeRequest, response: ShareAcknowledgeResponse, listeners: BROKER },
  { key: API_KEY.ADD_RAFT_VOTER, name: 'AddRaftVoter', request: AddRaftVoterRequest, response: AddRaftVoterResponse, listeners: BOTH },
  { key: API_KEY.REMOVE_RAFT_VOTER, name: 'RemoveRaftVoter', request: RemoveRaftVoterRequest, response: RemoveRaftVoterResponse, listeners: BOTH },
  { key: API_KEY.UPDATE_RAFT_VOTER, name: 'UpdateRaftVoter', request: UpdateRaftVoterRequest, response: UpdateRaftVoterResponse, listeners: CONTROLLER },
  { key: API_KEY.INITIALIZE_SHARE_GROUP_STATE, name: 'InitializeShareGroupState', request: InitializeShareGroupStateRequest, response: InitializeShareGroupStateResponse, listeners: BROKER },
  { key: API_KEY.READ_SHARE_GROUP_STATE, name: 'ReadShareGroupState', request: ReadShareGroupStateRequest, response: ReadShareGroupStateResponse, listeners: BROKER },
  { key: API_KEY.WRITE_SHARE_GROUP_STATE, name: 'WriteShareGroupState', request: WriteShareGroupStateRequest, response: WriteShareGroupStateResponse, listeners: BROKER },
  { key: API_KEY.DELETE_SHARE_GROUP_STATE, name: 'DeleteShareGroupState', request: DeleteShareGroupStateRequest, response: DeleteShareGroupStateResponse, listeners: BROKER },
  { key: API_KEY.READ_SHARE_GROUP_STATE_SUMMARY, name: 'ReadShareGroupStateSummary', request: ReadShareGroupStateSummaryRequest, response: ReadShareGroupStateSummaryResponse, listeners: BROKER },
  { key: API_KEY.STREAMS_GROUP_HEARTBEAT, name: 'StreamsGroupHeartbeat', request: StreamsGroupHeartbeatRequest, response: StreamsGroupHeartbeatResponse, listeners: BROKER },
  { key: API_KEY.STREAMS_GROUP_DESCRIBE, name: 'StreamsGroupDescribe', request: StreamsGroupDescribeRequest, response: StreamsGroupDescribeResponse, listeners: BROKER },
  { key: API_KEY.DESCRIBE_SHARE_GROUP_OFFSETS, name: 'DescribeShareGroupOffsets', request: DescribeShareGroupOffsetsRequest, response: DescribeShareGroupOffsetsResponse, listeners: BROKER },
  { key: API_KEY.ALTER_SHARE_GROUP_OFFSETS, name: 'AlterShareGroupOffsets', request: AlterShareGroupOffsetsRequest, response: AlterShareGroupOffsetsResponse, listeners: BROKER },
  { key: API_KEY.DELETE_SHARE_GROUP_OFFSETS, name: 'DeleteShareGroupOffsets', request: DeleteShareGroupOffsetsRequest, response: DeleteShareGroupOffsetsResponse, listeners: BROKER },
  { key: API_KEY.STREAMS_GROUP_TOPOLOGY_DESCRIPTION_UPDATE, name: 'StreamsGroupTopologyDescriptionUpdate', request: StreamsGroupTopologyDescriptionUpdateRequest, response: StreamsGroupTopologyDescriptionUpdateResponse, listeners: BROKER },
  { key: API_KEY.UNREGISTER_CONTROLLER, name: 'UnregisterController', request: UnregisterControllerRequest, response: UnregisterControllerResponse, listeners: BOTH },
] as const satisfies readonly Api[]

export type ApiKey = (typeof API_TABLE)[number]['key']
/** Definition of the API with this key. */
export type ApiOf<Key extends ApiKey> = Extract<(typeof API_TABLE)[number], { key: Key }>

const BY_KEY: readonly (Api | undefined)[] = API_TABLE.reduce<Api[]>((byKey, api) => {
  byKey[api.key] = api
  return byKey
}, [])

/** Returns the definition of the API with this key, or undefined for a key that Kafka does not have or has removed. */
export function apiByKey<Key extends ApiKey>(key: Key): ApiOf<Key>
export function apiByKey(key: number): Api | undefined
export function apiByKey(key: number): Api | undefined {
  return BY_KEY[key]
}
