import { RECENT_MS } from '../../../../protocol/observations.ts'
import type { Offsets } from '../../../../protocol/offsets.ts'
import { isLookingGroup } from '../../../clients/identity.ts'
import { partitionKey } from '../../client/topic-partitions.ts'
import type { Reading } from '../consumer-history.ts'
import { Coverage } from '../coverage.ts'
import type { Finding } from '../finding.ts'
import type { GroupOffset } from '../groups.ts'
import { settingFor } from '../setting-for.ts'
import type { Span, Survey } from '../survey.ts'
import { clientText, count, duration, listed, offsetRange } from '../words.ts'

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
/** The skipped records of a topic are counted with at most this many reads, or until there are this many. */
const COUNTED = { reads: 24, records: 1000 }

/** The offsets that a group without a commit has passed over, by beginning at the end. */
interface Skip extends Offsets {
  readonly span: Span
  readonly began: Reading['began']
  /** Several mean "one of them". */
  readonly groupIds: readonly string[]
  /** Whether the group had read the partition before. */
  readonly isAgain: boolean
}

interface Missed {
  /** How old the first of the records was when it was skipped. */
  readonly ageMs: number
  readonly records: number
  /** The further offsets. Transaction markers, aborted records and compaction may leave fewer records in them. */
  readonly unread: number
}

/** Finds groups that began at the end of a topic for lack of a commit, and so skipped recent records. */
export async function missedRecords(survey: Survey): Promise<Finding[]> {
  const byPartition = [...survey.consumers.readings].flatMap(([key, readings]) => {
    const span = survey.spans.get(key)
    const skips = span ? skipsIn(survey, span, readings) : []
    return span && skips.length > 0 ? { span, readings, skips } : []
  })
  if (byPartition.length === 0) return []
  const commits = Map.groupBy(await survey.offsets(), partitionKey)
  const unread = byPartition.flatMap(({ span, readings, skips }) =>
    hasOlderGroup(span, readings, commits.get(partitionKey(span))) ? skips.filter(({ isAgain }) => isAgain) : skips,
  )
  unread.sort((one, other) => one.span.partition - other.span.partition)
  const byTopic = [
    ...Map.groupBy(unread, (one) => JSON.stringify([one.span.topic, one.groupIds, one.isAgain])).values(),
  ]
  const findings: Finding[] = []
  for (const ofTopic of survey.firstOf(byTopic, MAX_READ, 'late subscription')) {
    const missed = await survey.attempt('Missed records', () => countOf(survey, ofTopic))
    if (missed !== undefined) findings.push(findingOf(survey, ofTopic, missed))
  }
  return findings
}

/** A commit from before the journals shows that another group has read the records. */
function hasOlderGroup(span: Span, readings: readonly Reading[], commits: readonly GroupOffset[] = []): boolean {
  const newGroups = new Set(readings.flatMap(({ began, groupIds }) => (began.commit === -1 ? groupIds : [])))
  return commits.some(
    ({ groupId, offset }) => offset > span.start && !isLookingGroup(groupId) && !newGroups.has(groupId),
  )
}

