import type { TxnOffsetCommitRequest } from '../../../../protocol/api/28-txn-offset-commit.ts'
import { ErrorCode } from '../../../../protocol/errors.ts'
import { ZERO_UUID } from '../../../../protocol/wire/uuid.ts'
import type { EndMarker, TransactionalWrite } from '../../runtime/ports.ts'
import { storageErrorToResponse } from '../../runtime/storage-error.ts'
import { commitGroupOffsets, type OffsetToCommit } from '../offsets/commit.ts'
import type { GroupRequestContext } from '../ports.ts'
import { type RequestDeps, refusalOf, spenderOf } from './deps.ts'
import { offsetToCommit } from './offsets.ts'

/** The first TxnOffsetCommit version whose response may have the error TRANSACTION_ABORTABLE. */
const ABORTABLE_SINCE = 4
/**
 * From this TxnOffsetCommit version on, the group coordinator itself adds its partition of `__consumer_offsets` to the
 * transaction (KIP-890).
 */
const ADDS_SINCE = 5
/**
 * The first TxnOffsetCommit version that uses topic ids instead of names, and may return GROUP_ID_NOT_FOUND and
 * STALE_MEMBER_EPOCH.
 */
const TOPIC_IDS_SINCE = 6

/**
 * The result of TxnOffsetCommit for one partition. If the request has an unknown topic name, `topicId` is ZERO_UUID. If
 * the request has an unknown topic id, `topic` is empty.
 */
export interface CommitResult {
  readonly topic: string
  readonly topicId: string
  readonly partition: number
  readonly errorCode: ErrorCode
}

/**
 * Handles the offset commits that are part of a transaction. The offsets stay pending, and take effect only when the
 * transaction commits.
 */
export class TransactionRequests {
  readonly #deps: RequestDeps

  constructor(deps: RequestDeps) {
    this.#deps = deps
  }

  /** Commits offsets. As in Apache Kafka, partitions that do not exist come first in the result. */
  async commitOffsets(request: TxnOffsetCommitRequest, context: GroupRequestContext): Promise<CommitResult[]> {
    const { topics } = this.#deps
    const byId = context.apiVersion >= TOPIC_IDS_SINCE
    const refused: CommitResult[] = []
    const offsets: OffsetToCommit[] = []
    for (const { name, topicId: givenId, partitions } of request.topics) {
      const topic = byId ? topics.topicNameOf(givenId) : name
      // Offsets are stored with the topic id, even if the request identifies the topic by name.
      const topicId = byId ? givenId : (topics.topicIdOf(name) ?? ZERO_UUID)
      for (const partition of partitions) {
        const { partitionIndex } = partition
        const errorCode = refusalOf(topics, topic, partitionIndex)
        if (errorCode === ErrorCode.NONE) offsets.push(offsetToCommit({ name: topic!, topicId }, partition))
        else refused.push({ topic: topic ?? '', topicId, partition: partitionIndex, errorCode })
      }
    }
    const codes = offsets.length === 0 ? [] : await this.#commit(request, context, offsets)
    const committed = offsets.map(({ topic, topicId, partition }, index) => {
      return { topic, topicId, partition, errorCode: codes[index]! }
    })
    return [...refused, ...committed]
  }

  /**
   * Ends a transaction in a partition of `__consumer_offsets`. Resolves when the marker is committed and the offsets of
   * the transaction are applied or dropped.
   */
  end(partition: number, marker: EndMarker): Promise<ErrorCode> {
    return this.#deps.runtime.endTransaction(partition, marker)
  }

  async #commit(
    request: TxnOffsetCommitRequest,
    { apiVersion, now, ...client }: GroupRequestContext,
    offsets: readonly OffsetToCommit[],
  ): Promise<readonly ErrorCode[]> {
    const { runtime, log, partitionFor, nowMs } = this.#deps
    const { groupId, memberId, groupInstanceId, transactionalId, producerEpoch } = request
    const failed = (code: ErrorCode) => offsets.map(() => storageErrorToResponse(code))
    if (groupId === '') return failed(ErrorCode.INVALID_GROUP_ID)
    if (request.producerId < 0n) return failed(ErrorCode.INVALID_PRODUCER_ID_MAPPING)
    const partition = partitionFor(groupId)
    const producer = { producerId: Number(request.producerId), producerEpoch }
    const operation = operationOf(apiVersion)
    const { errorCode, proof } = await log.verify(partition, { transactionalId, ...producer, operation })
    if (errorCode !== ErrorCode.NONE) return failed(errorCode)
    const command = {
      groupId,
      memberId,
      groupInstanceId,
      generationId: request.generationIdOrMemberEpoch,
      retentionTimeMs: -1,
      knowsMemberEpochs: apiVersion >= TOPIC_IDS_SINCE,
      producer: { ...producer, proof },
      nowMs: now ?? nowMs(),
      offsets,
    }
    return runtime.write<readonly ErrorCode[]>(
      partition,
      (shard) => commitGroupOffsets(shard, command),
      failed,
      spenderOf(client),
    )
  }
}

function operationOf(apiVersion: number): TransactionalWrite['operation'] {
  if (apiVersion >= ADDS_SINCE) return 'add'
  return apiVersion >= ABORTABLE_SINCE ? 'verify abortable' : 'verify'
}
