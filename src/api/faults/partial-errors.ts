import { ProduceRequest, ProduceResponse } from '../../../protocol/api/00-produce.ts'
import { FetchRequest, FetchResponse } from '../../../protocol/api/01-fetch.ts'
import { JoinGroupRequest, JoinGroupResponse } from '../../../protocol/api/11-join-group.ts'
import { LeaveGroupRequest, LeaveGroupResponse } from '../../../protocol/api/13-leave-group.ts'
import { AddPartitionsToTxnRequest, FROM_BROKERS_SINCE } from '../../../protocol/api/24-add-partitions-to-txn.ts'
import { ElectLeadersRequest, ElectLeadersResponse } from '../../../protocol/api/43-elect-leaders.ts'
import {
  AlterPartitionReassignmentsRequest,
  AlterPartitionReassignmentsResponse,
} from '../../../protocol/api/45-alter-partition-reassignments.ts'
import { OffsetDeleteRequest, OffsetDeleteResponse } from '../../../protocol/api/47-offset-delete.ts'
import { ErrorCode, errorMessage } from '../../../protocol/errors.ts'
import { type AnyMessage, CloseConnection, type Handler, type RequestContext } from '../handler.ts'

/**
 * Describes how to inject errors that an API reports per partition or per member, rather than at the top level of its
 * response.
 */
interface PartialErrors {
  readonly isPartial: (code: ErrorCode, apiVersion: number) => boolean
  /**
   * Builds a response that reports `code` on each partition or group member of the request.
   * @param refused the API's ordinary error response for `code`, as a starting point
   */
  readonly refuse: (request: unknown, code: ErrorCode, refused: unknown) => unknown
}

const entry = <Q extends AnyMessage, S extends AnyMessage>(
  { key }: Q,
  _response: S,
  isPartial: PartialErrors['isPartial'],
  refuse: (request: Q['T'], errorCode: ErrorCode, refused: S['Input']) => S['Input'],
): [number, PartialErrors] => [key, { isPartial, refuse: refuse as PartialErrors['refuse'] }]

const always = () => true
const oneOf =
  (...codes: readonly ErrorCode[]) =>
  (code: ErrorCode) =>
    codes.includes(code)

const MEMBERS_SINCE = 3
const isMemberError = oneOf(ErrorCode.UNKNOWN_MEMBER_ID, ErrorCode.FENCED_INSTANCE_ID)

const isSessionError = oneOf(
  ErrorCode.FETCH_SESSION_ID_NOT_FOUND,
  ErrorCode.INVALID_FETCH_SESSION_EPOCH,
  ErrorCode.FETCH_SESSION_TOPIC_ID_ERROR,
)

/**
 * The APIs that report some errors per partition or per group member rather than for the whole request, by API key.
 * Fault injection uses this table to put an error where Apache Kafka would put it.
 */
