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
 * Returns whether an injected error applies to individual partitions of a share session. Such an error is applied
 * inside the API's handler, for two reasons: the request must still advance the session, and it might not list all of
 * the session's partitions.
 */
export const isSharePartitionError = ({ key }: Handler, code: ErrorCode, isForTopic: boolean): boolean =>
  (key === API_KEY.SHARE_FETCH || key === API_KEY.SHARE_ACKNOWLEDGE) && (isForTopic || PARTITION_ERRORS.includes(code))

/**
 * Returns a copy of the request context in which `faultOf` returns the injected error for each partition that the fault
 * matches. The fault counts the request as affected only once, however many partitions match.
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
    if (isMeant) hasStruck ??= fault.strike()
    return isMeant && hasStruck ? code : context.faultOf?.(topic, partition, isAcknowledgement)
  }
  return { ...context, faultOf }
}
