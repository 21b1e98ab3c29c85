// This file finds the consumers that the report of a chaos run lists as `stalled`: they make no progress, although the
// cluster has recovered and records are waiting.

import { remedyFor } from '../../../clients/settings.ts'
import type { Client } from '../evidence/clients.ts'
import type { GroupHistory } from '../evidence/group-history.ts'
import type { History } from '../evidence/history.ts'
import type { PartitionHistory } from '../evidence/partition-history.ts'
import type { Range } from '../evidence/ranges.ts'
import { observedUntilMs } from './abandoned.ts'
import { remedyInOutput } from './exited.ts'
import type { Fates } from './fates.ts'
import { nameOf, type Report } from './report.ts'
import type { Rules } from './verdict.ts'

/**
 * The records of one partition that a group still has to consume and commit. Records appended after the last injected
 * failure ended are not included.
 */
export interface Backlog extends Range {
  readonly groupId: string
  readonly partition: PartitionHistory
  readonly count: number
  /** The client in the group that fetched from the partition most recently. */
  readonly client: Client
  /** The time at which the group last received new records of the partition, or committed a new offset. */
  readonly progressMs: number
  /** True if the group has received all records of the backlog, so that only the offset commit is missing. */
  readonly isDelivered: boolean
}

const AFTER_KILL =
  'After a kill, the group also waits for the session timeout and the transaction timeout: lower these.'

/**
 * Returns each group's backlogs, which are the records beyond the group's committed offsets. A group is ignored if it
 * stopped consuming before the chaos run injected any failure.
 */
export const backlogsOf = (history: History, fates: Fates): Backlog[] =>
  [...history.groups.values()].flatMap((group) =>
    fates.partitions.flatMap((partition) => backlogIn(history, fates, group, partition) ?? []),
  )

function backlogIn(
  history: History,
  fates: Fates,
  group: GroupHistory,
  partition: PartitionHistory,
): Backlog | undefined {
  const readers = group.readersIn(partition)
  if (!readers.some(({ client }) => history.failures.hadBegunBy(client.lastFetchMs))) return undefined
  const { client } = readers.reduce((one, other) => (other.lastFetchMs > one.lastFetchMs ? other : one))
  const commit = group.committed.get(partition)
  // Skip the partition if it is unclear whether this group reads it. Fetch requests do not name a group, so when
  // several groups share a client id, a committed offset is the only evidence.
  if (commit === undefined && partition.groupIdsOf(client).length > 1) return undefined
  const deliveredTo = Math.max(...readers.map(({ delivered, firstOffset }) => Math.max(delivered.end, firstOffset)))
  const { log, lastStableOffset } = history.leaderOf(partition)!
  const from = Math.max(commit?.offset ?? group.positions.get(partition)?.start ?? deliveredTo, log.logStartOffset)
  const due = { from, to: Math.min(partition.healedEnd ?? log.logEndOffset, lastStableOffset) }
  let count = 0
  let to = from
  fates.eachRecord(partition, due, (_, offset) => {
    count++
    to = offset + 1
  })
  if (count === 0) return undefined
  const progressMs = Math.max(commit?.changedMs ?? 0, ...readers.map(({ lastDeliveryMs }) => lastDeliveryMs))
  return { groupId: group.groupId, partition, from, to, count, client, progressMs, isDelivered: deliveredTo >= to }
}

export function findStalled(history: History, fates: Fates, { stallMs }: Rules, report: Report): void {
  const endMs = observedUntilMs(history)
  const backlogs = backlogsOf(history, fates)
  for (const backlog of backlogs) {
    const { groupId, partition, client, count } = backlog
    // A consumer may process one partition after the other, so a group is not stalled while it makes progress in any
    // partition.
    const { committed } = history.groups.get(groupId)!
    const isBusyElsewhere = backlogs.some((other) => other.groupId === groupId && endMs - other.progressMs < stallMs)
    const isSilent = endMs - Math.max(backlog.progressMs, history.healedMs ?? endMs) >= stallMs && !isBusyElsewhere
    const isPolling = endMs - client.lastFetchMs < stallMs
    if (!isSilent || history.isFull)
      report.caveat(
        `Group ${groupId} had not finished with {records} when the run ended, which was too early to call it stalled.`,
        count,
      )
    else if (backlog.isDelivered && isPolling && committed.has(partition))
      report.caveat(
        `Group ${groupId} received {records} that it has not committed. They would be delivered again.`,
        count,
      )
    else {
      const atMs = Math.min(
        client.lastFetchMs,
        Math.max(partition.readers.get(client)!.lastFetchMs, history.failures.all[0]!.atMs),
      )
      const what = `that group ${groupId} left waiting, since ${nameOf(client)} made no progress for ${stallMs / 1000} s after the last failure`
      const known = remedyInOutput(history.stalledOutput)
      const cause = known ? undefined : history.failures.causeOf(atMs, partition)
      const remedy = known ?? `${remedyFor('keepPolling', client)}${history.killsMs.length > 0 ? ` ${AFTER_KILL}` : ''}`
      const charge = {
        kind: 'stalled',
        client,
        groupId,
        atMs,
        cause,
        what,
        remedy,
      } as const
      fates.eachRecord(partition, backlog, (record, offset) => report.add(charge, partition, record, offset))
    }
  }
}
