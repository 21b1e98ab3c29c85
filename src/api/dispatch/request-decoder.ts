import { API_KEY } from '../../../protocol/api/index.ts'
import { DecodeError } from '../../../protocol/errors.ts'
import { REQUEST_LIMITS } from '../../../protocol/request-limits.ts'
import { decodeInSteps } from '../../../protocol/schema/decode-in-steps.ts'
import { type Reader, tooManyInOnePiece } from '../../../protocol/wire/reader.ts'
import { Slices } from '../../base/scheduling/slices.ts'
import { TaskQueue } from '../../base/scheduling/task-queue.ts'
import { asWorkOf } from '../../quota/request-usage.ts'
import type { Handler, ListenerKind, RequestContext } from '../handler.ts'
import { isOfCluster, isOfFollower } from '../of-cluster.ts'
import type { Services } from '../services.ts'
import { DIVISIONS, dividedArray } from './in-parts.ts'

/**
 * Returns whether a request might have too many array elements to decode without blocking the event loop. Each element
 * takes at least one byte, so the request's size is an upper bound on the number of elements.
 */
export const mayExceedPiece = (body: Reader): boolean => body.remaining > REQUEST_LIMITS.pieceElements

/**
 * Decodes requests. A client's request with many elements is decoded in steps, so that other clients are not stalled.
 */
export class RequestDecoder {
  readonly #services: Services
  readonly #kind: ListenerKind
  /**
   * Decodes large requests one at a time. The broker caps the total number of array elements across all requests in
   * progress. Elements are counted only after a request has been decoded, so decoding several requests at once could
   * overshoot the cap.
   */
  readonly #inSteps = new TaskQueue(1)

  constructor(services: Services, kind: ListenerKind) {
    this.#services = services
    this.#kind = kind
  }

  /**
   * Returns the decoded request. A large request may be decoded in several steps, in which case the result is a
   * promise. Fails with a DecodeError if the request is malformed.
   */
  decode(handler: Handler, body: Reader, context: RequestContext): unknown {
    if (!mayExceedPiece(body) || isOfCluster(this.#services, handler, context, this.#kind))
      return handler.request.decode(body, context.apiVersion)
    const { position, elements } = body
    body.pieceStart = elements
    try {
      return handler.request.decode(body, context.apiVersion)
    } catch (error) {
      const mayHavePieces = handler.key === API_KEY.FETCH || handler.request.name in DIVISIONS
      if (!(error instanceof DecodeError && mayHavePieces && body.elements > REQUEST_LIMITS.pieceElements)) throw error
    }
    Object.assign(body, { position, elements })
    context.usage?.waits()
    return new Promise((resolve, reject) =>
      this.#inSteps.add(() => this.#decodePieces(handler, body, context).then(resolve, reject)),
    )
  }

  async #decodePieces(handler: Handler, body: Reader, context: RequestContext): Promise<unknown> {
    const steps = decodeInSteps(handler.request.layout(context.apiVersion), body)
    const next = () => asWorkOf(context.usage, () => steps.next())
    const slices = new Slices(this.#services)
    let step = next()
    for (; !step.done; step = next()) if (slices.isOver) await slices.pause(0)
    const request = step.value
    if (dividedArray(handler, request)?.length || isOfFollower(this.#services, { handler, request, context }))
      return request
    throw tooManyInOnePiece(REQUEST_LIMITS)
  }
}
