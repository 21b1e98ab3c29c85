// Finds out, within a time limit, which of a cluster's nodes are running and whether the cluster has an active
// controller.

import { ErrorCode } from '../../../protocol/errors.ts'
import type { NodeEvidence } from '../../../protocol/observations.ts'
import type { Client } from '../client/client.ts'
import { ClientError } from '../client/client-error.ts'
import { type BrokerInfo, brokersAt } from '../client/cluster-info.ts'
import { observationsOf } from '../client/observations.ts'
import { hasQuorum, type QuorumInfo, quorumInfo } from '../client/quorum-info.ts'
import { type LogDir, logDirsOf } from '../client/replicas.ts'
import { NoAnswer, type TimeLimit } from './time-limit.ts'

/** A node that has not fetched the metadata log for this long is down, or cut off from the active controller. */
export const SILENT_MS = 5000
/**
 * An unreachable broker may still be running. It is reported as down once it has also stopped fetching the metadata log
 * for this long. A running node fetches every 500 ms.
 */
const UNREACHABLE_SILENT_MS = 1200
const ASK_AGAIN_MS = 100
/**
 * Deadlines as fractions of the total time limit: the bootstrap server must answer within the first 25%, and all
 * brokers within the first 65%.
 */
const SHARE = { bootstrap: 0.25, brokers: 0.65 }

/**
 * A registered broker, with its responses to the health check's requests. If a request has failed, the corresponding
 * field holds an Error instead of the response.
 */
export interface ProbedBroker extends BrokerInfo {
  /** The reason why the broker did not answer. It is undefined if the broker answered, or was not asked. */
  readonly failure?: Error
  /** True if another broker answers at this broker's address. */
  readonly isMisaddressed?: boolean
  readonly evidence?: NodeEvidence | Error
  readonly logDirs?: readonly LogDir[] | Error
  /** The registered brokers according to this broker. */
  readonly registered?: readonly BrokerInfo[]
}

export interface Nodes {
  readonly brokers: readonly ProbedBroker[]
  readonly hasBootstrapAnswered: boolean
  /**
   * The state of the metadata quorum as its leader reports it, or the error if the request failed. Undefined if the
   * cluster does not use KRaft.
   */
  readonly quorum: QuorumInfo | Error | undefined
  /**
   * The ids of the brokers that are running, but are fenced or did not answer this client at their advertised address.
   * They are known to be running because they keep fetching the metadata log from the active controller.
   */
  readonly runningElsewhere: ReadonlySet<number>
}

/** Returns the result of a query, or undefined if the query failed with an Error or was not made. */
export const known = <Value>(answer: Value | Error | undefined): Value | undefined =>
  answer instanceof Error ? undefined : answer

/**
 * Returns the sorted ids of the quorum's voters, as reported by the quorum's leader. If the leader has not answered,
 * uses the ids that a broker has reported.
 */
export function votersOf({ brokers, quorum }: Nodes): number[] {
  const ofLeader = known(quorum)?.currentVoters.map(({ replicaId }) => replicaId)
  const [ofBroker] = brokers.flatMap(({ evidence }) => known(evidence)?.quorum ?? [])
  return (ofLeader ?? ofBroker?.voters ?? []).toSorted((one, other) => one - other)
}

/**
 * Queries the brokers and the active controller to find out which nodes are running. `canAsk` filters out brokers that
 * this client cannot expect to reach.
 */
