/**
 * SaslAuthenticate: v0-2
 *
 * Behavior:
 * - This handler returns ILLEGAL_SASL_STATE. It is reached only on a listener without SASL, or if the client is already
 *   authenticated. The requests of a valid login are answered before they reach any handler.
 *
 * Version notes:
 * - v1 adds the session lifetime (KIP-368). v2 uses the flexible encoding.
 */
import { SaslAuthenticateRequest, SaslAuthenticateResponse } from '../../protocol/api/36-sasl-authenticate.ts'
import { ErrorCode, errorMessage } from '../../protocol/errors.ts'
import { handlerFor } from './handler.ts'

const NOT_NOW = 'SaslAuthenticate request received after successful authentication'

export const saslAuthenticate = () =>
  handlerFor(SaslAuthenticateRequest, SaslAuthenticateResponse, {
    versions: [0, 2],
    requiredClusterAccess: 'none',
    listeners: ['broker', 'controller'],
    handle: () => refused(ErrorCode.ILLEGAL_SASL_STATE, NOT_NOW),
    refuse: (_request, errorCode) => refused(errorCode, errorMessage(errorCode)),
  })

const refused = (errorCode: ErrorCode, message: string | null) => ({
  errorCode,
  errorMessage: message,
  authBytes: Buffer.alloc(0),
})
