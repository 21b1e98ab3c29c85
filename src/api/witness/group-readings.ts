// Reads what members of groups are told and what they commit.
import type { OffsetCommitRequest, OffsetCommitResponse } from '../../../protocol/api/08-offset-commit.ts'
import type { TxnOffsetCommitRequest } from '../../../protocol/api/28-txn-offset-commit.ts'
import { API_KEY } from '../../../protocol/api/index.ts'
import { placeIn, type ReadingContext, reading } from './reading.ts'

/** In consumer, share and streams groups, members also join and leave with a heartbeat. */
function readHeartbeat(
  request: { groupId: string; memberId: string; memberEpoch: number },
  response: {
    errorCode?: number | undefined
    memberId?: string | null | undefined
    assignment?: unknown
    activeTasks?: unknown
  },
  { link, tell }: ReadingContext,
): void {
  if (response.errorCode) return
  const { groupId, memberEpoch } = request
  const member = { groupId, memberId: request.memberId || response.memberId || '' }
  if (memberEpoch < 0) tell.left(link, member)
  else tell.heard(link, member, memberEpoch === 0 ? 'join' : 'heartbeat', true)
  if (memberEpoch >= 0 && (response.assignment || response.activeTasks)) tell.assigned(link, member)
}

function readCommit(
  request: OffsetCommitRequest | TxnOffsetCommitRequest,
  response: Pick<typeof OffsetCommitResponse.Input, 'topics'>,
  { link, tell, topicOf }: ReadingContext,
): void {
  const refused = new Set<string>()
  for (const { name, topicId, partitions } of response.topics)
    for (const { partitionIndex, errorCode } of partitions)
      if (errorCode) refused.add(`${topicOf(name, topicId)?.id} ${partitionIndex}`)
  const { groupId, memberId } = request
  const transactionalId = 'transactionalId' in request ? request.transactionalId : undefined
  for (const { name, topicId, partitions } of request.topics) {
    const topic = topicOf(name, topicId)
    for (const { partitionIndex, committedOffset } of partitions) {
      const place = placeIn(topic, partitionIndex)
      if (place === undefined || (refused.size > 0 && refused.has(`${place.topicId} ${partitionIndex}`))) continue
      const commit = { groupId, memberId, offset: Number(committedOffset), transactionalId }
      tell.committed(link, place, commit)
    }
  }
}

interface LookedUpTopic {
  readonly name?: string | undefined
  readonly topicId?: string | undefined
  readonly partitions: readonly { partitionIndex: number; committedOffset: number | bigint; errorCode?: number }[]
}

function readLookUp(
  groupId: string,
  { name, topicId, partitions }: LookedUpTopic,
  { link, tell, topicOf }: ReadingContext,
): void {
  const topic = topicOf(name, topicId)
  for (const { partitionIndex, committedOffset, errorCode } of partitions) {
    const place = errorCode ? undefined : placeIn(topic, partitionIndex)
    if (place) tell.lookedUp(link, groupId, place, Number(committedOffset))
  }
}

export const GROUP_READINGS = [
  reading(API_KEY.JOIN_GROUP, ({ groupId }, { memberId = '', errorCode }, { link, tell }) => {
    tell.heard(link, { groupId, memberId }, 'join', !errorCode)
  }),
  reading(API_KEY.SYNC_GROUP, ({ groupId, memberId }, { errorCode }, { link, tell }) => {
    if (!errorCode) tell.assigned(link, { groupId, memberId })
  }),
  reading(API_KEY.HEARTBEAT, ({ groupId, memberId }, { errorCode }, { link, tell }) => {
    tell.heard(link, { groupId, memberId }, 'heartbeat', !errorCode)
  }),
  reading(API_KEY.LEAVE_GROUP, (request, { errorCode, members = [] }, { link, tell }) => {
    const gone = request.members.length > 0 ? members.filter((member) => !member.errorCode) : [request]
    for (const { memberId = '' } of errorCode ? [] : gone) tell.left(link, { groupId: request.groupId, memberId })
  }),
  reading(API_KEY.CONSUMER_GROUP_HEARTBEAT, readHeartbeat),
  reading(API_KEY.SHARE_GROUP_HEARTBEAT, readHeartbeat),
  reading(API_KEY.STREAMS_GROUP_HEARTBEAT, readHeartbeat),

  reading(API_KEY.OFFSET_FETCH, ({ groupId }, { topics = [], groups = [], errorCode }, context) => {
    for (const group of [{ groupId, topics, errorCode }, ...groups])
      if (!group.errorCode) for (const topic of group.topics) readLookUp(group.groupId, topic, context)
  }),
  reading(API_KEY.OFFSET_COMMIT, readCommit),
  reading(API_KEY.TXN_OFFSET_COMMIT, readCommit),
  reading(API_KEY.END_TXN, ({ transactionalId, committed }, { errorCode }, { link, tell }) => {
    if (!errorCode) tell.transaction(link, transactionalId, committed ? 'committed' : 'aborted')
  }),
  reading(API_KEY.INIT_PRODUCER_ID, ({ transactionalId }, { errorCode }, { link, tell }) => {
    if (!errorCode && transactionalId !== null) tell.transaction(link, transactionalId, 'initialized')
  }),
]
