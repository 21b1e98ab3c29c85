import type { ClusterEvent } from '../../../journal/events.ts'
import { type Coverage, type Fate, Ledger, type PlacedRecord } from '../../../journal/state.ts'
import { textOf } from '../../../journal/text.ts'
import type { Client } from '../../client/client.ts'
import { JournalReader } from '../../client/journal.ts'
import { listed, sentence } from '../../findings/words.ts'
import { allGroups } from '../groups.ts'

export interface Fates {
  readonly fates: readonly Fate[]
  /** Sentences that say what is not known of writers and groups. */
  readonly unknown: readonly string[]
}

const ONLY_COMMITS = 'The states then rest on commits: a waiting record may be received, and a committed one skipped.'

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
  const events = await reader.read(true, await brokersFor(client, records))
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

/** A broker that is down is in no list of brokers, but may have led one of the partitions. */
async function brokersFor(client: Client, records: readonly PlacedRecord[]): Promise<Set<number>> {
  const names = new Set(records.map(({ topic }) => topic))
  const topics = (await client.topics(null)).filter(({ name }) => names.has(name))
  const replicas = topics.flatMap(({ partitions }) => partitions.flatMap(({ replicaNodes }) => replicaNodes))
  return new Set([...client.brokers.keys(), ...replicas])
}

function coverageOf(gaps: readonly ClusterEvent<'gap'>[], starts: ReadonlyMap<number, number>): Coverage {
  const lasting = gaps.find(({ cause }) => cause === 'no traffic') ?? gaps.find(({ cause }) => cause === 'unreachable')
  if (lasting !== undefined) {
    const lack = starts.size === 0 ? `no journal can be read: ${lasting.message}` : textOf(lasting)
    return { sinceMs: Number.POSITIVE_INFINITY, lack }
  }
  const edges = [
    ...Array.from(starts, ([id, sinceMs]) => ({ sinceMs, lack: `the journal of broker ${id} began after a write` })),
    ...gaps.map(({ nodeId, atMs }) => ({
      sinceMs: atMs + 1,
      lack: `broker ${nodeId} has forgotten its oldest events`,
    })),
  ]
  return edges.reduce((last, edge) => (edge.sinceMs > last.sinceMs ? edge : last))
}