export async function probeNodes(client: Client, limit: TimeLimit, canAsk: (id: number) => boolean): Promise<Nodes> {
  const listed = await limit.part(SHARE.bootstrap).attempt(async () => {
    const [brokers] = await Promise.all([brokersAt(client, client), client.topics([])])
    return brokers
  })
  // If the bootstrap server hangs, query the brokers that its last Metadata response listed.
  const last = Array.from(client.brokers, ([id, address]) => ({ id, ...address, rack: null, isFenced: false }))
  const first = known(listed) ?? (last.length > 0 ? last : await limit.within(registeredBrokers(client)))
  const ofBrokers = limit.part(known(listed) || last.length > 0 ? SHARE.brokers : 1)
  const probed = await Promise.all(
    first.map((broker) => (broker.isFenced || !canAsk(broker.id) ? broker : probe(client, broker, ofBrokers))),
  )
  // Take the list of registered brokers from the broker that has the newest metadata. The bootstrap server's list may
  // be out of date, because that server may be cut off from the controller.
  const offsetOf = ({ evidence }: ProbedBroker) => known(evidence)?.metadataOffset ?? -1
  const [newest] = (probed as ProbedBroker[])
    .filter(({ registered }) => registered)
    .sort((one, other) => Number(knowsLeader(other)) - Number(knowsLeader(one)) || offsetOf(other) - offsetOf(one))
  const byId = new Map(probed.map((broker) => [broker.id, broker]))
  const brokers = (newest?.registered ?? first).map((broker): ProbedBroker => ({ ...byId.get(broker.id), ...broker }))
  const hasBootstrapAnswered = !(listed instanceof Error)
  if (newest === undefined || !hasQuorum(client)) {
    const quorum = hasQuorum(client) ? new ClientError('No broker answered.') : undefined
    return { brokers, hasBootstrapAnswered, quorum, runningElsewhere: new Set() }
  }
  return { brokers, hasBootstrapAnswered, ...(await watchQuorum(client, newest, brokers, limit)) }
}

async function registeredBrokers(client: Client): Promise<readonly BrokerInfo[]> {
  await client.topics([])
  return brokersAt(client, client)
}

export const knowsLeader = ({ evidence }: ProbedBroker): boolean => (known(evidence)?.quorum.leaderId ?? -1) >= 0

/** A broker describes only its own configuration. It refuses another id, and names that id, as Apache Kafka does. */
const isOfAnother = (answer: unknown, id: number): boolean =>
  answer instanceof ClientError &&
  answer.errorCode === ErrorCode.INVALID_REQUEST &&
  (answer.brokerMessage ?? '').split(/\D+/).includes(String(id))

async function probe(client: Client, broker: BrokerInfo, limit: TimeLimit): Promise<ProbedBroker> {
  const [registered, evidence, logDirs] = await Promise.all([
    limit.attempt(async () => brokersAt(client, await client.broker(broker.id))),
    limit.attempt(() => observationsOf(client, broker.id, 'node')),
    limit.attempt(() => logDirsOf(client, broker.id)),
  ])
  if (registered instanceof Error) return { ...broker, failure: registered }
  if (isOfAnother(evidence, broker.id)) return { ...broker, isMisaddressed: true }
  return { ...broker, registered, evidence, logDirs }
}

/**
 * Returns how many milliseconds ago a node last fetched from the quorum's leader, or undefined if the leader has seen
 * no fetch from that node.
 */
export function silenceOf(quorum: QuorumInfo, id: number): number | undefined {
  const lastMs = lastFetchOf(quorum, id)
  return lastMs < 0 ? undefined : lastFetchOf(quorum, quorum.leaderId) - lastMs
}

/**
 * Returns whether the quorum's leader reports when each node last fetched. Version 0 of DescribeQuorum has no field for
 * these times.
 */
export const hasFetchTimes = (quorum: QuorumInfo): boolean => lastFetchOf(quorum, quorum.leaderId) >= 0

const lastFetchOf = ({ currentVoters, observers }: QuorumInfo, id: number): number =>
  Math.max(-1, ...[...currentVoters, ...observers].filter((one) => one.replicaId === id).map(fetchTimeOf))

const fetchTimeOf = ({ lastFetchTimestamp }: QuorumInfo['observers'][number]): number => Number(lastFetchTimestamp)

/**
 * Polls DescribeQuorum to find out whether unreachable brokers are really down. A broker that still fetches the
 * metadata log is alive, and just advertises a wrong address. A broker that has stopped fetching counts as down, even
 * before it is fenced.
 */
