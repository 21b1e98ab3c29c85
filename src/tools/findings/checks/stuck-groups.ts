import { STALL_MS } from '../../../../protocol/observations.ts'
import { groupBy } from '../../../base/group-by.ts'
import { partitionKey } from '../../client/topic-partitions.ts'
import type { Finding } from '../finding.ts'
import type { GroupOffset } from '../groups.ts'
import type { Survey } from '../survey.ts'
import { count, duration, shellWord } from '../words.ts'

/** The check for stuck groups reads unconsumed records from at most this many partitions. */
const MAX_READ = 200
/**
 * How long a crashed consumer may take to rejoin its group. If a group stays empty for longer, this check assumes that
 * the consumers have been stopped, and does not report the group as stuck.
 */
const RESTART_MS = 60_000

/** An earlier snapshot of the same cluster's state to compare with, and how long ago it was taken. */
interface Watch {
  readonly earlier: Survey
  readonly forMs: number
}

/** A committed offset that has not moved for `forMs` milliseconds. */
interface Stall extends GroupOffset {
  readonly forMs: number
  /**
   * The partition's last stable offset at an earlier time. A healthy group should have consumed the records below this
   * offset by now.
   */
  readonly end: number
}

const keyOf = (one: GroupOffset): string => `${partitionKey(one)} ${one.offset} ${one.groupId}`

/** Finds stuck groups: they have members and records left to read, but their committed offset does not advance. */
export async function stuckGroups(survey: Survey, watch: Watch | undefined): Promise<Finding[]> {
  const stalls = [...(watch ? await watchedStalls(watch) : []), ...recordedStalls(survey)].filter(
    (stall) => stall.offset < stall.end && (isReading(survey, stall) || isRestarting(survey, stall)),
  )
  if (stalls.length === 0) return []
  const current = new Set((await survey.offsets()).map(keyOf))
  const unchanged = [...new Map(stalls.map((stall) => [keyOf(stall), stall]))].filter(([key]) => current.has(key))
  // Check the partitions with the largest lag first, since only MAX_READ of them get checked. A small lag is often
  // harmless. For example, some clients never commit past a transaction marker at the end of the log.
  const longestFirst = unchanged
    .map(([, stall]) => stall)
    .sort((one, other) => other.end - other.offset - (one.end - one.offset))
  const stuck: (Stall & { readonly lag: number })[] = []
  for (const stall of survey.firstOf(longestFirst, MAX_READ, 'unchanged offset')) {
    const span = survey.spans.get(partitionKey(stall))
    const waiting =
      span && (await survey.attempt('Stuck groups', () => survey.firstRecords(span, stall.offset, stall.end)))
    if (span && waiting?.length) stuck.push({ ...stall, lag: span.end - stall.offset })
  }
  return [...groupBy(stuck, ({ groupId }) => groupId).values()].map(findingOf)
}

/**
 * Returns whether a group consumes a topic. During a rebalance, a member that has no assignment is assumed to consume
 * the topic. Otherwise the check would overlook a consumer in a crash loop, because such a consumer keeps its group
 * rebalancing much of the time.
 */
function isReading({ groups }: Survey, { groupId, topic }: GroupOffset): boolean {
  const { members = [], isStable } = groups.get(groupId) ?? {}
  return members.some(({ topics }) => topics.includes(topic) || (!isStable && topics.length === 0))
}

/**
 * Guesses whether the group is empty because its consumer is in a crash loop: the committed offset was stuck for a long
 * time, and the last member has only just left.
 */
function isRestarting({ groups, groupHistory, nowMs }: Survey, { groupId, forMs }: Stall): boolean {
  const awayMs = nowMs - (groupHistory.get(groupId)?.activeMs ?? 0)
  return groups.get(groupId)?.members.length === 0 && awayMs <= RESTART_MS && forMs - awayMs >= STALL_MS
}

const recordedStalls = ({ groupHistory, partitionHistory, nowMs }: Survey): Stall[] =>
  [...groupHistory.values()]
    .filter(({ activeSinceMs }) => nowMs - activeSinceMs >= STALL_MS)
    .flatMap(({ groupId, stalled }) =>
      stalled.map(({ sinceMs, ...place }) => {
        const end = partitionHistory.get(partitionKey(place))?.earlierEnd ?? 0
        return { groupId, ...place, forMs: nowMs - sinceMs, end }
      }),
    )

const watchedStalls = async ({ earlier, forMs }: Watch): Promise<Stall[]> =>
  (await earlier.offsets())
    .filter((one) => isReading(earlier, one))
    .map((one) => ({ ...one, forMs, end: earlier.spans.get(partitionKey(one))?.stable ?? 0 }))

function findingOf(stalls: readonly (Stall & { readonly lag: number })[]): Finding {
  const { groupId, topic, partition, offset } = stalls[0]!
  const others = stalls.length > 1 ? `, and in ${count(stalls.length - 1, 'more partition')}` : ''
  const look = `odradek consume ${topic}:${partition} --offset ${offset} --max-messages 1`
  const skip = `odradek groups reset-offsets ${shellWord(groupId)} --topic ${topic}:${partition} --shift-by 1 --execute`
  return {
    kind: 'group-stuck',
    severity: 'error',
    summary: `Group ${groupId} is stuck at offset ${offset} of ${topic}-${partition}${others}.`,
    evidence: stalls
      .slice(0, 3)
      .map(
        (one) =>
          `${partitionKey(one)}: offset ${one.offset} has not changed for ${duration(one.forMs)}; the lag is ${one.lag}.`,
      ),
    advice:
      'The consumer fails or hangs at this record, or no longer commits: see its log. ' +
      `"${look}" shows the record. To skip it, stop the consumers and run: ${skip}`,
    groupId,
    topic,
    partition,
  }
}
