import { formatHostPort } from '../../../net/listener.ts'
import { NotOffered } from '../../client/client-error.ts'
import type { Finding } from '../finding.ts'
import type { Nodes } from '../nodes.ts'
import { listed } from '../words.ts'

/** Finds brokers that advertise the address of another broker. */
export function sharedAddresses({ brokers }: Nodes): Finding[] {
  const byAddress = Map.groupBy(
    brokers.filter(({ isFenced }) => !isFenced),
    (broker) => formatHostPort(broker),
  )
  return [...byAddress].flatMap(([address, all]): Finding | [] => {
    const wrong = all.find(({ isMisaddressed }) => isMisaddressed)
    // A gateway in front of another Kafka may answer for all of its brokers at one address.
    if (!wrong && (all.length === 1 || all.every(({ evidence }) => evidence instanceof NotOffered))) return []
    const ids = all.map(({ id }) => id)
    return {
      kind: 'advertised-address',
      key: [address],
      severity: 'error',
      summary:
        all.length > 1
          ? `Brokers ${listed(ids.slice(0, -1))} and ${ids.at(-1)} advertise the same address, ${address}.`
          : `Broker ${ids[0]} advertises ${address}, which is the address of another broker.`,
      evidence: [
        wrong ? `Requests for broker ${wrong.id} arrive at another broker.` : 'Only one broker can answer there.',
        'Clients and followers cannot reach the partitions of a broker with a wrong address.',
      ],
      advice: `Give ${wrong ? `broker ${wrong.id}` : 'each broker'} its own host or port in advertised.listeners, and restart it.`,
      ...(wrong && { nodeId: wrong.id }),
    }
  })
}
