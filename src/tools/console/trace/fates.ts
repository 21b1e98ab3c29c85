import type { ClusterEvent } from '../../../journal/events.ts'
import { type Coverage, type Fate, Ledger, type PlacedRecord } from '../../../journal/state.ts'
import { textOf } from '../../../journal/text.ts'
import type { Client } from '../../client/client.ts'
import { JournalReader, journalHolders } from '../../client/journal.ts'
import { listed, sentence } from '../../findings/words.ts'
import { allGroups } from '../groups.ts'

export interface Fates {
  readonly fates: readonly Fate[]
  /** Sentences that say what is not known of writers and groups. */
  readonly unknown: readonly string[]
}

const ONLY_COMMITS =
  'The states then rest on starts and commits: a waiting or skipped record may be received, and a committed one skipped.'

/** Returns for each record who has written it, and its state in each group that reads its topic. */
export async function fatesOf(client: Client, records: readonly PlacedRecord[]): Promise<Fates> {
  if (records.length === 0) return { fates: [], unknown: [] }
  const { items, unchecked } = await allGroups(client)
  const groups = items.map(({ groupId, members, offsets }) => ({
    groupId,
    topics: members.flatMap(({ topics, partitions }) => [...topics, ...partitions.map(({ topic }) => topic)]),
    offsets,
  }))
  const silent = items.flatMap(({ groupId, hasOffsets }) => (hasOffsets ? [] : groupId))
  const reader = new JournalReader(client, client.system.clock)
  const names = new Set(records.map(({ topic }) => topic))
  const topics = (await client.topics(null)).filter(({ name }) => names.has(name))
  const events = await reader.read(true, journalHolders(client, topics))
  const gaps = events.filter((event) => event.kind === 'gap')
  const coverage = coverageOf(gaps, reader.sinceMs)
  const ledger = new Ledger(events, groups, coverage)
  const fates = records.map((record) => ledger.fateOf(record))
  const isCovered = fates.every(({ atMs }) => atMs >= coverage.sinceMs)
  const unknown = [
    ...unchecked,
    ...(silent.length > 0 ? [`The commits of these groups are missing: ${listed(silent)}.`] : []),
    ...(isCovered && fates.every(({ writer }) => writer) ? [] : [`${sentence(coverage.lack)} ${ONLY_COMMITS}`]),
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
