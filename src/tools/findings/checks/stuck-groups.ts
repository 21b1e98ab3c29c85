import { STALL_MS } from '../../../../protocol/observations.ts'
import { partitionKey } from '../../client/topic-partitions.ts'
import type { Finding } from '../finding.ts'
import { type GroupOffset, offsetKey } from '../groups.ts'
import { adviceOnDropouts } from '../setting-for.ts'
import {
  isBeginning,
  isCommittingLate,
  isOwned,
  isReading,
  isRestarting,
  MAX_READ,
  movesElsewhere,
  readerOf,
  recordedStalls,
  type Stall,
  skipAdvice,
} from '../stalls.ts'
import type { Survey } from '../survey.ts'
import { count, duration } from '../words.ts'

const lateAdvice = (survey: Survey, groupId: string): string =>
  'The consumer commits when it is no longer a member. ' +
  adviceOnDropouts(survey, groupId, (limit) => `Raise ${limit}, or take fewer records at a time.`)

/** An earlier snapshot of the same cluster's state to compare with, and how long ago it was taken. */
interface Watch {
  readonly earlier: Survey
  readonly forMs: number
}

/** `next` is the offset of the first record that waits. */
type Stuck = Stall & { readonly lag: number; readonly next: number }

/** Finds stuck groups: they have members and records left to read, but their committed offset does not advance. */
export async function stuckGroups(survey: Survey, watch: Watch | undefined): Promise<Finding[]> {
  const recorded = recordedStalls(survey, survey.groupHistory.values())
  const all = [...(watch ? await watchedStalls(watch) : []), ...recorded]
  const stalls = all.filter(
    (stall) => Math.max(0, stall.offset) < stall.end && (isReading(survey, stall) || isRestarting(survey, stall)),
  )
  if (stalls.length === 0) return []
  const offsets = await survey.offsets()
  const current = new Set(offsets.map(offsetKey))
  const byGroup = Map.groupBy(offsets, ({ groupId }) => groupId)
  const uncommitted = stalls.flatMap(
    (stall) => (stall.offset < 0 && withoutCommit(survey, stall, byGroup.get(stall.groupId) ?? [])) || [],
  )
  const unchanged = [...new Map(stalls.map((stall) => [offsetKey(stall), stall]))].filter(([key]) => current.has(key))
  // Check the partitions with the largest lag first, since only MAX_READ of them get checked. A small lag is often
  // harmless. For example, some clients never commit past a transaction marker at the end of the log.
  const longestFirst = unchanged
    .map(([, stall]) => stall)
    .concat(uncommitted)
    .sort((one, other) => other.end - other.offset - (one.end - one.offset))
  const stuck: Stuck[] = []
  for (const stall of survey.firstOf(longestFirst, MAX_READ, 'unchanged offset')) {
    const span = survey.spans.get(partitionKey(stall))
    const waiting =
      span && (await survey.attempt('Stuck groups', () => survey.firstRecords(span, stall.offset, stall.end)))
    if (span && waiting?.length) stuck.push({ ...stall, lag: span.end - stall.offset, next: waiting[0]!.offset })
  }
  return [...Map.groupBy(stuck, ({ groupId }) => groupId).values()].map((ofGroup) => {
    const first = ofGroup[0]!
    return findingOf(survey, ofGroup, movesElsewhere(survey, first, all, byGroup.get(first.groupId) ?? []))
  })
}

/**
 * Finds out from a group's fetches where it waits in a partition without a commit. A group that commits in the topic's
 * other partitions owes a commit for the first record that it fetched. Any other group may never commit by design, and
 * waits only if its fetches have stopped advancing.
 */
function withoutCommit(survey: Survey, stall: Stall, commits: readonly GroupOffset[]): Stall | undefined {
  const { topic, partition } = stall
  const ofTopic = commits.filter((one) => one.topic === topic)
  if (ofTopic.some((one) => one.partition === partition) || !isOwned(survey, stall)) return undefined
  const reader = readerOf(survey, stall)
  if (reader === undefined || (ofTopic.length === 0 && survey.nowMs - reader.movedMs < STALL_MS)) return undefined
  const offset = ofTopic.length > 0 ? reader.from : reader.offset
  return offset < stall.end
    ? { ...stall, offset, isFetched: true, mayBeAhead: !isBeginning(survey, stall, reader, offset) }
    : undefined
}

const watchedStalls = async ({ earlier, forMs }: Watch): Promise<Stall[]> =>
  (await earlier.offsets())
    .filter((one) => isReading(earlier, one))
    .map((one) => ({ ...one, forMs, end: earlier.spans.get(partitionKey(one))?.stable ?? 0 }))

function findingOf(survey: Survey, stalls: readonly Stuck[], isMoving: boolean): Finding {
  const { groupId, topic, partition, offset, next, mayBeAhead } = stalls[0]!
  const others = stalls.length > 1 ? `, and in ${count(stalls.length - 1, 'more partition')}` : ''
  const look = survey.client.commands.showRecord({ topic, partition }, offset)
  const offByOne = stalls.every((one) => one.lag === 1 && !one.isFetched)
    ? ' If it has handled the record, it commits one too few: a commit is the offset of the next record.'
    : ''
  return {
    kind: 'group-stuck',
    key: [groupId],
    severity: 'error',
    summary: `Group ${groupId} is stuck at ${mayBeAhead ? 'or before' : 'or near'} offset ${offset} of ${topic}-${partition}${others}.`,
    evidence: stalls
      .slice(0, 3)
      .map(
        (one) =>
          `${partitionKey(one)}: ${!one.isFetched ? `offset ${one.offset} has not changed` : 'the group has committed nothing'} for ${duration(one.forMs)}; the lag is ${one.lag}.`,
      ),
    advice: mayBeAhead
      ? 'The consumer fails or hangs at this record or an earlier one: see its log.'
      : `The consumer fails or hangs at or near this offset, or no longer commits: see its log.${offByOne}`,
    command: mayBeAhead
      ? undefined
      : `"${look}" shows the record there. ${skipAdvice(survey, { ...stalls[0]!, offset: next })}`,
    ...(isMoving && {
      advice:
        'The group commits in other partitions. Either a consumer fails or hangs here, or it is still busy with those: see its log.',
      command: mayBeAhead ? undefined : `"${look}" shows the record.`,
    }),
    ...(isCommittingLate(survey, stalls[0]!) && { advice: lateAdvice(survey, groupId), command: undefined }),
    groupId,
    topic,
    partition,
    ...(!mayBeAhead && { offset }),
  }
}
