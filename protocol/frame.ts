import { type Api, apiByKey } from './api/index.ts'
import { DecodeError } from './errors.ts'
import { RequestHeader, ResponseHeader, requestHeaderVersion, responseHeaderVersion } from './header.ts'
import { REQUEST_LIMITS } from './request-limits.ts'
import { Reader } from './wire/reader.ts'
import { Writer } from './wire/writer.ts'

/**
 * This file encodes and decodes requests and responses. On the wire, each message is a frame: an int32 size prefix, a
 * header and a body. The encoders write the size prefix, but the decoders expect the prefix to have been stripped.
 */

export interface RequestFrame {
  readonly api: Api
  /** The API version that the client has sent. The version has not been validated, so it may be unsupported. */
  readonly version: number
  readonly correlationId: number
  readonly clientId: string | null
  /**
   * A reader that is positioned at the first byte of the request body. The reader throws a DecodeError if the request
   * has more array elements than REQUEST_LIMITS allows.
   */
  readonly body: Reader
}

export function encodeRequest<A extends Api>(
  api: A,
  version: number,
  correlationId: number,
  clientId: string | null,
  body: A['request']['Input'],
): Buffer[] {
  const writer = beginFrame()
  RequestHeader.encode(writer, requestHeaderVersion(api.key, version)!, {
    requestApiKey: api.key,
    requestApiVersion: version,
    correlationId,
    clientId,
  })
  api.request.encode(writer, version, body)
  return endFrame(writer)
}

/**
 * Decodes the header of a request, and returns it with a reader for the body. Throws a DecodeError if the header is
 * malformed or the API key is unknown.
 */
export function decodeRequestHeader(frame: Buffer): RequestFrame {
  const body = new Reader(frame)
  body.limits = REQUEST_LIMITS
  const key = body.int16()
  const version = body.int16()
  const api = apiByKey(key)
  if (!api) throw new DecodeError(`unknown API key ${key}`)
  body.position = 0
  const { correlationId, clientId } = RequestHeader.decode(body, requestHeaderVersion(key, version)!)
  return { api, version, correlationId, clientId, body }
}

/** Reads `acks` from the start of a Produce request. Throws a DecodeError if that is invalid or cut short. */
export function acksOf(frame: Buffer): number {
  const { version, body } = decodeRequestHeader(frame)
  // The transactional id comes first.
  if (version >= 9) body.compactNullableString()
  else if (version >= 3) body.nullableString()
  return body.int16()
}

export function encodeResponse<A extends Api>(
  api: A,
  version: number,
  correlationId: number,
  body: A['response']['Input'],
): Buffer[] {
  const writer = beginFrame()
  ResponseHeader.encode(writer, responseHeaderVersion(api.key, version)!, { correlationId })
  api.response.encode(writer, version, body)
  return endFrame(writer)
}

/** Decodes the response to a request of this API and version. @throws DecodeError */
export function decodeResponse<A extends Api>(
  api: A,
  version: number,
  frame: Buffer,
): { correlationId: number; body: A['response']['T'] } {
  const reader = new Reader(frame)
  const { correlationId } = ResponseHeader.decode(reader, responseHeaderVersion(api.key, version)!)
  return { correlationId, body: api.response.decode(reader, version) }
}

function beginFrame(): Writer {
  const writer = new Writer()
  writer.int32(0)
  return writer
}

/** Fills in the size, for which `beginFrame` has reserved the first 4 bytes. */
function endFrame(writer: Writer): Buffer[] {
  const size = writer.byteLength - 4
  const chunks = writer.finish()
  chunks[0]!.writeInt32BE(size, 0)
  return chunks
}
