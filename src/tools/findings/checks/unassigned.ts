import { STALL_MS } from '../../../../protocol/observations.ts'
import { ledPartitions, partitionKey } from '../../client/topic-partitions.ts'
import type { Finding } from '../finding.ts'
import { type Group, topicsOf } from '../groups.ts'
import type { Span, Survey } from '../survey.ts'
import { duration, listed } from '../words.ts'

const MAX_READ = 50

/**
 * Finds partitions in which records wait because an assignor has left them out. The wait must be long, because a group
 * learns of added partitions only at its next metadata refresh, by default after five minutes.
 */
export async function unassignedPartitions(survey: Survey): Promise<Finding[]> {
  const suspects = [...survey.groups.values()].flatMap((group) =>
    unassignedOf(survey, group).map((span) => ({ ...span, groupId: group.groupId })),
  )
  const waiting: typeof suspects = []
  for (const span of survey.firstOf(suspects, MAX_READ, 'unassigned partition')) {
    const commit = (await survey.offsets()).find(
      (one) => one.groupId === span.groupId && partitionKey(one) === partitionKey(span),
    )
    const [from, to] = [commit?.offset ?? span.start, survey.partitionHistory.get(partitionKey(span))?.earlierEnd ?? 0]
    if (from >= to) continue
    const records = await survey.attempt('Unassigned partitions', () => survey.firstRecords(span, from, to))
    if (records?.length) waiting.push(span)
  }
  return Array.from(
    Map.groupBy(waiting, ({ groupId }) => groupId),
    ([groupId, spans]) => ({
      kind: 'unread-partitions',
      key: [groupId, 'unassigned'],
      severity: 'error',
      summary: `Group ${groupId} has assigned ${listed(spans.map(partitionKey))} to no member.`,
      evidence: [
        `All members subscribe to the topic, and records have waited there for more than ${duration(STALL_MS)}.`,
      ],
      advice: 'If the partitions were added later, restart a consumer. Otherwise correct the assignor of the group.',
      groupId,
    }),
  )
}

function unassignedOf(survey: Survey, group: Group): Span[] {
  const { groupId, members, isPlain } = group
  if (!isPlain || !survey.groupHistory.has(groupId) || !survey.isSettled(group, STALL_MS)) return []
  const topics = topicsOf(group)
  const assigned = new Set(members.flatMap(({ partitions }) => partitions.map(partitionKey)))
  // Members with different topics have a check of their own.
  if (assigned.size === 0 || members.some((member) => member.topics.length < topics.size)) return []
  return ledPartitions([...topics].flatMap((topic) => survey.topics.get(topic) ?? []))
    .map(partitionKey)
    .flatMap((key) => (assigned.has(key) ? [] : (survey.spans.get(key) ?? [])))
    .filter(({ start, stable }) => start < stable)
}
