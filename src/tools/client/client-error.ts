import { ExpectedError } from '../../../protocol/expected-error.ts'

/**
 * Thrown when a broker returns an error, or when the caller asks for something that the cluster does not have. The
 * message is written to be shown to users.
 */
export class ClientError extends ExpectedError {
  override name = 'ClientError'
  /** The error code of the response, if the error came from a broker. */
  readonly errorCode: number | undefined
  /** The error message of the response, if it had one. */
  readonly brokerMessage: string | null | undefined
  /** The topics that the message reports as missing. */
  readonly missingTopics: readonly string[]

  constructor(
    message: string,
    errorCode?: number,
    brokerMessage?: string | null,
    missingTopics: readonly string[] = [],
  ) {
    super(message)
    this.errorCode = errorCode
    this.brokerMessage = brokerMessage
    this.missingTopics = missingTopics
  }
}

/**
 * Thrown when the cluster does not provide the requested information, so a retry would not help. For example, only
 * Odradek brokers keep a history of clients and groups. Apache Kafka brokers do not.
 */
export class NotOffered extends ClientError {}
