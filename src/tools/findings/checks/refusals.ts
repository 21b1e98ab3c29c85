import { denialKey, isDenialError, isLook } from '../../../../protocol/denial.ts'
import {
  type ClientEvidence,
  LOGIN,
  type LoggedRefusal,
  RETRY_PAUSE_MS,
  type Refusal,
} from '../../../../protocol/observations.ts'
import { PROXY_HEADER_PROBLEM } from '../../../../protocol/proxy-header.ts'
import { adviceFor, FENCED, isAnswer, REMEDIES } from '../../../../protocol/remedies.ts'
import { UNKNOWN_HOST } from '../../../base/network.ts'
import { CLI_CLIENT_ID, hostKey } from '../../../clients/identity.ts'
import { denialText, remedyOfDenial } from '../../../journal/denial-text.ts'
import type { Finding } from '../finding.ts'
import type { Survey } from '../survey.ts'
import { aboutSubjects, count, duration, listed, sentence } from '../words.ts'

const NO_PROXY_PROTOCOL =
  'Turn the PROXY protocol off in the proxy: remove send-proxy (HAProxy) or proxy_protocol (nginx).'
const MIN_REFUSALS = 3
/**
 * When a client's logins or requests start being refused, wait this long before reporting a problem. A setup script may
 * still be creating the client's user or ACL.
 */
const SETUP_MS = 10_000
/**
 * Any error is reported once a broker has given it this often in a row, for longer than an election or a restart takes,
 * and at shorter intervals than those of a periodic metadata refresh.
 */
const LASTING = { times: 10, forMs: 60_000, intervalMs: 120_000 }
/** No success can be matched with a failed login that has no client id, so it is reported for at least this long. */
const NAMELESS_MS = 5 * 60_000
const MAY_BE_CURED = 'A client on that host has logged in since. If it is the same one, nothing is left to do.'

type Refused = Refusal & { readonly client: ClientEvidence }

/** Finds clients that keep failing: soon if no retry can cure the error, and with any other error once it lasts. */
export function refusedClients(survey: Survey): Finding[] {
  const { clients, nowMs } = survey
  const [byId, byHost] = [
    Map.groupBy(clients, ({ clientId }) => clientId),
    Map.groupBy(clients, ({ host }) => hostKey(host)),
  ]
  const mayBeCured = (one: Refused) => hasLoggedIn(one, byHost.get(hostKey(one.client.host))!, nowMs)
  const isProblem = (one: Refused): boolean => {
    const { client, api, error } = one
    const sameId = byId.get(client.clientId)!
    if (api === LOGIN || error === 'ILLEGAL_SASL_STATE')
      return !mayBeCured(one) || (client.clientId === '' && nowMs - one.lastMs <= NAMELESS_MS)
    if (isDenialError(error)) return isLastingDenial(one, sameId, nowMs)
    // A reader gets CORRUPT_MESSAGE from a damaged log, which is not its fault, and has a finding of its own.
    if (error === 'CORRUPT_MESSAGE') return api === 'Produce'
    // One takeover can fail a heartbeat, a commit and a leave of the former member.
    if (error === 'FENCED_INSTANCE_ID') return one.count >= MIN_REFUSALS
    if (Object.hasOwn(REMEDIES, error)) return true
    if (!(isLasting(one, nowMs) || needsMissingTopic(one, sameId)) || !isHarmful(one, sameId, survey)) return false
    // A consumer whose commits fail still reads the topic.
    return one.groupId !== undefined || !hasUsedTopic(one, sameId)
  }
  const refused = clients
    .flatMap((client) => client.refusals.map((refusal): Refused => ({ ...refusal, client })))
    .filter(isProblem)
  const keyOf = ({ client, error, topic, transactionalId, denial }: Refused) =>
    REMEDIES[error] === FENCED
      ? `${client.clientId} fenced ${transactionalId}`
      : `${client.clientId || hostKey(client.host)} ${error} ${denialKey(denial) ?? topic}`
  return [...Map.groupBy(withLikelyHosts(refused), keyOf).values()].flatMap((series): Finding | [] => {
    const times = series.reduce((sum, one) => sum + one.count, 0)
    const forMs = nowMs - series.reduce((first, { sinceMs }) => Math.min(first, sinceMs), nowMs)
    if (times < MIN_REFUSALS || forMs < SETUP_MS) return []
    const finding = findingOf(series, times, survey)
    if (!series.every((one) => one.api === LOGIN && mayBeCured(one))) return finding
    return { ...finding, severity: 'warning', evidence: [...finding.evidence, MAY_BE_CURED] }
  })
}

function isLastingDenial(one: Refused, sameId: readonly ClientEvidence[], nowMs: number): boolean {
  const { client, api, error, denial, lastMs } = one
  // A command tells its user what it could not see, and many ask for more than they need.
  if (denial && client.clientId === CLI_CLIENT_ID && api !== 'Metadata' && isLook(api, denial)) return false
  if (error !== 'TOPIC_AUTHORIZATION_FAILED') return Object.hasOwn(REMEDIES, error)
  return (one.isShared === true && nowMs - lastMs <= RETRY_PAUSE_MS) || !hasUsedTopic(one, sameId)
}

