import { ANY_REPLICA_ID } from '../../../protocol/api/01-fetch.ts'
import { API_KEY } from '../../../protocol/api/index.ts'
import { ErrorCode, ProtocolError } from '../../../protocol/errors.ts'
import type { Int64 } from '../../../protocol/records/integers.ts'
import { ZERO_UUID } from '../../../protocol/wire/uuid.ts'
import type { Offset } from '../../base/brand.ts'
import { Slices } from '../../base/scheduling/slices.ts'
import { errorCodeOf } from '../error-code.ts'
import type { Partition } from '../partition.ts'
import type { ReplicaManager } from '../replica-manager.ts'
import type { ListOffsetsEntry, ListOffsetsRequest, ListOffsetsResult } from '../types.ts'
import { READ_COMMITTED } from './fetch-read.ts'

/** Timestamps with a special meaning. */
export const SPECIAL_TIMESTAMP = {
  LATEST: -1,
  EARLIEST: -2,
  /** The record with the largest timestamp (KIP-734). */
  MAX_TIMESTAMP: -3,
  /** Start of the log on the broker's own disk (KIP-405). */
  EARLIEST_LOCAL: -4,
  LATEST_TIERED: -5,
  /** First record not copied to remote storage yet (KIP-1023). */
  EARLIEST_PENDING_UPLOAD: -6,
} as const
const KNOWN_SINCE: Readonly<Record<number, number>> = { [-1]: 0, [-2]: 0, [-3]: 7, [-4]: 8, [-5]: 9, [-6]: 11 }
/**
 * The first ListOffsets version whose clients understand OFFSET_NOT_AVAILABLE. Older clients get LEADER_NOT_AVAILABLE
 * instead (KIP-207).
 */
const NOT_AVAILABLE_SINCE = 5

interface Found {
  offset: Offset
  timestamp: Int64
  leaderEpoch: number
}
const NOTHING: Found = { offset: -1, timestamp: -1, leaderEpoch: -1 }

/**
 * Looks up an offset by timestamp for each entry, and returns the results in the same order. Each entry succeeds or
 * fails independently. A partition that is named more than once gets a single result with the error INVALID_REQUEST.
 */
export async function listOffsets(
  manager: ReplicaManager,
  request: ListOffsetsRequest,
  entries: readonly ListOffsetsEntry[],
): Promise<ListOffsetsResult[]> {
  const unanswered = countByPartition(entries)
  const results: ListOffsetsResult[] = []
  const slices = new Slices(manager)
  for (const entry of entries) {
    if (slices.isOver) await slices.giveWay(request.connection, API_KEY.LIST_OFFSETS)
    const ofTopic = unanswered.get(entry.topic)!
    const count = ofTopic.get(entry.partition)!
    if (count === 0) continue
    if (count > 1) ofTopic.set(entry.partition, 0)
    const result = count > 1 ? refusal(entry, ErrorCode.INVALID_REQUEST) : listOne(manager, request, entry)
    results.push(result instanceof Promise ? await result : result)
  }
  return results
}

function countByPartition(entries: readonly ListOffsetsEntry[]): Map<string, Map<number, number>> {
  const counts = new Map<string, Map<number, number>>()
  for (const { topic, partition } of entries) {
    const ofTopic = counts.get(topic) ?? counts.set(topic, new Map()).get(topic)!
    ofTopic.set(partition, (ofTopic.get(partition) ?? 0) + 1)
  }
  return counts
}

function resultOf(entry: ListOffsetsEntry, errorCode: ErrorCode, found: Found): ListOffsetsResult {
  const { timestamp, offset, leaderEpoch } = found
  return {
    topic: entry.topic,
    partition: entry.partition,
    errorCode,
    timestamp,
    offset,
    leaderEpoch,
    oldStyleOffsets: [],
  }
}

const refusal = (entry: ListOffsetsEntry, code: ErrorCode): ListOffsetsResult => resultOf(entry, code, NOTHING)

/**
 * Looks up the offset for one partition. The result is a promise only if the records must be searched for a timestamp.
 */
function listOne(
  manager: ReplicaManager,
  request: ListOffsetsRequest,
  entry: ListOffsetsEntry,
): ListOffsetsResult | Promise<ListOffsetsResult> {
  const { timestamp } = entry
  if (timestamp < 0 && !(request.apiVersion >= (KNOWN_SINCE[Number(timestamp)] ?? Number.POSITIVE_INFINITY))) {
    return refusal(entry, ErrorCode.UNSUPPORTED_VERSION)
  }
  const partition = manager.find({ topic: entry.topic, topicId: ZERO_UUID, partition: entry.partition })
  if (typeof partition === 'number') return refusal(entry, partition)
  const { leaderEpoch, state } = partition
  const code = partition.check(entry.currentLeaderEpoch, request.replicaId !== ANY_REPLICA_ID)
  if (code !== ErrorCode.NONE) return refusal(entry, code)
  const answer = (found: Found) => resultOf(entry, ErrorCode.NONE, found)
  // A former leader may have lowered its high watermark or truncated, and "no such record" sends a consumer to the end.
  const answerIfCurrent = (found: Found) =>
    partition.leaderEpoch === leaderEpoch && partition.state === state
      ? answer(found)
      : listOne(manager, request, entry)
  const failed = (error: unknown) => {
    const code = errorCodeOf(error)
    const now = partition.check(-1, false)
    return refusal(entry, now === ErrorCode.NONE ? code : now)
  }
  try {
    if (request.apiVersion === 0) return oldStyle(manager, request, entry, partition)
    const found = lookUp(request, entry, partition)
    return found instanceof Promise ? found.then(answerIfCurrent, failed) : answer(found)
  } catch (error) {
    return failed(error)
  }
}

