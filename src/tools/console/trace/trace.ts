// Finds the records with one key, header, text or field in all topics, for `odradek trace` and the console.
import { ExpectedError } from '../../../../protocol/expected-error.ts'
import type { Fate } from '../../../journal/record-tracer.ts'
import type { Client } from '../../client/client.ts'
import { isInternal } from '../../client/internal-topics.ts'
import { OFFSET_OF } from '../../client/offsets.ts'
import { type LedPartition, ledPartitions, namedPartitions, partitionKey } from '../../client/topic-partitions.ts'
import { count, listed, offsetRange, sentence } from '../../findings/words.ts'
import { isBinary, shownInteger } from '../../records/guesses.ts'
import type { Serdes } from '../../records/serdes.ts'
import { NO_FORMATS } from '../../records/stated-formats.ts'
import type { ShownRecord } from '../answers.ts'
import { knownOffsets } from '../partitions.ts'
import { BatchReader } from '../records/batch-reader.ts'
import { Contents } from '../records/filter/contents.ts'
import { type Criteria, filterOf } from '../records/filter/filter.ts'
import { type KeptRecord, kept, VIEWS } from '../records/kept.ts'
import { type FoundRecord, recordsAt } from '../records/lookup.ts'
import { paceOf } from '../records/pace.ts'
import { Page } from '../records/page.ts'
import { PartitionScan } from '../records/partition-scan.ts'
import { readingOf, runScans } from '../records/scans.ts'
import { shown } from '../records/shown.ts'
import { serdesOf } from '../serdes.ts'
import { fatesOf } from './fates.ts'

const DEFAULT_LIMIT = 100
const PROGRESS_MS = 100
const MAX_PROBLEMS = 10

interface Place {
  readonly topic: string
  readonly partition: number
  readonly offset: number
}

/** A place stands for its record, and for all records with the same key. */
export type Wanted = Omit<Criteria, 'keyBytes'> | Place

export interface TraceOptions {
  /** By default nothing is decoded. */
  readonly serdes?: Serdes
  /** Topics or partitions, such as `orders:0,2`. The default is all topics but the internal ones. */
  readonly topics?: readonly string[] | undefined
  /** The newest matches are kept. */
  readonly limit?: number | undefined
  /** Without a registry, looks out for schema ids, and returns `withSchemaIds`. */
  readonly namesSchemaIds?: boolean
  readonly maxMs?: number | undefined
  /** Ends the search, which then returns what it has found. */
  readonly signal?: Pick<AbortSignal, 'aborted'> | undefined
  readonly onProgress?: ((searched: number, total: number) => void) | undefined
}

export type TracedRecord = ShownRecord & Omit<Fate, 'isWhole'> & { readonly topic: string }

export interface Trace {
  /** Oldest first. */
  readonly records: readonly TracedRecord[]
  /** Both count offsets. */
  readonly searched: number
  readonly remaining: number
  /** Sentences that say what was not searched, and why. */
  readonly unread: readonly string[]
  /** Sentences that say what is not known of writers, of groups, and of a key in another format. */
  readonly unknown: readonly string[]
  /** If nothing was found: a sentence on the offsets that the searched partitions no longer have. */
  readonly removed?: string
  /** The topics in which keys or values that seem to have a schema id were searched as bytes. */
  readonly withSchemaIds?: readonly string[]
}

type Options = TraceOptions & { readonly serdes: Serdes }
type Match = KeptRecord & { readonly topic: string; readonly line: ShownRecord }
type Matches = Omit<Trace, 'records' | 'unknown'> & {
  readonly matches: readonly Match[]
  readonly doubts?: readonly string[]
}

/** Searches from the newest records back. Throws HttpError with status 404 if a wanted place has no record. */
export async function trace(client: Client, wanted: Wanted, given: TraceOptions = {}): Promise<Trace> {
  const options = { serdes: serdesOf(NO_FORMATS, undefined), ...given }
  const {
    matches,
    doubts = [],
    ...searched
  } = await BatchReader.use(paceOf(client.system, false), (reader) =>
    'topic' in wanted ? searchFrom(client, reader, wanted, options) : searchAll(client, reader, wanted, options),
  )
  const { fates, unknown } = await fatesOf(client, matches)
  const records = matches.map(({ topic, line }, at): TracedRecord => ({ topic, ...line, ...fates[at]! }))
  records.sort((one, other) => one.atMs - other.atMs || one.timestamp - other.timestamp || one.offset - other.offset)
  return { records, ...searched, unknown: [...doubts, ...unknown] }
}

async function searchFrom(client: Client, reader: BatchReader, place: Place, options: Options): Promise<Matches> {
  const { topic, partition, offset } = place
  const [led] = await namedPartitions(client, [`${topic}:${partition}`])
  const { value: found } = await recordsAt(client, reader, [{ ...led!, offset }]).next()
  const record = kept(found, VIEWS.line)
  const origin = { ...record, topic, line: await shown(record, options.serdes, topic, VIEWS.line) }
  if (found.record.key === null) return { matches: [origin], searched: 1, remaining: 0, unread: [] }
  const criteria = { keyBytes: Buffer.from(found.record.key), key: await shownKey(options.serdes, topic, found) }
  const result = await searchAll(client, reader, criteria, options)
  const others = result.matches.filter((one) => partitionKey(one) !== partitionKey(place) || one.offset !== offset)
  return { ...result, matches: [origin, ...others] }
}

