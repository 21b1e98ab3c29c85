import { BROKER_LIMITS } from '../../protocol/request-limits.ts'
import type { Timers } from '../base/time.ts'
import { CloseConnection } from './handler.ts'
import type { Respond } from './respond.ts'

/**
 * Limits the elements of all large requests that wait for their response. Serves other clients between decoding a large
 * request, handling it, and encoding its response.
 */
export function withElementBudget(respond: Respond, timers: Pick<Timers, 'after'>): Respond {
  let usedElements = 0
  const giveWay = () => new Promise<void>((resolve) => timers.after(0, resolve))

  const respondToLarge: Respond = async (decoded) => {
    const { elements } = decoded.incoming.body
    if (usedElements + elements > BROKER_LIMITS.elements)
      return new CloseConnection(`the requests in progress have more than ${BROKER_LIMITS.elements} elements together`)
    usedElements += elements
    try {
      // The next request of the connection would pass a pipelined request that waits here.
      if (!decoded.handler.pipelined) await giveWay()
      const response = await respond(decoded)
      await giveWay()
      return response
    } finally {
      usedElements -= elements
    }
  }

  return (decoded) =>
    (decoded.incoming.body.elements > BROKER_LIMITS.largeRequestElements ? respondToLarge : respond)(decoded)
}
