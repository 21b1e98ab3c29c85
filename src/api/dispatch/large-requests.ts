import { BROKER_LIMITS } from '../../../protocol/request-limits.ts'
import { Slices } from '../../base/scheduling/slices.ts'
import { asWorkOf } from '../../quota/request-usage.ts'
import { CloseConnection, type ListenerKind } from '../handler.ts'
import { isOfNode } from '../of-cluster.ts'
import type { Services } from '../services.ts'
import type { Respond } from './respond.ts'

/**
 * Wraps `respond` so that large requests cannot monopolize the broker:
 * - Together, the large requests in progress may contain only a limited number of array elements. Clients and other
 *   nodes have separate limits, so that clients cannot block replication.
 * - A large request yields to the event loop between decoding, handling and encoding.
 */
export function withElementBudget(
  respond: Respond,
  services: Pick<Services, 'clock' | 'timers' | 'authorizer'>,
  kind: ListenerKind,
): Respond {
  const usedElements = { clients: 0, nodes: 0 }

  const respondToLarge: Respond = async (decoded) => {
    const { elements } = decoded.incoming.body
    const { handler, context } = decoded
    const giveWay = () => new Slices(services).giveWay(context.connection, handler.key)
    const sender = isOfNode(services, decoded, kind) ? 'nodes' : 'clients'
    if (usedElements[sender] + elements > BROKER_LIMITS.elements)
      return new CloseConnection(`the requests in progress have more than ${BROKER_LIMITS.elements} elements together`)
    usedElements[sender] += elements
    try {
      // Do not yield to the event loop for a pipelined API such as Produce: the connection's next request could
      // overtake this one.
      if (!handler.pipelined) await giveWay()
      const response = await asWorkOf(context.usage, () => respond(decoded))
      await giveWay()
      return response
    } finally {
      usedElements[sender] -= elements
    }
  }

  return (decoded) =>
    (decoded.incoming.body.elements > BROKER_LIMITS.largeRequestElements ? respondToLarge : respond)(decoded)
}
