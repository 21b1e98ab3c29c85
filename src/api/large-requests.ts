import { BROKER_LIMITS } from '../../protocol/request-limits.ts'
import { asWorkOf } from '../quota/request-usage.ts'
import { CloseConnection, type ListenerKind } from './handler.ts'
import { isOfCluster, isOfFollower } from './of-cluster.ts'
import type { Respond } from './respond.ts'
import type { Services } from './services.ts'

/**
 * Limits the elements of all large requests that wait for their response. Serves other clients between decoding a large
 * request, handling it, and encoding its response. Other nodes have a budget of their own, so that clients whose
 * requests wait cannot stop the replication of many partitions.
 */
export function withElementBudget(
  respond: Respond,
  services: Pick<Services, 'timers' | 'authorizer'>,
  kind: ListenerKind,
): Respond {
  const usedElements = { clients: 0, nodes: 0 }
  const giveWay = () => new Promise<void>((resolve) => services.timers.after(0, resolve))

  const respondToLarge: Respond = async (decoded) => {
    const { elements } = decoded.incoming.body
    const { handler, context } = decoded
    const sender =
      isOfCluster(services, handler, context, kind) || isOfFollower(services, decoded) ? 'nodes' : 'clients'
    if (usedElements[sender] + elements > BROKER_LIMITS.elements)
      return new CloseConnection(`the requests in progress have more than ${BROKER_LIMITS.elements} elements together`)
    usedElements[sender] += elements
    try {
      // The next request of the connection would pass a pipelined request that waits here.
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
