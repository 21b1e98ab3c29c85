import { ErrorCode } from '../../../protocol/errors.ts'

/**
 * Maps the error of a failed write to a coordinator's log to the error code that the client gets. Codes that need no
 * mapping are returned unchanged.
 */
export function storageErrorToResponse(code: ErrorCode): ErrorCode {
  switch (code) {
    case ErrorCode.UNKNOWN_TOPIC_OR_PARTITION:
    case ErrorCode.NOT_ENOUGH_REPLICAS:
    case ErrorCode.NOT_ENOUGH_REPLICAS_AFTER_APPEND:
    case ErrorCode.REQUEST_TIMED_OUT:
      return ErrorCode.COORDINATOR_NOT_AVAILABLE
    case ErrorCode.NOT_LEADER_OR_FOLLOWER:
    case ErrorCode.KAFKA_STORAGE_ERROR:
      return ErrorCode.NOT_COORDINATOR
    case ErrorCode.MESSAGE_TOO_LARGE:
    case ErrorCode.RECORD_LIST_TOO_LARGE:
    case ErrorCode.INVALID_FETCH_SIZE:
      return ErrorCode.UNKNOWN_SERVER_ERROR
    // NETWORK_EXCEPTION means that the transaction coordinator did not respond. The client gets
    // COORDINATOR_LOAD_IN_PROGRESS instead. After that error, even old clients simply retry, without looking up their
    // coordinator again.
    case ErrorCode.NETWORK_EXCEPTION:
      return ErrorCode.COORDINATOR_LOAD_IN_PROGRESS
    default:
      return code
  }
}
