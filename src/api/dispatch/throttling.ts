import { API_KEY } from '../../../protocol/api/index.ts'
import type { IncomingRequest } from '../../base/request.ts'
import { type RequestUsage, withThrottleTime } from '../../quota/request-usage.ts'
import { CloseConnection, type Handler, type ListenerKind, type RequestContext } from '../handler.ts'
import { isOfCluster } from '../of-cluster.ts'
import type { Services } from '../services.ts'
import type { DecodedRequest, Respond } from './respond.ts'

/**
 * Builds the context of a request. If a quota applies to the client, the context includes `usage`, which charges the
 * request to that quota.
 */
export function contextOf(
  services: Services,
  handler: Handler,
  incoming: IncomingRequest,
  kind: ListenerKind,
): RequestContext {
  const { header, connection } = incoming
  const clientId = header.clientId ?? ''
  const context = { apiVersion: header.apiVersion, clientId, connection, incoming }
  const usage = services.quotas?.usageOf(connection, clientId)
  if (usage === undefined) return context
  // Requests from other nodes are exempt from quotas, so that a default quota cannot slow down the cluster itself.
  return isOfCluster(services, handler, context, kind) ? context : { ...context, usage }
}

/**
 * Charges each request to the quotas of its client. If the client exceeds a quota, the response is sent without delay
 * and includes the throttle time. The broker then stops reading from the connection for that time (KIP-219).
 */
export const throttled =
  (respond: Respond): Respond =>
  (decoded) => {
    const { usage } = decoded.context
    return usage === undefined ? respond(decoded) : charged(respond, decoded, usage)
  }

async function charged(respond: Respond, decoded: DecodedRequest, usage: RequestUsage): Promise<unknown> {
  const { header, bytes, connection } = decoded.incoming
  if (header.apiKey === API_KEY.PRODUCE) usage.produced(bytes)
  const responding = respond(decoded)
  usage.waits()
  // If the client is already over its quota, stop reading from the connection at once. Otherwise more pipelined Produce
  // requests would start before this request is answered.
  if (usage.throttleMs > 0) connection.mute?.(usage.throttleMs)
  const response = await responding
  if (response === null || response instanceof CloseConnection) return response
  usage.answered()
  const answer = withThrottleTime(response, usage)
  if (answer.throttleTimeMs) connection.mute?.(answer.throttleTimeMs)
  return answer
}