/**
 * Returns the offset up to which the client can read. For a consumer, that is the high watermark or the last stable
 * offset. For any other client, it is the log end offset.
 */
function readableEnd(request: ListOffsetsRequest, partition: Partition): Offset {
  if (request.replicaId !== -1) return partition.log.logEndOffset
  return request.isolationLevel === READ_COMMITTED ? partition.lastStableOffset : partition.highWatermark
}

function lookUp(request: ListOffsetsRequest, entry: ListOffsetsEntry, partition: Partition): Found | Promise<Found> {
  const { log } = partition
  switch (entry.timestamp) {
    case SPECIAL_TIMESTAMP.LATEST:
      refuseIfUnsettled(request, partition)
      return { offset: readableEnd(request, partition), timestamp: -1, leaderEpoch: partition.leaderEpoch }
    case SPECIAL_TIMESTAMP.EARLIEST:
      return foundAt(partition, log.logStartOffset)
    case SPECIAL_TIMESTAMP.EARLIEST_LOCAL:
      return foundAt(partition, log.localLogStartOffset)
    case SPECIAL_TIMESTAMP.LATEST_TIERED:
    case SPECIAL_TIMESTAMP.EARLIEST_PENDING_UPLOAD:
      return log.isTiered ? uploadBoundary(entry, partition) : NOTHING
    default:
      return search(request, entry, partition)
  }
}

const foundAt = ({ log }: Partition, offset: Offset): Found => ({
  offset,
  timestamp: -1,
  leaderEpoch: log.epochOf(offset),
})

async function uploadBoundary({ timestamp }: ListOffsetsEntry, partition: Partition): Promise<Found> {
  const { log } = partition
  await log.tiering.refresh()
  const offset = timestamp === SPECIAL_TIMESTAMP.LATEST_TIERED ? log.tiering.lastUploaded() : log.tiering.uploadedEnd()
  return 0 <= offset && offset < log.logEndOffset ? foundAt(partition, offset) : NOTHING
}

async function search(request: ListOffsetsRequest, entry: ListOffsetsEntry, partition: Partition): Promise<Found> {
  const { log } = partition
  const found =
    entry.timestamp === SPECIAL_TIMESTAMP.MAX_TIMESTAMP
      ? await log.maxTimestamp()
      : await log.offsetForTimestamp(entry.timestamp, request.timeoutMs)
  if (found !== undefined && found.offset < readableEnd(request, partition)) return found
  refuseIfUnsettled(request, partition)
  return NOTHING
}

/**
 * Refuses a consumer's request while a new leader's high watermark may still trail that of the old leader. Answering
 * could make the latest offset appear to go backwards. The risk ends once the high watermark reaches the start of the
 * new leader epoch.
 */
function refuseIfUnsettled(request: ListOffsetsRequest, partition: Partition): void {
  if (request.replicaId !== -1 || partition.knowsLatest) return
  const known = request.apiVersion >= NOT_AVAILABLE_SINCE
  throw new ProtocolError(known ? ErrorCode.OFFSET_NOT_AVAILABLE : ErrorCode.LEADER_NOT_AVAILABLE)
}

/**
 * Answers ListOffsets v0, which returns segment boundaries rather than the offset of a record. The result lists the
 * base offsets of segments last modified at or before the timestamp, newest first. The log end offset is treated as the
 * start of a segment created just now. Consumers get no offset above the high watermark.
 */
function oldStyle(
  manager: ReplicaManager,
  request: ListOffsetsRequest,
  entry: ListOffsetsEntry,
  partition: Partition,
): ListOffsetsResult {
  const { log } = partition
  const marks = log.segments.map(({ baseOffset, sizeBytes, modifiedMs }) => ({
    offset: Math.max(baseOffset, log.logStartOffset),
    modifiedMs,
    sizeBytes,
  }))
  if (log.logStartOffset < log.localLogStartOffset)
    marks.unshift({ offset: log.logStartOffset, modifiedMs: 0, sizeBytes: 0 })
  if (marks.at(-1)!.sizeBytes > 0) {
    marks.push({ offset: log.logEndOffset, modifiedMs: manager.clock.wallMs(), sizeBytes: 0 })
  }
  let newest = marks.length - 1
  if (entry.timestamp === SPECIAL_TIMESTAMP.EARLIEST) newest = 0
  else if (entry.timestamp >= 0) newest = marks.findLastIndex(({ modifiedMs }) => modifiedMs <= entry.timestamp)
  const count = Math.max(0, Math.min(entry.maxNumOffsets ?? 1, newest + 1))
  let offsets = marks.slice(newest + 1 - count, newest + 1).map(({ offset }) => offset)
  offsets.sort((a, b) => b - a)
  const { highWatermark } = partition
  if (request.replicaId === -1 && offsets.some((offset) => offset > highWatermark)) {
    offsets = [highWatermark, ...offsets.filter((offset) => offset <= highWatermark)]
  }
  return { ...refusal(entry, ErrorCode.NONE), oldStyleOffsets: offsets }
}
