import type { ErrorCode } from '../../protocol/errors.ts'

/**
 * Error messages are cut at this length, since they quote the request and could otherwise exceed the protocol's string
 * limit.
 */
const MAX_MESSAGE_LENGTH = 2000

/** The error for one item of a request, such as one topic. Functions return it instead of throwing it. */
export class Refusal {
  readonly code: ErrorCode
  readonly message: string

  constructor(code: ErrorCode, message: string) {
    this.code = code
    this.message = message.slice(0, MAX_MESSAGE_LENGTH)
  }
}
