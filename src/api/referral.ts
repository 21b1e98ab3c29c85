// What a broker answers while it knows that its metadata is outdated (ADR 36). It has neither logins nor an authorizer:
// with those, it takes no connection.
import { API_KEY, type ApiKey, type ApiOf } from '../../protocol/api/index.ts'
import { type ClientConnection, hasSocket } from '../base/request.ts'
import { DOCTOR_CLIENT_ID } from '../clients/identity.ts'
import type { Respond } from './dispatch/respond.ts'
import { CloseConnection, type RequestContext } from './handler.ts'
import type { Services } from './services.ts'
import { endpointFor, hostFor } from './topics.ts'

/** The source of answers for a broker whose own metadata is outdated. */
export interface Referral {
  readonly isActive: boolean
  /** The listener whose addresses the answers have. */
  readonly listener: string
  /** Asks another broker, with this node's principal. Resolves with undefined if none answers. */
  ask<Key extends ApiKey>(key: Key, body: ApiOf<Key>['request']['Input']): Promise<unknown>
}

type Answer<Key extends ApiKey> = ApiOf<Key>['response']['T']
type Address = { readonly host: string; readonly port: number }

/** Some libraries send these to the first bootstrap server that connects, also in each retry. */
const BOOTSTRAP_APIS: ReadonlySet<number> = new Set([
  API_KEY.API_VERSIONS,
  API_KEY.METADATA,
  API_KEY.FIND_COORDINATOR,
  API_KEY.INIT_PRODUCER_ID,
  API_KEY.DESCRIBE_CLUSTER,
  API_KEY.SASL_HANDSHAKE,
  API_KEY.SASL_AUTHENTICATE,
])

/** The end of the client id with which a broker asks for its clients. */
export const REFERRALS = 'referred-clients'

export const isBootstrapApi = (apiKey: number): boolean => BOOTSTRAP_APIS.has(apiKey)

const outdated = (): CloseConnection => new CloseConnection("this broker's metadata is outdated")

/** Returns whether the request came from a socket, and must not be answered from this broker's metadata. */
export const isReferred = ({ referral }: Services, { connection }: RequestContext): boolean =>
  referral?.isActive === true && hasSocket(connection)

/**
 * Closes the connection for each other API, and for what another outdated broker asks, which would go round in circles. A
 * health check must not get another broker's answer either.
 */
export const withReferral =
  (respond: Respond, services: Services): Respond =>
  (decoded) => {
    const { handler, context } = decoded
    if (!isReferred(services, context) || handler.key === API_KEY.API_VERSIONS) return respond(decoded)
    const { clientId } = context
    if (!isBootstrapApi(handler.key) || clientId.endsWith(`-${REFERRALS}`) || clientId === DOCTOR_CLIENT_ID)
      throw outdated()
    return respond(decoded)
  }

/** Returns another broker's answer, or closes the client's connection. */
export async function askOther<Key extends ApiKey>(
  { referral }: Services,
  key: Key,
  body: ApiOf<Key>['request']['Input'],
): Promise<Answer<Key>> {
  const answer = await referral!.ask(key, body)
  if (answer === undefined) throw outdated()
  return answer as Answer<Key>
}

/** Translates the address in another broker's answer to the client's listener, if this broker knows that one. */
export function addressFor(
  { referral, image }: Services,
  nodeId: number,
  given: Address,
  client: ClientConnection,
): Address | undefined {
  const address =
    client.listener === referral!.listener
      ? given
      : endpointFor(image().cluster.brokers.get(nodeId)?.endpoints ?? [], client)
  return address && { host: hostFor(client, address.host), port: address.port }
}
