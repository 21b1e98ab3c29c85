import { ExpectedError } from '../../../../protocol/expected-error.ts'

/**
 * Thrown when a command is used wrongly or a broker returns an error. The program prints only the message, and exits
 * with code 1.
 */
export class CommandError extends ExpectedError {
  override name = 'CommandError'
}
