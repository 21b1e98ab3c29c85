import { type ClientEvidence, LOGIN, LOGIN_ERROR, type Refusal } from '../../../../protocol/observations.ts'
import { groupBy } from '../../../base/group-by.ts'
import type { Finding } from '../finding.ts'
import type { Survey } from '../survey.ts'
import { count, duration, listed, sentence } from '../words.ts'

const MIN_REFUSALS = 3
/**
 * When a client's logins or requests start being refused, wait this long before reporting a problem. A setup script may
 * still be creating the client's user or ACL.
 */
const SETUP_MS = 10_000

const acl = (what: string): string => `Use "odradek acls add" to allow the client's user ${what}, or correct the name.`
const FENCED =
  'Another producer has started with the same transactional.id, or a transaction took longer than ' +
  'transaction.timeout.ms. Give each running producer its own transactional.id, and replace a producer that is fenced.'
const SAME_INSTANCE = 'Two running consumers have the same group.instance.id. Give each consumer its own.'

/** The errors that a retry cannot fix, each with advice for the user on how to fix it. */
const REMEDIES: Readonly<Record<string, string>> = {
  [LOGIN_ERROR.SASL]: "Correct the client's user, password and SASL mechanism, and check that it uses SASL at all.",
  [LOGIN_ERROR.TLS]:
    'This listener uses TLS. Set security.protocol to SSL or SASL_SSL (kafkajs: ssl), let the client trust the CA of ' +
    "the broker, and check the client's certificate if the listener asks for one.",
  [LOGIN_ERROR.OTHER]:
    "Make the client's security.protocol match the listener, and check that the port is the right one.",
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
    'Use a topic name of letters, digits, dots, hyphens and underscores, and do not write to an internal topic.',
  PRODUCER_FENCED: FENCED,
  INVALID_PRODUCER_EPOCH: FENCED,
  INVALID_TRANSACTION_TIMEOUT: "Lower transaction.timeout.ms to the broker's transaction.max.timeout.ms.",
  INVALID_SESSION_TIMEOUT:
    "Keep session.timeout.ms between the broker's group.min.session.timeout.ms and group.max.session.timeout.ms.",
  INCONSISTENT_GROUP_PROTOCOL:
    'Give all members of the group a partition assignor in common, or give this application its own group id.',
  UNSUPPORTED_ASSIGNOR: "Set group.remote.assignor to one of the broker's group.consumer.assignors.",
  FENCED_INSTANCE_ID: SAME_INSTANCE,
  UNRELEASED_INSTANCE_ID: SAME_INSTANCE,
  GROUP_MAX_SIZE_REACHED: "Run fewer consumers, or raise the broker's group.max.size or group.consumer.max.size.",
  OFFSET_METADATA_TOO_LARGE: "Commit less metadata, or raise the broker's offset.metadata.max.bytes.",
  INVALID_REPLICATION_FACTOR: 'Ask for no more replicas than the cluster has brokers.',
}

type Refused = Refusal & { readonly client: ClientEvidence }

/**
 * Finds clients whose logins or requests keep failing with errors that can be fixed only by changing settings or code.
 */
export function refusedClients({ clients, nowMs }: Survey): Finding[] {
  const [byId, byHost] = [groupBy(clients, ({ clientId }) => clientId), groupBy(clients, ({ host }) => host)]
  // Returns whether the problem has gone away: the same client has since succeeded with that operation, on any broker.
  // Failed TLS handshakes carry no client id, so they are matched by host.
  const isOver = ({ client: { clientId, host }, api, topic, error, lastMs }: Refused): boolean => {
    const isSame = (other: ClientEvidence) => clientId === '' || other.clientId === clientId
    if (api === LOGIN) return byHost.get(host)!.some((other) => isSame(other) && (other.metadataMs ?? 0) > lastMs)
    if (error !== 'TOPIC_AUTHORIZATION_FAILED') return false
    const uses = byId
      .get(clientId)!
      .flatMap(({ writes, reads }) => [...(api === 'Fetch' ? [] : writes), ...(api === 'Produce' ? [] : reads)])
    return uses.some((use) => use.topic === topic && use.lastMs > lastMs)
  }
  const refused = clients
    .flatMap((client) => client.refusals.map((refusal): Refused => ({ ...refusal, client })))
    .filter((one) => Object.hasOwn(REMEDIES, one.error) && !isOver(one))
    // A reader gets CORRUPT_MESSAGE from a damaged log, which is not its fault, and has a finding of its own.
    .filter(({ api, error }) => error !== 'CORRUPT_MESSAGE' || api === 'Produce')
  const keyOf = ({ client, error, topic, transactionalId }: Refused) =>
    REMEDIES[error] === FENCED
      ? `${client.clientId} fenced ${transactionalId}`
      : `${client.clientId || client.host} ${error} ${topic}`
  return [...groupBy(refused, keyOf).values()].flatMap((series) => {
    const times = series.reduce((sum, one) => sum + one.count, 0)
    const forMs = nowMs - series.reduce((first, { sinceMs }) => Math.min(first, sinceMs), nowMs)
    return times >= MIN_REFUSALS && forMs >= SETUP_MS ? findingOf(series, times, nowMs) : []
  })
}

function findingOf(series: readonly Refused[], times: number, nowMs: number): Finding {
  const last = series.reduce((latest, one) => (one.lastMs > latest.lastMs ? one : latest))
  const { client, api, error, topic, groupId, transactionalId, message, lastMs } = last
  const { clientId, host, listener, user } = client
  const who = clientId === '' ? `A client on ${host}` : `Client ${clientId}`
  const subjects = Object.entries({ topic, group: groupId, 'transactional id': transactionalId })
  const about = subjects.flatMap(([what, name]) => (name === undefined ? [] : `${what} ${name}`)).join(' and ')
  const what = api === LOGIN ? 'connection' : `${listed(series.map(({ api }) => api))} request`
  return {
    kind: 'client-refused',
    severity: 'error',
    summary:
      api === LOGIN
        ? `${who} keeps failing to log in at listener ${listener}: ${error}.`
        : `${who} keeps getting ${error}${about && ` for ${about}`}.`,
    evidence: [
      `The brokers have refused ${count(times, what)} from ${listed(series.map(({ client }) => client.host))}, the last ${duration(nowMs - lastMs)} ago.`,
      ...(error.endsWith('_AUTHORIZATION_FAILED') ? [`The client's user is ${user}.`] : []),
      ...(message === undefined ? [] : [sentence(message)]),
    ],
    advice: REMEDIES[error]!,
    ...(clientId !== '' && { clientId }),
    ...(topic !== undefined && { topic }),
    ...(groupId !== undefined && { groupId }),
    ...(transactionalId !== undefined && { transactionalId }),
  }
}
