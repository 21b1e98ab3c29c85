// Decides for each topic of a dump whether it is one of the store, a deleted one, or one that only the dump has.
import type { BatchView } from '../../../protocol/records/batch.ts'
import { type DecodedRecord, readRecords } from '../../../protocol/records/record.ts'
import { release } from '../../base/slabs.ts'
import { count, listed } from '../../base/words.ts'
import type { TieringContext } from '../context.ts'
import { unlessLost } from '../failures.ts'
import type { RemoteSegment } from '../metadata/catalog.ts'
import { piecesFrom } from '../metadata/lineage.ts'
import type { ClaimContent } from '../owner/claims.ts'
import { CachedStore } from '../read/cached-store.ts'
import { seekOffset } from '../read/seek.ts'
import { type DumpedRecords, type PartitionInDump, partitionIn, type TopicInDump } from './dumped-records.ts'
import type { FoundPartition } from './survey.ts'
import type { FoundTopic } from './topics.ts'

/** How far the comparison looks back from the last offset that both have, past markers and aborted records. */
const COMPARED_OFFSETS = 1000

export interface DumpMatch {
  /** The topics whose records the restore adds to those of the store. */
  readonly joined: Map<string, TopicInDump>
  /** The topics whose records and group offsets are left out. All others are for the load of the dump. */
  readonly dropped: string[]
  /** Where the stored records begin in joined topics that may be other ones than those of the dump. */
  readonly unproven: { readonly topic: string; readonly partition: number; readonly offset: number }[]
  readonly notes: string[]
  /** Why a topic is dropped although it is not known to be deleted. */
  readonly problems: string[]
}

export async function matchDump(
  context: TieringContext,
  dump: DumpedRecords | undefined,
  topics: readonly FoundTopic[],
  gone: ClaimContent['gone'] = {},
): Promise<DumpMatch> {
  const match: DumpMatch = { joined: new Map(), dropped: [], unproven: [], notes: [], problems: [] }
  const store = new CachedStore(context)
  const byName = new Map(topics.map((topic) => [topic.name, topic]))
  for (const dumped of dump?.topics ?? []) {
    const { name, id, records, groups } = dumped
    const drop = (lines: string[], why: string) => {
      match.dropped.push(name)
      lines.push(
        `the dump's topic ${name}, with ${count(records, 'record')} and the offsets of ${count(groups, 'group')}, ${why}`,
      )
    }
    const stored = byName.get(name)
    const verdict = stored && (await compare(context, store, dump!, dumped, stored))
    if (id !== undefined && gone[id] === 'deleted') drop(match.notes, 'is left out: it was deleted after the dump')
    else if (stored === undefined) match.notes.push(...earlierOffsetsLost(dumped))
    else if (verdict !== 'other') match.joined.set(name, dumped)
    else if (id === stored.id) drop(match.problems, 'has other records than the store at the same offsets')
    else if (dump!.takenMs > stored.seenMs)
      drop(match.problems, 'is a later one than the topic of that name in the store')
    else drop(match.notes, 'is left out: it was deleted after the dump, and the store has a new one of that name')
    if (id === undefined && match.joined.has(name) && verdict === 'unknown')
      match.unproven.push(...firstStoredOffsets(stored!))
  }
  noteMissingIds(match)
  return match
}

function noteMissingIds(match: DumpMatch): void {
  const unsure = [...new Set(match.unproven.map(({ topic }) => topic))]
  if (unsure.length > 0)
    match.notes.push(
      `the dump has no topic ids, and nothing shows whether these topics were created again: ${listed(unsure)}; ` +
        'they get its records, and its groups read the stored ones again',
    )
  const trusted = [...match.joined.values()].filter(({ id, name }) => id === undefined && !unsure.includes(name))
  if (trusted.length > 0)
    match.notes.push(
      `the dump has no topic ids, so its records and group offsets go to these topics, which seem to be the same: ${listed(trusted.map(({ name }) => name))}; ` +
        'if one was created again after the dump, its groups skip records',
    )
}

const firstStoredOffsets = ({ name: topic, partitions }: FoundTopic): DumpMatch['unproven'] =>
  partitions.flatMap(({ start, end }, partition) => (start < end ? { topic, partition, offset: start } : []))

function earlierOffsetsLost({ name, configs, partitions }: TopicInDump): string[] {
  if (configs['remote.storage.enable']?.toLowerCase() !== 'true') return []
  const starts = partitions.flatMap(({ startOffset }, at) => (startOffset > 0 ? `${name}-${at}@${startOffset}` : []))
  const lacking = starts.length > 0 ? `, which has no offsets below ${listed(starts)}` : ''
  return [`the store does not have the tiered topic ${name}, so it is loaded from the dump${lacking}`]
}

type Verdict = 'same' | 'other' | 'unknown'

async function compare(
  context: TieringContext,
  store: CachedStore,
  dump: DumpedRecords,
  dumped: TopicInDump,
  stored: FoundTopic,
): Promise<Verdict> {
  if ((dumped.id ?? stored.id) !== stored.id || dumped.partitions.length > stored.partitions.length) return 'other'
  // No other topic has had the name between two times at which this one had it.
  const spansDump = dump.takenMs <= stored.seenMs && stored.partitions.some((one) => one.firstUploadMs < dump.takenMs)
  const verdicts = new Set<Verdict>(spansDump ? ['same'] : [])
  for (const [index, found] of stored.partitions.entries()) {
    const partition = partitionIn(dump, dumped, index)
    if (partition !== undefined) verdicts.add(await compareRecords(context, store, found, partition))
    if (verdicts.has('other')) return 'other'
  }
  return verdicts.has('same') ? 'same' : 'unknown'
}

/** Compares the last record that both have. An unclean election or an earlier restore gives out offsets again. */
async function compareRecords(
  context: TieringContext,
  store: CachedStore,
  found: FoundPartition,
  dumped: PartitionInDump,
): Promise<Verdict> {
  const piece = piecesFrom(found.catalog, found.epochs, found.start).findLast(({ start }) => start < dumped.end)
  if (piece === undefined) return 'unknown'
  const end = Math.min(piece.end, dumped.end)
  let last: BatchView | undefined
  for await (const batch of dumped.batches(Math.max(piece.start, end - COMPARED_OFFSETS))) {
    if (batch.baseOffset >= end) break
    if (!batch.isControl && batch.recordCount > 0) last = batch
  }
  const record = last && [...readRecords(last)].findLast(({ offset }) => piece.start <= offset && offset < end)
  if (record === undefined) return 'unknown'
  const stored = await unlessLost(textAt(store, piece.segment, record.offset))
  if (stored === undefined) return 'unknown'
  if (stored !== textOf(record)) return 'other'
  // A segment without a time index was not uploaded from a log. An earlier restore may have made it of this dump.
  return (await unlessLost(context.store.index(piece.segment, 'timestamp')))?.length ? 'same' : 'unknown'
}

const textOf = ({ timestamp, key, value }: DecodedRecord): string =>
  [timestamp, key?.toString('base64'), value?.toString('base64')].join()

/** Returns undefined if the segment has no record at this offset, as after a loss. */
async function textAt(store: CachedStore, segment: RemoteSegment, offset: number): Promise<string | undefined> {
  const at = await seekOffset(store, segment, offset)
  if (at.position >= segment.sizeBytes) return undefined
  const { bytes, batches } = await store.batches(segment, at, 1)
  const record = batches[0]!.isControl ? undefined : [...readRecords(batches[0]!)].find((one) => one.offset === offset)
  const text = record && textOf(record)
  release(bytes)
  return text
}
