import { BROKER_LIMITS } from '../../protocol/request-limits.ts'
import { isFromNode } from '../base/request.ts'
import { mayOnCluster } from './authorize.ts'
import { CloseConnection } from './handler.ts'
import type { Respond } from './respond.ts'
import type { Services } from './services.ts'

/**
 * Limits the elements of all large requests that wait for their response. Serves other clients between decoding a large
 * request, handling it, and encoding its response. Other nodes have a budget of their own, so that clients whose
 * requests wait cannot stop the replication of many partitions.
 */
export function withElementBudget(respond: Respond, services: Pick<Services, 'timers' | 'authorizer'>): Respond {
  const usedElements = { clients: 0, nodes: 0 }
  const giveWay = () => new Promise<void>((resolve) => services.timers.after(0, resolve))

  const respondToLarge: Respond = async (decoded) => {
    const { elements } = decoded.incoming.body
    const { context } = decoded
    const sender =
      isFromNode(context.connection) && mayOnCluster(services, context, 'CLUSTER_ACTION') ? 'nodes' : 'clients'
    if (usedElements[sender] + elements > BROKER_LIMITS.elements)
      return new CloseConnection(`the requests in progress have more than ${BROKER_LIMITS.elements} elements together`)
    usedElements[sender] += elements
    try {
      // The next request of the connection would pass a pipelined request that waits here.
      if (!decoded.handler.pipelined) await giveWay()
      const response = await respond(decoded)
      await giveWay()
      return response
    } finally {
      usedElements[sender] -= elements
    }
  }

  return (decoded) =>
    (decoded.incoming.body.elements > BROKER_LIMITS.largeRequestElements ? respondToLarge : respond)(decoded)
}
