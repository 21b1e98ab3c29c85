import { formatHostPort } from '../../../net/listener.ts'
import type { Finding } from '../finding.ts'
import {
  hasFetchTimes,
  known,
  knowsLeader,
  mayBeElecting,
  type Nodes,
  type ProbedBroker,
  SILENT_MS,
  silenceOf,
  votersOf,
} from '../nodes.ts'
import { isTimeout } from '../time-limit.ts'
import { duration, listed, mebibytes, sentence } from '../words.ts'

/** A node that is down, or that has lost contact with the active controller. */
export interface DownNode {
  readonly id: number
  readonly isBroker: boolean
  /** A node that is cut off still answers clients. One that is only fenced still fetches the metadata log, and votes. */
  readonly state: 'down' | 'cut off from the active controller' | 'fenced, but running'
  readonly evidence: readonly string[]
}

/**
 * Returns true if the bootstrap server has answered at the address that the user gave, but no broker is reachable at
 * its advertised address.
 */
export const isWronglyAdvertised = ({ brokers, hasBootstrapAnswered }: Nodes): boolean =>
  hasBootstrapAnswered && brokers.every(({ failure, isFenced }) => failure || isFenced)

/** Returns the brokers and controllers that are down or cut off, sorted by id. */
export function downNodes(nodes: Nodes): DownNode[] {
  const { brokers, runningElsewhere } = nodes
  const quorum = known(nodes.quorum)
  const silence = (id: number): string[] => {
    const silentMs = quorum && silenceOf(quorum, id)
    return silentMs !== undefined && silentMs >= SILENT_MS
      ? [`It has not fetched from the active controller for ${duration(silentMs)}.`]
      : []
  }
  const ofBrokers = brokers.flatMap((broker): DownNode | [] => {
    const { id, isFenced, failure, registered } = broker
    const isDead =
      failure !== undefined && !isTimeout(failure) && !runningElsewhere.has(id) && !isWronglyAdvertised(nodes)
    const evidence = [
      ...(isDead ? [`It does not answer at ${formatHostPort(broker)}. ${sentence(failure.message)}`] : []),
      ...(isFenced ? ['The controller has fenced it, so it leads no partitions.'] : []),
      ...silence(id),
    ]
    if (evidence.length === 0) return []
    if (isFenced && (runningElsewhere.has(id) || id === quorum?.leaderId))
      return { id, isBroker: true, state: 'fenced, but running', evidence }
    return { id, isBroker: true, state: registered ? 'cut off from the active controller' : 'down', evidence }
  })
  const voters = quorum && hasFetchTimes(quorum) ? quorum.currentVoters : []
  const ofControllers = voters.flatMap(({ replicaId: id }): DownNode | [] => {
    if (brokers.some((broker) => broker.id === id)) return []
    const evidence =
      silenceOf(quorum!, id) === undefined ? ['The active controller has not heard from it.'] : silence(id)
    return evidence.length > 0 ? { id, isBroker: false, state: 'down', evidence } : []
  })
  return [...ofBrokers, ...ofControllers].sort((one, other) => one.id - other.id)
}

/** Returns the ids of the brokers that have not answered in time. */
export const silentBrokers = ({ brokers }: Nodes): number[] =>
  brokers.filter(({ failure }) => isTimeout(failure)).map(({ id }) => id)

export const nodeFindings = (down: readonly DownNode[]): Finding[] =>
  down.map(({ id, isBroker, state, evidence }) => ({
    kind: isBroker ? 'broker-down' : 'controller-down',
    severity: 'warning',
    summary: `${isBroker ? 'Broker' : 'Controller'} ${id} is ${state}.`,
    evidence,
    advice:
      `${state === 'fenced, but running' ? 'Look' : `Start node ${id}. If it runs, look`} in its log, and check the network between it and the controllers.` +
      (isBroker ? ' A broker that is gone for good stays in this list until it is unregistered.' : ''),
    nodeId: id,
  }))

