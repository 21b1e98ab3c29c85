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
 * Returns whether an injected error is a partition-level error of ShareFetch or ShareAcknowledge. For such an error the
 * request handler must still run, because only the handler advances the share session and knows all its partitions.
 */
export const isSharePartitionError = ({ key }: Handler, code: ErrorCode, isForTopic: boolean): boolean =>
  (key === API_KEY.SHARE_FETCH || key === API_KEY.SHARE_ACKNOWLEDGE) && (isForTopic || PARTITION_ERRORS.includes(code))

/**
 * Lets a test inject an error into a ShareFetch or ShareAcknowledge response. Returns a copy of the request context
 * with a function `faultOf`. The request handler calls `faultOf` to get the injected error for a partition.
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
    // Each call of `strike` counts one more request as affected by the fault. The result is cached, so that a request
    // with several matching partitions is counted only once.
    if (isMeant) hasStruck ??= fault.strike()
    return isMeant && hasStruck ? code : context.faultOf?.(topic, partition, isAcknowledgement)
  }
  return { ...context, faultOf }
}
