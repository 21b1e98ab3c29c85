import { STALL_MS } from '../../../../protocol/observations.ts'
import { partitionKey } from '../../client/topic-partitions.ts'
import type { Finding } from '../finding.ts'
import type { GroupOffset } from '../groups.ts'
import type { Survey } from '../survey.ts'
import { count, duration, listed, withCommas } from '../words.ts'

/** A group falls behind in an interval if it reads at most this share of what is written. */
const MAX_READ_SHARE = 0.9
const MIN_GROWTH = 100

interface Trend extends GroupOffset {
  readonly written: number
  readonly read: number
  readonly lag: number
}

/** Finds groups that advance, but have fallen further behind in each interval of the last ten minutes. */
export async function growingLag(survey: Survey): Promise<Finding[]> {
  const pasts = new Map(
    [...survey.groupHistory.values()]
      .filter(
        ({ groupId, activeSinceMs }) =>
          survey.nowMs - activeSinceMs >= STALL_MS && survey.groups.get(groupId)?.members.length,
      )
      .flatMap(({ groupId, moving }) => moving.map((one) => [`${partitionKey(one)} ${groupId}`, one.past] as const)),
  )
  if (pasts.size === 0) return []
  const trends = (await survey.offsets()).flatMap(
    (one) => trendOf(survey, one, pasts.get(`${partitionKey(one)} ${one.groupId}`)) ?? [],
  )
  return [...Map.groupBy(trends, ({ groupId }) => groupId).values()]
    .filter((all) => total(all, 'written') - total(all, 'read') >= MIN_GROWTH)
    .map(findingOf)
}

const total = (trends: readonly Trend[], field: 'written' | 'read' | 'lag'): number =>
  trends.reduce((sum, trend) => sum + trend[field], 0)

const stepsOf = (offsets: readonly number[]): number[] => offsets.slice(1).map((offset, at) => offset - offsets[at]!)

function trendOf(
  { spans, partitionHistory }: Survey,
  now: GroupOffset,
  past: readonly number[] | undefined,
): Trend | undefined {
  const end = spans.get(partitionKey(now))?.stable
  const pastEnds = partitionHistory.get(partitionKey(now))?.pastEnds
  if (past === undefined || pastEnds === undefined || end === undefined) return undefined
  // A recent burst is no trend: the group must have been behind at first, and its next record must have waited.
  if (past[0]! >= pastEnds[0]! || now.offset >= pastEnds.at(-1)!) return undefined
  const written = stepsOf([...pastEnds, end])
  const fallsBehind = stepsOf([...past, now.offset]).every(
    (read, at) => read >= 0 && read <= MAX_READ_SHARE * written[at]!,
  )
  return fallsBehind
    ? { ...now, written: end - pastEnds[0]!, read: now.offset - past[0]!, lag: end - now.offset }
    : undefined
}

function findingOf(trends: readonly Trend[]): Finding {
  const { groupId, topic } = trends[0]!
  return {
    kind: 'lag-growing',
    key: [groupId],
    severity: 'warning',
    summary: `Group ${groupId} falls further and further behind in ${listed(trends.map(partitionKey))}.`,
    evidence: [
      `In about ${duration(STALL_MS)} it has committed ${count(total(trends, 'read'), 'record')} there, while ${withCommas(total(trends, 'written'))} were written.`,
      `The lag there is ${withCommas(total(trends, 'lag'))}.`,
    ],
    advice:
      'Make the work on a record faster, or add consumers, up to one for each partition. Otherwise retention will delete records before the group has read them.',
    groupId,
    topic,
  }
}
