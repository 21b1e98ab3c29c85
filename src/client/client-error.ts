import { ExpectedError } from '../../protocol/expected-error.ts'

/** An error from a broker, or a request for something that the cluster does not have. The message is for users. */
export class ClientError extends ExpectedError {
  override name = 'ClientError'
  /** The error code of the response, if the error came from a broker. */
  readonly errorCode: number | undefined

  constructor(message: string, errorCode?: number) {
    super(message)
    this.errorCode = errorCode
  }
}
