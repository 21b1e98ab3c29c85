import { ExpectedError } from '../../protocol/expected-error.ts'

/** An error from a broker, or a request for something that the cluster does not have. The message is for users. */
export class ClientError extends ExpectedError {
  override name = 'ClientError'
  /** The error code of the response, if the error came from a broker. */
  readonly errorCode: number | undefined
  /** The error message of the response, if it had one. */
  readonly brokerMessage: string | null | undefined

  constructor(message: string, errorCode?: number, brokerMessage?: string | null) {
    super(message)
    this.errorCode = errorCode
    this.brokerMessage = brokerMessage
  }
}

/** The error for information that this client cannot get even from a healthy cluster, so that asking again is useless. */
export class NotOffered extends ClientError {}
