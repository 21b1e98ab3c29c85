import type { DescribeShareGroupOffsetsResponse } from '../../../../protocol/api/90-describe-share-group-offsets.ts'
import { ErrorCode, errorMessage } from '../../../../protocol/errors.ts'
import { NO_START_OFFSET, NO_STATE, type ShareKey } from '../../../../protocol/share/state.ts'
import { ZERO_UUID } from '../../../../protocol/wire/uuid.ts'
import type { Spender } from '../../../base/budgets/spenders.ts'
import type { Outcome } from '../../runtime/ports.ts'
import { storageErrorToResponse } from '../../runtime/storage-error.ts'
import { notFound } from '../modern/member-checks.ts'
import { toList } from '../modern/partitions.ts'
import { isRefusal, type Refusal, refusal } from '../modern/refusal.ts'
import type { GroupRecord } from '../records.ts'
import { hasPartition, type RequestDeps } from '../requests/deps.ts'
import type { SharePorts } from './ports.ts'
import { shareRecord } from './records.ts'
import type { ShareGroup } from './share-group.ts'
import { type PartitionResult, partitionsOf, type StateChanges } from './state-changes.ts'
import {
  beginDeleting,
  beginInitializing,
  NO_STATE_PARTITIONS,
  statePartitionsRecord,
  topicIdsOf,
  withoutTopics,
} from './state-partitions.ts'

type DescribedOffsets = (typeof DescribeShareGroupOffsetsResponse.Input)['groups'][number]

interface NamedPartitions {
  readonly topicName: string
  readonly partitions: readonly number[]
}

const refusalOf = (code: ErrorCode): Refusal => refusal(code, errorMessage(code) ?? '')

/** Handles admin requests that concern the offsets of share groups. */
export class ShareOffsetRequests {
  readonly #deps: RequestDeps
  readonly #ports: SharePorts
  readonly #changes: StateChanges

  constructor(deps: RequestDeps, ports: SharePorts, changes: StateChanges) {
    this.#deps = deps
    this.#ports = ports
    this.#changes = changes
  }

  /**
   * Returns the partitions for which a share group has state in the share coordinator, or an error code if the group
   * coordinator cannot answer.
   */
  partitionsOf(groupId: string): NamedPartitions[] | ErrorCode {
    const { runtime, partitionFor, topics } = this.#deps
    return runtime.read<NamedPartitions[] | ErrorCode>(
      partitionFor(groupId),
      (shard) =>
        toList(shard.shareOrNew(groupId).state.get().initialized).flatMap(({ topicId, partitions }) => {
          const topicName = topics.topicNameOf(topicId)
          return topicName === undefined ? [] : { topicName, partitions }
        }),
      (code) => code,
    )
  }

  /** Returns the start offset and the lag of partitions (KIP-1226). Both are -1 for a partition without state. */
  async describe(groupId: string, asked: readonly NamedPartitions[]): Promise<DescribedOffsets['topics']> {
    const { topics } = this.#deps
    const described = []
    for (const { topicName, partitions } of asked) {
      const topicId = topics.topicIdOf(topicName) ?? ZERO_UUID
      const keys = partitions.map((partition) => ({ groupId, topicId, partition }))
      const offsets = await this.#offsetsOf(keys.filter(({ partition }) => hasPartition(topics, topicName, partition)))
      const none = { startOffset: NO_START_OFFSET, leaderEpoch: 0, lag: -1, errorCode: ErrorCode.NONE }
      described.push({
        topicName,
        topicId,
        partitions: partitions.map((partitionIndex) => ({ partitionIndex, ...none, ...offsets.get(partitionIndex) })),
      })
    }
    return described
  }

