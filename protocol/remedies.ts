// What to change when a client gets an error, for the broker's log and for findings.
import { isDenialError } from './denial.ts'
import { LOGIN_ERROR } from './observations.ts'

const acl = (what: string): string => `Use "odradek acls add" to allow the client's user ${what}, or correct the name.`
export const FENCED =
  'Another producer has started with the same transactional.id, or a transaction took longer than ' +
  'transaction.timeout.ms. Give each running producer its own transactional.id, and replace a producer that is fenced.'

/** The message of ILLEGAL_SASL_STATE on a connection that has logged in. */
export const SECOND_LOGIN = 'the client logs in again, but its session has no end, or began less than a second ago'
const LONGER_TOKENS = "Let the client renew its token earlier, and check its clock against the issuer's."

/** The errors that a retry cannot fix, each with advice for the user on how to fix it. */
export const REMEDIES: Readonly<Record<string, string>> = {
  [LOGIN_ERROR.SASL]: "Correct the client's user, password and SASL mechanism, and check that it uses SASL at all.",
  [LOGIN_ERROR.TLS]:
    'This listener uses TLS. Set security.protocol to SSL or SASL_SSL (kafkajs: ssl), let the client trust the CA of ' +
    "the broker, and check the client's certificate if the listener asks for one.",
  [LOGIN_ERROR.OTHER]:
    "Make the client's security.protocol match the listener, and check that the port is the right one.",
  ILLEGAL_SASL_STATE:
    'The client tries to log in, but this listener does not use SASL. Set security.protocol to PLAINTEXT or SSL ' +
    '(kafkajs: remove sasl), or connect to a listener with SASL.',
  TOPIC_AUTHORIZATION_FAILED: acl('to describe the topic, and to write or read it'),
  GROUP_AUTHORIZATION_FAILED: acl('to read the group'),
  TRANSACTIONAL_ID_AUTHORIZATION_FAILED: acl('to write the transactional id'),
  CLUSTER_AUTHORIZATION_FAILED: 'Allow the client\'s user this operation on the cluster with "odradek acls add".',
  MESSAGE_TOO_LARGE: 'Send smaller records or batches, compress them, or raise max.message.bytes of the topic.',
  RECORD_LIST_TOO_LARGE: 'Send smaller batches, or raise segment.bytes of the topic.',
  INVALID_RECORD: 'Correct the records. On a compacted topic, each record needs a key.',
  CORRUPT_MESSAGE: 'Each record on a compacted topic needs a key. Otherwise the client encodes its batches wrongly.',
  INVALID_TIMESTAMP:
    "Give timestamps in milliseconds, and check the producer's clock against message.timestamp.before.max.ms and " +
    'message.timestamp.after.max.ms of the topic.',
  INVALID_REQUIRED_ACKS: 'Set acks to 0, 1 or all.',
  UNSUPPORTED_COMPRESSION_TYPE: 'Upgrade the client, or use a compression type that its version can handle.',
  INVALID_TOPIC_EXCEPTION:
    'Use a topic name of letters, digits, dots, hyphens and underscores, and do not write to an internal topic. ' +
    'To subscribe by pattern, give a regular expression and not a text.',
  PRODUCER_FENCED: FENCED,
  INVALID_PRODUCER_EPOCH: FENCED,
  INVALID_TRANSACTION_TIMEOUT: "Lower transaction.timeout.ms to the broker's transaction.max.timeout.ms.",
  INVALID_SESSION_TIMEOUT:
    "Keep session.timeout.ms between the broker's group.min.session.timeout.ms and group.max.session.timeout.ms.",
  INCONSISTENT_GROUP_PROTOCOL:
    'Give all members of the group a partition assignor in common, or give this application its own group id.',
  UNSUPPORTED_ASSIGNOR: "Set group.remote.assignor to one of the broker's group.consumer.assignors.",
  FENCED_INSTANCE_ID: 'Two running consumers have the same group.instance.id. Give each consumer its own.',
  GROUP_MAX_SIZE_REACHED:
    "Run fewer consumers, or raise the broker's group.max.size or group.consumer.max.size. " +
    "If the broker's log says that its memory for groups is full, delete unused groups, or give it more memory.",
  INVALID_COMMIT_OFFSET_SIZE:
    "The broker's memory for groups is full, if its log says so: delete unused groups, or give it more memory. " +
    'Otherwise commit fewer offsets at once.',
  OFFSET_METADATA_TOO_LARGE: "Commit less metadata, or raise the broker's offset.metadata.max.bytes.",
  INVALID_REPLICATION_FACTOR: 'Ask for no more replicas than the cluster has brokers.',
}

/** Advice for errors that healthy clients get too, and that matter only when they last. */
const IF_LASTING: Readonly<Record<string, string>> = {
  UNKNOWN_TOPIC_OR_PARTITION:
    'Create the topic with "odradek topics create", or correct its name or the number of the partition.',
  UNKNOWN_MEMBER_ID:
    'Only members may commit while a group has members. Give a consumer that uses assign() its own group id. ' +
    'A consumer that subscribes has lost its membership: raise max.poll.interval.ms or session.timeout.ms.',
  COORDINATOR_NOT_AVAILABLE:
    "The coordinator's internal topic cannot be created, or lacks a leader or replicas in sync. Start the missing " +
    "brokers, or lower the replication factor that the broker's log names.",
  POLICY_VIOLATION:
    'For a new topic, partition or transactional id, the broker may lack the memory: delete what is unused, or give it ' +
    "more. Otherwise the request is too large, or the topic's cleanup.policy forbids it.",
  UNRELEASED_INSTANCE_ID:
    'Another consumer holds this group.instance.id. If it runs, give each consumer its own. If it was killed, start again ' +
    'when its session has ended, by default after 45 s.',
}

/** Matches the APIs whose errors answer a question, or cost the client nothing. */
const HARMLESS_APIS = /^(Describe|List(?!Offsets)|Delete|ApiVersions|LeaveGroup)|Describe$|Telemetry/
/** These errors say that the cluster already is as the client wants it. */
const ALREADY_DONE = ['TOPIC_ALREADY_EXISTS', 'INVALID_PARTITIONS', 'NO_REASSIGNMENT_IN_PROGRESS']

/** Begins the message of an error whose code does not tell whether the cluster already is as the client wants it. */
export const NOTHING_TO_CHANGE = 'nothing to change: '

/** Returns whether an error only answers what the client has asked. */
export const isAnswer = (api: string, error: string): boolean =>
  (HARMLESS_APIS.test(api) && !isDenialError(error)) || ALREADY_DONE.includes(error)

/** Returns the advice for a single refusal. */
export const remedyFor = (error: string, message?: string): string =>
  (message === SECOND_LOGIN ? LONGER_TOKENS : undefined) ??
  REMEDIES[error] ??
  IF_LASTING[error] ??
  'A retry does not cure this error: correct the request.'

/** Returns the advice for an error that a client keeps getting. */
export const adviceFor = (error: string, message?: string): string =>
  (message === SECOND_LOGIN ? LONGER_TOKENS : undefined) ??
  REMEDIES[error] ??
  IF_LASTING[error] ??
  'Retries do not cure this error. Mend the findings about the cluster first, if there are any. Then look in the logs of the client and the broker.'

/** What rules out on any broker that a producer's first batch is overtaken (ADR 42). */
export const FIRST_DELIVERY_ADVICE =
  "Wait for a producer's first delivery to each partition before you send more there."
