import type { UpdateFeaturesResponse } from '../../../protocol/api/57-update-features.ts'
import { API_KEY } from '../../../protocol/api/index.ts'
import { DecodeError, EncodeError, ErrorCode, ProtocolError } from '../../../protocol/errors.ts'
import { decodeRequestHeader } from '../../../protocol/frame.ts'
import { RequestHeader, ResponseHeader, requestHeaderVersion, responseHeaderVersion } from '../../../protocol/header.ts'
import { Reader } from '../../../protocol/wire/reader.ts'
import { Writer } from '../../../protocol/wire/writer.ts'
import { buffersOf, bytesOf, type Chunk } from '../../base/chunks.ts'
import type { ClientConnection, IncomingRequest, Reply } from '../../base/request.ts'
import { withThrottleTime } from '../../quota/request-usage.ts'
import type { Answer, Handler, RequestContext } from '../handler.ts'
import type { Services } from '../services.ts'

/** A function that checks the client's authorization and then runs the handler of a request. */
export type RunHandler = (handler: Handler, request: unknown, context: RequestContext) => Answer<unknown>

/** The forwarded APIs that change nothing, so that their responses wait for no broker. */
const QUERIES: ReadonlySet<number> = new Set([API_KEY.DESCRIBE_QUORUM, API_KEY.LIST_PARTITION_REASSIGNMENTS])

/**
 * Forwards a client's request from this broker to the active controller, for the APIs that only the controller can
 * handle (KIP-590).
 */
export class ForwardingToController {
  readonly #services: Services
  readonly #run: RunHandler

  constructor(services: Services, run: RunHandler) {
    this.#services = services
    this.#run = run
  }

  /** Returns whether the request can be forwarded as it is, without decoding it. */
  isDirect(handler: Handler): boolean {
    return handler.forwarded && handler.splitRequest === undefined && !this.#services.isActiveController()
  }

  /**
   * Forwards a request, and returns the controller's response. Returns undefined if no version that the controller
   * supports can express the request.
   */
  async forward(handler: Handler, incoming: IncomingRequest, context: RequestContext): Promise<Reply | undefined> {
    const { header, frame, body, connection } = incoming
    const outcome = await this.#send(handler, frame, connection)
    if (Buffer.isBuffer(outcome)) return { kind: 'reply', chunks: [outcome] }
    if (outcome === ErrorCode.UNSUPPORTED_VERSION) return undefined
    const response = handler.refuse(handler.request.decode(body, header.apiVersion), outcome, context)
    return { kind: 'reply', chunks: encodeResponse(handler, header.apiVersion, header.correlationId, response) }
  }

  /**
   * Handles a decoded request. For some APIs this broker handles some of the request's resources itself, and forwards
   * only the remaining resources to the controller.
   */
  async handle(handler: Handler, request: unknown, incoming: IncomingRequest, context: RequestContext) {
    if (handler.splitRequest === undefined) return this.#decide(handler, request, incoming.frame, context)
    const { forController, isUnchanged, mergeResponse } = handler.splitRequest(request, context)
    if (forController === undefined) return mergeResponse(undefined)
    const frame = isUnchanged ? incoming.frame : encodeRequest(handler, incoming.header, forController)
    return mergeResponse(await this.#decide(handler, forController, frame, context))
  }

  async #decide(handler: Handler, request: unknown, frame: Buffer, context: RequestContext): Promise<unknown> {
    if (this.#services.isActiveController()) {
      try {
        const response = await this.#run(handler, request, context)
        await this.#visible(handler, this.#services.quorum.highWatermark)
        return response
      } catch (error) {
        // NOT_CONTROLLER means that this node has resigned as controller while it handled the request. The error is
        // ignored, and the request is forwarded to the new controller below.
        if (!(error instanceof ProtocolError) || error.code !== ErrorCode.NOT_CONTROLLER) throw error
      }
    }
    const outcome = await this.#send(handler, frame, context.connection)
    if (Buffer.isBuffer(outcome)) return decodeResponse(handler, context.apiVersion, outcome)
    return handler.refuse(request, outcome, context)
  }

  async #send(handler: Handler, frame: Buffer, connection: ClientConnection): Promise<Buffer | ErrorCode> {
    const outcome = await this.#services.forward(frame, connection)
    if (outcome === ErrorCode.UNSUPPORTED_VERSION) return this.#sendOlder(handler, frame, connection)
    if (typeof outcome === 'number') return outcome
    await this.#visible(handler, outcome.committedEnd)
    return outcome.response
  }

  /** The client has chosen its version by this broker, and the controller may run an older release. */
  async #sendOlder(handler: Handler, frame: Buffer, connection: ClientConnection): Promise<Buffer | ErrorCode> {
    const { version, correlationId, clientId, body } = decodeRequestHeader(frame)
    if (version <= handler.versions[0]) return ErrorCode.UNSUPPORTED_VERSION
    const header = { apiKey: handler.key, apiVersion: version - 1, correlationId, clientId }
    try {
      const older = encodeRequest(handler, header, handler.request.decode(body, version))
      const outcome = await this.#send(handler, older, connection)
      if (!Buffer.isBuffer(outcome)) return outcome
      const response = withOverallError(handler, decodeResponse(handler, header.apiVersion, outcome))
      return Buffer.concat(buffersOf(encodeResponse(handler, version, correlationId, response)))
    } catch (error) {
      if (error instanceof EncodeError || error instanceof DecodeError) return ErrorCode.UNSUPPORTED_VERSION
      throw error
    }
  }

  /** A refusal waits too: after TOPIC_ALREADY_EXISTS, a client expects to find the topic. */
  #visible({ key }: Handler, committedEnd: number): Promise<void> | undefined {
    return QUERIES.has(key) ? undefined : this.#services.changeVisible(committedEnd)
  }
}

