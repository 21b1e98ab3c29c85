import { API_KEY } from '../../../protocol/api/index.ts'
import { ErrorCode } from '../../../protocol/errors.ts'
import type { Handler, RequestContext } from '../handler.ts'
import type { ActiveFault } from './active-fault.ts'

const PARTITION_ERRORS: readonly ErrorCode[] = [
  ErrorCode.NOT_LEADER_OR_FOLLOWER,
  ErrorCode.FENCED_LEADER_EPOCH,
  ErrorCode.UNKNOWN_TOPIC_OR_PARTITION,
  ErrorCode.UNKNOWN_TOPIC_ID,
  ErrorCode.TOPIC_AUTHORIZATION_FAILED,
  ErrorCode.KAFKA_STORAGE_ERROR,
  ErrorCode.CORRUPT_MESSAGE,
  ErrorCode.COORDINATOR_NOT_AVAILABLE,
  ErrorCode.INVALID_RECORD_STATE,
]

/**
 * Returns whether an injected error applies to individual partitions of a share session. Most injected errors are
 * answered without running the API's handler, but these errors need the handler. The handler must still advance the
 * session. Also, a request may list only some of the session's partitions, so only the handler sees them all.
 */
export const isSharePartitionError = ({ key }: Handler, code: ErrorCode, isForTopic: boolean): boolean =>
  (key === API_KEY.SHARE_FETCH || key === API_KEY.SHARE_ACKNOWLEDGE) && (isForTopic || PARTITION_ERRORS.includes(code))

/**
 * Passes an error that a test has injected to the ShareFetch or ShareAcknowledge handler. Returns a copy of the request
 * context with a function `faultOf`, which the handler calls to get the injected error of a partition.
 */
export function withShareError(
  fault: ActiveFault,
  handler: Handler,
  context: RequestContext,
  code: ErrorCode,
): RequestContext {
  let hasStruck: boolean | undefined
  const faultOf: RequestContext['faultOf'] = (topic, partition, isAcknowledgement) => {
    const isMeant =
      (isAcknowledgement || code !== ErrorCode.INVALID_RECORD_STATE) &&
      fault.partsOf(handler, { topics: [{ topic, partitions: [partition] }] }, () => topic) !== undefined
    // A test can limit a fault to a number of requests. `strike` uses up one of them, so it is called only once for
    // the request, however many partitions match.
    if (isMeant) hasStruck ??= fault.strike()
    return isMeant && hasStruck ? code : context.faultOf?.(topic, partition, isAcknowledgement)
  }
  return { ...context, faultOf }
}
