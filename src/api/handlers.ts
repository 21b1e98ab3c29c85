import { API_KEY, type ApiKey } from '../../protocol/api/index.ts'
import type { ClientConnection } from '../base/request.ts'
import { produce } from './00-produce.ts'
import { fetch } from './01-fetch.ts'
import { listOffsets } from './02-list-offsets.ts'
import { metadata } from './03-metadata.ts'
import { offsetCommit } from './08-offset-commit.ts'
import { offsetFetch } from './09-offset-fetch.ts'
import { findCoordinator } from './10-find-coordinator.ts'
import { joinGroup } from './11-join-group.ts'
import { heartbeat } from './12-heartbeat.ts'
import { leaveGroup } from './13-leave-group.ts'
import { syncGroup } from './14-sync-group.ts'
import { describeGroups } from './15-describe-groups.ts'
import { listGroups } from './16-list-groups.ts'
import { saslHandshake } from './17-sasl-handshake.ts'
import { apiVersions, type ServedApi } from './18-api-versions.ts'
import { createTopics } from './19-create-topics.ts'
import { deleteTopics } from './20-delete-topics.ts'
import { deleteRecords } from './21-delete-records.ts'
import { initProducerId } from './22-init-producer-id.ts'
import { offsetForLeaderEpoch } from './23-offset-for-leader-epoch.ts'
import { addPartitionsToTxn } from './24-add-partitions-to-txn.ts'
import { addOffsetsToTxn } from './25-add-offsets-to-txn.ts'
import { endTxn } from './26-end-txn.ts'
import { writeTxnMarkers } from './27-write-txn-markers.ts'
import { txnOffsetCommit } from './28-txn-offset-commit.ts'
import { describeAcls } from './29-describe-acls.ts'
import { createAcls } from './30-create-acls.ts'
import { deleteAcls } from './31-delete-acls.ts'
import { describeConfigs } from './32-describe-configs.ts'
import { alterConfigs } from './33-alter-configs.ts'
import { alterReplicaLogDirs } from './34-alter-replica-log-dirs.ts'
import { describeLogDirs } from './35-describe-log-dirs.ts'
import { saslAuthenticate } from './36-sasl-authenticate.ts'
import { createPartitions } from './37-create-partitions.ts'
import { createDelegationToken } from './38-create-delegation-token.ts'
import { renewDelegationToken } from './39-renew-delegation-token.ts'
import { expireDelegationToken } from './40-expire-delegation-token.ts'
import { describeDelegationToken } from './41-describe-delegation-token.ts'
import { deleteGroups } from './42-delete-groups.ts'
import { electLeaders } from './43-elect-leaders.ts'
import { incrementalAlterConfigs } from './44-incremental-alter-configs.ts'
import { alterPartitionReassignments } from './45-alter-partition-reassignments.ts'
import { listPartitionReassignments } from './46-list-partition-reassignments.ts'
import { offsetDelete } from './47-offset-delete.ts'
import { describeClientQuotas } from './48-describe-client-quotas.ts'
import { alterClientQuotas } from './49-alter-client-quotas.ts'
import { describeUserScramCredentials } from './50-describe-user-scram-credentials.ts'
import { alterUserScramCredentials } from './51-alter-user-scram-credentials.ts'
import { vote } from './52-vote.ts'
import { beginQuorumEpoch } from './53-begin-quorum-epoch.ts'
import { endQuorumEpoch } from './54-end-quorum-epoch.ts'
import { describeQuorum } from './55-describe-quorum.ts'
import { alterPartition } from './56-alter-partition.ts'
import { updateFeatures } from './57-update-features.ts'
import { envelope } from './58-envelope.ts'
import { fetchSnapshot } from './59-fetch-snapshot.ts'
import { describeCluster } from './60-describe-cluster.ts'
import { describeProducers } from './61-describe-producers.ts'
import { brokerRegistration } from './62-broker-registration.ts'
import { brokerHeartbeat } from './63-broker-heartbeat.ts'
import { unregisterBroker } from './64-unregister-broker.ts'
import { describeTransactions } from './65-describe-transactions.ts'
import { listTransactions } from './66-list-transactions.ts'
import { allocateProducerIds } from './67-allocate-producer-ids.ts'
import { consumerGroupHeartbeat } from './68-consumer-group-heartbeat.ts'
import { consumerGroupDescribe } from './69-consumer-group-describe.ts'
import { controllerRegistration } from './70-controller-registration.ts'
import { getTelemetrySubscriptions } from './71-get-telemetry-subscriptions.ts'
import { pushTelemetry } from './72-push-telemetry.ts'
import { assignReplicasToDirs } from './73-assign-replicas-to-dirs.ts'
import { listConfigResources } from './74-list-config-resources.ts'
import { describeTopicPartitions } from './75-describe-topic-partitions.ts'
import { shareGroupHeartbeat } from './76-share-group-heartbeat.ts'
import { shareGroupDescribe } from './77-share-group-describe.ts'
import { shareFetch } from './78-share-fetch.ts'
import { shareAcknowledge } from './79-share-acknowledge.ts'
import { addRaftVoter } from './80-add-raft-voter.ts'
import { removeRaftVoter } from './81-remove-raft-voter.ts'
import { updateRaftVoter } from './82-update-raft-voter.ts'
import { initializeShareGroupState } from './83-initialize-share-group-state.ts'
import { readShareGroupState } from './84-read-share-group-state.ts'
import { writeShareGroupState } from './85-write-share-group-state.ts'
import { deleteShareGroupState } from './86-delete-share-group-state.ts'
import { readShareGroupStateSummary } from './87-read-share-group-state-summary.ts'
import { streamsGroupHeartbeat } from './88-streams-group-heartbeat.ts'
import { streamsGroupDescribe } from './89-streams-group-describe.ts'
import { describeShareGroupOffsets } from './90-describe-share-group-offsets.ts'
import { alterShareGroupOffsets } from './91-alter-share-group-offsets.ts'
import { deleteShareGroupOffsets } from './92-delete-share-group-offsets.ts'
import { streamsGroupTopologyDescriptionUpdate } from './93-streams-group-topology-description-update.ts'
import { unregisterController } from './94-unregister-controller.ts'
import type { Handler, ListenerKind } from './handler.ts'
import { fetchMetadata } from './metadata-fetch.ts'
import type { ReleaseLimits } from './release-limits.ts'
import type { Services } from './services.ts'

