// Gathers who writes and reads which topic. The journal adds to what the protocol and the list of clients tell.

import { CONSOLE_CLIENT_ID, isDefaultClientId } from '../../../clients/identity.ts'
import type { Client, TopicMetadata } from '../../client/client.ts'
import { isInternal } from '../../client/internal-topics.ts'
import { seenClients } from '../../client/observations.ts'
import { OFFSET_OF } from '../../client/offsets.ts'
import { ledPartitions, partitionKey } from '../../client/topic-partitions.ts'
import type { Flow } from '../answers.ts'
import { byName } from '../endpoint.ts'
import { allGroups, type FoundGroup } from '../groups.ts'
import { type GroupLag, partitionsOf, withLag } from '../lag.ts'
import { knownOffsets } from '../partitions.ts'
import { sum } from '../sum.ts'
import { lastWrites } from '../topic-use.ts'
import { type Count, JournalTail, keyOf } from './journal-tail.ts'
import { MOST, partOf, RECENT_MS } from './part.ts'
import { serviceName } from './service-name.ts'

const ROLES: readonly Count['role'][] = ['writer', 'group', 'reader']

export async function flowOf(client: Client, matches: (name: string) => boolean): Promise<Flow> {
  const tail = await JournalTail.of(client)
  // Another request may read on while this one waits.
  const [counts, countedMs] = [[...tail.counts.values()], client.system.clock.wallMs()]
  const clients = await seenClients(client)
  const topics = new Map((await client.topics(null)).flatMap((one) => (isInternal(one) ? [] : [[one.name, one]])))
  // Without a filter this takes longest. It precedes the commits, since each delay after them adds to the lag.
  const agesOfAll = matches('') ? await agesOf(client, [...topics.values()]) : undefined
  const { items: found, unchecked: problems } = await allGroups(client, (groups) => groups.map(withoutOffsets))
  const clientIds = new Map(
    found.map(({ groupId, members }) => {
      const ids = members.length > 0 ? members.map(({ clientId }) => clientId) : [tail.lastMembers.get(groupId) ?? []]
      return [groupId, [...new Set(ids.flat())].sort()]
    }),
  )
  const total = tail.hasTraffic ? 0 : null
  const known: Count[] = [
    ...clients.items
      .filter(({ clientId }) => clientId !== CONSOLE_CLIENT_ID)
      .flatMap(({ clientId: id, writes }) => writes.map((topic): Count => ({ role: 'writer', id, topic, total }))),
    ...found.flatMap((group) =>
      group.topics.map((topic): Count => ({ role: 'group', id: group.groupId, topic, total })),
    ),
    ...counts
      .filter(({ role, id }) => role !== 'group' || clientIds.has(id))
      .map((count) => (tail.hasTraffic ? count : { ...count, total })),
  ]
  const arrows = [...new Map(known.map((count) => [keyOf(count), count])).values()].sort(
    (one, other) => ROLES.indexOf(one.role) - ROLES.indexOf(other.role) || byName(one.id, other.id),
  )
  // The name of a group also finds what its members write.
  const members = new Set([...clientIds].flatMap(([id, ids]) => (matches(id) ? ids.map(serviceName) : [])))
  const isWanted = ({ role, id }: Count) =>
    matches(id) || (role === 'group' ? clientIds.get(id)!.some(matches) : members.has(serviceName(id)))
  const fitting = arrows.filter((arrow) => topics.has(arrow.topic) && (matches(arrow.topic) || isWanted(arrow)))
  const used = new Set(fitting.map(({ topic }) => topic))
  const names = [...topics.keys()].filter((name) => used.has(name) || matches(name)).sort()
  const part = partOf(
    names,
    fitting,
    agesOfAll ??
      (await agesOf(
        client,
        names.map((name) => topics.get(name)!),
      )),
  )
  const groupIds = new Set(part.arrows.flatMap(({ role, id }) => (role === 'group' ? id : [])))
  const shown = found
    .filter(({ groupId }) => groupIds.has(groupId))
    .sort((one, other) => byName(one.groupId, other.groupId))
  const silent = new Map<number, Error>()
  const readsOf = async (groups: readonly FoundGroup[]) =>
    (await withLag(client, groups, silent)).map((group) =>
      part.arrows.flatMap((arrow) =>
        arrow.role === 'group' && arrow.id === group.id ? [[arrow, readOf(arrow, group)] as const] : [],
      ),
    )
  const lags = groupIds.size > 0 ? await allGroups(client, readsOf, groupIds) : { items: [], unchecked: [] }
  const reads = new Map(lags.items.flat())
  const led = part.topics.map((name) => ledPartitions([topics.get(name)!]))
  const ends = await knownOffsets(client, led.flat(), OFFSET_OF.LATEST, silent)
  return {
    atMs: tail.hasTraffic ? countedMs : client.system.clock.wallMs(),
    epoch: tail.epoch,
    topics: part.topics.map((name, at) => ({
      name,
      partitions: topics.get(name)!.partitions.length,
      total: sum(led[at]!.map((partition) => ends.offsets.get(partitionKey(partition)))),
    })),
    groups: shown.map(({ groupId: id, state, members, isDescribed }) => ({
      id,
      state,
      members: isDescribed ? members.length : null,
      clientIds: clientIds.get(id)!,
    })),
    defaultIds: [...new Set(shown.flatMap(({ groupId }) => clientIds.get(groupId)!))].filter(isDefaultClientId),
    writes: part.arrows.flatMap(({ role, id, topic, total }) =>
      role === 'writer' ? { clientId: id, topic, total } : [],
    ),
    reads: part.arrows.flatMap((arrow) => {
      if (arrow.role === 'writer') return []
      return arrow.role === 'group' ? (reads.get(arrow) ?? { ...readOf(arrow), by: 'group' }) : readOf(arrow)
    }),
    matching: { topics: names.length, arrows: fitting.length },
    unchecked: [
      ...new Set([...problems, ...lags.unchecked]),
      ...ends.problems,
      ...clients.unchecked.map((why) => `Writers may be missing. ${why}`),
    ],
  }
}