async function watchQuorum(client: Client, via: ProbedBroker, brokers: readonly ProbedBroker[], limit: TimeLimit) {
  const unreachable = brokers.filter(({ failure, isFenced }) => failure && !isFenced).map(({ id }) => id)
  const voters = known(via.evidence)?.quorum.voters ?? []
  const seemsLost = !knowsLeader(via) && 2 * voters.filter((id) => unreachable.includes(id)).length >= voters.length
  // A fenced broker may be a live voter. That is worth the wait only if the majority depends on it.
  const absent = brokers.flatMap(({ id, failure, isFenced }) =>
    (failure || isFenced) && voters.includes(id) ? id : [],
  )
  const doubted = [...unreachable, ...(2 * absent.length >= voters.length ? absent : [])]
  const runningElsewhere = new Set<number>()
  if (voters.length > 0 && seemsLost) return { quorum: new NoAnswer(0), runningElsewhere }
  // The loop below considers a broker alive if it is still fetching the metadata log. A broker that has just died may
  // have one last fetch in flight, so pause until that fetch has arrived.
  if (doubted.length > 0) await client.pause(ASK_AGAIN_MS)
  let first: QuorumInfo | undefined
  let last: QuorumInfo | Error | undefined
  do {
    const answer = await askQuorum(client, via.id, limit)
    if (answer instanceof Error) {
      last ??= answer
      if (!mayBeElecting(answer)) break
    } else {
      first ??= answer
      last = answer
      for (const id of doubted.filter((id) => hasFetched(first!, answer, id))) runningElsewhere.add(id)
      const undecided = doubted.filter((id) => !runningElsewhere.has(id))
      if (isConclusive(first, answer, brokers, undecided)) break
    }
    await client.pause(ASK_AGAIN_MS)
  } while (limit.leftMs > ASK_AGAIN_MS)
  return { quorum: last, runningElsewhere }
}

/**
 * Returns whether a node fetched the metadata log between two DescribeQuorum responses, which shows that the node is
 * alive. A fetch right after the first response does not count, because that fetch may have been in flight when the
 * node died.
 */
const hasFetched = (first: QuorumInfo, last: QuorumInfo, id: number): boolean =>
  lastFetchOf(last, id) > lastFetchOf(first, first.leaderId) + 2 * ASK_AGAIN_MS

/**
 * Returns whether the polling of DescribeQuorum can stop. The polling shows whether an unreachable broker is really
 * down: if it still fetches the metadata log, it is running.
 */
function isConclusive(first: QuorumInfo, last: QuorumInfo, brokers: readonly ProbedBroker[], undecided: number[]) {
  // Stop polling if the response has no fetch times, as in DescribeQuorum v0. Without them, polling cannot show which
  // nodes are running.
  if (!hasFetchTimes(last)) return true
  // Stop polling DescribeQuorum once enough time has passed for every running node to have fetched the metadata log.
  if (lastFetchOf(last, last.leaderId) - lastFetchOf(first, first.leaderId) >= UNREACHABLE_SILENT_MS) return true
  const isClear = (id: number) => (silenceOf(last, id) ?? 0) >= UNREACHABLE_SILENT_MS
  // Keep polling until each voter has fetched. Before that, a newly elected quorum leader cannot tell whether the voter
  // is running. Voters that are also brokers were already checked above.
  const isKnown = (id: number) => silenceOf(last, id) !== undefined || brokers.some((broker) => broker.id === id)
  return undecided.every(isClear) && last.currentVoters.every(({ replicaId }) => isKnown(replicaId))
}

/** Returns whether this error from DescribeQuorum is one that occurs while the quorum has no leader. */
export const mayBeElecting = (error: Error): boolean =>
  error instanceof NoAnswer ||
  (error instanceof ClientError &&
    (error.errorCode === ErrorCode.NOT_LEADER_OR_FOLLOWER || error.errorCode === ErrorCode.REQUEST_TIMED_OUT))

/**
 * Sends DescribeQuorum on a separate connection. If there is no active controller, this request hangs, and would block
 * all later requests on its connection.
 */
async function askQuorum(client: Client, nodeId: number, limit: TimeLimit): Promise<QuorumInfo | Error> {
  const connection = await limit.attempt(() => client.secondConnection(nodeId))
  if (connection instanceof Error) return new ClientError(connection.message)
  const answer = await limit.attempt(() => quorumInfo(connection))
  if (answer instanceof NoAnswer) connection.close()
  return answer
}
