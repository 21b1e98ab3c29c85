import { RECENT_MS } from '../../../../protocol/observations.ts'
import type { Offsets } from '../../../../protocol/offsets.ts'
import type { DecodedRecord } from '../../../../protocol/records/record.ts'
import { partitionKey } from '../../client/topic-partitions.ts'
import type { Reading } from '../consumer-history.ts'
import type { Finding } from '../finding.ts'
import { settingFor } from '../setting-for.ts'
import type { Span, Survey } from '../survey.ts'
import { contentsText, listed, offsetRange } from '../words.ts'

const MAX_GROUPS = 20

/** Offsets that a group has received and not committed, and that its next start has passed. */
interface Abandoned extends Offsets {
  readonly groupId: string
  readonly clientId: string
  readonly span: Span
  /** Whether the member that got them never asked for later ones. */
  readonly hasStopped: boolean
}

/**
 * Finds groups that began again at the end, since a member had gone before the first commit. That is healthy in a group
 * that reads on and never commits. With only one of the two signs, the case is undecided.
 */
export async function abandonedRecords(survey: Survey): Promise<{ findings: Finding[]; undecided: Finding[] }> {
  const result = { findings: [] as Finding[], undecided: [] as Finding[] }
  const all = [...survey.consumers.readings].flatMap(([key, readings]) => {
    const span = survey.spans.get(key)
    const groupIds = new Set(readings.flatMap(({ began, groupIds }) => (began.abandoned ? groupIds : [])))
    return span ? [...groupIds].flatMap((groupId) => abandonedIn(survey, span, groupId)) : []
  })
  if (all.length === 0 || !survey.judgesRepeats) return result
  const committing = new Set((await survey.offsets()).map(({ groupId }) => groupId))
  const suspect = all.filter(({ groupId, hasStopped }) => hasStopped || committing.has(groupId))
  const byGroup = [...Map.groupBy(suspect, ({ groupId }) => groupId)]
  for (const [groupId, ofGroup] of survey.firstOf(byGroup, MAX_GROUPS, 'restarted group')) {
    const { span, start, end } = ofGroup[0]!
    const [first] = await survey.firstRecords(span, start, end)
    const isCertain = committing.has(groupId) && ofGroup.some(({ hasStopped }) => hasStopped)
    if (first !== undefined) result[isCertain ? 'findings' : 'undecided'].push(findingOf(survey, ofGroup, first))
  }
  return result
}

function abandonedIn(survey: Survey, span: Span, groupId: string): Abandoned[] {
  const readings: readonly Reading[] = survey.groups.has(groupId)
    ? survey.consumers.readingsOf({ ...span, groupId }).filter(({ isPresumed }) => !isPresumed)
    : []
  const found: Abandoned[] = []
  // A later start that goes back gets the records after all.
  let lowestStart = Number.POSITIVE_INFINITY
  for (let at = readings.length - 1; at > 0; at--) {
    const { abandoned, offset, reason, atMs, clientId } = readings[at]!.began
    lowestStart = Math.min(lowestStart, offset)
    if (abandoned === undefined || reason !== 'end' || survey.nowMs - atMs > RECENT_MS) continue
    const [start, end] = [Math.max(abandoned.start, span.start), Math.min(abandoned.end, lowestStart)]
    const hasStopped = (survey.positionOf(readings[at - 1]!)?.offset ?? end) <= start
    if (start < end) found.push({ groupId, clientId, span, start, end, hasStopped })
  }
  return found.reverse()
}

function findingOf(survey: Survey, all: readonly Abandoned[], first: DecodedRecord): Finding {
  const { groupId, clientId, span } = all[0]!
  const ranges = listed(all.map((one) => `${offsetRange(one.start, one.end)} of ${partitionKey(one.span)}`))
  const setting = settingFor(survey, clientId, 'earliest')
  const line = `"${survey.client.commands.showRecord(span, first.offset)}" shows the first.`
  return {
    kind: 'missed-records',
    key: [groupId, 'abandoned'],
    severity: 'warning',
    summary: `Group ${groupId} has left ${ranges} uncommitted, and has begun again at the end.`,
    evidence: [`It had no commit there, so it will not get these records again.`, line],
    quote: { line, withContents: `The first has ${contentsText(first)}.` },
    advice: `Either its consumer has failed at one of them, or it was restarted just then: see its log. ${setting} That covers the time before the first commit.`,
    groupId,
    clientId,
    topic: span.topic,
  }
}
