/**
 * Envelope: v0
 *
 * Behavior:
 * - Contains a client request that a broker forwards to the controller, with the client's principal and address
 *   (KIP-590). The controller handles it as if the client had sent it, and returns the whole response, header included.
 * - Unlike Apache Kafka, also returns how far the metadata log is committed, so that the broker can wait for the change.
 * - Returns NOT_CONTROLLER if this node is not the active controller.
 * - Returns PRINCIPAL_DESERIALIZATION_FAILURE if the client's principal is invalid.
 * - Returns INVALID_REQUEST if the client's address is invalid, or if brokers may not forward requests of that API.
 * - Returns UNSUPPORTED_VERSION if the client's request cannot be decoded.
 */
import { EnvelopeRequest, EnvelopeResponse } from '../../protocol/api/58-envelope.ts'
import { ErrorCode } from '../../protocol/errors.ts'
import { addressText } from '../base/ip-address.ts'
import type { ClientConnection } from '../base/request.ts'
import { decodePrincipal } from '../security/principal.ts'
import { handlerFor } from './handler.ts'
import type { Services } from './services.ts'

export const envelope = (
  services: Services,
  handleForwarded: (frame: Buffer, connection: ClientConnection) => Promise<Buffer>,
) =>
  handlerFor(EnvelopeRequest, EnvelopeResponse, {
    versions: [0, 0],
    requiredClusterAccess: 'CLUSTER_ACTION',
    listeners: ['controller'],

    async handle({ requestData, requestPrincipal, clientHostAddress }, { connection }) {
      if (!services.isActiveController()) return { responseData: null, errorCode: ErrorCode.NOT_CONTROLLER }
      const principal = decodePrincipal(requestPrincipal)
      if (clientHostAddress.length !== 4 && clientHostAddress.length !== 16)
        return { responseData: null, errorCode: ErrorCode.INVALID_REQUEST }
      const remote = { host: addressText(clientHostAddress), port: connection.remote.port }
      const responseData = await handleForwarded(requestData, { ...connection, remote, principal })
      return { responseData, errorCode: ErrorCode.NONE, committedEnd: services.quorum.highWatermark }
    },

    refuse: (_request, errorCode) => ({ responseData: null, errorCode }),
  })
