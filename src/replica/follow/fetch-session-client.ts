import type { FetchRequest } from '../../../protocol/api/01-fetch.ts'
import { ErrorCode } from '../../../protocol/errors.ts'
import type { LeaderEpoch, Offset } from '../../base/brand.ts'
import { pushed, sortList } from '../../base/short-lists.ts'
import { INITIAL_EPOCH, NO_SESSION, nextSessionEpoch } from '../fetch-session/session.ts'

/** One partition of a follower's Fetch request. */
export interface AskedPartition {
  readonly topicId: string
  readonly index: number
  readonly fetchOffset: Offset
  readonly currentLeaderEpoch: LeaderEpoch
  readonly lastFetchedEpoch: LeaderEpoch
  readonly logStartOffset: Offset
  readonly maxBytes: number
  /** A request lists its partitions by rising rank. */
  readonly rank: number
}

type SessionFields = Required<
  Pick<typeof FetchRequest.Input, 'sessionId' | 'sessionEpoch' | 'topics' | 'forgottenTopicsData'>
>

/**
 * The client side of an incremental fetch session (KIP-227). Within a session, a request names only the partitions that
 * have changed.
 */
export class FetchSessionClient {
  #id = NO_SESSION
  #epoch = INITIAL_EPOCH
  /** The follower's copy of the leader's fetch session: each partition with the fetch parameters last sent for it. */
  readonly #asked = new Map<string, AskedPartition>()
  /** What the next request adds to `#asked` or changes in it, and what it removes. */
  #wanted = new Map<string, AskedPartition>()
  #unwanted = new Map<string, AskedPartition>()

  /** True if the next request would leave the session without partitions. */
  get isEmpty(): boolean {
    return this.#wanted.size === 0 && this.#unwanted.size === this.#asked.size
  }

  /** Returns the fetch parameters that were most recently sent to the leader for a partition of this session. */
  asked(key: string): AskedPartition | undefined {
    return this.#asked.get(key)
  }

  /** Fetches a partition with these parameters from the next request on. */
  want(key: string, partition: AskedPartition): void {
    this.#unwanted.delete(key)
    if (isSame(this.#asked.get(key), partition)) this.#wanted.delete(key)
    else this.#wanted.set(key, partition)
  }

  forget(key: string): void {
    const asked = this.#asked.get(key)
    this.#wanted.delete(key)
    if (asked !== undefined) this.#unwanted.set(key, asked)
  }

  /**
   * Builds those fields of the next Fetch request that depend on the session: its id, its epoch, and the partitions to
   * update or forget.
   */
  request(): SessionFields {
    this.#wanted.forEach((partition, key) => void this.#asked.set(key, partition))
    const gone = this.#takeUnwanted()
    const isFull = this.#epoch === INITIAL_EPOCH
    const changed = sortList([...(isFull ? this.#asked : this.#wanted).values()], byRank)
    this.#wanted = new Map()
    return {
      sessionId: this.#id,
      sessionEpoch: this.#epoch,
      topics: byTopic(changed),
      forgottenTopicsData: isFull ? [] : gone,
    }
  }

  #takeUnwanted(): SessionFields['forgottenTopicsData'] {
    if (this.#unwanted.size === 0) return []
    const gone = forgotten(this.#unwanted.values())
    for (const key of this.#unwanted.keys()) this.#asked.delete(key)
    this.#unwanted = new Map()
    return gone
  }

  /**
   * Updates the session from a Fetch response, and returns the response's error code. The caller may use the partition
   * data in the response only if that code is NONE.
   */
  accept({ errorCode, sessionId }: { errorCode: number; sessionId: number }): ErrorCode {
    if (errorCode === ErrorCode.FETCH_SESSION_ID_NOT_FOUND) this.#restart(NO_SESSION)
    else if (errorCode !== ErrorCode.NONE) this.#restart(this.#id)
    // A response has no session id if the leader had no room for a new session, or if the leader closed a session that
    // had no partitions left.
    else if (sessionId === NO_SESSION) this.#restart(NO_SESSION)
    else {
      this.#epoch = nextSessionEpoch(this.#epoch)
      this.#id = sessionId
    }
    return errorCode as ErrorCode
  }

  /**
   * Called when a Fetch request got no response. The next request will name all partitions and ask the leader to
   * replace the session with a new one.
   */
  failed(): void {
    this.#restart(this.#id)
  }

  #restart(id: number): void {
    this.#id = id
    this.#epoch = INITIAL_EPOCH
  }
}

const byRank = (one: AskedPartition, other: AskedPartition): number => one.rank - other.rank

function isSame(one: AskedPartition | undefined, other: AskedPartition): boolean {
  return (
    one !== undefined &&
    one.fetchOffset === other.fetchOffset &&
    one.currentLeaderEpoch === other.currentLeaderEpoch &&
    one.lastFetchedEpoch === other.lastFetchedEpoch &&
    one.logStartOffset === other.logStartOffset &&
    one.maxBytes === other.maxBytes
  )
}

type Topics = SessionFields['topics']

/**
 * Groups consecutive partitions of the same topic for a Fetch request. The order of the partitions is kept, because the
 * leader fills its response in that order.
 */
function byTopic(partitions: Iterable<AskedPartition>): Topics {
  let topics: { topicId: string; partitions: Topics[number]['partitions'][number][] }[] = []
  for (const {
    topicId,
    index,
    maxBytes,
    fetchOffset,
    currentLeaderEpoch,
    lastFetchedEpoch,
    logStartOffset,
  } of partitions) {
    let topic = topics.at(-1)
    if (topic?.topicId !== topicId) {
      topic = { topicId, partitions: [] }
      topics = pushed(topics, topic)
    }
    topic.partitions = pushed(topic.partitions, {
      partition: index,
      partitionMaxBytes: maxBytes,
      fetchOffset,
      currentLeaderEpoch,
      lastFetchedEpoch,
      logStartOffset,
    })
  }
  return topics
}

function forgotten(partitions: Iterable<AskedPartition>): SessionFields['forgottenTopicsData'] {
  const topics = new Map<string, number[]>()
  for (const { topicId, index } of partitions) {
    const indexes = topics.get(topicId)
    if (indexes === undefined) topics.set(topicId, [index])
    else indexes.push(index)
  }
  return [...topics].map(([topicId, indexes]) => ({ topicId, partitions: indexes }))
}
