import { ErrorCode, errorMessage, ProtocolError } from '../../protocol/errors.ts'
import { audited } from './audit.ts'
import { type AnyMessage, type Handler, handlerFor } from './handler.ts'
import type { Services } from './services.ts'

interface AclChangeApi<Request, Response> {
  readonly versions: readonly [oldest: number, newest: number]
  /** Creates or deletes ACLs. Called on the active controller only. */
  change(request: Request): Promise<Response>
  refuse(request: Request, errorCode: ErrorCode, message: string | null): Response
}

/**
 * Creates the handler of CreateAcls or DeleteAcls. If no authorizer is configured, the handler responds with
 * SECURITY_DISABLED, because ACLs would have no effect.
 */
export const aclChangeHandler = <Q extends AnyMessage, S extends AnyMessage>(
  services: Services,
  request: Q,
  response: S,
  { versions, change, refuse }: AclChangeApi<Q['T'], S['Input']>,
): Handler =>
  handlerFor(request, response, {
    versions,
    requiredClusterAccess: 'ALTER',
    listeners: ['broker', 'controller'],
    forwarded: true,
    handle: (body, context) =>
      services.authorizer === undefined
        ? refuse(body, ErrorCode.SECURITY_DISABLED, aclErrorMessage(ErrorCode.SECURITY_DISABLED))
        : audited(services, context, () => change(body)).catch((error: unknown) => {
            // Only the message says which limit the request exceeds.
            if (!(error instanceof ProtocolError) || error.code !== ErrorCode.INVALID_REQUEST) throw error
            return refuse(body, error.code, error.message)
          }),
    refuse: (body, errorCode) => refuse(body, errorCode, aclErrorMessage(errorCode)),
  })

export const aclErrorMessage = (errorCode: ErrorCode): string | null =>
  errorCode === ErrorCode.SECURITY_DISABLED ? 'No authorizer is configured.' : errorMessage(errorCode)
