import { ErrorCode, errorName } from '../../../../protocol/errors.ts'
import type { Client } from '../../../tools/client/client.ts'
import { startsOfLast } from '../../../tools/client/last-records.ts'
import { currentLeaders } from '../../../tools/client/leader-watch.ts'
import { ISOLATION, type IsolationLevel, OFFSET_OF, offsetsAt } from '../../../tools/client/offsets.ts'
import { isPassingForTopic, retrying } from '../../../tools/client/retry.ts'
import {
  type LedPartition,
  NO_LEADER,
  partitionKey,
  type TopicPartition,
} from '../../../tools/client/topic-partitions.ts'
import { movedText, type Position } from '../../../tools/client/topic-reader.ts'
import { CommandError } from '../common/command-error.ts'
import { parseTime } from '../common/times.ts'

/** Position in each partition at which reading begins. */
type Start =
  | { readonly kind: 'beginning' | 'end' }
  | { readonly kind: 'offset'; readonly offset: number }
  /** Reading begins `count` records before the end of the partition. */
  | { readonly kind: 'last'; readonly count: number }
  | { readonly kind: 'time'; readonly timestamp: number }

/** Describes where reading starts and stops in each partition. */
export interface Range {
  readonly start: Start
  /** Reading stops before the first record whose timestamp is at or after this time. */
  readonly untilMs: number | undefined
  readonly isolationLevel: IsolationLevel
  readonly stopsAtEnd: boolean
  /** As for TopicReader. */
  readonly resetsTo?: number
}

export interface RangeArguments {
  until: string | undefined
  readCommitted: boolean
  offset: string | undefined
  fromBeginning: boolean
  timestamp: string | undefined
  exit: boolean
}

/**
 * Returns the range of records that the command-line options select. Throws a CommandError if the options are invalid.
 */
export const rangeOf = (options: RangeArguments): Range => ({
  start: startOf(options),
  untilMs: options.until === undefined ? undefined : parseTime('until', options.until),
  isolationLevel: options.readCommitted ? ISOLATION.READ_COMMITTED : ISOLATION.READ_UNCOMMITTED,
  stopsAtEnd: options.exit,
})

export const printNote = (text: string): void => void process.stderr.write(`${text}\n`)

function startOf({ offset, fromBeginning, timestamp, exit }: RangeArguments): Start {
  if (offset !== undefined) return parseOffset(offset)
  if (fromBeginning) return { kind: 'beginning' }
  if (timestamp !== undefined) return { kind: 'time', timestamp: parseTime('timestamp', timestamp) }
  return { kind: exit ? 'beginning' : 'end' }
}

/**
 * Parses the value of --offset. As in kcat, the value may be `beginning`, `end`, an offset, `-N` for the last N
 * records, or `s@` followed by a time. As in Redpanda's tool rpk, the value may also be `@` followed by a time.
 */
function parseOffset(text: string): Start {
  if (/^(?:beginning|earliest|start)$/.test(text)) return { kind: 'beginning' }
  if (/^(?:end|latest)$/.test(text)) return { kind: 'end' }
  if (/^\d{1,15}$/.test(text)) return { kind: 'offset', offset: Number(text) }
  if (/^-\d{1,15}$/.test(text)) return { kind: 'last', count: -Number(text) }
  if (/^s?@/.test(text)) return { kind: 'time', timestamp: parseTime('offset', text.replace(/^s?@/, '')) }
  throw new CommandError(`--offset ${text}: write beginning, end, an offset, or -5 for the last five records.`)
}

const UNPLACED: Partial<Record<Start['kind'], number>> = { beginning: OFFSET_OF.EARLIEST, end: OFFSET_OF.LATEST }

/**
 * Returns the offsets at which reading starts and stops in each partition. `committed` holds a group's committed
 * offsets, keyed by `partitionKey`. If a partition has a committed offset, that offset is used instead of `start`,
 * unless the partition ends before it.
 */
