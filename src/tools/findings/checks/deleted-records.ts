import { partitionKey, type TopicPartition } from '../../client/topic-partitions.ts'
import type { Finding } from '../finding.ts'
import type { Survey } from '../survey.ts'
import { count } from '../words.ts'

/**
 * Warn only if at least this many offsets were deleted before a group read them. A single offset may be just a trailing
 * transaction marker, which some clients never commit past.
 */
const MIN_OFFSETS = 2

/** A range of offsets whose records were deleted before a group had read them. */
interface Gap extends TopicPartition {
  readonly groupId: string
  readonly from: number
  readonly to: number
}

/** Finds groups whose next records were deleted, by retention or by DeleteRecords, before the group had read them. */
export async function deletedRecords(survey: Survey): Promise<Finding[]> {
  const ahead = (await survey.offsets()).flatMap(({ groupId, topic, partition, offset }): Gap | [] => {
    // Trust the committed offset only for an empty group, because running consumers may have read past that offset. For
    // a group with members, use the brokers' fetch history instead. If that history is incomplete, fall back to the
    // committed offset.
    const isEmpty = survey.groups.get(groupId)?.members.length === 0 || !survey.hasAllHistory
    const start = survey.spans.get(partitionKey({ topic, partition }))?.start ?? 0
    return isEmpty && offset >= 0 && offset < start ? { groupId, topic, partition, from: offset, to: start } : []
  })
  const gaps = [...ahead, ...passedGaps(survey)].filter(({ from, to }) => to - from >= MIN_OFFSETS)
  const distinct = new Map(gaps.map((gap) => [`${partitionKey(gap)} ${gap.groupId}`, gap]))
  return [...Map.groupBy([...distinct.values()], ({ topic, groupId }) => `${topic} ${groupId}`).values()].map(
    (ofTopic) => {
      const { groupId, topic } = ofTopic[0]!
      const lost = ofTopic.reduce((sum, { from, to }) => sum + to - from, 0)
      return {
        kind: 'records-deleted',
        severity: 'warning',
        summary: `Up to ${count(lost, 'record')} of topic ${topic} were deleted before group ${groupId} read them.`,
        evidence: ofTopic
          .slice(0, 3)
          .map((gap) => `${partitionKey(gap)}: the group was at offset ${gap.from}, but the log began at ${gap.to}.`),
        advice:
          'Raise retention.ms or retention.bytes of the topic, or keep the consumers running and fast enough. If the ' +
          'group is not used any more, delete it.',
        groupId,
        topic,
      }
    },
  )
}

/**
 * Returns the ranges of records that were already deleted when a group tried to fetch them. Checking committed offsets
 * would miss most of these gaps, because a consumer soon resets its offset and commits past the gap.
 */
const passedGaps = (survey: Survey): Gap[] =>
  [...survey.partitionHistory.values()].flatMap(({ topic, partition, nodeId, gaps = [] }) =>
    gaps.flatMap(({ clientId, connection, from, to }) => {
      const reading = survey.consumers.readings
        .get(partitionKey({ topic, partition }))
        ?.findLast(({ began }) => began.nodeId === nodeId && began.connection === connection)
      const known = reading?.groupIds ?? []
      const [groupId, other] = known.length > 0 || survey.hasAllReaders ? known : groupsWith(survey, topic, clientId)
      return groupId === undefined || other !== undefined ? [] : { groupId, topic, partition, from, to }
    }),
  )

/** A busy journal forgets the start of a consumer that has run for weeks, and just such a one falls behind retention. */
const groupsWith = (survey: Survey, topic: string, clientId: string): string[] =>
  survey.groupsOf(topic).filter((id) => survey.groups.get(id)!.members.some((member) => member.clientId === clientId))
