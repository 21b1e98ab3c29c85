import { ErrorCode, ProtocolError } from '../../../../protocol/errors.ts'
import { HttpError } from '../../../http/routes.ts'
import { ClientError } from '../../client/client-error.ts'
import { OFFSET_OF } from '../../client/offsets.ts'
import { type LedPartition, partitionKey, partitionText } from '../../client/topic-partitions.ts'
import type { Found, Matches, ShownRecord } from '../answers.ts'
import type { Call } from '../endpoint.ts'
import { knownOffsets } from '../partitions.ts'
import { BatchReader } from './batch-reader.ts'
import { packed, unpacked } from './cursor.ts'
import type { Filter } from './filter/filter.ts'
import type { Field } from './filter/parse.ts'
import type { KeptRecord } from './kept.ts'
import type { LatestOffsets } from './latest.ts'
import { paceOf } from './pace.ts'
import { Page } from './page.ts'
import { PartitionScan, type ScanOptions, type Sink } from './partition-scan.ts'
import { readingOf, runScans } from './scans.ts'

/**
 * A filtered search responds after this long with the matches so far, so that the browser can show progress or cancel.
 */
const FILTERED_MS = 250
/**
 * The time limit for a search without a filter. The limit is generous: if a search ended before it had read every
 * partition, its results would not be in timestamp order.
 */
const UNFILTERED_MS = 3000
const MAX_PROBLEMS = 10
/**
 * A client that polls for new records sends a list with one offset per partition, and may include partitions that are
 * not being searched. The list may exceed the number of searched partitions by this many entries. Any further entries
 * are ignored.
 */
const MAX_OTHER_ENDS = 10_000
const MAX_HEADER_NAMES = 50

export interface Scope {
  readonly from: 'newest' | 'oldest' | 'offset' | 'time'
  /** The offset or the timestamp at which the search starts. */
  readonly at: number
  readonly filter: Filter | undefined
  readonly cursor: string | undefined
  readonly after?: string | undefined
  readonly latest?: LatestOffsets | undefined
}

export interface Search extends Scope {
  readonly limit: number
  /** The names of the headers to return with each record. */
  readonly headers: readonly string[]
  /** The fields to return with each record. */
  readonly columns: readonly Field[]
}

interface Start {
  /** The ranges to search, each as [partition, first offset, end offset]. */
  readonly ranges: readonly (readonly number[])[]
  readonly ends: string | null
  readonly problems: string[]
  readonly leftOut: number[]
}

/**
 * Returns the next page of records that match a search. Records from different partitions are interleaved by timestamp,
 * while those of one partition stay in offset order. Searches never run on a broker's event loop.
 */
export const search = (call: Call, partitions: readonly LedPartition[], wanted: Search): Promise<Found> =>
  BatchReader.use(paceOf(call.client.system, false), async (reader) => {
    const { from, filter, limit, latest, headers: headerNames, columns } = wanted
    const withinMs = filter || latest ? FILTERED_MS : UNFILTERED_MS
    const { matches, ends, step } = await scan(call, partitions, wanted, {
      reader,
      limit,
      isBackward: from === 'newest',
      withinMs,
    })
    const records: ShownRecord[] = []
    for (const { record, scan } of matches) {
      const alsoIn = latest?.alsoIn(record.partition, record.offset)
      records.push({ ...(await scan.line(record, call.serdes, { headerNames, columns })), ...(alsoIn && { alsoIn }) })
    }
    return {
      ...step,
      records,
      columns: columns.map(({ field }) => field),
      ends,
      fields: filter?.fields ?? [],
      headerNames: headerNamesOf(matches.map(({ record }) => record)),
    }
  })

export type Step = Omit<Matches, 'count' | 'uncommitted' | 'lines'>

/** Gives the next matches to `sink`, by default those of each partition in the order of their offsets. */
export const pour = (
  call: Call,
  partitions: readonly LedPartition[],
  wanted: Scope,
  sink: Sink,
  options: Partial<Pick<Way, 'isBackward' | 'needsAll'>> = {},
): Promise<{ step: Step; ends: string | null }> =>
  BatchReader.use(paceOf(call.client.system, false), (reader) =>
    scan(call, partitions, wanted, { reader, limit: 1, isBackward: false, withinMs: FILTERED_MS, sink, ...options }),
  )

type Way = Pick<ScanOptions, 'reader' | 'limit' | 'isBackward' | 'sink' | 'needsAll'> & { readonly withinMs: number }