function withoutOffsets(group: FoundGroup) {
  const { groupId, state, members, isDescribed } = group
  return { groupId, state, members, isDescribed, topics: [...new Set(partitionsOf(group).map(({ topic }) => topic))] }
}

/** The ages matter only if there are too many topics to show. */
async function agesOf(client: Client, topics: readonly TopicMetadata[]) {
  if (topics.length <= MOST.topics) return () => 0
  const nowMs = client.system.clock.wallMs()
  const times = await lastWrites(client, ledPartitions(topics), nowMs - RECENT_MS)
  return (topic: string) => (times.has(topic) ? nowMs - times.get(topic)! : undefined)
}

function readOf({ id, topic, total }: Count, group?: GroupLag): Flow['reads'][number] {
  const read = { topic, id, total, counts: 'received', commits: null } as const
  if (group === undefined) return { ...read, by: 'client', lag: null, isUncommitted: false, leastLag: null }
  const partitions = group.partitions.filter((one) => one.topic === topic)
  const hasPlace = partitions.some(({ committed }) => committed !== null)
  const isEmpty = partitions.length > 0 && partitions.every(({ end }) => end === 0)
  const isUncommitted = group.uncommittedTopics.includes(topic) || (!hasPlace && !isEmpty && !group.isLagMissing)
  // A partition without a commit has no records, unless the topic is uncommitted.
  const lags = partitions.map(({ lag, end }) => lag ?? (end === null ? null : 0))
  const offsets = partitions.flatMap(({ committed }) => committed ?? [])
  const commits = hasPlace ? { total: offsets.reduce((all, one) => all + one, 0), partitions: offsets.length } : null
  return {
    ...read,
    ...(total === null && { counts: 'committed', total: commits?.total ?? null }),
    commits,
    by: 'group',
    lag: (hasPlace || isEmpty) && !isUncommitted ? sum(lags) : null,
    isUncommitted,
    leastLag: hasPlace && isUncommitted ? sum(lags) : null,
  }
}