export async function startPositions(
  client: Client,
  partitions: readonly TopicPartition[],
  range: Range,
  committed: ReadonlyMap<string, number | undefined> = new Map(),
): Promise<Position[]> {
  const lookUp = async () => {
    const leaders = await currentLeaders(client, [...new Set(partitions.map(({ topic }) => topic))])
    const led = partitions.map((one) => ({ ...one, leaderId: leaders.leaderIdOf(one) ?? NO_LEADER }))
    // A partition without a leader does not keep the others from being read.
    const unplaced = range.stopsAtEnd ? undefined : UNPLACED[range.start.kind]
    const later = led.filter(({ leaderId }) => leaderId === NO_LEADER && unplaced !== undefined)
    const now = led.filter((one) => !later.includes(one))
    return [
      ...(await positionsAtLeaders(client, now, range, committed)),
      ...later.map((one) => ({ ...one, first: 0, offset: committed.get(partitionKey(one)) ?? unplaced!, end: 0 })),
    ]
  }
  const positions = await retrying(client, lookUp, { passes: isPassingForTopic })
  if (range.start.kind === 'last') {
    const open = positions.filter((one) => committed.get(partitionKey(one)) === undefined)
    const logs = open.map((one) => ({ ...one, end: one.offset }))
    const starts = await startsOfLast(client, logs, range.start.count, range.isolationLevel)
    for (const [at, one] of open.entries()) one.offset = starts[at]!
  }
  return positions
}

async function positionsAtLeaders(
  client: Client,
  partitions: readonly LedPartition[],
  { start, untilMs, isolationLevel, resetsTo }: Range,
  committed: ReadonlyMap<string, number | undefined>,
): Promise<(Position & { readonly first: number })[]> {
  const firsts = await offsetsAt(client, partitions, OFFSET_OF.EARLIEST)
  const ends = await offsetsAt(client, partitions, OFFSET_OF.LATEST, isolationLevel)
  const untils = untilMs === undefined ? undefined : await offsetsAt(client, partitions, untilMs, isolationLevel)
  const times = start.kind === 'time' ? await offsetsAt(client, partitions, start.timestamp) : undefined
  // An earlier reader may have passed an open transaction.
  const ahead = partitions.filter(
    (one) => (committed.get(partitionKey(one)) ?? 0) > ends.get(partitionKey(one))!.offset,
  )
  const highWatermarks = await offsetsAt(client, ahead, OFFSET_OF.LATEST)
  const positions = partitions.map((one) => {
    const key = partitionKey(one)
    const [first, end] = [firsts.get(key)!.offset, ends.get(key)!.offset]
    const atTime = times?.get(key)?.offset ?? -1
    const wanted = startOffset(start, { first, end, atTime: atTime < 0 ? end : atTime })
    const stored = committed.get(key)
    const isKept = stored !== undefined && stored <= (highWatermarks.get(key)?.offset ?? end)
    const begun = wanted <= end ? wanted : resetsTo === OFFSET_OF.EARLIEST ? first : end
    const until = untils?.get(key)?.offset ?? -1
    const position = { ...one, first, offset: Math.max(isKept ? stored : begun, first), end: until < 0 ? end : until }
    if (stored !== undefined && stored !== position.offset) printNote(movedText(position, stored))
    return { position, wanted, end }
  })
  const hasOffsets = [...committed.values()].some((offset) => offset !== undefined)
  const isBeyond = positions.length > 0 && positions.every(({ wanted, end }) => wanted > end)
  if (start.kind === 'offset' && isBeyond && resetsTo === undefined && !hasOffsets) {
    const last = Math.max(...positions.map(({ end }) => end))
    const code = errorName(ErrorCode.OFFSET_OUT_OF_RANGE)
    throw new CommandError(`--offset ${start.offset} is beyond the end of the log, ${last} (${code}).`)
  }
  return positions.map(({ position }) => position)
}

function startOffset(start: Start, { first, end, atTime }: { first: number; end: number; atTime: number }): number {
  switch (start.kind) {
    case 'beginning':
      return first
    case 'end':
    case 'last':
      return end
    case 'offset':
      return start.offset
    case 'time':
      return atTime
  }
}