async function scan(call: Call, partitions: readonly LedPartition[], wanted: Scope, way: Way) {
  const { client } = call
  const { filter, cursor, latest } = wanted
  const { ranges, ends, problems, leftOut } =
    cursor === undefined ? await startOf(call, partitions, wanted) : resumed(cursor, partitions)
  const { readers, fetchBytes } = readingOf(client)
  const options = { ...way, client, filter, fetchBytes, only: latest }
  const byIndex = new Map(partitions.map((partition) => [partition.partition, partition]))
  const scans = ranges.map(([partition, low, high]) => {
    const led = byIndex.get(partition!)
    if (led === undefined || !byIndex.delete(partition!)) throw new HttpError(400, 'The cursor is of another search.')
    return new PartitionScan(led, low!, high!, options)
  })
  const { clock } = client.system
  const deadlineMs = clock.monotonicMs() + way.withinMs
  const page = new Page(way.limit, way.isBackward)
  const unread = new Map(scans.map((scan) => [scan, scan.remaining]))
  const waiting = await runScans(scans, page, {
    readers,
    isOver: () => clock.monotonicMs() >= deadlineMs || filter?.isSpent === true || way.sink?.isFull === true,
    onFailure(scan, error) {
      problems.push(problemOf(scan.from, error))
      leftOut.push(scan.from.partition)
      unread.delete(scan)
    },
  })
  const matches = page.finish()
  // If time ran out, some partitions are still waiting to be read. Put them first in the cursor, so that the next
  // request begins with them.
  const unfinished = [...new Set([...waiting, ...unread.keys()])].filter(({ remaining }) => remaining > 0)
  const step: Step = {
    cursor: packed(unfinished.map(({ from, low, high }) => [from.partition, low, high])) || null,
    searched: [...unread].reduce((total, [scan, before]) => total + before - scan.remaining, 0),
    remaining: unfinished.reduce((total, { remaining }) => total + remaining, 0),
    problems: shortened(problems),
    leftOut,
    undecoded: undecodedOf(scans),
  }
  return { matches, ends, step }
}

function undecodedOf(scans: readonly PartitionScan[]): Found['undecoded'] {
  let count = 0
  let example: Found['undecoded']['example'] = null
  for (const scan of scans) {
    const records = scan.undecoded()
    count += records.length
    if (records[0]) example ??= { partition: scan.from.partition, offset: records[0][0], reason: records[0][1] }
  }
  return { count, example }
}

const headerNamesOf = (records: readonly KeptRecord[]): string[] =>
  [...new Set(records.flatMap(({ headers }) => headers.map(({ key }) => key)))].slice(0, MAX_HEADER_NAMES)

/**
 * Turns a partition's read error into a message for the user, so that the search can go on without that partition.
 * Throws for errors that should fail the whole request: a lost connection, an exceeded quota or a missing permission.
 */
function problemOf(partition: LedPartition, error: unknown): string {
  if (error instanceof ClientError && error.errorCode === ErrorCode.THROTTLING_QUOTA_EXCEEDED)
    throw new HttpError(503, error.message)
  if (error instanceof ClientError && error.errorCode !== ErrorCode.TOPIC_AUTHORIZATION_FAILED) return error.message
  if (error instanceof ProtocolError) return `${partitionText(partition)}: ${error.message}.`
  throw error
}

const shortened = (problems: readonly string[]): readonly string[] =>
  problems.length > MAX_PROBLEMS
    ? [...problems.slice(0, MAX_PROBLEMS), `And ${problems.length - MAX_PROBLEMS} more partitions.`]
    : problems

/**
 * Decodes the cursor that a client sends to continue a search. The cursor lists the offset ranges still to be searched.
 */
const resumed = (cursor: string, partitions: readonly LedPartition[]): Start => ({
  // A valid cursor has at most one offset range per partition. Decode up to one extra range, so that a cursor with too
  // many ranges can be detected and rejected later.
  ranges: unpacked('cursor', cursor, 3, partitions.length + 1),
  ends: null,
  problems: [],
  leftOut: [],
})

async function startOf({ client }: Call, partitions: readonly LedPartition[], wanted: Scope): Promise<Start> {
  const { from, at, after = '', latest } = wanted
  // The view is a state of its own, so the present start and end of a log do not bound it.
  if (latest) {
    const ranges = partitions.map(({ partition }) => [partition, ...latest.rangeOf(partition, wanted)])
    return { ranges, ends: null, problems: [], leftOut: [] }
  }
  const ends = await knownOffsets(client, partitions, OFFSET_OF.LATEST)
  const starts = await knownOffsets(client, partitions, from === 'time' ? at : OFFSET_OF.EARLIEST)
  const seen = new Map(
    unpacked('after', after, 2, partitions.length + MAX_OTHER_ENDS).map(([partition, offset]) => [partition!, offset!]),
  )
  const leftOut: number[] = []
  const ranges = partitions.flatMap((partition) => {
    const [start, end] = [starts, ends].map(({ offsets }) => offsets.get(partitionKey(partition)))
    if (start === undefined || end === undefined) {
      leftOut.push(partition.partition)
      return []
    }
    // A client that polls for new records has already seen everything before `last`. If `last` is beyond the end of the
    // log, the topic has been recreated, and `last` is ignored.
    const last = seen.get(partition.partition) ?? 0
    seen.set(partition.partition, end)
    // A search by timestamp gives a `start` of -1 if all records are older than the timestamp. Using `end` instead
    // makes the search range empty.
    const low = Math.max(start < 0 ? end : start, from === 'offset' ? at : 0, last > end ? 0 : last)
    return [[partition.partition, Math.min(low, end), end]]
  })
  // For each partition, `ends` holds the offset from which the client's next poll continues. Partitions that were not
  // searched keep the offset that the client sent.
  return { ranges, ends: packed([...seen]), problems: [...new Set([...ends.problems, ...starts.problems])], leftOut }
}