/** The properties and methods of the request dispatcher that the API handlers use. */
export interface HandlerDispatcher {
  readonly kind: ListenerKind
  readonly served: readonly ServedApi[]
  limitsOf(connection: ClientConnection): ReleaseLimits | undefined
  handleForwarded(frame: Buffer, connection: ClientConnection): Promise<Buffer>
}

/** Creates the handlers for a broker listener or a controller listener, whichever the dispatcher serves. */
export function createHandlers(services: Services, dispatcher: HandlerDispatcher): Handler[] {
  const handlers: Handler[] = Object.values(handlersByKey(services, dispatcher))
  // Fetch is the only API with different handlers on broker and controller listeners.
  handlers.push(fetchMetadata(services))
  return handlers.filter(({ listeners }) => listeners.includes(dispatcher.kind))
}

/** Returns the handler of each API. The return type makes a missing API a compile error. */
function handlersByKey(services: Services, dispatcher: HandlerDispatcher): Record<ApiKey, Handler> {
  return {
    [API_KEY.PRODUCE]: produce(services),
    [API_KEY.FETCH]: fetch(services),
    [API_KEY.LIST_OFFSETS]: listOffsets(services),
    [API_KEY.METADATA]: metadata(services),
    [API_KEY.OFFSET_COMMIT]: offsetCommit(services),
    [API_KEY.OFFSET_FETCH]: offsetFetch(services),
    [API_KEY.FIND_COORDINATOR]: findCoordinator(services),
    [API_KEY.JOIN_GROUP]: joinGroup(services),
    [API_KEY.HEARTBEAT]: heartbeat(services),
    [API_KEY.LEAVE_GROUP]: leaveGroup(services),
    [API_KEY.SYNC_GROUP]: syncGroup(services),
    [API_KEY.DESCRIBE_GROUPS]: describeGroups(services),
    [API_KEY.LIST_GROUPS]: listGroups(services),
    [API_KEY.SASL_HANDSHAKE]: saslHandshake(),
    [API_KEY.API_VERSIONS]: apiVersions(services, dispatcher),
    [API_KEY.CREATE_TOPICS]: createTopics(services, dispatcher.kind),
    [API_KEY.DELETE_TOPICS]: deleteTopics(services, dispatcher.kind),
    [API_KEY.DELETE_RECORDS]: deleteRecords(services),
    [API_KEY.INIT_PRODUCER_ID]: initProducerId(services),
    [API_KEY.OFFSET_FOR_LEADER_EPOCH]: offsetForLeaderEpoch(services),
    [API_KEY.ADD_PARTITIONS_TO_TXN]: addPartitionsToTxn(services),
    [API_KEY.ADD_OFFSETS_TO_TXN]: addOffsetsToTxn(services),
    [API_KEY.END_TXN]: endTxn(services),
    [API_KEY.WRITE_TXN_MARKERS]: writeTxnMarkers(services),
    [API_KEY.TXN_OFFSET_COMMIT]: txnOffsetCommit(services),
    [API_KEY.DESCRIBE_ACLS]: describeAcls(services),
    [API_KEY.CREATE_ACLS]: createAcls(services),
    [API_KEY.DELETE_ACLS]: deleteAcls(services),
    [API_KEY.DESCRIBE_CONFIGS]: describeConfigs(services),
    [API_KEY.ALTER_CONFIGS]: alterConfigs(services),
    [API_KEY.ALTER_REPLICA_LOG_DIRS]: alterReplicaLogDirs(services),
    [API_KEY.DESCRIBE_LOG_DIRS]: describeLogDirs(services),
    [API_KEY.SASL_AUTHENTICATE]: saslAuthenticate(),
    [API_KEY.CREATE_PARTITIONS]: createPartitions(services, dispatcher.kind),
    [API_KEY.CREATE_DELEGATION_TOKEN]: createDelegationToken(services),
    [API_KEY.RENEW_DELEGATION_TOKEN]: renewDelegationToken(services),
    [API_KEY.EXPIRE_DELEGATION_TOKEN]: expireDelegationToken(services),
    [API_KEY.DESCRIBE_DELEGATION_TOKEN]: describeDelegationToken(services),
    [API_KEY.DELETE_GROUPS]: deleteGroups(services),
    [API_KEY.ELECT_LEADERS]: electLeaders(services),
    [API_KEY.INCREMENTAL_ALTER_CONFIGS]: incrementalAlterConfigs(services),
    [API_KEY.ALTER_PARTITION_REASSIGNMENTS]: alterPartitionReassignments(services),
    [API_KEY.LIST_PARTITION_REASSIGNMENTS]: listPartitionReassignments(services),
    [API_KEY.OFFSET_DELETE]: offsetDelete(services),
    [API_KEY.DESCRIBE_CLIENT_QUOTAS]: describeClientQuotas(services),
    [API_KEY.ALTER_CLIENT_QUOTAS]: alterClientQuotas(services),
    [API_KEY.DESCRIBE_USER_SCRAM_CREDENTIALS]: describeUserScramCredentials(services),
    [API_KEY.ALTER_USER_SCRAM_CREDENTIALS]: alterUserScramCredentials(services),
    [API_KEY.ALTER_PARTITION]: alterPartition(services),
    [API_KEY.UPDATE_FEATURES]: updateFeatures(services),
    [API_KEY.VOTE]: vote(services),
    [API_KEY.BEGIN_QUORUM_EPOCH]: beginQuorumEpoch(services),
    [API_KEY.END_QUORUM_EPOCH]: endQuorumEpoch(services),
    [API_KEY.DESCRIBE_QUORUM]: describeQuorum(services),
    [API_KEY.FETCH_SNAPSHOT]: fetchSnapshot(services),
    [API_KEY.ADD_RAFT_VOTER]: addRaftVoter(services),
    [API_KEY.REMOVE_RAFT_VOTER]: removeRaftVoter(services),
    [API_KEY.UPDATE_RAFT_VOTER]: updateRaftVoter(services),
    [API_KEY.ENVELOPE]: envelope(services, (frame, connection) => dispatcher.handleForwarded(frame, connection)),
    [API_KEY.DESCRIBE_CLUSTER]: describeCluster(services, dispatcher.kind),
    [API_KEY.DESCRIBE_PRODUCERS]: describeProducers(services),
    [API_KEY.BROKER_REGISTRATION]: brokerRegistration(services),
    [API_KEY.BROKER_HEARTBEAT]: brokerHeartbeat(services),
    [API_KEY.UNREGISTER_BROKER]: unregisterBroker(services),
    [API_KEY.STREAMS_GROUP_HEARTBEAT]: streamsGroupHeartbeat(services),
    [API_KEY.STREAMS_GROUP_DESCRIBE]: streamsGroupDescribe(services),
    [API_KEY.STREAMS_GROUP_TOPOLOGY_DESCRIPTION_UPDATE]: streamsGroupTopologyDescriptionUpdate(services),
    [API_KEY.UNREGISTER_CONTROLLER]: unregisterController(services),
    [API_KEY.DESCRIBE_TRANSACTIONS]: describeTransactions(services),
    [API_KEY.LIST_TRANSACTIONS]: listTransactions(services),
    [API_KEY.ALLOCATE_PRODUCER_IDS]: allocateProducerIds(services),
    [API_KEY.CONSUMER_GROUP_HEARTBEAT]: consumerGroupHeartbeat(services),
    [API_KEY.CONSUMER_GROUP_DESCRIBE]: consumerGroupDescribe(services),
    [API_KEY.CONTROLLER_REGISTRATION]: controllerRegistration(services),
    [API_KEY.GET_TELEMETRY_SUBSCRIPTIONS]: getTelemetrySubscriptions(services),
    [API_KEY.PUSH_TELEMETRY]: pushTelemetry(services),
    [API_KEY.ASSIGN_REPLICAS_TO_DIRS]: assignReplicasToDirs(services),
    [API_KEY.LIST_CONFIG_RESOURCES]: listConfigResources(services),
    [API_KEY.SHARE_GROUP_HEARTBEAT]: shareGroupHeartbeat(services),
    [API_KEY.SHARE_GROUP_DESCRIBE]: shareGroupDescribe(services),
    [API_KEY.SHARE_FETCH]: shareFetch(services),
    [API_KEY.SHARE_ACKNOWLEDGE]: shareAcknowledge(services),
    [API_KEY.INITIALIZE_SHARE_GROUP_STATE]: initializeShareGroupState(services),
    [API_KEY.READ_SHARE_GROUP_STATE]: readShareGroupState(services),
    [API_KEY.WRITE_SHARE_GROUP_STATE]: writeShareGroupState(services),
    [API_KEY.DELETE_SHARE_GROUP_STATE]: deleteShareGroupState(services),
    [API_KEY.READ_SHARE_GROUP_STATE_SUMMARY]: readShareGroupStateSummary(services),
    [API_KEY.DESCRIBE_SHARE_GROUP_OFFSETS]: describeShareGroupOffsets(services),
    [API_KEY.ALTER_SHARE_GROUP_OFFSETS]: alterShareGroupOffsets(services),
    [API_KEY.DELETE_SHARE_GROUP_OFFSETS]: deleteShareGroupOffsets(services),
    [API_KEY.DESCRIBE_TOPIC_PARTITIONS]: describeTopicPartitions(services),
  }
}
