import { ErrorCode, errorMessage, ProtocolError } from '../../protocol/errors.ts'
import { SESSION_LIMITS, TOO_MANY_PARTITIONS } from '../../protocol/share/limits.ts'
import type { PartitionId } from '../../protocol/share/state.ts'
import { clusterCommands } from '../base/advice.ts'
import { FEATURE } from '../metadata/features.ts'
import type { AcknowledgementBatch, Failure, ShareSession } from '../replica/share/share-partitions.ts'
import { demand, rightTo } from './authorize.ts'
import type { RequestContext } from './handler.ts'
import type { Services } from './services.ts'
import { groupByTopic, nodeEndpoints } from './topics.ts'

/**
 * This file has the error messages and helper functions that are common to the request handlers for share groups
 * (KIP-932).
 */

export const SHARE_GROUPS_OFF = `Share groups are switched off in this cluster: run \`${clusterCommands().setFeature('share.version', 2)}\`.`

export const hasShareGroups = ({ image }: Services): boolean => image().features.levels.has(FEATURE.SHARE_VERSION)

/** @throws ProtocolError UNSUPPORTED_VERSION if share groups are disabled */
export function demandShareGroups(services: Services): void {
  if (!hasShareGroups(services)) throw new ProtocolError(ErrorCode.UNSUPPORTED_VERSION)
}

/** Returns the error fields of a response. The message defaults to the standard text of the error code. */
export const errorFields = (errorCode: ErrorCode, message: string | null = null) => ({
  errorCode,
  errorMessage: errorCode === ErrorCode.NONE ? null : (message ?? errorMessage(errorCode)),
})

const MAX_MEMBER_ID_LENGTH = 36

export const isMemberId = (id: string | null): id is string => !!id && id.length <= MAX_MEMBER_ID_LENGTH

/**
 * Returns the group and member that sent a ShareFetch or ShareAcknowledge. The member need not have joined the group.
 * @throws ProtocolError if share groups are disabled, an id is missing or invalid, or the client may not read the group
 */
export function senderOf(
  services: Services,
  context: RequestContext,
  { groupId, memberId }: { readonly groupId: string | null; readonly memberId: string | null },
) {
  demandShareGroups(services)
  if (groupId === null) throw new ProtocolError(ErrorCode.INVALID_REQUEST)
  demand(services, context, 'READ', 'GROUP', groupId)
  if (!isMemberId(memberId)) throw new ProtocolError(ErrorCode.INVALID_REQUEST)
  return { groupId, memberId }
}

interface AskedPartition extends PartitionId {
  readonly batches: readonly AcknowledgementBatch[]
}

interface AskedTopic {
  readonly topicId: string
  readonly partitions: readonly { partitionIndex: number; acknowledgementBatches: AcknowledgementBatch[] }[]
}

export const askedPartitions = (topics: readonly AskedTopic[]): AskedPartition[] =>
  topics.flatMap(({ topicId, partitions }) =>
    partitions.map((one) => ({ topicId, partition: one.partitionIndex, batches: one.acknowledgementBatches })),
  )

/** Returns whether a request names more partitions than a share session may have. */
export const hasTooManyPartitions = (topics: readonly AskedTopic[]): boolean =>
  topics.reduce((sum, { partitions }) => sum + partitions.length, 0) > SESSION_LIMITS.partitionsOfSession

const failed = (errorCode: ErrorCode): Failure => ({ errorCode, errorMessage: null })

/**
 * Returns a per-partition check, which gives an error if the partition is unknown, the client may not read it, or a
 * test has injected a fault.
 */
export function refusals(services: Services, context: RequestContext) {
  const mayRead = rightTo(services, context, 'READ', 'TOPIC')
  return ({ topicId, partition }: PartitionId, isAcknowledgement = false): Failure | undefined => {
    const topic = services.image().topics.byId.get(topicId)
    if (!topic) return failed(ErrorCode.UNKNOWN_TOPIC_ID)
    if (!mayRead(topic.name)) return failed(ErrorCode.TOPIC_AUTHORIZATION_FAILED)
    if (!topic.partitions.has(partition)) return failed(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION)
    const injected = context.faultOf?.(topic.name, partition, isAcknowledgement)
    return injected === undefined ? undefined : failed(injected)
  }
}

/**
 * Applies the acknowledgements of a request. Once the acknowledgements are stored, resolves with the error fields of
 * each partition.
 */
export function acknowledgeAll(
  services: Services,
  context: RequestContext,
  session: ShareSession,
  asked: readonly AskedPartition[],
  isRenewal: boolean,
): Promise<(PartitionId & Failure)[]> {
  const refusalOf = refusals(services, context)
  const results = asked.map(async ({ topicId, partition, batches }) => {
    const id = { topicId, partition }
    const failure =
      refusalOf(id, batches.length > 0) ??
      (batches.length > 0 ? await services.sharePartitions.acknowledge(session, id, batches, isRenewal) : undefined)
    return Object.assign(id, failure ?? failed(ErrorCode.NONE))
  })
  return Promise.all(results)
}

/**
 * Converts per-partition results into the fields of a ShareFetch or ShareAcknowledge response. If another broker leads
 * a partition, the partition's entry names that broker (KIP-951).
 */
export function withPartitions<Result extends PartitionId & { readonly errorCode: ErrorCode }>(
  services: Services,
  { connection }: RequestContext,
  groupId: string,
  results: readonly Result[],
) {
  const leaders: number[] = []
  const partitions = results.map((result) => {
    const isElsewhere = result.errorCode === ErrorCode.NOT_LEADER_OR_FOLLOWER
    const leader = isElsewhere ? services.replicas.currentLeader({ ...result, topic: '' }) : undefined
    if (leader) leaders.push(leader.leaderId)
    const currentLeader = leader ?? { leaderId: 0, leaderEpoch: 0 }
    // Object.assign is faster than an object spread. With thousands of partitions, a spread would take most of the time
    // that is needed to build the response.
    return Object.assign({ topic: '', partitionIndex: result.partition, currentLeader }, result)
  })
  return {
    throttleTimeMs: 0,
    errorCode: ErrorCode.NONE,
    acquisitionLockTimeoutMs: services.sharePartitions.context.settingsOf(groupId).lockMs,
    responses: groupByTopic(partitions).map(({ topicId, items }) => ({ topicId, partitions: items })),
    nodeEndpoints: nodeEndpoints(services.image(), leaders, connection),
  }
}

/** Returns the response to a ShareFetch or ShareAcknowledge that fails as a whole. */
export const sessionFailed = (errorCode: ErrorCode) => ({
  throttleTimeMs: 0,
  errorCode,
  acquisitionLockTimeoutMs: 0,
  responses: [],
  nodeEndpoints: [],
})

/**
 * The response to a request that would put too many partitions into share sessions. Clients open a new session after
 * this error.
 */
export const PARTITION_LIMIT_REACHED = {
  ...sessionFailed(ErrorCode.SHARE_SESSION_LIMIT_REACHED),
  errorMessage: TOO_MANY_PARTITIONS,
}

/** Returns the response for an AlterShareGroupOffsets or DeleteShareGroupOffsets request that fails as a whole. */
export const offsetsFailed = (errorCode: ErrorCode, message: string | null = null) => ({
  throttleTimeMs: 0,
  ...errorFields(errorCode, message),
  responses: [],
})
