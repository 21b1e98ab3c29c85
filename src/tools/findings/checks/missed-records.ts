import { RECENT_MS } from '../../../../protocol/observations.ts'
import type { Offsets } from '../../../../protocol/offsets.ts'
import { groupBy } from '../../../base/group-by.ts'
import { partitionKey } from '../../client/topic-partitions.ts'
import type { Reading } from '../chronicle.ts'
import type { Finding } from '../finding.ts'
import { isLookingGroup } from '../looks.ts'
import { settingFor } from '../setting-for.ts'
import type { Span, Survey } from '../survey.ts'
import { count, duration, listed, offsetRange } from '../words.ts'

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
/** In the first of them, the skipped offsets may hold only transaction markers. */
const MAX_PARTITIONS_READ = 3

/** The offsets that a group without a commit has passed over, by beginning at the end. */
interface Skip extends Offsets {
  readonly span: Span
  readonly began: Reading['began']
  /** Several mean "one of them". */
  readonly groupIds: readonly string[]
  /** Whether the group had read the partition before. */
  readonly isAgain: boolean
}

/** Finds groups that began at the end of a topic for lack of a commit, and so skipped recent records. */
export async function missedRecords(survey: Survey): Promise<Finding[]> {
  const skips = [...survey.chronicle.readings].flatMap(([key, readings]) => {
    const span = survey.spans.get(key)
    return span ? readings.flatMap((reading) => skipsOf(survey, span, reading, readings)) : []
  })
  if (skips.length === 0) return []
  const commits = groupBy(await survey.offsets(), partitionKey)
  // A commit from before the journals shows that another group has read the records.
  const isPassedByOther = ({ span }: Skip) =>
    commits.get(partitionKey(span))?.some(({ groupId, offset }) => {
      const readings = survey.chronicle.readings.get(partitionKey(span))!.filter((one) => isOf(one, [groupId]))
      return offset > span.start && !isLookingGroup(groupId) && !readings.some(({ began }) => began.commit === -1)
    })
  const unread = skips.filter((skip) => skip.isAgain || !isPassedByOther(skip))
  unread.sort((one, other) => one.span.partition - other.span.partition)
  const byTopic = [...groupBy(unread, (one) => JSON.stringify([one.span.topic, one.groupIds, one.isAgain])).values()]
  const findings: Finding[] = []
  for (const ofTopic of survey.firstOf(byTopic, MAX_READ, 'late subscription')) {
    const ageMs = await survey.attempt('Missed records', () => ageOfFirst(survey, ofTopic))
    if (ageMs !== undefined && ageMs <= YOUNG_MS) findings.push(findingOf(survey, ofTopic, ageMs))
  }
  return findings
}

const isOf = (reading: Reading, groupIds: readonly string[]): boolean =>
  reading.groupIds.some((id) => groupIds.includes(id))

/** @param all the readings of the partition */
function skipsOf({ chronicle, groups, nowMs }: Survey, span: Span, reading: Reading, all: readonly Reading[]): Skip[] {
  const { began, groupIds } = reading
  const { skipped, reason, commit, atMs } = began
  if (skipped === undefined || reason !== 'end' || commit !== -1 || nowMs - atMs > RECENT_MS) return []
  const [start, end] = [Math.max(skipped.start, span.start), skipped.end]
  if (start >= end || !groupIds.some((id) => groups.has(id))) return []
  const isKnown = (one: Reading) => one.began.atMs >= chronicle.readsSinceMs
  const hasRead = (one: Reading) =>
    one.began.offset < end && (!isKnown(one) || one.position > Math.max(start, one.began.offset))
  const own = groupIds.length === 1 ? chronicle.readingsOf({ ...span, groupId: groupIds[0]! }) : []
  const isAgain = own.indexOf(reading) > 0
  if ((isAgain ? own : all).some(hasRead)) return []
  // If as many connections have begun there as there are groups in question, each of them has.
  const alike = all.filter((one) => one.began.offset === end && isOf(one, groupIds))
  const each = alike.length >= groupIds.length ? groupIds.map((id) => [id]) : [groupIds]
  return each.map((ids) => ({ span, began, start, end, groupIds: ids, isAgain }))
}

/** Returns how old the first of the records was when it was skipped, or undefined if there is none. */
async function ageOfFirst(survey: Survey, skips: readonly Skip[]): Promise<number | undefined> {
  for (const { span, start, end, began } of skips.slice(0, MAX_PARTITIONS_READ)) {
    const [first] = await survey.firstRecords(span, start, end)
    if (first !== undefined) return began.atMs - first.timestamp
  }
  return undefined
}

function findingOf(survey: Survey, skips: readonly Skip[], ageMs: number): Finding {
  const { span, groupIds, began, isAgain } = skips[0]!
  const [{ topic }, { clientId }] = [span, began]
  const groupId = groupIds.length === 1 ? groupIds[0]! : undefined
  const who = groupId === undefined ? `One of the groups ${listed(groupIds)}` : `Group ${groupId}`
  const missed = count(
    skips.reduce((sum, { start, end }) => sum + end - start, 0),
    'record',
  )
  const setting = settingFor(survey, clientId, 'auto.offset.reset=earliest', 'fromBeginning: true in subscribe()')
  const reset = survey.client.commands.moveGroupToStart(groupId ?? 'GROUP', topic)
  const cure = isAgain
    ? `Commit the offsets of handled records, and set ${setting} for the time before the first commit.`
    : `Set ${setting}, or produce only when the consumer has its position.`
  return {
    kind: 'missed-records',
    severity: 'warning',
    summary: `${who} began at the end of topic ${topic}${isAgain ? ' again' : ''}, and missed ${missed}.`,
    evidence: isAgain
      ? [
          `The group has never committed an offset there, so client ${clientId} asks for the latest offset at each start.`,
          `It skipped ${listed(skips.map((one) => `${offsetRange(one.start, one.end)} of ${partitionKey(one.span)}`))}.`,
        ]
      : [
          `The group had no committed offsets, and client ${clientId} asked for the latest offset.`,
          `It began at ${listed(skips.map((one) => `${one.end} in partition ${one.span.partition}`))}, ${duration(ageMs)} after the first record was written.`,
          'No other consumer has read these records.',
          ...(groupId === undefined
            ? ['These groups share that client id, so the brokers cannot tell them apart.']
            : []),
        ],
    advice: `${cure} To read the records now, stop the consumers and run: ${reset}`,
    ...(groupId !== undefined && { groupId }),
    clientId,
    topic,
  }
}
