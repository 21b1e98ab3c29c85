import { ErrorCode } from '../../../protocol/errors.ts'
import { ZERO_UUID } from '../../../protocol/wire/uuid.ts'
import type { Chunk } from '../../base/chunks.ts'
import type { FetchEntry } from '../serve/fetch-entry.ts'
import type { FetchSet } from '../serve/fetch-set.ts'

/** One partition of a Fetch request. `topic` is '' if the request gave an id that this broker does not know. */
export interface SessionPartition {
  topic: string
  topicId: string
  partition: number
  fetchOffset: number
  currentLeaderEpoch: number
  lastFetchedEpoch: number
  logStartOffset: number
  partitionMaxBytes: number
}

/** The fields of a Fetch request that concern its session (KIP-227). */
export interface SessionRequest {
  sessionId: number
  sessionEpoch: number
  /** True from Fetch v13 on, which names topics by id. */
  byTopicId: boolean
  /** True if the client is a follower, whose session may evict the sessions of consumers. */
  fromFollower: boolean
  /** Partitions in the order of the request. Topic ids are resolved to names where they are known. */
  partitions: readonly SessionPartition[]
  forgotten: readonly { topic: string; topicId: string; partition: number }[]
  /**
   * Returns the name for a topic id, or '' if the id is unknown. The session calls this function to try again to
   * resolve ids that were unknown earlier.
   */
  nameOf?: ((topicId: string) => string) | undefined
}

/**
 * The part of a partition's fetch result that a fetch session needs in order to detect changes since its last response.
 */
export interface SessionResult {
  topic: string
  topicId: string
  partition: number
  errorCode: number
  highWatermark: number
  logStartOffset: number
  preferredReadReplica: number
  records: readonly Chunk[]
  divergingEpoch?: { epoch: number; endOffset: number } | undefined
}

export interface SessionAnswer<Result> {
  errorCode: number
  sessionId: number
  /**
   * The results, grouped by topic. Consecutive partitions of one topic share an entry, so a topic may appear more than
   * once, as in Apache Kafka.
   */
  responses: { topic: string; topicId: string; partitions: Result[] }[]
}

/** Handles one Fetch request, with or without a session. */
export interface FetchContext {
  /**
   * The error code of the fetch session. If it is not 0, nothing is fetched, and `build([])` returns the error
   * response.
   */
  readonly errorCode: number
  readonly partitions: FetchSet
  /**
   * Builds the response, and frees any fetched records that are not sent.
   * @param results those of the authorized partitions in their order, then those of the unauthorized ones
   */
  build<Result extends SessionResult>(results: readonly Result[]): SessionAnswer<Result>
  /**
   * Builds the response for a throttled client. The response has no partitions, and the session's state does not
   * change.
   */
  throttled(): SessionAnswer<never>
}

export const INITIAL_EPOCH = 0
export const FINAL_EPOCH = -1
export const MAX_INT32 = 0x7fffffff
export const NO_SESSION = 0

/** Returns the next fetch session epoch. After 2147483647 it wraps around to 1. */
export function nextSessionEpoch(epoch: number): number {
  return epoch === MAX_INT32 ? 1 : epoch + 1
}

/**
 * The state of an incremental fetch session. The client and the broker both keep this state, so that requests and
 * responses need to carry only changes.
 */
export interface Session {
  readonly id: number
  readonly privileged: boolean
  readonly byTopicId: boolean
  readonly createdMs: number
  usedMs: number
  /** The number of partitions that the session had when it was last used. Smaller sessions are evicted first. */
  size: number
  /**
   * The session cache limits its memory by counting partitions. Long topic names take extra memory, so the session is
   * charged this many extra partitions for them.
   */
  nameWeight: number
  /** Epoch expected in the next request. */
  epoch: number
  readonly partitions: Map<string, FetchEntry>
  readonly set: FetchSet
}

/** Returns the key of a partition within a session. */
export function keyOf(of: { topic: string; topicId: string; partition: number }): string {
  // The key is unambiguous, because neither topic names nor topic ids contain a colon.
  return `${of.topicId === ZERO_UUID ? of.topic : of.topicId}:${of.partition}`
}

/**
 * Long topic names count against the session cache's size limit: every 64 characters count as one extra partition.
 * Otherwise a client could fill memory with made-up names of up to 32 kB each.
 */
const nameWeightOf = (of: { topic: string; topicId: string }): number =>
  of.topicId === ZERO_UUID ? of.topic.length >>> 6 : 0

export function nameWeightOfAll(partitions: Iterable<{ topic: string; topicId: string }>): number {
  let sum = 0
  for (const partition of partitions) sum += nameWeightOf(partition)
  return sum
}

/** Applies an incremental Fetch request to the session. The request can add, change and remove partitions. */
export function update(session: Session, request: SessionRequest): void {
  for (const asked of request.partitions) {
    const key = keyOf(asked)
    const known = session.partitions.get(key)
    if (known === undefined) {
      session.partitions.set(key, session.set.add(asked))
      session.nameWeight += nameWeightOf(asked)
    } else known.update(asked)
  }
  for (const forgotten of request.forgotten) {
    const key = keyOf(forgotten)
    const known = session.partitions.get(key)
    if (known === undefined) continue
    session.partitions.delete(key)
    session.set.remove(known)
    session.nameWeight -= nameWeightOf(forgotten)
  }
  const { nameOf } = request
  if (!session.byTopicId || nameOf === undefined) return
  for (const partition of session.set.unsettled()) {
    if (partition.topic === '') partition.topic = nameOf(partition.topicId)
  }
}

/**
 * Returns the high watermark to cache in the fetch session, or -1 after an error or a diverging epoch. Incremental
 * fetches report only changes. The -1 ensures that the partition looks changed, and is reported, as soon as it
 * recovers.
 */
function sentHighWatermark(result: SessionResult): number {
  return result.errorCode !== ErrorCode.NONE || result.divergingEpoch !== undefined ? -1 : result.highWatermark
}

export function hasRecords(result: SessionResult): boolean {
  return result.records.length > 0
}

/**
 * Returns whether a partition's result has anything new for the client. If not, the response can omit the partition.
 * Also remembers the high watermark and log start offset, to compare with the next result.
 */
export function note(partition: FetchEntry, result: SessionResult): boolean {
  const news =
    hasRecords(result) ||
    result.errorCode !== ErrorCode.NONE ||
    result.highWatermark !== partition.sentHighWatermark ||
    result.logStartOffset !== partition.sentLogStartOffset ||
    result.preferredReadReplica >= 0 ||
    result.divergingEpoch !== undefined
  partition.sentHighWatermark = sentHighWatermark(result)
  partition.sentLogStartOffset = result.logStartOffset
  return news
}
