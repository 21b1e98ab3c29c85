import { ExpectedError } from './expected-error.ts'

/**
 * This file defines the error codes of Kafka 4.4 (protocol guide, "Error Codes"), and the three error classes that the
 * protocol code throws. An error is retriable if the client may send the same request again.
 */

const RETRIABLE = true

const TABLE = {
  UNKNOWN_SERVER_ERROR: [-1, 'Something unexpected went wrong on the server.'],
  NONE: [0, 'No error.'],
  OFFSET_OUT_OF_RANGE: [1, 'The offset lies outside the range of offsets that the partition holds.'],
  CORRUPT_MESSAGE: [
    2,
    'The records are corrupt: wrong checksum, invalid size or key, or otherwise unreadable.',
    RETRIABLE,
  ],
  UNKNOWN_TOPIC_OR_PARTITION: [3, 'This server does not host this topic-partition.', RETRIABLE],
  INVALID_FETCH_SIZE: [4, 'The requested fetch size is not valid.'],
  LEADER_NOT_AVAILABLE: [5, 'The partition has no leader at the moment, for example during an election.', RETRIABLE],
  NOT_LEADER_OR_FOLLOWER: [
    6,
    'This broker does not lead the partition, or holds no replica that could serve the request.',
    RETRIABLE,
  ],
  REQUEST_TIMED_OUT: [7, 'The request was not completed within its time limit.', RETRIABLE],
  BROKER_NOT_AVAILABLE: [8, 'The broker is not available.'],
  REPLICA_NOT_AVAILABLE: [9, 'No replica of the partition is available for the request.', RETRIABLE],
  MESSAGE_TOO_LARGE: [10, 'The record batch is larger than the server accepts.'],
  STALE_CONTROLLER_EPOCH: [11, 'The controller epoch in the request is older than the current one.'],
  OFFSET_METADATA_TOO_LARGE: [12, 'The metadata attached to the offset is too long.'],
  NETWORK_EXCEPTION: [13, 'The connection broke before a response arrived.', RETRIABLE],
  COORDINATOR_LOAD_IN_PROGRESS: [14, 'The coordinator is still loading its state.', RETRIABLE],
  COORDINATOR_NOT_AVAILABLE: [15, 'The coordinator is not available.', RETRIABLE],
  NOT_COORDINATOR: [16, 'Another broker is the coordinator.', RETRIABLE],
  INVALID_TOPIC_EXCEPTION: [17, 'The topic name is not valid for this operation.'],
  RECORD_LIST_TOO_LARGE: [18, 'The records are larger than the configured segment size.'],
  NOT_ENOUGH_REPLICAS: [19, 'Fewer replicas are in sync than the topic requires.', RETRIABLE],
  NOT_ENOUGH_REPLICAS_AFTER_APPEND: [
    20,
    'The records were written, but to fewer in-sync replicas than the topic requires.',
    RETRIABLE,
  ],
  INVALID_REQUIRED_ACKS: [21, 'The value of acks is not valid for this produce request.'],
  ILLEGAL_GENERATION: [22, 'The generation of the group member is not the current one.'],
  INCONSISTENT_GROUP_PROTOCOL: [
    23,
    "The member's protocol type or protocols do not agree with those of the rest of the group.",
  ],
  INVALID_GROUP_ID: [24, 'The group id is not valid.'],
  UNKNOWN_MEMBER_ID: [25, 'The group has no member with this id.'],
  INVALID_SESSION_TIMEOUT: [26, 'The session timeout lies outside the range that the broker allows.'],
  REBALANCE_IN_PROGRESS: [27, 'The group is rebalancing, so the member has to join again.'],
  INVALID_COMMIT_OFFSET_SIZE: [28, 'The offset commit is too large to be stored.'],
  TOPIC_AUTHORIZATION_FAILED: [29, 'Not authorized for the topic.'],
  GROUP_AUTHORIZATION_FAILED: [30, 'Not authorized for the group.'],
  CLUSTER_AUTHORIZATION_FAILED: [31, 'Not authorized for the cluster.'],
  INVALID_TIMESTAMP: [32, "The record's timestamp lies outside the range that the topic accepts."],
  UNSUPPORTED_SASL_MECHANISM: [33, 'The SASL mechanism is not offered by the broker.'],
  ILLEGAL_SASL_STATE: [34, 'The request is not allowed in the current state of the SASL exchange.'],
  UNSUPPORTED_VERSION: [35, 'The broker does not support this version of the API.'],
  TOPIC_ALREADY_EXISTS: [36, 'A topic with this name already exists.'],
  INVALID_PARTITIONS: [37, 'The number of partitions is not valid.'],
  INVALID_REPLICATION_FACTOR: [
    38,
    'The replication factor is not positive, or greater than the number of available brokers.',
  ],
  INVALID_REPLICA_ASSIGNMENT: [39, 'The replica assignment is not valid.'],
  INVALID_CONFIG: [40, 'The configuration is not valid.'],
  NOT_CONTROLLER: [41, 'This node is not the active controller.', RETRIABLE],
  INVALID_REQUEST: [42, "The request is malformed or not allowed; see the broker's log for details."],
  UNSUPPORTED_FOR_MESSAGE_FORMAT: [43, "The partition's message format does not support the request."],
  POLICY_VIOLATION: [44, 'The request breaks a policy of the cluster.'],
  OUT_OF_ORDER_SEQUENCE_NUMBER: [
    45,
    "The producer's sequence number does not follow the last one that the broker has stored.",
  ],
  DUPLICATE_SEQUENCE_NUMBER: [46, "Records with the producer's sequence number have already been written."],
  INVALID_PRODUCER_EPOCH: [47, "The producer's epoch is older than the current one."],
  INVALID_TXN_STATE: [48, 'The transaction is in a state that does not allow the operation.'],
  INVALID_PRODUCER_ID_MAPPING: [49, 'The producer id is not the current one of the transactional id.'],
  INVALID_TRANSACTION_TIMEOUT: [
    50,
    'The transaction timeout is greater than transaction.max.timeout.ms on the broker.',
  ],
  CONCURRENT_TRANSACTIONS: [51, 'Another operation on the same transaction is still in progress.', RETRIABLE],
  TRANSACTION_COORDINATOR_FENCED: [
    52,
    'The transaction coordinator that sent the marker is no longer the current one.',
  ],
  TRANSACTIONAL_ID_AUTHORIZATION_FAILED: [53, 'Not authorized for the transactional id.'],
  SECURITY_DISABLED: [54, 'Security features are disabled.'],
  OPERATION_NOT_ATTEMPTED: [55, 'The operation was not attempted, because another one in the same request failed.'],
  KAFKA_STORAGE_ERROR: [56, 'The log directory failed when the server tried to use it.', RETRIABLE],
  LOG_DIR_NOT_FOUND: [57, 'The log directory is not among those configured on the broker.'],
  SASL_AUTHENTICATION_FAILED: [58, 'SASL authentication failed.'],
  UNKNOWN_PRODUCER_ID: [59, 'The broker has no state for this producer id; its records may have been deleted.'],
  REASSIGNMENT_IN_PROGRESS: [60, 'A reassignment of the partition is already in progress.'],
  DELEGATION_TOKEN_AUTH_DISABLED: [61, 'Delegation tokens are not enabled.'],
  DELEGATION_TOKEN_NOT_FOUND: [62, 'The server has no such delegation token.'],
  DELEGATION_TOKEN_OWNER_MISMATCH: [63, 'The principal is not an owner of the delegation token.'],
  DELEGATION_TOKEN_REQUEST_NOT_ALLOWED: [64, 'Delegation token requests are not allowed on this channel.'],
  DELEGATION_TOKEN_AUTHORIZATION_FAILED: [65, 'Not authorized for the delegation token.'],
  DELEGATION_TOKEN_EXPIRED: [66, 'The delegation token has expired.'],
  INVALID_PRINCIPAL_TYPE: [67, 'The principal type is not supported.'],
  NON_EMPTY_GROUP: [68, 'The group is not empty.'],
  GROUP_ID_NOT_FOUND: [69, 'The group does not exist.'],
  FETCH_SESSION_ID_NOT_FOUND: [70, 'The broker has no such fetch session.', RETRIABLE],
  INVALID_FETCH_SESSION_EPOCH: [71, 'The fetch session epoch is not the one expected.', RETRIABLE],
  LISTENER_NOT_FOUND: [72, 'The leader has no listener with the name of the one that received the request.', RETRIABLE],
  TOPIC_DELETION_DISABLED: [73, 'Topic deletion is disabled.'],
  FENCED_LEADER_EPOCH: [74, 'The leader epoch in the request is older than the epoch on the broker.', RETRIABLE],
  UNKNOWN_LEADER_EPOCH: [75, "The leader epoch in the request is newer than the broker's.", RETRIABLE],
  UNSUPPORTED_COMPRESSION_TYPE: [76, 'The client does not support the compression type of the data.'],
  STALE_BROKER_EPOCH: [77, 'The broker epoch is not the current one.'],
  OFFSET_NOT_AVAILABLE: [
    78,
    "The leader's high watermark has not caught up since its election, so offsets are not yet known.",
    RETRIABLE,
  ],
  MEMBER_ID_REQUIRED: [79, 'The member must join again with the member id from this response.'],
  PREFERRED_LEADER_NOT_AVAILABLE: [80, 'The preferred leader is not available.', RETRIABLE],
  GROUP_MAX_SIZE_REACHED: [81, 'The group has reached its maximum number of members.'],
  FENCED_INSTANCE_ID: [82, 'Another member has since joined with the same instance id.'],
  ELIGIBLE_LEADERS_NOT_AVAILABLE: [83, 'No replica that may become leader is available.', RETRIABLE],
  ELECTION_NOT_NEEDED: [84, 'The partition needs no election.', RETRIABLE],
  NO_REASSIGNMENT_IN_PROGRESS: [85, 'No reassignment of the partition is in progress.'],
  GROUP_SUBSCRIBED_TO_TOPIC: [86, 'Offsets cannot be deleted while the group is subscribed to the topic.'],
  INVALID_RECORD: [87, 'The broker rejected the record as invalid.'],
  UNSTABLE_OFFSET_COMMIT: [88, 'Some offsets belong to a transaction that is still open.', RETRIABLE],
  THROTTLING_QUOTA_EXCEEDED: [89, 'The throttling quota is exceeded.', RETRIABLE],
  PRODUCER_FENCED: [90, 'A newer producer with the same transactional id has fenced this one.'],
  RESOURCE_NOT_FOUND: [91, 'The resource does not exist.'],
  DUPLICATE_RESOURCE: [92, 'The request names the same resource twice.'],
  UNACCEPTABLE_CREDENTIAL: [93, "The credential does not satisfy the server's requirements."],
  INCONSISTENT_VOTER_SET: [94, 'Sender and receiver have different voter sets.'],
  INVALID_UPDATE_VERSION: [95, 'The update version of the feature is not valid.'],
  FEATURE_UPDATE_FAILED: [96, 'The features could not be updated.'],
  PRINCIPAL_DESERIALIZATION_FAILURE: [97, 'The principal in the envelope could not be read.'],
  SNAPSHOT_NOT_FOUND: [98, 'The snapshot does not exist.'],
  POSITION_OUT_OF_RANGE: [99, 'The position lies outside the snapshot.'],
  UNKNOWN_TOPIC_ID: [100, 'This broker has no topic with this id.', RETRIABLE],
  DUPLICATE_BROKER_REGISTRATION: [101, 'A live broker is registered with this id.'],
  BROKER_ID_NOT_REGISTERED: [102, 'No broker is registered with this id.'],
  INCONSISTENT_TOPIC_ID: [103, 'The topic id in the log differs from the one in the request.', RETRIABLE],
  INCONSISTENT_CLUSTER_ID: [104, 'The cluster id in the request differs from the id of this cluster.'],
  TRANSACTIONAL_ID_NOT_FOUND: [105, 'The transactional id does not exist.'],
  FETCH_SESSION_TOPIC_ID_ERROR: [106, 'The fetch session mixes topic ids and topic names.', RETRIABLE],
  INELIGIBLE_REPLICA: [107, 'The replica may not join the in-sync set.'],
  NEW_LEADER_ELECTED: [108, 'The change made another replica the leader.'],
  OFFSET_MOVED_TO_TIERED_STORAGE: [109, 'The offset has moved to tiered storage.'],
  FENCED_MEMBER_EPOCH: [110, 'The member epoch is fenced: the member must abandon its partitions and join again.'],
  UNRELEASED_INSTANCE_ID: [111, 'The instance id is still in use by another member of the group.'],
  UNSUPPORTED_ASSIGNOR: [112, 'The group coordinator does not support the assignor, or not all members do.'],
  STALE_MEMBER_EPOCH: [113, 'The member epoch is stale: retry with the epoch from the next heartbeat.'],
  MISMATCHED_ENDPOINT_TYPE: [
    114,
    'The request was sent to the wrong type of endpoint: broker instead of controller, or the reverse.',
  ],
  UNSUPPORTED_ENDPOINT_TYPE: [115, 'This type of endpoint is not supported.'],
  UNKNOWN_CONTROLLER_ID: [116, 'No controller has this id.'],
  UNKNOWN_SUBSCRIPTION_ID: [117, 'The telemetry subscription id is not the current one.'],
  TELEMETRY_TOO_LARGE: [118, 'The telemetry is larger than the broker accepts.'],
  INVALID_REGISTRATION: [119, 'The controller rejected the registration as invalid.'],
  TRANSACTION_ABORTABLE: [120, 'The transaction has to be aborted.'],
  INVALID_RECORD_STATE: [121, 'The record is in a state that does not allow the acknowledgement.'],
  SHARE_SESSION_NOT_FOUND: [122, 'The broker has no such share session.', RETRIABLE],
  INVALID_SHARE_SESSION_EPOCH: [123, 'The share session epoch is not the one expected.', RETRIABLE],
  FENCED_STATE_EPOCH: [124, 'The coordinator rejected the request because the state epoch did not match.'],
  INVALID_VOTER_KEY: [125, "The voter's id and directory id do not match those in the voter set."],
  DUPLICATE_VOTER: [126, 'The voter is already part of the voter set.'],
  VOTER_NOT_FOUND: [127, 'The voter is not part of the voter set.'],
  INVALID_REGULAR_EXPRESSION: [128, 'The regular expression is not valid.'],
  REBOOTSTRAP_REQUIRED: [129, "The client's metadata is out of date: connect to the bootstrap servers again."],
  STREAMS_INVALID_TOPOLOGY: [130, 'The streams topology is not valid.'],
  STREAMS_INVALID_TOPOLOGY_EPOCH: [131, 'The streams topology epoch is not valid.'],
  STREAMS_TOPOLOGY_FENCED: [132, "The streams topology epoch is older than the group's."],
  SHARE_SESSION_LIMIT_REACHED: [133, 'The broker has reached its maximum number of share sessions.', RETRIABLE],
  GROUP_DELETION_FAILED: [134, 'The group could not be deleted.'],
  STREAMS_TOPOLOGY_DESCRIPTION_UPDATE_FAILED: [135, 'The description of the streams topology could not be stored.'],
  CONTROLLER_ID_NOT_REGISTERED: [136, 'No controller with this id is registered.'],
} as const satisfies Record<string, readonly [code: number, message: string, retriable?: true]>

