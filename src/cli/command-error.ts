import { ExpectedError } from '../../protocol/expected-error.ts'

/** Wrong usage, or an error from a broker. The program prints only the message and exits with code 1. */
export class CommandError extends ExpectedError {
  override name = 'CommandError'
}