const PARTIAL_ERRORS: ReadonlyMap<number, PartialErrors> = new Map([
  entry(ProduceRequest, ProduceResponse, always, ({ topicData }, errorCode) => ({
    responses: topicData.map(({ name, topicId, partitionData }) => ({
      name,
      topicId,
      partitionResponses: partitionData.map(({ index }) => ({ index, errorCode, baseOffset: -1 })),
    })),
  })),
  entry(
    FetchRequest,
    FetchResponse,
    (code) => !isSessionError(code),
    ({ topics }, errorCode) => ({
      responses: topics.map(({ topic, topicId, partitions }) => ({
        topic,
        topicId,
        partitions: partitions.map(({ partition }) => ({
          partitionIndex: partition,
          errorCode,
          highWatermark: -1,
          abortedTransactions: null,
          records: Buffer.alloc(0),
        })),
      })),
    }),
  ),
  entry(JoinGroupRequest, JoinGroupResponse, always, ({ memberId }, _code, refused) => ({ ...refused, memberId })),
  entry(
    LeaveGroupRequest,
    LeaveGroupResponse,
    (code, apiVersion) => apiVersion >= MEMBERS_SINCE && isMemberError(code),
    ({ members }, errorCode) => ({
      errorCode: ErrorCode.NONE,
      members: members.map(({ memberId, groupInstanceId }) => ({ memberId, groupInstanceId, errorCode })),
    }),
  ),
  entry(
    ElectLeadersRequest,
    ElectLeadersResponse,
    oneOf(
      ErrorCode.ELECTION_NOT_NEEDED,
      ErrorCode.PREFERRED_LEADER_NOT_AVAILABLE,
      ErrorCode.ELIGIBLE_LEADERS_NOT_AVAILABLE,
      ErrorCode.UNKNOWN_TOPIC_OR_PARTITION,
    ),
    ({ topicPartitions }, errorCode) => ({
      throttleTimeMs: 0,
      errorCode: ErrorCode.NONE,
      replicaElectionResults: (topicPartitions ?? []).map(({ topic, partitions }) => ({
        topic,
        partitionResult: partitions.map((partitionId) => ({
          partitionId,
          errorCode,
          errorMessage: errorMessage(errorCode),
        })),
      })),
    }),
  ),
  entry(
    AlterPartitionReassignmentsRequest,
    AlterPartitionReassignmentsResponse,
    oneOf(
      ErrorCode.NO_REASSIGNMENT_IN_PROGRESS,
      ErrorCode.INVALID_REPLICA_ASSIGNMENT,
      ErrorCode.UNKNOWN_TOPIC_OR_PARTITION,
    ),
    ({ topics }, errorCode) => ({
      throttleTimeMs: 0,
      errorCode: ErrorCode.NONE,
      errorMessage: null,
      responses: topics.map(({ name, partitions }) => ({
        name,
        partitions: partitions.map(({ partitionIndex }) => ({ partitionIndex, errorCode, errorMessage: null })),
      })),
    }),
  ),
  entry(
    OffsetDeleteRequest,
    OffsetDeleteResponse,
    oneOf(
      ErrorCode.UNKNOWN_TOPIC_OR_PARTITION,
      ErrorCode.GROUP_SUBSCRIBED_TO_TOPIC,
      ErrorCode.TOPIC_AUTHORIZATION_FAILED,
    ),
    ({ topics }, errorCode) => ({
      errorCode: ErrorCode.NONE,
      throttleTimeMs: 0,
      topics: topics.map(({ name, partitions }) => ({
        name,
        partitions: partitions.map(({ partitionIndex }) => ({ partitionIndex, errorCode })),
      })),
    }),
  ),
])

/**
 * Returns whether the request is a Fetch and the error belongs in the entry of each partition, rather than in the
 * top-level error code of the response.
 */
export const isFetchPartitionError = ({ key }: Handler, code: ErrorCode): boolean =>
  key === FetchRequest.key && !isSessionError(code)

const isProduceTimeout = oneOf(ErrorCode.NOT_ENOUGH_REPLICAS_AFTER_APPEND, ErrorCode.REQUEST_TIMED_OUT)

/** Returns whether this is a Produce error that a broker reports after it has already appended the records. */
export const isAfterAppend = ({ key }: Handler, code: ErrorCode): boolean =>
  key === ProduceRequest.key && isProduceTimeout(code)

/** Returns whether, for this API, an error in one partition makes the whole request fail. */
export const isAllOrNothing = ({ key }: Handler, { apiVersion }: RequestContext): boolean =>
  key === AddPartitionsToTxnRequest.key && apiVersion < FROM_BROKERS_SINCE

/**
 * Builds the response for an injected error, and puts the error where Apache Kafka would: at the top level, or on each
 * partition or member. An error injected for just one topic (`isForTopic`) goes on the partitions.
 */
export function refuseAsKafka(
  handler: Handler,
  request: unknown,
  code: ErrorCode,
  context: RequestContext,
  isForTopic: boolean,
): unknown {
  const refused = handler.refuse(request, code, context)
  const partial = PARTIAL_ERRORS.get(handler.key)
  if (partial === undefined || refused instanceof CloseConnection) return refused
  return isForTopic || partial.isPartial(code, context.apiVersion) ? partial.refuse(request, code, refused) : refused
}
