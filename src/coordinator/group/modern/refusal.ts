import type { ErrorCode } from '../../../../protocol/errors.ts'

/**
 * Error messages are cut at this length, since they may quote very long ids or regular expressions from the request.
 */
const MAX_MESSAGE_CHARACTERS = 2000

export interface Refusal {
  readonly errorCode: ErrorCode
  readonly errorMessage: string
}

export const refusal = (errorCode: ErrorCode, errorMessage: string): Refusal => ({ errorCode, errorMessage })

export const isRefusal = (value: object): value is Refusal => 'errorMessage' in value

export const shortened = (message: string | undefined): string | null =>
  message?.slice(0, MAX_MESSAGE_CHARACTERS) ?? null
