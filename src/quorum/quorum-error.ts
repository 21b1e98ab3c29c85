import { ExpectedError } from '../../protocol/expected-error.ts'

/** The metadata directory is damaged or does not fit the configured quorum. The message is for users. */
export class QuorumError extends ExpectedError {
  override name = 'QuorumError'
}
