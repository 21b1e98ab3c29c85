import { CRASH_PAUSE_MS, type GroupEvidence, type ReaderPosition, STALL_MS } from '../../../protocol/observations.ts'
import { partitionKey } from '../client/topic-partitions.ts'
import type { GroupOffset } from './groups.ts'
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
/** A new consumer begins to fetch within this time after it has found no committed offset. */
const FIRST_FETCH_MS = 60_000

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
    .filter(({ activeSinceMs }) => nowMs - activeSinceMs >= STALL_MS)
    .flatMap(({ groupId, stalled }) =>
      stalled.map(({ sinceMs, ...place }) => {
        const end = partitionHistory.get(partitionKey(place))?.earlierEnd ?? 0
        return { groupId, ...place, forMs: nowMs - sinceMs, end }
      }),
    )

/** Returns the ids of the clients that read a partition for a group that has no commit there. */
export function ownersOf(survey: Survey, { groupId, topic, partition }: Stall): string[] {
  const { members = [], isStable } = survey.groups.get(groupId) ?? {}
  const { newReaders } = survey.groupHistory.get(groupId) ?? survey.deserted.get(groupId)!
  const owners = isStable
    ? members.filter(({ partitions }) => partitions.some((one) => one.partition === partition && one.topic === topic))
    : newReaders
  return owners.map(({ clientId }) => clientId)
}

/** Returns the position of the owner that has fetched furthest. */
export function readerOf(survey: Survey, stall: Stall): ReaderPosition | undefined {
  const owners = ownersOf(survey, stall)
  return (survey.partitionHistory.get(partitionKey(stall))?.readers ?? [])
    .filter(({ clientId }) => owners.includes(clientId))
    .sort((one, other) => other.offset - one.offset)[0]
}

/**
 * Returns whether a group can have received nothing below `offset`. The first fetch that a leader has seen does not
 * prove this, because the client may have prefetched from an earlier leader.
 */
export function isBeginning(survey: Survey, stall: Stall, reader: ReaderPosition, offset: number): boolean {
  if (offset === survey.spans.get(partitionKey(stall))?.start) return true
  const { from, beganAtEndMs = Number.POSITIVE_INFINITY } = reader
  return offset === from && Math.abs(beganAtEndMs - (survey.nowMs - stall.forMs)) <= FIRST_FETCH_MS
}

export const skipCommand = ({ client }: Survey, stall: Omit<Stall, 'forMs' | 'end'>): string =>
  client.commands.skipRecord(stall.groupId, stall, stall.isFetched ? stall.offset : undefined)
