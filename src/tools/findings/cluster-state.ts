import type { Client } from '../client/client.ts'
import { ClientError, NotOffered } from '../client/client-error.ts'
import { reassignments } from '../client/cluster-info.ts'
import {
  diskFindings,
  downNodes,
  isWronglyAdvertised,
  lostQuorum,
  nodeFindings,
  silentBrokers,
} from './checks/nodes.ts'
import { offlinePartitions, replicasOutOfSync, tooFewInSync } from './checks/replicas.ts'
import { sharedAddresses } from './checks/shared-addresses.ts'
import { known, type Nodes, probeNodes, votersOf } from './nodes.ts'
import { type Report, reportOf, Unchecked } from './report.ts'
import { TimeLimit } from './time-limit.ts'

/**
 * The state of a cluster's nodes, quorum, disks and replicas. An empty `findings` list alone does not prove that the
 * cluster is healthy: `unchecked` lists what could not be examined.
 */
export interface ClusterState extends Report {
  /** The ids of all registered brokers. */
  readonly brokers: readonly number[]
  /**
   * The ids of the brokers and controllers that are down or have lost contact with the active controller. Such a node
   * is included even if the cluster's metadata still lists the node.
   */
  readonly down: readonly number[]
  /** The ids of the other brokers that have not answered in time. They may only be slow. */
  readonly silent: readonly number[]
  /** The ids of the brokers that answered this client and are still in contact with the active controller. */
  readonly answering: readonly number[]
  /** The node id of the active controller. It is null if there is no active controller, or if it is unknown. */
  readonly controllerId: number | null
  /**
   * The ids of the metadata quorum's voters, or an empty list if the voters are unknown. The voters may be known even
   * if there is no active controller.
   */
  readonly voters: readonly number[]
  /**
   * The brokers that are running but that this client cannot reach at their advertised addresses. The key is the broker
   * id, and the value says why the broker cannot be reached.
   */
  readonly unreachable: ReadonlyMap<number, string>
}

export interface StateOptions {
  /** How many milliseconds to wait for the nodes to answer. The default is 2 seconds. */
  readonly withinMs?: number
  /**
   * Returns whether the client can send requests to a given broker. If it cannot, that broker's state is judged only by
   * what the controller knows.
   */
  readonly canAsk?: ((nodeId: number) => boolean) | undefined
}

/**
 * Checks the health of a cluster's nodes, quorum, disks and replicas, but not of the applications that use the cluster.
 * Sends a few small requests to each broker, and returns within the time limit even if nodes are dead or unresponsive.
 * Throws only if the bootstrap server fails and `client` knows no other broker.
 */
export async function clusterState(client: Client, options: StateOptions = {}): Promise<ClusterState> {
  const { withinMs = 2000, canAsk = () => true } = options
  const limit = new TimeLimit(client.system, withinMs)
  const [nodes, topics] = await Promise.all([
    probeNodes(client, limit, canAsk),
    limit.attempt(() => client.topics(null)),
  ])
  const downs = downNodes(nodes)
  const down = downs.map(({ id }) => id)
  const noQuorum = lostQuorum(nodes, downs)
  const unchecked = uncheckedOf(nodes, down, noQuorum.length > 0, canAsk)
  // Followers cannot reach a leader with a wrong address, and are not to blame for falling out of sync.
  const misaddressed = nodes.brokers
    .filter(({ id, isMisaddressed }) => isMisaddressed && !down.includes(id))
    .map(({ id }) => id)
  const all = (unchecked.note('Partitions', topics) ?? []).map((topic) => ({
    ...topic,
    partitions: topic.partitions.filter(({ leaderId }) => !misaddressed.includes(leaderId)),
  }))
  const findShort = () => tooFewInSync(client, all, down, noQuorum.length === 0)
  const short = unchecked.note('In-sync replicas', await limit.attempt(findShort)) ?? []
  // Do not list reassignments if there is no active controller. The broker would leave the request unanswered, which
  // blocks all later requests on the connection.
  const moves = async () => (noQuorum.length > 0 ? [] : (known(await limit.attempt(() => reassignments(client))) ?? []))
  const findings = [
    ...noQuorum,
    ...nodeFindings(downs),
    ...sharedAddresses(nodes),
    ...nodes.brokers.flatMap(diskFindings),
    ...offlinePartitions(all, down),
    ...short,
    ...(await replicasOutOfSync(all, nodes.brokers, down, moves)),
  ]
  const quorum = known(nodes.quorum)
  const isElsewhere = (id: number) => nodes.runningElsewhere.has(id) || isWronglyAdvertised(nodes)
  return {
    ...reportOf(findings, unchecked),
    brokers: nodes.brokers.map(({ id }) => id),
    down,
    silent: silentBrokers(nodes).filter((id) => !down.includes(id)),
    answering: nodes.brokers.filter(({ id, registered }) => registered && !down.includes(id)).map(({ id }) => id),
    controllerId: noQuorum.length > 0 ? null : (quorum?.leaderId ?? null),
    voters: votersOf(nodes),
    unreachable: new Map(
      nodes.brokers.flatMap(({ id, failure }) =>
        failure && !down.includes(id) && isElsewhere(id) ? [[id, failure.message] as const] : [],
      ),
    ),
  }
}

function uncheckedOf(
  { brokers, quorum }: Nodes,
  down: readonly number[],
  isQuorumLost: boolean,
  canAsk: (nodeId: number) => boolean,
): Unchecked {
  const unchecked = new Unchecked()
  if (!isQuorumLost) unchecked.note('The metadata quorum', quorum)
  for (const { id, failure, registered, logDirs, isMisaddressed } of brokers.filter(({ id }) => !down.includes(id))) {
    if (registered !== undefined) unchecked.note(`The disks of broker ${id}`, logDirs)
    else if (isMisaddressed) unchecked.add(`Broker ${id}`, new ClientError('Another broker answers at its address.'))
    else if (canAsk(id)) unchecked.add(`Broker ${id}`, failure ?? new ClientError('It has only just started.'))
    else unchecked.add(`Broker ${id}`, new NotOffered('It runs in another process.'))
  }
  return unchecked
}
