// Reads what members of share groups acquire and acknowledge (KIP-932).
import type { ShareFetchRequest } from '../../../protocol/api/78-share-fetch.ts'
import { API_KEY } from '../../../protocol/api/index.ts'
import type { Member, Place } from './facts.ts'
import { placeIn, type ReadingContext, reading } from './reading.ts'

type Request = Pick<ShareFetchRequest, 'groupId' | 'memberId' | 'topics'>
type Batch = Request['topics'][number]['partitions'][number]['acknowledgementBatches'][number]

interface Answer {
  readonly errorCode?: number | undefined
  readonly responses?: readonly { readonly topicId: string; readonly partitions: readonly object[] }[] | undefined
}

const memberOf = ({ groupId, memberId }: Request): Member => ({ groupId: groupId ?? '', memberId: memberId ?? '' })

function readAcknowledgements(request: Request, answer: Answer, errorField: string, context: ReadingContext): void {
  const { link, tell, topicOf } = context
  if (!request.groupId || answer.errorCode) return
  const member = memberOf(request)
  const refused = new Set(
    answer.responses?.flatMap(({ topicId, partitions }) =>
      (partitions as Record<string, number>[]).flatMap((one) =>
        one[errorField] ? `${topicId} ${one.partitionIndex}` : [],
      ),
    ),
  )
  tell.shareFetching(link, member, undefined)
  // Of a partition that is named twice, the last entry counts.
  const entries = request.topics.flatMap(({ topicId, partitions }) =>
    partitions.map((one) => [`${topicId} ${one.partitionIndex}`, { topicId, ...one }] as const),
  )
  for (const [key, { topicId, partitionIndex, acknowledgementBatches }] of new Map(entries)) {
    const place = placeIn(topicOf(undefined, topicId), partitionIndex)
    if (place === undefined) continue
    tell.shareFetching(link, member, place)
    if (!refused.has(key)) for (const batch of acknowledgementBatches) readBatch(batch, member, place, context)
  }
}

/** One type stands for the whole batch. Otherwise each offset has its own. */
function readBatch(batch: Batch, member: Member, place: Place, { link, tell }: ReadingContext): void {
  const { firstOffset, lastOffset, acknowledgeTypes } = batch
  for (const [at, type] of acknowledgeTypes.entries()) {
    const end = acknowledgeTypes.length === 1 ? lastOffset + 1 : firstOffset + at + 1
    tell.acknowledged(link, member, place, { start: firstOffset + at, end }, type)
  }
}

export const SHARE_READINGS = [
  reading(API_KEY.SHARE_ACKNOWLEDGE, (request, answer, context) =>
    readAcknowledgements(request, answer, 'errorCode', context),
  ),
  reading(API_KEY.SHARE_FETCH, (request, answer, context) => {
    const { link, tell, topicOf } = context
    readAcknowledgements(request, answer, 'acknowledgeErrorCode', context)
    for (const { topicId, partitions } of link.connection.isOpen === false ? [] : (answer.responses ?? [])) {
      const topic = topicOf(undefined, topicId)
      if (topic && !partitions[0]?.errorCode) tell.fetchedFrom(link, topic.name)
      for (const { partitionIndex, acquiredRecords = [] } of partitions) {
        const place = placeIn(topic, partitionIndex)
        for (const { firstOffset: start, lastOffset } of place ? acquiredRecords : [])
          tell.acquired(link, memberOf(request), place!, { start, end: lastOffset + 1 })
      }
    }
  }),
]
