import { CRASH_PAUSE_MS, type GroupEvidence, STALL_MS } from '../../../protocol/observations.ts'
import { isLookingGroup } from '../../clients/identity.ts'
import { partitionKey, type TopicPartition } from '../client/topic-partitions.ts'
import { type GroupOffset, offsetKey } from './groups.ts'
import type { Survey } from './survey.ts'

/** The check for stuck groups reads unconsumed records from at most this many partitions. */
export const MAX_READ = 200
/**
 * How long a crashed consumer may take to rejoin its group. If a group stays empty for longer, this check assumes that
 * the consumers have been stopped, and does not report the group as stuck.
 */
export const RESTART_MS = 60_000
/** A group that has rebalanced in this many recent minutes is in a crash loop, whose pauses grow longer. */
const CRASH_LOOP_MINUTES = 5

/** A committed offset that has not moved for `forMs` milliseconds. */
export interface Stall extends GroupOffset {
  readonly forMs: number
  /**
   * The partition's last stable offset at an earlier time. A healthy group should have consumed the records below this
   * offset by now.
   */
  readonly end: number
  /** True if the group has no commit in the partition, so that `offset` is that of a fetch. */
  readonly isFetched?: boolean
  /** True if the client may have fetched ahead of its handler. A skip from `offset` could then drop many records. */
  readonly mayBeAhead?: boolean
}

/**
 * Returns whether a group consumes a topic. During a rebalance, a member that has no assignment is assumed to consume
 * the topic. Otherwise the check would overlook a consumer in a crash loop, because such a consumer keeps its group
 * rebalancing much of the time.
 */
export function isReading({ groups }: Survey, { groupId, topic }: GroupOffset): boolean {
  const { members = [], isStable } = groups.get(groupId) ?? {}
  return members.some(({ topics }) => topics.includes(topic) || (!isStable && topics.length === 0))
}

/**
 * Guesses whether the group is empty because its consumer is in a crash loop: the committed offset was stuck for a long
 * time, and the last member has only just left.
 */
export function isRestarting({ groups, groupHistory, nowMs }: Survey, { groupId, forMs }: Stall): boolean {
  const { activeMs = 0, rebalanceMinutes = 0 } = groupHistory.get(groupId) ?? {}
  const awayMs = nowMs - activeMs
  const limitMs = rebalanceMinutes >= CRASH_LOOP_MINUTES ? CRASH_PAUSE_MS : RESTART_MS
  return groups.get(groupId)?.members.length === 0 && awayMs <= limitMs && forMs - awayMs >= STALL_MS
}

export const recordedStalls = ({ partitionHistory, nowMs }: Survey, groups: Iterable<GroupEvidence>): Stall[] =>
  [...groups]
    .filter(({ groupId, activeSinceMs }) => nowMs - activeSinceMs >= STALL_MS && !isLookingGroup(groupId))
    .flatMap(({ groupId, stalled }) =>
      stalled.map(({ sinceMs, ...place }) => {
        const end = partitionHistory.get(partitionKey(place))?.earlierEnd ?? 0
        return { groupId, ...place, forMs: nowMs - sinceMs, end }
      }),
    )

/** Returns whether a member may have the partition. While the group is not stable, any member may. */
export function isOwned({ groups }: Survey, { groupId, topic, partition }: Stall): boolean {
  const { members = [], isStable } = groups.get(groupId) ?? {}
  const isIt = (one: TopicPartition) => one.partition === partition && one.topic === topic
  return !isStable || members.some(({ partitions }) => partitions.some(isIt))
}

/** Where a group reads a partition at its present leader. */
export interface ReaderPosition {
  /** The highest and the lowest offset at which one of its connections began. */
  readonly from: number
  readonly lowestFrom: number
  /** Whether they all began at one offset, which was the end. */
  readonly beganAtEnd: boolean
  /** The highest offset that it has asked for, and since when it is there. */
  readonly offset: number
  readonly movedMs: number
}

/** Returns undefined if the position of the group's latest connection is unknown. */
export function readerOf(survey: Survey, place: GroupOffset): ReaderPosition | undefined {
  const { nodeId } = survey.partitionHistory.get(partitionKey(place)) ?? {}
  const readings = survey.consumers.readingsOf(place).filter(({ began }) => began.nodeId === nodeId)
  if (readings.length === 0 || survey.positionOf(readings.at(-1)!) === undefined) return undefined
  const starts = readings.map(({ began }) => began.offset)
  const [from, lowestFrom] = [Math.max(...starts), Math.min(...starts)]
  const all = readings.map((one) => survey.positionOf(one) ?? { offset: one.began.offset, movedMs: one.began.atMs })
  const offset = Math.max(...all.map((one) => one.offset))
  const times = all.map(({ movedMs }) => movedMs)
  // A consumer in a crash loop asks for the same offset on each new connection, which is no progress.
  const movedMs = all.every((one) => one.offset === offset) ? Math.min(...times) : Math.max(...times)
  return { from, lowestFrom, beganAtEnd: from === lowestFrom && readings[0]!.began.reason === 'end', offset, movedMs }
}

/**
 * Returns whether a group can have received nothing below `offset`. The first fetch that a leader has seen does not
 * prove this, because the client may have prefetched from an earlier leader.
 */
export const isBeginning = ({ spans }: Survey, stall: Stall, reader: ReaderPosition, offset: number): boolean =>
  offset === spans.get(partitionKey(stall))?.start || (offset === reader.from && reader.beganAtEnd)

/** Returns whether a handler has finished during a stall, but could not commit. Its record must not be skipped. */
export const isCommittingLate = ({ consumers, nowMs }: Survey, { groupId, forMs }: Stall): boolean =>
  (consumers.groups.get(groupId)?.lateCommit?.lastMs ?? 0) >= nowMs - forMs

/**
 * Returns whether the group's commit moves in another partition. A consumer may drain one partition after the other, so
 * the record that waits may be a good one, and must not be skipped.
 *
 * @param stalls all the commits that have not moved
 */
export function movesElsewhere(
  survey: Survey,
  stall: Stall,
  stalls: readonly Stall[],
  commits: readonly GroupOffset[],
): boolean {
  const isOwn = ({ groupId }: GroupOffset) => groupId === stall.groupId
  const still = new Set(stalls.filter(isOwn).map(offsetKey))
  return commits.some(
    (one) => isOwn(one) && !still.has(offsetKey(one)) && (one.topic === stall.topic || isReading(survey, one)),
  )
}

export const skipCommand = ({ client }: Survey, at: GroupOffset): string =>
  client.commands.skipRecord(at.groupId, at, at.offset)

/**
 * No broker knows at which record a consumer fails. librdkafka commits a record when it hands it out, and kafkajs may
 * exit many records after its commit.
 */
export const skipAdvice = (survey: Survey, at: GroupOffset): string =>
  'If the log names a record before the commit, a restart gets past it. If it names a later one, skip with that offset plus 1. ' +
  `To skip offset ${at.offset}, stop the consumers and run: ${skipCommand(survey, at)}`
