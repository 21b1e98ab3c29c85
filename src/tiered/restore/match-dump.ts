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
  const match: DumpMatch = { joined: new Map(), dropped: [], notes: [], problems: [] }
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
    if (id !== undefined && gone[id] === 'deleted') drop(match.notes, 'is left out: it was deleted after the dump')
    else if (stored === undefined) match.notes.push(...earlierOffsetsLost(dumped))
    else if (!(await isAnother(store, dump!, dumped, stored))) match.joined.set(name, dumped)
    else if (id === stored.id) drop(match.problems, 'has other records than the store at the same offsets')
    else if (dump!.takenMs > stored.seenMs)
      drop(match.problems, 'is a later one than the topic of that name in the store')
    else drop(match.notes, 'is left out: it was deleted after the dump, and the store has a new one of that name')
  }
  const unsure = [...match.joined.values()].filter(({ id }) => id === undefined).map(({ name }) => name)
  if (unsure.length > 0)
    match.notes.push(
      `the dump has no topic ids, so its records and group offsets go to the topics with the same names: ${listed(unsure)}; ` +
        'if one was created again after the dump, its groups skip records',
    )
  return match
}

function earlierOffsetsLost({ name, configs, partitions }: TopicInDump): string[] {
  if (configs['remote.storage.enable']?.toLowerCase() !== 'true') return []
  const starts = partitions.flatMap(({ startOffset }, at) => (startOffset > 0 ? `${name}-${at}@${startOffset}` : []))
  const lacking = starts.length > 0 ? `, which has no offsets below ${listed(starts)}` : ''
  return [`the store does not have the tiered topic ${name}, so it is loaded from the dump${lacking}`]
}

async function isAnother(store: CachedStore, dump: DumpedRecords, dumped: TopicInDump, stored: FoundTopic) {
  if ((dumped.id ?? stored.id) !== stored.id || dumped.partitions.length > stored.partitions.length) return true
  for (const [index, found] of stored.partitions.entries()) {
    const partition = partitionIn(dump, dumped, index)
    if (partition !== undefined && (await differs(store, found, partition))) return true
  }
  return false
}

/** Compares the last record that both have. An unclean election or an earlier restore gives out offsets again. */
async function differs(store: CachedStore, found: FoundPartition, dumped: PartitionInDump): Promise<boolean> {
  const piece = piecesFrom(found.catalog, found.epochs, found.start).findLast(({ start }) => start < dumped.end)
  if (piece === undefined) return false
  const end = Math.min(piece.end, dumped.end)
  let last: BatchView | undefined
  for await (const batch of dumped.batches(Math.max(piece.start, end - COMPARED_OFFSETS))) {
    if (batch.baseOffset >= end) break
    if (!batch.isControl && batch.recordCount > 0) last = batch
  }
  const record = last && [...readRecords(last)].findLast(({ offset }) => piece.start <= offset && offset < end)
  if (record === undefined) return false
  const stored = await unlessLost(textAt(store, piece.segment, record.offset))
  return stored !== undefined && stored !== textOf(record)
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
