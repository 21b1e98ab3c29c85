import { ErrorCode } from '../../../protocol/errors.ts'
import { ZERO_UUID } from '../../../protocol/wire/uuid.ts'
import type { Chunk } from '../../base/chunks.ts'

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
   * Returns the topic name for a topic id, or '' if this broker does not know the id. The session calls this function
   * for partitions whose topic id was unknown when they were added to the session.
   */
  nameOf?: ((topicId: string) => string) | undefined
}

/**
 * The fields of a partition's fetch result that are used to decide whether the partition has changed since the
 * session's last response.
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
  /** The partitions to fetch. Earlier partitions take priority when the response's size limit is reached. */
  readonly partitions: readonly SessionPartition[]
  /**
   * Builds the response, and releases the memory of any records that it leaves out. The caller passes one result for
   * each element of `this.partitions`: first the partitions that the client may read, in their original order, then the
   * unauthorized ones.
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
  if (epoch < 0) return FINAL_EPOCH
  return epoch === MAX_INT32 ? 1 : epoch + 1
}

/**
 * A partition in a fetch session. It holds the fetch parameters that the client last sent, and the offsets that the
 * broker last sent to the client.
 */
export interface CachedPartition extends SessionPartition {
  sentHighWatermark: number
  sentLogStartOffset: number
}

/**
 * The state of an incremental fetch session. The client and the broker both keep it, so that requests and responses
 * need to carry only changes.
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
   * How many extra partitions this session counts for in the cache's limit, because its long topic names take more
   * memory.
   */
  nameWeight: number
  /** Epoch expected in the next request. */
  epoch: number
  readonly partitions: Map<string, CachedPartition>
}

/** Returns the key of a partition within a session. */
export function keyOf(of: { topic: string; topicId: string; partition: number }): string {
  // The key is unambiguous, because neither topic names nor topic ids contain a colon.
  return `${of.topicId === ZERO_UUID ? of.topic : of.topicId}:${of.partition}`
}

/**
 * Returns the extra cost of a cached partition's topic name. The size of the session cache is measured in partitions,
 * and every 64 characters of a name cost as much as one more partition. Names must be charged for, because a client can
 * send a name of up to 32 kB for a topic that does not exist.
 */
const nameWeightOf = (of: { topic: string; topicId: string }): number =>
  of.topicId === ZERO_UUID ? of.topic.length >>> 6 : 0

export function nameWeightOfAll(partitions: Iterable<{ topic: string; topicId: string }>): number {
  let sum = 0
  for (const partition of partitions) sum += nameWeightOf(partition)
  return sum
}

export function cached(partition: SessionPartition, highWatermark: number, logStartOffset: number): CachedPartition {
  return {
    topic: partition.topic,
    topicId: partition.topicId,
    partition: partition.partition,
    fetchOffset: partition.fetchOffset,
    currentLeaderEpoch: partition.currentLeaderEpoch,
    lastFetchedEpoch: partition.lastFetchedEpoch,
    logStartOffset: partition.logStartOffset,
    partitionMaxBytes: partition.partitionMaxBytes,
    sentHighWatermark: highWatermark,
    sentLogStartOffset: logStartOffset,
  }
}

/** Applies the partitions that an incremental request adds, changes and removes. */
export function update(session: Session, request: SessionRequest): void {
  for (const asked of request.partitions) {
    const key = keyOf(asked)
    const known = session.partitions.get(key)
    if (known === undefined) {
      session.partitions.set(key, cached(asked, -1, -1))
      session.nameWeight += nameWeightOf(asked)
      continue
    }
    known.fetchOffset = asked.fetchOffset
    known.currentLeaderEpoch = asked.currentLeaderEpoch
    known.lastFetchedEpoch = asked.lastFetchedEpoch
    known.logStartOffset = asked.logStartOffset
    known.partitionMaxBytes = asked.partitionMaxBytes
  }
  for (const forgotten of request.forgotten) {
    if (session.partitions.delete(keyOf(forgotten))) session.nameWeight -= nameWeightOf(forgotten)
  }
  const { nameOf } = request
  if (!session.byTopicId || nameOf === undefined) return
  for (const partition of session.partitions.values()) {
    if (partition.topic === '') partition.topic = nameOf(partition.topicId)
  }
}

/**
 * Returns the value that the session stores as the high watermark last sent for a partition. After an error or a
 * diverging epoch the value is -1. Once the partition can be read, its real high watermark differs from -1, so the
 * partition counts as changed and is included in the response.
 */
export function sentHighWatermark(result: SessionResult): number {
  return result.errorCode !== ErrorCode.NONE || result.divergingEpoch !== undefined ? -1 : result.highWatermark
}

export function hasRecords(result: SessionResult): boolean {
  return result.records.length > 0
}

/**
 * Stores a partition's high watermark and log start offset as sent to the client. Returns false if the result has
 * nothing new for the client, so that the response can omit the partition.
 */
export function note(partition: CachedPartition, result: SessionResult): boolean {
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