  /** Returns the start offsets and lags of some partitions of one topic. */
  async #offsetsOf(keys: readonly ShareKey[]) {
    const { states, endOffsets } = this.#ports
    const [ends, summaries] = await Promise.all([
      endOffsets(keys),
      Promise.all(keys.map((key) => states.summarize(key, { leaderEpoch: 0 }))),
    ])
    const entries = keys.map(({ partition }, place) => {
      const summary = summaries[place]!
      const { startOffset, leaderEpoch, deliveryCompleteCount } = summary.errorCode ? NO_STATE : summary
      const hasLag = startOffset !== NO_START_OFFSET && deliveryCompleteCount !== -1
      const { errorCode, offset } = ends[place]!
      if (hasLag && errorCode) return [partition, { errorCode, errorMessage: errorMessage(errorCode) }] as const
      const lag = hasLag ? Math.max(0, offset - startOffset - deliveryCompleteCount) : -1
      return [partition, { startOffset, leaderEpoch, lag }] as const
    })
    return new Map<number, Partial<DescribedOffsets['topics'][number]['partitions'][number]>>(entries)
  }

  /** Sets the start offsets of existing partitions, and clears their delivery state. Creates the group if necessary. */
  alter(
    groupId: string,
    starts: readonly (ShareKey & { startOffset: number })[],
    client?: Spender,
  ): Promise<PartitionResult[] | Refusal> {
    const { topics } = this.#deps
    return this.#changes.inTurn(groupId, async () => {
      const begin = ({ state, header }: ShareGroup) => {
        const next = beginInitializing(state.get(), partitionsOf(starts))
        // The new epoch fences a partition leader that still has the state of an earlier reset (KAFKA-20910).
        const value = { epoch: header.get().epoch + 1, metadataHash: header.get().metadataHash }
        const records = [shareRecord(groupId, { part: 'group', value }), statePartitionsRecord(topics, groupId, next)]
        return { records: starts.length > 0 ? records : [], response: value }
      }
      const begun = await this.#writeIfEmpty(groupId, true, begin, client)
      return isRefusal(begun) ? begun : this.#changes.initialize(groupId, begun.epoch, starts)
    })
  }

  /**
   * Deletes the state that a share group has for the given topics. Returns an error code for each topic that had state.
   * The code is NONE if the deletion succeeded.
   */
  delete(groupId: string, topicIds: readonly string[]): Promise<Map<string, ErrorCode> | Refusal> {
    return this.#changes.inTurn(groupId, async () => {
      const begun = await this.#beginDeleting(groupId, (known) => topicIds.filter((topicId) => known.has(topicId)))
      if (isRefusal(begun)) return begun
      const errors = await this.#changes.delete(groupId, begun)
      const done = new Set([...begun].filter((topicId) => !errors.has(topicId)))
      const code = done.size > 0 ? await this.#changes.note(groupId, (state) => withoutTopics(state, done)) : undefined
      return code ? refusalOf(code) : new Map([...begun].map((id) => [id, errors.get(id) ?? ErrorCode.NONE]))
    })
  }

  /**
   * Deletes a group by calling `deleteGroup`. If the group is a share group, its state is first deleted from the share
   * coordinator.
   */
  withoutState(groupId: string, deleteGroup: () => Promise<ErrorCode>): Promise<ErrorCode> {
    const { runtime, partitionFor } = this.#deps
    const isShare = runtime.read(
      partitionFor(groupId),
      (shard) => shard.share(groupId) !== undefined,
      () => false,
    )
    if (!isShare) return deleteGroup()
    return this.#changes.inTurn(groupId, async () => {
      const begun = await this.#beginDeleting(groupId, (known) => known)
      if (isRefusal(begun)) return begun.errorCode
      const [error] = (await this.#changes.delete(groupId, begun)).values()
      return error ?? deleteGroup()
    })
  }

  /**
   * Starts to delete a share group's state for some topics, by marking them as being deleted. The group must be empty.
   * @param choose receives the ids of all topics that have state, and returns the ones to delete
   */
  #beginDeleting(groupId: string, choose: (known: ReadonlySet<string>) => Iterable<string>) {
    return this.#writeIfEmpty(groupId, false, ({ state }) => {
      const topicIds = new Set(choose(topicIdsOf(state.get())))
      const record = statePartitionsRecord(this.#deps.topics, groupId, beginDeleting(state.get(), topicIds))
      return { records: state.get() === NO_STATE_PARTITIONS ? [] : [record], response: topicIds }
    })
  }

  #writeIfEmpty<T>(
    groupId: string,
    mayCreate: boolean,
    operation: (group: ShareGroup) => Outcome<GroupRecord, T>,
    client?: Spender,
  ): Promise<T | Refusal> {
    const { runtime, partitionFor } = this.#deps
    if (groupId === '') return Promise.resolve(refusalOf(ErrorCode.INVALID_GROUP_ID))
    return runtime.write<T | Refusal>(
      partitionFor(groupId),
      (shard) => {
        const known = shard.group(groupId)
        if (known ? known.type !== 'share' : !mayCreate) {
          return { records: [], response: notFound('share', groupId, known) }
        }
        const group = shard.shareOrNew(groupId)
        return group.members.size > 0
          ? { records: [], response: refusalOf(ErrorCode.NON_EMPTY_GROUP) }
          : operation(group)
      },
      (code) => refusalOf(storageErrorToResponse(code)),
      client,
    )
  }
}
