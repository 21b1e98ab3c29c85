import { ErrorCode } from '../../../protocol/errors.ts'
import type { Random } from '../../base/random.ts'
import type { Clock } from '../../base/time.ts'
import { ErrorContext, FullContext, IncrementalContext, SessionlessContext } from './fetch-context.ts'
import {
  type FetchContext,
  FINAL_EPOCH,
  INITIAL_EPOCH,
  MAX_INT32,
  NO_SESSION,
  nameWeightOfAll,
  nextSessionEpoch,
  type SessionRequest,
  type SessionResult,
  update,
} from './session.ts'
import { SessionShard } from './session-shard.ts'

export type { SessionPartition, SessionRequest, SessionResult } from './session.ts'

/**
 * The fetch session cache is split into this many shards, each with its own limit on the number of sessions
 * (KAFKA-9401).
 */
const SHARDS = 8
/**
 * The maximum number of partitions that all fetch sessions together may hold. A limit on the number of sessions is not
 * enough, since one session may name as many partitions as fit into a request.
 */
export const MAX_CACHED_PARTITIONS = 400_000
const IDS_PER_SHARD = Math.floor(MAX_INT32 / SHARDS)

/** Incremental fetch sessions of one broker (KIP-227). */
export class FetchSessionCache {
  readonly #clock: Clock
  readonly #shards: SessionShard[]
  readonly #maxPartitions: () => number
  #nextShard = 0

  /**
   * Creates the cache. `slots` is the maximum number of cached sessions (`max.incremental.fetch.session.cache.slots`).
   */
  constructor(options: { clock: Clock; random: Random; slots: number; maxPartitions?: () => number }) {
    this.#clock = options.clock
    this.#maxPartitions = options.maxPartitions ?? (() => MAX_CACHED_PARTITIONS)
    const slots = Math.floor(options.slots / SHARDS)
    this.#shards = Array.from({ length: SHARDS }, (_, index) => {
      return new SessionShard({ firstId: index * IDS_PER_SHARD, ids: IDS_PER_SHARD, slots, random: options.random })
    })
  }

  /** The number of open sessions. */
  get size(): number {
    return this.#shards.reduce((sum, shard) => sum + shard.sessions.size, 0)
  }

  /** The number of partitions in all open sessions (Kafka's metric NumIncrementalFetchPartitionsCached). */
  get partitions(): number {
    let sum = 0
    for (const shard of this.#shards) for (const session of shard.sessions.values()) sum += session.size
    return sum
  }

  /**
   * The number of sessions that were evicted to make room for other sessions (Kafka's metric
   * IncrementalFetchSessionEvictionsPerSec).
   */
  get evictions(): number {
    return this.#shards.reduce((sum, shard) => sum + shard.evictions, 0)
  }

  /**
   * Starts handling a Fetch request: opens, continues or closes its fetch session, as the request asks. Returns the
   * context for serving the request, which also carries any session error.
   */
  begin(request: SessionRequest): FetchContext {
    const { sessionId, sessionEpoch } = request
    if (sessionEpoch === INITIAL_EPOCH || sessionEpoch === FINAL_EPOCH) {
      if (sessionId !== NO_SESSION) this.#shardOf(sessionId)?.close(sessionId)
      return sessionEpoch === FINAL_EPOCH ? new SessionlessContext(request) : new FullContext(request, this.#open)
    }
    const shard = this.#shardOf(sessionId)
    const session = shard?.sessions.get(sessionId)
    if (shard === undefined || session === undefined) return new ErrorContext(ErrorCode.FETCH_SESSION_ID_NOT_FOUND)
    if (session.epoch !== sessionEpoch) return new ErrorContext(ErrorCode.INVALID_FETCH_SESSION_EPOCH)
    if (session.byTopicId !== request.byTopicId) return new ErrorContext(ErrorCode.FETCH_SESSION_TOPIC_ID_ERROR)

    // This comes first: a Fetch that still waits must never answer with partitions that it has not authorized.
    session.epoch = nextSessionEpoch(session.epoch)
    const oldWeight = session.size + session.nameWeight
    update(session, request)
    if (session.partitions.size === 0) {
      shard.close(sessionId)
      return new SessionlessContext(request)
    }
    session.usedMs = this.#clock.monotonicMs()
    session.size = session.partitions.size
    if (session.size + session.nameWeight > oldWeight && !this.#hasRoom(0)) {
      shard.close(sessionId)
      return new ErrorContext(ErrorCode.FETCH_SESSION_ID_NOT_FOUND)
    }
    return new IncrementalContext(session)
  }

  readonly #open = (request: SessionRequest, results: readonly SessionResult[]): number => {
    if (!this.#hasRoom(results.length + nameWeightOfAll(results))) return NO_SESSION
    const shard = this.#shards[this.#nextShard]!
    this.#nextShard = (this.#nextShard + 1) % SHARDS
    return shard.open(request, results, this.#clock.monotonicMs())
  }

  /**
   * Returns whether the cache has room for `added` more partitions. If the cache is too full, this method first drops
   * idle sessions to make room.
   */
  #hasRoom(added: number): boolean {
    if (this.#weight + added <= this.#maxPartitions()) return true
    for (const shard of this.#shards) shard.dropIdle(this.#clock.monotonicMs())
    return this.#weight + added <= this.#maxPartitions()
  }

  /**
   * The weighted number of partitions in all sessions, which is compared with the cache's partition limit. A partition
   * with a long topic name counts as several partitions, since the name takes more memory.
   */
  get #weight(): number {
    let sum = 0
    for (const shard of this.#shards)
      for (const { size, nameWeight } of shard.sessions.values()) sum += size + nameWeight
    return sum
  }

  #shardOf(sessionId: number): SessionShard | undefined {
    return this.#shards[Math.floor(sessionId / IDS_PER_SHARD)]
  }
}