/** UpdateFeatures v2 has no result for each feature, so the error of one must become that of the response. */
function withOverallError({ key }: Handler, response: unknown): unknown {
  if (key !== API_KEY.UPDATE_FEATURES) return response
  const whole = response as UpdateFeaturesResponse
  const { errorCode, errorMessage } = whole.results.find((one) => one.errorCode !== ErrorCode.NONE) ?? whole
  return { ...whole, errorCode, errorMessage }
}

/** Handles a request that a broker would forward, and that a client has sent to a controller itself. */
export async function handleUnforwarded(
  handler: Handler,
  request: unknown,
  context: RequestContext,
  run: RunHandler,
): Promise<unknown> {
  if (handler.splitUnforwarded === undefined) return run(handler, request, context)
  const { forController, mergeResponse } = handler.splitUnforwarded(request, context)
  return mergeResponse(forController && (await run(handler, forController, context)))
}

/**
 * Handles a client's request that a broker has forwarded in an Envelope. Returns the whole response, header included.
 * @throws ProtocolError for an error of the Envelope itself
 */
export async function handleForwarded(
  frame: Buffer,
  connection: ClientConnection,
  handlers: ReadonlyMap<number, Handler>,
  run: RunHandler,
  quotas: Services['quotas'],
): Promise<Buffer> {
  const { api, version, correlationId, clientId, body } = asUnsupported(() => decodeRequestHeader(frame))
  const handler = handlers.get(api.key)
  if (!handler?.forwarded) throw new ProtocolError(ErrorCode.INVALID_REQUEST)
  if (!supportsVersion(handler, version)) throw new ProtocolError(ErrorCode.UNSUPPORTED_VERSION)
  const request = asUnsupported(() => handler.request.decode(body, version))
  const usage = quotas?.usageOf(connection, clientId ?? '')
  const context = { apiVersion: version, clientId: clientId ?? '', connection, usage }
  let response: unknown
  try {
    response = await run(handler, request, context)
  } catch (error) {
    if (!(error instanceof ProtocolError) || error.code === ErrorCode.NOT_CONTROLLER) throw error
    response = handler.refuse(request, error.code, context)
  }
  // Report the throttle time, but do not mute this connection. The connection belongs to the broker that forwarded the
  // request, so muting it would throttle all of that broker's clients. The forwarding broker mutes the one client
  // instead.
  if (usage !== undefined) response = withThrottleTime(response, usage)
  return Buffer.concat(buffersOf(encodeResponse(handler, version, correlationId, response)))
}

/**
 * Runs `decode`, and turns a decoding failure into UNSUPPORTED_VERSION. When the forwarding broker receives this error,
 * it closes its client's connection, as it does for any request that cannot be decoded.
 */
function asUnsupported<T>(decode: () => T): T {
  try {
    return decode()
  } catch (error) {
    if (error instanceof DecodeError) throw new ProtocolError(ErrorCode.UNSUPPORTED_VERSION, error.message)
    throw error
  }
}

const supportsVersion = ({ versions: [oldest, newest] }: Handler, version: number): boolean =>
  version >= oldest && version <= newest

/** Encodes a request, without the size prefix. */
export function encodeRequest({ key, request }: Handler, header: IncomingRequest['header'], body: unknown): Buffer {
  const { apiVersion, correlationId, clientId } = header
  const writer = new Writer()
  const fields = { requestApiKey: key, requestApiVersion: apiVersion, correlationId, clientId }
  RequestHeader.encode(writer, requestHeaderVersion(key, apiVersion)!, fields)
  request.encode(writer, apiVersion, body as never)
  return Buffer.concat(writer.finish())
}

/** Encodes a response, without the size prefix. */
export function encodeResponse(handler: Handler, apiVersion: number, correlationId: number, body: unknown): Chunk[] {
  const writer = new Writer()
  ResponseHeader.encode(writer, responseHeaderVersion(handler.key, apiVersion)!, { correlationId })
  handler.response.encode(writer, apiVersion, body as never)
  return writer.finishWithExternal() as Chunk[]
}

/**
 * The maximum size of a relayed controller response that the broker decodes to look for errors. Larger responses are
 * relayed without being decoded.
 */
const MAX_OBSERVED_BYTES = 64 * 1024

/**
 * Decodes a controller's response that the broker relays to a client. Returns null if the response is invalid, or
 * larger than MAX_OBSERVED_BYTES.
 */
export function smallResponse(handler: Handler, apiVersion: number, chunks: readonly Chunk[]): unknown {
  if (bytesOf(chunks) > MAX_OBSERVED_BYTES) return null
  try {
    return decodeResponse(handler, apiVersion, Buffer.concat(buffersOf(chunks)))
  } catch (error) {
    if (error instanceof DecodeError) return null
    throw error
  }
}

function decodeResponse({ key, response }: Handler, apiVersion: number, frame: Buffer): unknown {
  const reader = new Reader(frame)
  ResponseHeader.decode(reader, responseHeaderVersion(key, apiVersion)!)
  return response.decode(reader, apiVersion)
}
