import { failedHeartbeat } from '../../../../protocol/api/68-consumer-group-heartbeat.ts'
import { undescribedGroup } from '../../../../protocol/api/69-consumer-group-describe.ts'
import type {
  ShareGroupHeartbeatRequest,
  ShareGroupHeartbeatResponse,
} from '../../../../protocol/api/76-share-group-heartbeat.ts'
import type { ShareGroupDescribeResponse } from '../../../../protocol/api/77-share-group-describe.ts'
import { ErrorCode } from '../../../../protocol/errors.ts'
import { NO_START_OFFSET } from '../../../../protocol/share/state.ts'
import { storageErrorToResponse } from '../../runtime/storage-error.ts'
import { messageOfRefusal } from '../environment.ts'
import { EPOCH } from '../modern/group-types.ts'
import { notFound, problemOfIds } from '../modern/member-checks.ts'
import { toList } from '../modern/partitions.ts'
import { shortened } from '../modern/refusal.ts'
import type { GroupRequestContext, TopicDirectory } from '../ports.ts'
import { type RequestDeps, spenderOf } from '../requests/deps.ts'
import { heartbeatShareGroup, type Initialization, leaveShareGroup, type ShareHeartbeatOutcome } from './heartbeat.ts'
import { ShareOffsetRequests } from './offsets.ts'
import type { SharePorts } from './ports.ts'
import type { ShareGroup } from './share-group.ts'
import { keysOf, StateChanges } from './state-changes.ts'

type DescribedGroup = (typeof ShareGroupDescribeResponse.Input)['groups'][number]

/** Handles the requests of share groups (KIP-932). The error messages have the same wording as in Apache Kafka. */
export class ShareRequests {
  readonly offsets: ShareOffsetRequests
  readonly #deps: RequestDeps
  readonly #changes: StateChanges

  constructor(deps: RequestDeps, ports: SharePorts) {
    this.#deps = deps
    this.#changes = new StateChanges(deps, ports)
    this.offsets = new ShareOffsetRequests(deps, ports, this.#changes)
  }

  async heartbeat(
    request: ShareGroupHeartbeatRequest,
    { clientId, clientHost, connection }: GroupRequestContext,
  ): Promise<typeof ShareGroupHeartbeatResponse.Input> {
    const { runtime, partitionFor, env, departures } = this.#deps
    const { groupId } = request
    const command = {
      ...request,
      instanceId: null,
      clientId,
      clientHost,
      library: connection?.library,
      mayInitialize: !this.#changes.isBusy(groupId),
    }
    const problem = problemOfIds(command) ?? problemOfEpoch(request)
    if (problem) return failedHeartbeat(ErrorCode.INVALID_REQUEST, problem)
    const operation = request.memberEpoch === EPOCH.LEAVE ? leaveShareGroup : heartbeatShareGroup
    let initialization: Initialization | undefined
    const written = runtime.write<ShareHeartbeatOutcome['response']>(
      partitionFor(groupId),
      (shard) => {
        const outcome = operation(shard, command)
        initialization = outcome.initialization
        return outcome
      },
      (code) => failedHeartbeat(storageErrorToResponse(code), messageOfRefusal(env, code)),
      spenderOf(command),
    )
    // Initialize the share state in the background, so that the response is not delayed. If the initialization fails,
    // the next heartbeat tries again.
    if (initialization) void this.#initialize(groupId, initialization, written)
    const answer = await written
    departures.heard(groupId, request.memberId, connection)
    return 'memberEpoch' in answer
      ? { throttleTimeMs: 0, ...answer }
      : failedHeartbeat(answer.errorCode, shortened(answer.errorMessage))
  }

  /**
   * Creates the share state for partitions that are new to the group. If a partition was added to a topic that the
   * group was already reading, the group starts that partition at offset 0, so that no records are skipped.
   */
  #initialize(groupId: string, { stateEpoch, partitions }: Initialization, written: Promise<{ errorCode: number }>) {
    const { runtime, partitionFor } = this.#deps
    return this.#changes.inTurn(groupId, async () => {
      if ((await written).errorCode !== ErrorCode.NONE) return
      const known = runtime.read(
        partitionFor(groupId),
        (shard) => shard.share(groupId)?.state.get().initialized,
        () => undefined,
      )
      if (!known) return
      const starts = keysOf(groupId, partitions).map((key) => ({
        ...key,
        startOffset: known.has(key.topicId) ? 0 : NO_START_OFFSET,
      }))
      // The argument 'topic' means that a topic is marked as initialized only if all its partitions succeed. Otherwise
      // a retry would mistake the failed partitions for newly added ones, which start at offset 0 regardless of
      // share.auto.offset.reset.
      await this.#changes.initialize(groupId, stateEpoch, starts, 'topic')
    })
  }

  describe(groupId: string): DescribedGroup {
    const { runtime, partitionFor, topics } = this.#deps
    const failed = (code: ErrorCode, message?: string) => undescribedGroup(groupId, code, shortened(message))
    if (groupId === '') return failed(ErrorCode.INVALID_GROUP_ID)
    return runtime.read<DescribedGroup>(
      partitionFor(groupId),
      (shard) => {
        const group = shard.committedShare(groupId)
        if (group) return describe(topics, group)
        const { errorCode, errorMessage } = notFound('share', groupId, shard.committedGroup(groupId))
        return failed(errorCode, errorMessage)
      },
      failed,
    )
  }
}

/**
 * Describes a share group for ShareGroupDescribe. Changes to the group that are still being replicated are not shown.
 */
function describe(topics: TopicDirectory, group: ShareGroup): DescribedGroup {
  const members = [...group.members.committedEntries()].map(([memberId, { metadata, current }]) => {
    const topicPartitions = toList(current.assigned).flatMap((topic) => {
      const topicName = topics.topicNameOf(topic.topicId)
      return topicName === undefined ? [] : { ...topic, topicName }
    })
    return { memberId, memberEpoch: current.epoch, ...metadata, assignment: { topicPartitions } }
  })
  const { epoch, assignmentEpoch } = group.header.getCommitted()
  return {
    errorCode: ErrorCode.NONE,
    groupId: group.groupId,
    groupState: group.listed().groupState,
    groupEpoch: epoch,
    assignmentEpoch,
    assignorName: 'simple',
    members,
  }
}

function problemOfEpoch(request: ShareGroupHeartbeatRequest): string | undefined {
  if (request.memberEpoch < EPOCH.LEAVE) return 'MemberEpoch is invalid.'
  const lacksTopics = request.memberEpoch === EPOCH.JOIN && !request.subscribedTopicNames?.length
  return lacksTopics ? 'SubscribedTopicNames must be set in first request.' : undefined
}