type Table = typeof TABLE
type ErrorName = keyof Table
/** A Kafka error code, which is an int16 on the wire. */
export type ErrorCode = Table[ErrorName][0]

/** Maps the name of each error to its code. For example, `ErrorCode.NOT_LEADER_OR_FOLLOWER` is 6. */
export const ErrorCode = Object.fromEntries(Object.entries(TABLE).map(([name, row]) => [name, row[0]])) as {
  readonly [Name in ErrorName]: Table[Name][0]
}

const BY_CODE = new Map<number, { name: ErrorName; message: string; retriable: boolean }>(
  Object.entries(TABLE).map(([name, row]) => [
    row[0],
    { name: name as ErrorName, message: row[1], retriable: row.length > 2 },
  ]),
)

/** Returns Kafka's name for an error code, or `ERROR_<code>` for an unknown one. */
export const errorName = (code: number): string => BY_CODE.get(code)?.name ?? `ERROR_${code}`

/** Returns the text for the error message field of a response with this error code, or null for NONE. */
export const errorMessage = (code: number): string | null =>
  code === ErrorCode.NONE ? null : (BY_CODE.get(code)?.message ?? `Unknown error code ${code}.`)

export const isRetriable = (code: number): boolean => BY_CODE.get(code)?.retriable ?? false

/** A failure that the client receives as an error code in the response. */
export class ProtocolError extends ExpectedError {
  override readonly name = 'ProtocolError'
  readonly code: ErrorCode

  constructor(code: ErrorCode, message?: string, options?: ErrorOptions) {
    super(message ?? errorMessage(code) ?? errorName(code), options)
    this.code = code
  }
}

/** Thrown when received bytes violate the protocol, which is the sender's fault. */
export class DecodeError extends Error {
  override readonly name = 'DecodeError'
}

/**
 * Thrown when a value to encode does not match the message definition or version, which is a bug in the calling code.
 */
export class EncodeError extends Error {
  override readonly name = 'EncodeError'
}

/** Thrown when a value is valid, but needs a field that the version lacks. */
export class NotInVersionError extends EncodeError {}
