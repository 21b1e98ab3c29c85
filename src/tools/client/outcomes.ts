import { ErrorCode } from '../../../protocol/errors.ts'
import { errorText, missingTopicsOf } from './client.ts'
import { ClientError } from './client-error.ts'

/** The result for one item of a request that can partly fail, such as one topic in CreateTopics. */
export interface Outcome {
  /** The name of the item, such as `Topic orders`. Error messages about the item begin with this name. */
  readonly about: string
  readonly errorCode: number
  readonly errorMessage?: string | null
}

export const hasSucceeded = ({ errorCode }: Outcome): boolean => errorCode === ErrorCode.NONE

/**
 * Throws if any of the outcomes is a failure.
 *
 * @param harmless error codes that count as success
 * @throws ClientError with a line for each failed item, and with the error code of the first
 */
export function checkAll(outcomes: readonly Outcome[], harmless: readonly number[] = []): void {
  const failed = outcomes.filter((outcome) => !hasSucceeded(outcome) && !harmless.includes(outcome.errorCode))
  if (failed.length === 0) return
  const lines = failed.map(({ about, errorCode, errorMessage }) => errorText(about, errorCode, errorMessage))
  const missing = failed.flatMap(({ about, errorCode }) => missingTopicsOf(about, errorCode))
  throw new ClientError(lines.join('\n'), failed[0]!.errorCode, failed[0]!.errorMessage, missing)
}