/** The next hop may have written the key in another format. Returns undefined for a key that is shown as bytes. */
async function shownKey(serdes: Serdes, topic: string, found: FoundRecord): Promise<string | undefined> {
  const { key: bytes } = found.record
  const keyOnly = kept({ ...found, record: { ...found.record, value: null } }, VIEWS.record)
  const { format, decoded, plainer, problem } = (await shown(keyOnly, serdes, topic, VIEWS.record)).key!
  if (bytes!.length > VIEWS.record.bytes || format === 'bytes' || problem !== null) return undefined
  const { json, isCut } = plainer ?? decoded ?? {}
  if (json !== undefined) return isCut ? undefined : json.startsWith('"') ? JSON.parse(json) : json
  return format === null && isBinary(bytes!) ? shownInteger(bytes!)?.toString() : bytes!.toString()
}

async function searchAll(client: Client, reader: BatchReader, criteria: Criteria, options: Options): Promise<Matches> {
  const { serdes, topics, limit = DEFAULT_LIMIT, maxMs = Number.POSITIVE_INFINITY, signal, onProgress } = options
  const { clock } = client.system
  const deadlineMs = clock.monotonicMs() + maxMs
  const { readers, fetchBytes } = readingOf(client)
  const withSchemaIds = new Set<string>()
  const onSchemaId = options.namesSchemaIds ? (topic: string) => withSchemaIds.add(topic) : undefined
  const newFilter = () => filterOf(criteria, new Contents(serdes, clock, onSchemaId))!
  const scanOptions = { client, filter: newFilter(), limit, isBackward: true, reader, fetchBytes }
  const { ranges, problems } = await rangesOf(client, topics)
  const scans = ranges.map(({ led, start, end }) => new PartitionScan(led, start, end, scanOptions))
  const left = () => scans.reduce((all, { remaining }) => all + remaining, 0)
  const total = left()
  let countedMs = Number.NEGATIVE_INFINITY
  const page = new Page(limit, true)
  const failed = new Set<PartitionScan>()
  const waiting = await runScans(scans, page, {
    readers,
    isOver() {
      // Counting takes as long as there are partitions, and each of them has at least one step.
      if (clock.monotonicMs() - countedMs >= PROGRESS_MS) {
        countedMs = clock.monotonicMs()
        onProgress?.(total - left(), total)
      }
      // A filter's budget is that of one request to the console. Here `maxMs` is the limit.
      if (scanOptions.filter.isSpent) scanOptions.filter = newFilter()
      return signal?.aborted === true || clock.monotonicMs() >= deadlineMs
    },
    onFailure(scan, error) {
      if (!(error instanceof ExpectedError)) throw error
      problems.push(`Not searched: ${restOf(scan)}. ${sentence(error.message)}`)
      failed.add(scan)
    },
  })
  const matches: Match[] = []
  for (const { record, scan } of page.finish())
    matches.push({ ...record, topic: scan.from.topic, line: await scan.line(record, serdes) })
  const rest = scans.filter((scan) => scan.remaining > 0 && !failed.has(scan))
  const why = waiting.length > 0 ? 'The search has ended early' : `The limit of ${count(limit, 'record')} is reached`
  // The bytes of each key have been compared, so an undecoded one could only be the same key in another format.
  const [doubts, undecoded] = criteria.keyBytes
    ? [undecodedOf(scans, criteria), []]
    : [[], undecodedOf(scans, criteria)]
  const unread = [
    ...(rest.length > 0 ? [`${why}. Not searched: ${listed(rest.map(restOf))}.`] : []),
    ...undecoded,
    ...problems.slice(0, MAX_PROBLEMS),
    ...(problems.length > MAX_PROBLEMS ? [`And ${count(problems.length - MAX_PROBLEMS, 'more partition')}.`] : []),
  ]
  return {
    matches,
    searched: total - left(),
    remaining: left(),
    unread,
    doubts,
    ...(matches.length === 0 && removedOf(ranges)),
    ...(withSchemaIds.size > 0 && { withSchemaIds: [...withSchemaIds].sort() }),
  }
}

/** The start of a log outlasts the journals. */
function removedOf(ranges: readonly { led: LedPartition; start: number }[]): Pick<Trace, 'removed'> {
  const gone = ranges
    .filter(({ start }) => start > 0)
    .map(({ led, start }) => `${offsetRange(0, start)} of ${partitionKey(led)}`)
  return gone.length > 0 ? { removed: `Retention or DeleteRecords has removed ${listed(gone)}.` } : {}
}

const restOf = ({ from, low, high }: PartitionScan): string => `${offsetRange(low, high)} of ${partitionKey(from)}`

function undecodedOf(scans: readonly PartitionScan[], { text, where }: Criteria): string[] {
  const all = scans.flatMap((scan) => scan.undecoded().map(([offset, reason]) => ({ scan, offset, reason })))
  if (all[0] === undefined) return []
  const { scan, offset, reason } = all[0]
  const example = `offset ${offset} of ${partitionKey(scan.from)}`
  return [
    sentence(
      `${count(all.length, text || where ? 'record' : 'key')} could not be decoded, as at ${example}: ${reason}`,
    ),
  ]
}

async function rangesOf(client: Client, topics: readonly string[] = []) {
  const partitions: LedPartition[] =
    topics.length > 0
      ? await namedPartitions(client, topics)
      : ledPartitions((await client.topics(null)).filter((topic) => !isInternal(topic)))
  const ends = await knownOffsets(client, partitions, OFFSET_OF.LATEST)
  const written = partitions.filter((led) => ends.offsets.get(partitionKey(led)))
  const starts = await knownOffsets(client, written, OFFSET_OF.EARLIEST)
  const ranges = written.flatMap((led) => {
    const [start, end] = [starts, ends].map(({ offsets }) => offsets.get(partitionKey(led)))
    return start === undefined ? [] : { led, start, end: end! }
  })
  return { ranges, problems: [...ends.problems, ...starts.problems].map((problem) => `Not searched: ${problem}`) }
}
