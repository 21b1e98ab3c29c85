import { apiByKey } from './api/index.ts'
import { message } from './schema/message.ts'
import { int16, int32, string } from './schema/types.ts'

/** This file defines the headers of requests and responses (protocol guide, "Headers"; KIP-482). */

/**
 * The header of a request. v0 was only used by ControlledShutdown, and v2 adds tagged fields. Although v2 is flexible,
 * the client id still has an int16 length instead of a varint. A broker can therefore parse the header of an
 * ApiVersions request even if the broker does not know the request's version.
 */
export const RequestHeader = message(
  'RequestHeader',
  { versions: [0, 2], flexible: 2 },
  {
    requestApiKey: int16,
    requestApiVersion: int16,
    correlationId: int32,
    clientId: string.since(1).nullable().ignorable().neverCompact(),
  },
)
export type RequestHeader = typeof RequestHeader.T

export const ResponseHeader = message(
  'ResponseHeader',
  { versions: [0, 1], flexible: 1 },
  {
    correlationId: int32,
  },
)
export type ResponseHeader = typeof ResponseHeader.T

const API_VERSIONS = 18

/** Returns the header version of a request, or undefined for an unknown API key. */
export function requestHeaderVersion(key: number, version: number): 1 | 2 | undefined {
  const api = apiByKey(key)
  return api && (version >= api.request.flexible ? 2 : 1)
}

/**
 * Returns the header version of a response, or undefined for an unknown API key. ApiVersions responses always have
 * header version 0 (KIP-511).
 */
export function responseHeaderVersion(key: number, version: number): 0 | 1 | undefined {
  const api = apiByKey(key)
  return api && (version >= api.response.flexible && key !== API_VERSIONS ? 1 : 0)
}
