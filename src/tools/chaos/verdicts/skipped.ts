// This file finds the records that a consumer group skipped during a chaos run: the group committed or fetched past
// them, but none of its consumers received them.

import { remedyForSkip } from '../../../clients/settings.ts'
import type { GroupHistory, Jump } from '../evidence/group-history.ts'
import type { History } from '../evidence/history.ts'
import type { PartitionHistory } from '../evidence/partition-history.ts'
import { gapsInAll, type Range, Ranges } from '../evidence/ranges.ts'
import type { Fates } from './fates.ts'
import { nameOf, type Report } from './report.ts'

export function findSkipped(history: History, fates: Fates, report: Report): void {
  for (const group of history.groups.values()) {
    if (group.hasDroppedJumps)
      report.note(
        `Group ${group.groupId} committed past undelivered offsets too often, so not all of these were checked.`,
      )
    for (const partition of fates.partitions)
      if (group.positions.has(partition) || group.restarts.has(partition))
        checkPosition(history, fates, report, group, partition)
  }
}

function checkPosition(
  history: History,
  fates: Fates,
  report: Report,
  { groupId, committed, clients, positions, restarts }: GroupHistory,
  partition: PartitionHistory,
): void {
  const readers = partition.readersFor(groupId)
  for (const { client, delivered } of readers) {
    if (partition.groupIdsOf(client).length > 1)
      report.caveat(
        `A Fetch names no group, and ${nameOf(client)} is in several groups. Each of those groups is assumed to have received all records that the client fetched, so a skipped record may go unnoticed. Give each consumer its own client id.`,
      )
    if (!delivered.isExact)
      report.note(`The reads of ${partition.name} were too scattered to check all of them for skipped records.`)
  }
  const ofMembers = readers.filter(({ client }) => clients.has(client)).map(({ delivered }) => delivered)
  const ofOthers = readers.filter(({ client }) => !clients.has(client)).map(({ delivered }) => delivered)
  const knownFrom = history.hasEarlierDeliveries ? (partition.earlierEnd ?? Number.POSITIVE_INFINITY) : 0
  // Only records below the group's current committed offset can have been skipped. If the group committed offset 100
  // and then rewound to 50, it will still read everything from 50 on.
  const committedTo = committed.get(partition)?.offset ?? 0
  const { logStartOffset } = history.leaderOf(partition)!.log
  const judged = new Ranges()
  const uncommitted = restarts.get(partition) ?? []
  const jumps = positions.get(partition)?.jumps.map((jump) => ({ ...jump, to: Math.min(jump.to, committedTo) })) ?? []
  const gaps = [...uncommitted, ...jumps].flatMap((jump) => {
    const range = { from: Math.max(jump.from, knownFrom), to: jump.to }
    const undelivered = gapsInAll(range, [...ofMembers, judged])
    for (const gap of undelivered) judged.add(gap)
    return undelivered.map((gap): Range & { jump: Jump } => ({ ...gap, jump }))
  })
  if (gaps.length === 0) return
  gaps.sort((one, other) => one.from - other.from)
  let at = 0
  fates.eachRecord(partition, { from: gaps[0]!.from, to: gaps.at(-1)!.to }, (record, offset) => {
    while (gaps[at]!.to <= offset) at++
    if (offset < gaps[at]!.from) return
    const { client, atMs } = gaps[at]!.jump
    if (gapsInAll({ from: offset, to: offset + 1 }, ofOthers).length === 0)
      return report.caveat(
        `A Fetch names no group, so the brokers cannot tell whether group ${groupId} received {records} that only a client outside the group fetched.`,
      )
    if (offset < logStartOffset)
      return report.note(`Group ${groupId} never received {records} that retention or DeleteRecords has removed.`)
    const reason = uncommitted.includes(gaps[at]!.jump)
      ? `since it had never committed an offset there, and ${nameOf(client)} began again at the end of the log`
      : `although ${nameOf(client)} committed a later offset`
    const what = `that group ${groupId} never received, ${reason}`
    const cause = history.failures.causeOf(atMs, partition)
    report.add(
      { kind: 'skipped', client, groupId, atMs, cause, what, remedy: remedyForSkip(client) },
      partition,
      record,
      offset,
    )
  })
}
