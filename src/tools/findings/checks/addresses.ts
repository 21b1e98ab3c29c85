import { clientKey, hostKey } from '../../../clients/identity.ts'
import { formatHostPort, PORT_MAPPING_ADVICE } from '../../../net/listener.ts'
import type { Finding } from '../finding.ts'
import type { Survey } from '../survey.ts'
import { clientSubject, duration, listed, sentence } from '../words.ts'

/** How long a client may take to reach a broker's advertised address before this check reports a problem. */
const ARRIVAL_MS = 10_000

const CONNECT_MS = 3000

const ADVICE =
  'Set advertised.listeners to a host and port that clients can reach. In a container that is the published port for ' +
  'clients outside, and the name of the service for other containers; each of the two needs its own listener.'

/**
 * Finds clients that keep looking up the address of a partition leader or a coordinator, but have never sent a request
 * to that broker.
 */
export function strandedClients({ clients, hasAllHistory, nowMs }: Survey): Finding[] {
  if (!hasAllHistory) return []
  const arrived = clients.filter(({ hasArrived }) => hasArrived)
  // Do not report a client as unable to connect if a leader or coordinator has had a request from the same host or with
  // the same client id. Comparing hosts alone is not enough, because a load balancer may hide the client's real host
  // from the bootstrap server.
  const [hosts, ids] = [
    new Set(arrived.map(({ host }) => hostKey(host))),
    new Set(arrived.map(({ clientId }) => clientId)),
  ]
  const stranded = clients.filter(
    ({ search, host, clientId }) =>
      search && nowMs - search.sinceMs >= ARRIVAL_MS && !hosts.has(hostKey(host)) && !ids.has(clientId),
  )
  return [...Map.groupBy(stranded, clientKey).values()].map(([client]) => {
    const { clientId, host, search } = client!
    const { listener, addresses, isPerClient, sinceMs } = search!
    return {
      kind: 'advertised-address',
      severity: 'error',
      summary: `${clientSubject(clientId)} reaches the bootstrap server, but never comes to the advertised ${listed(addresses)}.`,
      evidence: [
        `It connected from ${host} to listener ${listener} ${duration(nowMs - sinceMs)} ago, and asked again and again where to go.`,
        'No client from that host has sent a request to a leader or a coordinator.',
      ],
      advice: isPerClient ? `${PORT_MAPPING_ADVICE}.` : ADVICE,
      clientId,
    }
  })
}

/** Reports brokers that are running but cannot be reached from this client. */
export async function unreachableBrokers({ client, state }: Survey): Promise<Finding[]> {
  // The operating system accepts a connection however slow the broker is, while a wrong address or a firewall does not.
  const isOnlySlow = (nodeId: number) =>
    state.silent.includes(nodeId) &&
    client.system.network.connect(client.brokers.get(nodeId)!, { timeoutMs: CONNECT_MS }).then(
      (socket) => {
        socket.destroy()
        return true
      },
      () => false,
    )
  const suspects = [...state.unreachable].filter(([nodeId]) => client.brokers.has(nodeId))
  const areSlow = await Promise.all(suspects.map(([nodeId]) => isOnlySlow(nodeId)))
  return suspects
    .filter((_, at) => !areSlow[at])
    .map(([nodeId, reason]) => ({
      kind: 'advertised-address',
      severity: 'error',
      summary: `Broker ${nodeId} cannot be reached from here at its advertised ${formatHostPort(client.brokers.get(nodeId)!)}.`,
      evidence: ['The bootstrap server answers, and lists the broker as running.', sentence(reason)],
      advice: `${ADVICE} If the address is right, check the firewall, and that the broker runs.`,
      nodeId,
    }))
}
