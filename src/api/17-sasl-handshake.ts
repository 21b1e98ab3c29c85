/**
 * SaslHandshake: v0-1
 *
 * Behavior:
 * - Clients authenticate before any handler runs (src/security/sasl-server-authenticator.ts). This handler therefore
 *   gets a request only on a listener without SASL, or from a client that is already authenticated. It returns
 *   ILLEGAL_SASL_STATE and keeps the connection open.
 *
 * Version notes:
 * - After a v0 handshake the client sends SASL tokens without a request header. After a v1 handshake it sends them in
 *   SaslAuthenticate requests (KIP-152).
 */
import { SaslHandshakeRequest, SaslHandshakeResponse } from '../../protocol/api/17-sasl-handshake.ts'
import { ErrorCode } from '../../protocol/errors.ts'
import { handlerFor } from './handler.ts'

export const saslHandshake = () =>
  handlerFor(SaslHandshakeRequest, SaslHandshakeResponse, {
    versions: [0, 1],
    requiredClusterAccess: 'none',
    listeners: ['broker', 'controller'],
    handle: () => ({ errorCode: ErrorCode.ILLEGAL_SASL_STATE, mechanisms: [] }),
    refuse: (_request, errorCode) => ({ errorCode, mechanisms: [] }),
  })
