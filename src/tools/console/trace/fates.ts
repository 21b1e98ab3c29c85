import type { ClusterEvent } from '../../../journal/events.ts'
import type { PlacedRecord } from '../../../journal/record-history.ts'
import { type Coverage, type Fate, RecordTracer } from '../../../journal/record-tracer.ts'
import { textOf } from '../../../journal/text.ts'
import type { Client } from '../../client/client.ts'
import { JournalReader, journalHolders } from '../../client/journal.ts'
import { partitionKey } from '../../client/topic-partitions.ts'
import { listed, sentence } from '../../findings/words.ts'
import { allGroups } from '../groups.ts'

export interface Fates {
  readonly fates: readonly Omit<Fate, 'isWhole'>[]
  /** Sentences that say what is not known of writers and groups. */
  readonly unknown: readonly string[]
}

const ONLY_COMMITS =
  'So the states are uncertain: a group may have received a waiting or skipped record, and skipped a committed one.'

/** Returns for each record who has written it, and its state in each group that reads its topic. */
export async function fatesOf(client: Client, records: readonly PlacedRecord[]): Promise<Fates> {
  if (records.length === 0) return { fates: [], unknown: [] }
  const places = new Set(records.map(partitionKey))
  const { items: groups, unchecked } = await allGroups(client, (found) =>
    found.map(({ groupId, state, isDescribed, members, offsets, hasOffsets }) => ({
      groupId,
      members,
      hasOffsets,
      isStable: isDescribed && state === 'Stable' && members.length > 0,
      topics: members.flatMap(({ topics, partitions }) => [...topics, ...partitions.map(({ topic }) => topic)]),
      // One commit shows that the group reads a topic.
      offsets: offsets.filter((one, at) => places.has(partitionKey(one)) || one.topic !== offsets[at - 1]?.topic),
    })),
  )
  const silent = groups.flatMap(({ groupId, hasOffsets }) => (hasOffsets ? [] : groupId))
  const reader = new JournalReader(client, client.system.clock)
  const names = new Set(records.map(({ topic }) => topic))
  const topics = (await client.topics(null)).filter(({ name, isInternal }) => isInternal || names.has(name))
  const events = await reader.read(true, journalHolders(client, topics))
  const gaps = events.filter((event) => event.kind === 'gap')
  const coverage = coverageOf(gaps, reader.sinceMs)
  const tracer = new RecordTracer(events, groups, coverage)
  const found = records.map((record) => tracer.fateOf(record))
  const lacksCommits = (groupId: string) => unchecked.length > 0 || silent.includes(groupId)
  const fates = found.map(({ isWhole, ...fate }) => ({
    ...fate,
    groups: fate.groups.map((one) => (lacksCommits(one.groupId) ? { ...one, isUncertain: true as const } : one)),
    readers: unchecked.length > 0 && !isWhole ? [] : fate.readers,
  }))
  const unknown = [
    ...unchecked,
    ...(silent.length > 0 ? [`The commits of these groups are missing: ${listed(silent)}.`] : []),
    ...(found.every(({ isWhole }) => isWhole) ? [] : [`${sentence(coverage.lack)} ${ONLY_COMMITS}`]),
  ]
  return { fates, unknown }
}

function coverageOf(gaps: readonly ClusterEvent<'gap'>[], starts: ReadonlyMap<number, number>): Coverage {
  const lasting = gaps.find(({ cause }) => cause === 'no traffic') ?? gaps.find(({ cause }) => cause === 'unreachable')
  if (lasting !== undefined) {
    const lack = starts.size === 0 ? `no journal can be read: ${lasting.message}` : textOf(lasting)
    return { sinceMs: Number.POSITIVE_INFINITY, lack }
  }
  const edges = [
    ...Array.from(starts, ([id, sinceMs]) => ({
      sinceMs,
      lack: `the journal of broker ${id} is younger than a record`,
    })),
    ...gaps.map(({ nodeId, atMs }) => ({
      sinceMs: atMs + 1,
      lack: `broker ${nodeId} has forgotten its oldest events`,
    })),
  ]
  return edges.reduce((last, edge) => (edge.sinceMs > last.sinceMs ? edge : last))
}
