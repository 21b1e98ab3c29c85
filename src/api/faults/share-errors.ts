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
 * Returns whether an injected error is a per-partition error of ShareFetch or ShareAcknowledge. Injecting such an error
 * must not bypass the request handler, because only the handler can advance the share session and list its partitions.
 */
export const isSharePartitionError = ({ key }: Handler, code: ErrorCode, isForTopic: boolean): boolean =>
  (key === API_KEY.SHARE_FETCH || key === API_KEY.SHARE_ACKNOWLEDGE) && (isForTopic || PARTITION_ERRORS.includes(code))

/**
 * Injects a partition error into ShareFetch or ShareAcknowledge by adding a `faultOf` function to the request context.
 * The handler calls that function for each partition.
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
    // Count the request as a hit of the fault only once, even if several of its partitions match.
    if (isMeant) hasStruck ??= fault.strike()
    return isMeant && hasStruck ? code : context.faultOf?.(topic, partition, isAcknowledgement)
  }
  return { ...context, faultOf }
}
