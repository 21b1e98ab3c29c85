import { ErrorCode, ProtocolError } from '../../protocol/errors.ts'
import { ANONYMOUS, isSamePrincipal, parsePrincipal } from '../security/principal.ts'
import { type AnyMessage, type Handler, handlerFor, type RequestContext } from './handler.ts'

interface TokenChangeApi<Request, Response> {
  readonly versions: readonly [oldest: number, newest: number]
  handle(request: Request, context: RequestContext): Promise<Response>
  refuse(request: Request, errorCode: ErrorCode, context: RequestContext): Response
}

/**
 * Creates the handler of an API that changes a delegation token (KIP-48). Brokers forward the requests of such an API
 * to the controller.
 */
export const tokenChangeHandler = <Q extends AnyMessage, S extends AnyMessage>(
  request: Q,
  response: S,
  { versions, handle, refuse }: TokenChangeApi<Q['T'], S['Input']>,
): Handler =>
  handlerFor(request, response, {
    versions,
    requiredClusterAccess: 'none',
    listeners: ['broker', 'controller'],
    forwarded: true,
    // Reject anonymous clients here on the broker, before the request is forwarded. The controller may be running
    // Apache Kafka, which does not make this check for forwarded requests.
    splitRequest(wanted, context) {
      requireOwnCredentials(context)
      return { forController: wanted, isUnchanged: true, mergeResponse: (answer) => answer! }
    },
    handle(wanted, context) {
      requireOwnCredentials(context)
      return handle(wanted, context)
    },
    refuse,
  })

/** Throws a ProtocolError if the client is anonymous or has logged in with a delegation token. */
export function requireOwnCredentials({ connection: { principal } }: RequestContext): void {
  if (isSamePrincipal(principal, ANONYMOUS) || principal.tokenAuthenticated)
    throw new ProtocolError(ErrorCode.DELEGATION_TOKEN_REQUEST_NOT_ALLOWED)
}

interface PrincipalFields {
  readonly principalType: string
  readonly principalName: string
}

export const textOf = ({ principalType, principalName }: PrincipalFields): string => `${principalType}:${principalName}`

export function fieldsOf(principal: string): PrincipalFields {
  const { type = '', name = '' } = parsePrincipal(principal) ?? {}
  return { principalType: type, principalName: name }
}

/** Returns the response fields that name a token's owner. From v3 on, the fields also name the token's requester. */
export function ownerFields({ owner, requester }: { owner: string; requester: string }, apiVersion: number) {
  const { principalType, principalName } = fieldsOf(apiVersion >= 3 ? requester : '')
  return { ...fieldsOf(owner), tokenRequesterPrincipalType: principalType, tokenRequesterPrincipalName: principalName }
}
