import { groupBy } from '../../../base/group-by.ts'
import { partitionKey } from '../../client/topic-partitions.ts'
import type { Finding } from '../finding.ts'
import { settingFor } from '../setting-for.ts'
import type { Survey } from '../survey.ts'
import { count, duration, listed } from '../words.ts'

/**
 * Records that a new consumer skips are reported only if they were at most this old when skipped. A consumer that skips
 * older records probably does so on purpose.
 */
const YOUNG_MS = 60 * 60_000
/**
 * The maximum number of (group, topic) pairs that are checked for missed records. Each pair costs a fetch from the
 * start of the topic.
 */
const MAX_READ = 20

/**
 * Finds new groups that started reading at the end of a topic, and so skipped recent records that no other consumer has
 * read.
 */
export async function missedRecords(survey: Survey): Promise<Finding[]> {
  const newGroups = groupBy(
    [...survey.groupHistory.values()].flatMap(({ groupId, newReaders }) =>
      newReaders.map((one) => ({ groupId, ...one })),
    ),
    ({ topic, clientId }) => `${topic} ${clientId}`,
  )
  const skips = [...survey.partitionHistory].flatMap(([key, { topic, skip }]) => {
    const span = survey.spans.get(key)
    // A consumer skipped to the end of the log. The consumer's client id is known, but its group is not. Assume that
    // the consumer belongs to the group for which this client's OffsetFetch found no committed offset.
    const [group, other] = newGroups.get(`${topic} ${skip?.clientId}`) ?? []
    // If the client id matches several groups, the consumer's group is unknown, so report nothing.
    return skip && span && group && !other && skip.offset > span.start ? { ...skip, span, groupId: group.groupId } : []
  })
  if (skips.length === 0) return []
  const readers = groupBy(await survey.offsets(), partitionKey)
  const unread = skips.filter(({ span, groupId }) =>
    (readers.get(partitionKey(span)) ?? []).every((one) => one.groupId === groupId),
  )
  const findings: Finding[] = []
  const byTopic = [...groupBy(unread, ({ span, groupId }) => `${span.topic} ${groupId}`).values()]
  for (const ofTopic of survey.firstOf(byTopic, MAX_READ, 'late subscription')) {
    const { span, offset, atMs, groupId, clientId } = ofTopic[0]!
    const [first] = (await survey.attempt('Missed records', () => survey.firstRecords(span, span.start, offset))) ?? []
    if (first === undefined || atMs - first.timestamp > YOUNG_MS) continue
    const { topic } = span
    const missed = ofTopic.reduce((sum, one) => sum + one.offset - one.span.start, 0)
    const reset = survey.client.commands.moveGroupToStart(groupId, topic)
    const setting = settingFor(survey, clientId, 'auto.offset.reset=earliest', 'fromBeginning: true in subscribe()')
    findings.push({
      kind: 'missed-records',
      severity: 'warning',
      summary: `Group ${groupId} began at the end of topic ${topic}, and missed ${count(missed, 'record')}.`,
      evidence: [
        `The group had no committed offsets, and client ${clientId} asked for the latest offset.`,
        `It began at ${listed(ofTopic.map((one) => `${one.offset} in partition ${one.span.partition}`))}, ${duration(atMs - first.timestamp)} after the first record was written.`,
        'No other consumer has read these records.',
      ],
      advice:
        `Set ${setting}, or produce only when the consumer has its position. ` +
        `To read the records now, stop the consumers and run: ${reset}`,
      groupId,
      clientId,
      topic,
    })
  }
  return findings
}
