import { message } from '../schema/message.ts'
import { bytes, int16, int53 } from '../schema/types.ts'

/**
 * With Envelope, a broker forwards a client's request to the controller, together with the client's principal
 * (KIP-590).
 */

export const EnvelopeRequest = message(
  'EnvelopeRequest',
  { key: 58, versions: [0, 0], flexible: 0 },
  {
    requestData: bytes,
    requestPrincipal: bytes.nullable(),
    clientHostAddress: bytes,
  },
)
export type EnvelopeRequest = typeof EnvelopeRequest.T

export const EnvelopeResponse = message(
  'EnvelopeResponse',
  { key: 58, versions: [0, 0], flexible: 0 },
  {
    responseData: bytes.nullable().default(null),
    errorCode: int16,
    // Odradek's own field: the high watermark of the metadata log, after the request was handled.
    committedEnd: int53.default(-1).tag(10_000, 0).ignorable(),
  },
)
export type EnvelopeResponse = typeof EnvelopeResponse.T
