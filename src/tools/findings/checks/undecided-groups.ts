import { partitionKey } from '../../client/topic-partitions.ts'
import type { Finding } from '../finding.ts'
import type { GroupOffset } from '../groups.ts'
import { handlerLimitOf } from '../setting-for.ts'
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
  skipCommand,
} from '../stalls.ts'
import type { Survey } from '../survey.ts'
import { count, duration, listed } from '../words.ts'

const MAX_DESCRIBED = 5
const DOUBT = { kind: 'group-stuck', severity: 'warning', evidence: [] } as const

/** A group has not committed the offsets from `offset` up to `to`. */
type Doubt = Stall & { readonly to: number }

/**
 * Describes the groups that may be stuck, but whose requests are also those of a healthy application. A client that
 * prefetches for a hanging handler looks like one that never commits on purpose. Once it has left its group at
 * max.poll.interval.ms, it looks like one that has unsubscribed.
 *
 * @param byRepeats the undecided groups of `failingConsumers`
 */
export async function undecidedGroups(
  survey: Survey,
  findings: readonly Finding[],
  byRepeats: readonly Finding[] = [],
): Promise<Finding[]> {
  const stuck = new Set(findings.filter(({ kind }) => kind === 'group-stuck').map(({ groupId }) => groupId))
  const named = new Set([...stuck, ...byRepeats.map(({ groupId }) => groupId)])
  const all = recordedStalls(survey, new Map([...survey.deserted, ...survey.groupHistory]).values())
  const stalls = all.filter((stall) => !named.has(stall.groupId) && isOpenCase(survey, stall))
  const failing = byRepeats.filter(({ groupId }) => !stuck.has(groupId))
  if (stalls.length + failing.length === 0) return []
  const stalled = new Set(stalls.map(({ groupId }) => groupId))
  const offsets = (await survey.offsets()).filter(({ groupId }) => stalled.has(groupId))
  const commits = new Map(offsets.map((one) => [placeOf(one), one.offset]))
  const doubts = stalls
    .filter((stall) => stall.offset === (commits.get(placeOf(stall)) ?? -1))
    .flatMap((stall) => doubtOf(survey, stall) ?? [])
    .filter(({ offset, to, end }) => offset < Math.min(to, end))
    .sort((one, other) => other.to - other.offset - (one.to - one.offset))
  const groups = [...Map.groupBy(doubts, ({ groupId }) => groupId).values()]
  const described = failing.splice(0, MAX_DESCRIBED)
  for (let reads = 0; reads < MAX_READ && groups.length > 0 && described.length < MAX_DESCRIBED; reads++) {
    const ofGroup = groups.shift()!
    if (await mayHaveRecords(survey, ofGroup[0]!))
      described.push(describe(survey, ofGroup, movesElsewhere(survey, ofGroup[0]!, all, offsets)))
  }
  const others = [...failing.map(({ groupId }) => groupId!), ...groups.map(([first]) => first!.groupId)]
  if (others.length === 0) return described
  const summary = `These groups may be stuck too: ${listed(others)}.`
  return [...described, { ...DOUBT, summary, advice: '' }]
}

const placeOf = (one: GroupOffset): string => `${partitionKey(one)} ${one.groupId}`

/** An earlier coordinator also sees the heartbeats end, so the history of the current one goes first. */
const hasLeft = ({ deserted, groups, groupHistory }: Survey, groupId: string): boolean =>
  (groupHistory.get(groupId) ?? deserted.get(groupId))?.isDeserted === true && !groups.get(groupId)?.members.length

const isOpenCase = (survey: Survey, stall: Stall): boolean =>
  hasLeft(survey, stall.groupId) || (stall.offset < 0 && (isReading(survey, stall) || isRestarting(survey, stall)))

function doubtOf(survey: Survey, stall: Stall): Doubt | undefined {
  const span = survey.spans.get(partitionKey(stall))
  if (span === undefined) return undefined
  const unread = { ...stall, offset: Math.max(stall.offset, span.start), to: span.end }
  if (stall.offset >= 0) return unread
  if (!isOwned(survey, stall)) return undefined
  const reader = readerOf(survey, stall)
  if (reader === undefined) return unread
  const offset = Math.max(reader.lowestFrom, span.start)
  // Java's consumer does not ask for the next offset while its handler hangs.
  if (hasLeft(survey, stall.groupId) && reader.offset <= offset) return { ...unread, offset }
  const mayBeAhead = !isBeginning(survey, stall, reader, offset)
  return { ...stall, offset, to: reader.offset, isFetched: true, mayBeAhead }
}

/** Returns false if the offsets hold only transaction markers and aborted records. */
async function mayHaveRecords(survey: Survey, doubt: Doubt): Promise<boolean> {
  const span = survey.spans.get(partitionKey(doubt))!
  const records = await survey.attempt('Stuck groups', () => survey.firstRecords(span, doubt.offset, doubt.end))
  return records?.length !== 0
}

function describe(survey: Survey, doubts: readonly Doubt[], isMoving: boolean): Finding {
  const first = doubts[0]!
  const { groupId, offset, forMs, isFetched, mayBeAhead } = first
  const total = doubts.reduce((sum, one) => sum + one.to - one.offset, 0)
  const records = `up to ${count(total, 'record')} of ${listed(doubts.map(partitionKey))}`
  const hasReceived = doubts.every((one) => one.isFetched)
  const summary = hasReceived
    ? `Group ${groupId} has received ${records}, and has committed none of them for ${duration(forMs)}.`
    : `Group ${groupId} has left ${records} uncommitted for ${duration(forMs)}.`
  const beganLater = hasReceived ? '' : ' or it began after these records,'
  const limit = handlerLimitOf(survey, groupId)
  const cause = limit ? `its handler hangs and has exceeded ${limit}` : 'its consumer has failed'
  const advice = hasLeft(survey, groupId)
    ? `Its last member left ${duration(survey.nowMs - survey.deserted.get(groupId)!.activeMs)} ago, but stayed connected. ` +
      `Either ${cause}, or it has unsubscribed on purpose: see its log.`
    : `Either its handler hangs or fails,${beganLater} or it does not commit on purpose: see its log.`
  const skip = `If it hangs at offset ${offset} of ${partitionKey(first)}, stop the consumers, and "${skipCommand(survey, first)}" skips that record.`
  return {
    ...DOUBT,
    summary,
    advice,
    command: isFetched && !mayBeAhead && !isMoving && !isCommittingLate(survey, first) ? skip : undefined,
    groupId,
  }
}
