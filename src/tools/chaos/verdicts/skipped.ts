// This file finds the records that a consumer group skipped during a chaos run: the group committed past them, but none
// of its consumers received them.
import type { GroupHistory, Position } from '../evidence/group-history.ts'
import type { History } from '../evidence/history.ts'
import type { PartitionHistory } from '../evidence/partition-history.ts'
import { gapsInAll, type Range, Ranges } from '../evidence/ranges.ts'
import type { Fates } from './fates.ts'
import { remedyFor } from './remedies.ts'
import { nameOf, type Report } from './report.ts'

export function findSkipped(history: History, fates: Fates, report: Report): void {
  for (const group of history.groups.values()) {
    if (group.hasDroppedJumps)
      report.note(
        `Group ${group.groupId} committed past undelivered offsets too often, so not all of these were checked.`,
      )
    for (const [partition, position] of group.positions)
      if (fates.partitions.includes(partition)) checkPosition(history, fates, report, group, partition, position)
  }
}

function checkPosition(
  history: History,
  fates: Fates,
  report: Report,
  { groupId, committed, clients }: GroupHistory,
  partition: PartitionHistory,
  { jumps }: Position,
): void {
  const readers = partition.readersFor(groupId)
  for (const { client, delivered } of readers) {
    if (client.groupIds.size > 1)
      report.note(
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
  const gaps = jumps.flatMap((jump) => {
    const range = { from: Math.max(jump.from, knownFrom), to: Math.min(jump.to, committedTo) }
    const undelivered = gapsInAll(range, [...ofMembers, judged])
    for (const gap of undelivered) judged.add(gap)
    return undelivered.map((gap): Range & { jump: typeof jump } => ({ ...gap, jump }))
  })
  if (gaps.length === 0) return
  gaps.sort((one, other) => one.from - other.from)
  let at = 0
  fates.eachRecord(partition, { from: gaps[0]!.from, to: gaps.at(-1)!.to }, (record, offset) => {
    while (gaps[at]!.to <= offset) at++
    if (offset < gaps[at]!.from) return
    const { client, atMs } = gaps[at]!.jump
    if (gapsInAll({ from: offset, to: offset + 1 }, ofOthers).length === 0)
      return report.note(
        `A Fetch names no group, so the brokers cannot tell whether group ${groupId} received {records} that only a client outside the group fetched.`,
      )
    if (offset < logStartOffset)
      return report.note(`Group ${groupId} never received {records} that retention or DeleteRecords has removed.`)
    const what = `that group ${groupId} never received, although ${nameOf(client)} committed a later offset`
    const cause = history.failures.causeOf(atMs, partition)
    report.add(
      { kind: 'skipped', client, groupId, atMs, cause, what, remedy: remedyFor('seek', client) },
      partition,
      record,
      offset,
    )
  })
}