/** @param all the readings of the partition. There may be thousands, so none of them may cause a pass over the others. */
function skipsIn({ consumers, groups, nowMs }: Survey, span: Span, all: readonly Reading[]): Skip[] {
  // A presumed reader may have read the records for its group, but its start is not held against the group.
  const proven = all.filter(({ isPresumed }) => !isPresumed)
  const atEnd = proven.filter(
    ({ began }) => began.reason === 'end' && began.commit === -1 && nowMs - began.atMs <= RECENT_MS,
  )
  if (atEnd.length === 0) return []
  const coverages = new Map<readonly Reading[], Coverage>()
  const rangeOf = ({ began, position }: Reading): Offsets => ({
    start: began.offset,
    end: began.atMs >= consumers.readsSinceMs ? position : Number.POSITIVE_INFINITY,
  })
  const readBy = (readings: readonly Reading[]) =>
    coverages.get(readings) ?? coverages.set(readings, new Coverage(readings.map(rangeOf))).get(readings)!
  const starts = Map.groupBy(
    proven.flatMap(({ began, groupIds }) => groupIds.map((id) => ({ key: `${began.offset} ${id}`, began }))),
    ({ key }) => key,
  )
  const ofGroups = Map.groupBy(
    proven.filter(({ groupIds }) => groupIds.length === 1),
    ({ groupIds }) => groupIds[0]!,
  )
  return atEnd.flatMap((reading) => {
    const { began, groupIds } = reading
    if (began.skipped === undefined || !groupIds.some((id) => groups.has(id))) return []
    const [start, end] = [Math.max(began.skipped.start, span.start), began.skipped.end]
    const own = groupIds.length === 1 ? consumers.readingsOf({ ...span, groupId: groupIds[0]! }) : [reading]
    const isAgain = groupIds.length === 1 && ofGroups.get(groupIds[0]!)![0] !== reading
    if (start >= end || readBy(isAgain ? own : all).overlaps({ start, end })) return []
    // If as many connections have begun there as there are groups in question, each of them has.
    const alike = groupIds.flatMap((id) => starts.get(`${began.offset} ${id}`)!.slice(0, groupIds.length))
    const each =
      new Set(alike.map((one) => one.began)).size >= groupIds.length ? groupIds.map((id) => [id]) : [groupIds]
    return each.map((ids) => ({ span, began, start, end, groupIds: ids, isAgain }))
  })
}

/** Returns undefined if the offsets hold no record, or begin with an old one. */
async function countOf(survey: Survey, skips: readonly Skip[]): Promise<Missed | undefined> {
  let [reads, records, unread] = [0, 0, 0]
  let ageMs: number | undefined
  for (const { span, start, end, began } of skips) {
    const stable = Math.min(end, span.stable)
    let next = start
    for (; next < stable && reads < COUNTED.reads && records < COUNTED.records; reads++) {
      const found = await survey.firstRecords(span, next, stable)
      ageMs ??= found[0] && began.atMs - found[0].timestamp
      if ((ageMs ?? 0) > YOUNG_MS) return undefined
      records += found.length
      next = found.length > 0 ? found.at(-1)!.offset + 1 : stable
    }
    unread += end - next
  }
  return ageMs === undefined ? undefined : { ageMs, records, unread }
}

function findingOf(survey: Survey, skips: readonly Skip[], { ageMs, records, unread }: Missed): Finding {
  const { span, groupIds, began, isAgain } = skips[0]!
  const [{ topic }, { clientId }] = [span, began]
  const groupId = groupIds.length === 1 ? groupIds[0]! : undefined
  const who = groupId === undefined ? `One of the groups ${listed(groupIds)}` : `Group ${groupId}`
  const missed = `${unread > 0 ? 'up to ' : ''}${count(records + unread, 'record')}`
  const setting = settingFor(survey, clientId, 'earliest')
  const reset = survey.client.commands.moveGroupToStart(groupId ?? 'GROUP', topic)
  const cure = isAgain
    ? `Commit the offsets of handled records. ${setting} That covers the time before the first commit.`
    : `${setting} Or produce only when the consumer has its position.`
  return {
    kind: 'missed-records',
    key: [topic, isAgain, ...groupIds],
    severity: 'warning',
    summary: `${who} began at the end of topic ${topic}${isAgain ? ' again' : ''}, and missed ${missed}.`,
    evidence: isAgain
      ? [
          `The group has never committed an offset there, so ${clientText(clientId)} asks for the latest offset at each start.`,
          `It skipped ${listed(skips.map((one) => `${offsetRange(one.start, one.end)} of ${partitionKey(one.span)}`))}.`,
        ]
      : [
          `The group had no committed offsets, and ${clientText(clientId)} asked for the latest offset.`,
          `It began at ${listed(skips.map((one) => `${one.end} in partition ${one.span.partition}`))}, ${duration(ageMs)} after the first record was written.`,
          'No other group has read these records.',
          ...(groupId === undefined
            ? ['These groups share that client id, so the brokers cannot tell them apart.']
            : []),
        ],
    advice: cure,
    command: `To read the records now, stop the consumers and run: ${reset}`,
    ...(groupId !== undefined && { groupId }),
    clientId,
    topic,
  }
}