/** Finds a metadata quorum that has no leader, or whose leader has lost the majority of the voters. */
export function lostQuorum(nodes: Nodes, down: readonly DownNode[]): Finding[] {
  const { brokers, quorum } = nodes
  if (quorum === undefined) return []
  const views = brokers.flatMap(({ evidence }) => known(evidence)?.quorum ?? [])
  const voters = votersOf(nodes)
  const missing = voters.filter((id) => down.some((node) => node.id === id && node.state !== 'fenced, but running'))
  const lacksMajority = voters.length > 0 && 2 * missing.length >= voters.length
  const leaderIsGone = views.every(({ leaderId }) => leaderId < 0 || missing.includes(leaderId))
  // Odradek brokers report whether the quorum has a leader. With other Kafka implementations, the check has to guess.
  // It assumes that there is no leader when a node is down and DescribeQuorum has failed with a timeout or
  // NOT_LEADER_OR_FOLLOWER.
  const isSlow = brokers.some(({ evidence }) => isTimeout(evidence))
  const hasNoLeader =
    quorum instanceof Error &&
    leaderIsGone &&
    (views.length > 0 || (mayBeElecting(quorum) && down.length > 0 && !isSlow))
  if (!lacksMajority && !hasNoLeader) return []
  const needed = Math.floor(voters.length / 2) + 1
  const without = brokers.filter((broker) => known(broker.evidence) && !knowsLeader(broker)).map(({ id }) => id)
  const silent = silentBrokers(nodes).filter((id) => !missing.includes(id))
  const areDown = missing.length === 1 ? `voter ${missing[0]} is down` : `voters ${listed(missing)} are down`
  return [
    {
      kind: 'no-quorum',
      severity: 'error',
      summary: lacksMajority
        ? `The cluster has no quorum and no active controller: ${areDown}.`
        : `The cluster has no active controller${missing.length > 0 ? `: ${areDown}` : ''}.`,
      evidence: [
        voters.length > 0
          ? `The metadata quorum has the voters ${listed(voters)}, and needs ${needed} of them to elect a leader.`
          : 'The brokers get no answer from the metadata quorum.',
        ...(without.length > 0 ? [`Broker ${listed(without)} knows no leader of the quorum.`] : []),
        ...(silent.length > 0 ? [`Broker ${listed(silent)} does not answer.`] : []),
        'Without a controller, partitions get no new leaders, the ISRs cannot shrink, and topics cannot be created.',
      ],
      advice: lacksMajority
        ? `Start the nodes ${listed(missing)} with their data directories. If those are lost, see docs/recovery.md.`
        : 'An election takes a few seconds. If this lasts, start the controllers, and check the network between them.',
    },
  ]
}

/** A disk is reported as nearly full if its free space is below 1%, or below both 10% and 1 GiB. */
const FREE = { always: 0.01, small: 0.1, bytes: 2 ** 30 }

/** Finds log directories that are offline or nearly full. */
export const diskFindings = ({ id: nodeId, logDirs }: ProbedBroker): Finding[] =>
  (known(logDirs) ?? []).flatMap(({ path, isOnline, totalBytes, usableBytes }): Finding | [] => {
    if (!isOnline) {
      return {
        kind: 'disk-offline',
        severity: 'warning',
        summary: `Log directory ${path} of broker ${nodeId} is offline.`,
        evidence: ['The broker has had an I/O error there, and does not serve the replicas in that directory.'],
        advice: "The broker's log has the error. Repair the disk or make room on it, and restart the broker.",
        nodeId,
      }
    }
    const leastBytes = Math.max(FREE.always * totalBytes, Math.min(FREE.small * totalBytes, FREE.bytes))
    if (totalBytes <= 0 || usableBytes < 0 || usableBytes >= leastBytes) return []
    return {
      kind: 'disk-nearly-full',
      key: [nodeId, path],
      severity: 'warning',
      summary: `The disk of broker ${nodeId} is nearly full.`,
      evidence: [`The volume of ${path} has ${mebibytes(usableBytes)} free of ${mebibytes(totalBytes)}.`],
      advice: 'Make room, enlarge the volume, or lower retention.ms or retention.bytes of the largest topics.',
      nodeId,
    }
  })
