import { decodeRequestHeader } from '../../protocol/frame.ts'
import { Reader } from '../../protocol/wire/reader.ts'
import type { ClientConnection, IncomingRequest, RequestHeader } from '../base/request.ts'
import { release } from '../base/slabs.ts'
import type { RequestBudget } from './budget.ts'

const NO_BYTES = Buffer.alloc(0)
const NO_BODY = new Reader(NO_BYTES)

/** A request from a socket, with the memory that it holds. */
export class ReceivedRequest implements IncomingRequest {
  readonly header: RequestHeader
  readonly connection: ClientConnection
  readonly bytes: number
  frame: Buffer
  body: Reader
  /** Whether the buffer may go back to the pool. */
  isReusable = false
  #budget: RequestBudget | undefined

  /** Takes over the bytes of `frame` that `budget` has admitted, unless it throws a DecodeError. */
  constructor(frame: Buffer, connection: ClientConnection, budget: RequestBudget) {
    const { api, version, correlationId, clientId, body } = decodeRequestHeader(frame)
    this.header = { apiKey: api.key, apiVersion: version, correlationId, clientId }
    this.connection = connection
    this.bytes = frame.length
    this.frame = frame
    this.body = body
    this.#budget = budget
  }

  release(): void {
    const budget = this.#budget
    if (budget === undefined) return
    this.#budget = undefined
    if (this.isReusable) release(this.frame)
    this.frame = NO_BYTES
    this.body = NO_BODY
    budget.release(this.bytes)
  }
}
