import { ExpectedError } from '../../protocol/expected-error.ts'

/**
 * Thrown if the metadata directory is damaged or does not match the configured quorum. The error message is meant to be
 * shown to users.
 */
export class QuorumError extends ExpectedError {
  override name = 'QuorumError'
}