/** Returns whether a finding of this check covers a refusal. */
export const isFindingOf = ({ clientId = '', topic, key }: Finding, refusal: LoggedRefusal): boolean =>
  clientId === refusal.clientId &&
  (refusal.denial ? key?.at(-1) === denialKey(refusal.denial) : topic === refusal.topic)

/** Counts the failures of connections without an address for a client that fails in the same way. */
function withLikelyHosts(refused: readonly Refused[]): Refused[] {
  const hasHost = ({ client }: Refused) => client.host !== UNKNOWN_HOST
  const wayOf = ({ client, error, message }: Refused) => [client.listener, client.clientId, error, message].join()
  const clients = new Map(refused.filter(hasHost).map((one) => [wayOf(one), one.client]))
  return refused.map((one) => (hasHost(one) ? one : { ...one, client: clients.get(wayOf(one)) ?? one.client }))
}

/**
 * Returns whether a client has logged in since its failures. Failed TLS handshakes carry no client id, so they are
 * matched by host. If failures go on after a success, that success was of another process.
 */
function hasLoggedIn(
  { client: { clientId }, sinceMs, lastMs }: Refused,
  sameHost: readonly ClientEvidence[],
  nowMs: number,
): boolean {
  const same = sameHost.filter((other) => clientId === '' || other.clientId === clientId)
  const goesOn = lastMs - sinceMs >= SETUP_MS && nowMs - lastMs <= RETRY_PAUSE_MS
  if (goesOn && same.some(({ firstMetadataMs = lastMs }) => firstMetadataMs < lastMs)) return false
  return same.some(({ metadataMs = 0 }) => metadataMs >= lastMs)
}

/** Returns whether a client has written or read the topic since its failures, on any broker. */
const hasUsedTopic = ({ api, topic, lastMs }: Refused, sameId: readonly ClientEvidence[]): boolean =>
  sameId
    .flatMap(({ writes, reads }) => [...(api === 'Fetch' ? [] : writes), ...(api === 'Produce' ? [] : reads)])
    .some((use) => use.topic === topic && use.lastMs > lastMs)

/** Only the topic's creation helps such a client. One that has used the topic merely refreshes it after its deletion. */
const needsMissingTopic = (
  { error, topic, mayCreate, pauseMs = 0 }: Refusal,
  sameId: readonly ClientEvidence[],
): boolean =>
  error === 'UNKNOWN_TOPIC_OR_PARTITION' &&
  mayCreate === true &&
  pauseMs <= LASTING.intervalMs &&
  !sameId.some(({ writes, reads }) => [...writes, ...reads].some((use) => use.topic === topic))

function isLasting({ count: times, sinceMs, lastMs, pauseMs = 0 }: Refusal, nowMs: number): boolean {
  const intervalMs = Math.max(pauseMs, (lastMs - sinceMs) / times)
  const goesOn = nowMs - lastMs <= Math.max(RETRY_PAUSE_MS, 2 * intervalMs)
  return goesOn && times >= LASTING.times && lastMs - sinceMs >= LASTING.forMs && intervalMs <= LASTING.intervalMs
}

function isHarmful(
  { api, error, topic = '', mayCreate }: Refusal,
  sameId: readonly ClientEvidence[],
  survey: Survey,
): boolean {
  if (api !== 'Metadata') return !isAnswer(api, error)
  // Partitions without a leader and subscriptions to a missing topic have findings of their own.
  if (survey.topics.has(topic) || survey.groupsOf(topic).length > 0) return false
  // A client that works, and does not want the topic created, only checks whether it exists.
  if (sameId.every(({ hasArrived }) => !hasArrived)) return true
  return mayCreate === true && sameId.some(({ writes, reads }) => writes.length + reads.length > 0)
}

function findingOf(series: readonly Refused[], times: number, { nowMs, client: { commands } }: Survey): Finding {
  const last = series.reduce((latest, one) => (one.lastMs > latest.lastMs ? one : latest))
  const { client, api, error, topic, groupId, transactionalId, message, denial, lastMs } = last
  const { clientId, host, listener } = client
  const who = clientId === '' ? `A client on ${host === UNKNOWN_HOST ? 'an unknown host' : host}` : `Client ${clientId}`
  const what = api === LOGIN ? 'connection' : `${listed(series.map(({ api }) => api))} request`
  return {
    kind: 'client-refused',
    key: [who, error, topic, groupId, transactionalId, denialKey(denial)],
    severity: 'error',
    summary:
      api === LOGIN
        ? `${who} keeps failing to log in at listener ${listener}: ${error}.`
        : `${who} keeps getting ${error}${aboutSubjects(last)}.`,
    evidence: [
      `The brokers have refused ${count(times, what)} from ${listed(series.map(({ client }) => client.host))}, the last ${duration(nowMs - lastMs)} ago.`,
      ...(denial ? [`${denialText(denial)}.`] : []),
      ...(denial || message === undefined ? [] : [sentence(message)]),
    ],
    advice: message?.includes(PROXY_HEADER_PROBLEM) ? NO_PROXY_PROTOCOL : adviceFor(error, message),
    ...(denial && remedyOfDenial(denial, commands)),
    ...(clientId !== '' && { clientId }),
    ...(topic !== undefined && { topic }),
    ...(groupId !== undefined && { groupId }),
    ...(transactionalId !== undefined && { transactionalId }),
  }
}
