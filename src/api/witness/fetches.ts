import type { FetchRequest, FetchResponse } from '../../../protocol/api/01-fetch.ts'
import type { ListOffsetsRequest } from '../../../protocol/api/02-list-offsets.ts'
import { API_KEY } from '../../../protocol/api/index.ts'
import { partitionKey } from '../../../protocol/topic-partition.ts'
import type { FileRange } from '../../base/chunks.ts'
import type { TopicImage } from '../../metadata/image.ts'
import type { Partition } from '../../replica/partition.ts'
import type { ReplicaManager } from '../../replica/replica-manager.ts'
import { fetcherOf } from '../of-cluster.ts'
import type { Cursor, FetchPosition, Link, Listing } from './facts.ts'
import { type ReadingContext, reading } from './reading.ts'

const READ_COMMITTED = 1
const NO_SESSION = -1
const LATEST = -1n
/** Of all connections together. The reads beyond it go unnoticed until others disconnect. */
const MAX_CURSORS = 100_000

const piecesOf = (records: unknown): readonly (Buffer | FileRange)[] =>
  Array.isArray(records) ? records : [records as Buffer]

/** Returns, by topic, the partitions of which a request wants another offset than the latest. Most requests have none. */
function notAskedForEnd({ topics }: ListOffsetsRequest): Map<string, Set<number>> {
  const found = new Map<string, Set<number>>()
  for (const { name, partitions } of topics)
    for (const { partitionIndex, timestamp } of partitions)
      if (timestamp !== LATEST) found.set(name, (found.get(name) ?? new Set<number>()).add(partitionIndex))
  return found
}

export type Replicas = Pick<ReplicaManager, 'partition'> & Partial<Pick<ReplicaManager, 'clearedOffsetOf'>>

type Asked = FetchRequest['topics'][number]['partitions']

/** One connection that fetches. */
interface Fetcher {
  /** By topic name, so that a topic that is created again takes the place of the former. */
  readonly cursors: Map<string, Map<number, Followed>>
  /** The number of its last full Fetch. */
  fullIn: number
  /** A session that knows topics by name keeps its offsets when a topic is created again. By `partitionKey`. */
  ofDeleted?: Map<string, number> | undefined
}

const newFetcher = (): Fetcher => ({ cursors: new Map(), fullIn: 0 })

const keyOf = ({ topic, index }: Pick<Cursor, 'topic' | 'index'>): string => partitionKey({ topic, partition: index })

class Followed implements Cursor {
  readonly topic: string
  readonly topicId: string
  readonly index: number
  offset = -1
  clearedOffset = 0
  replica: Partition
  /** The number of the last Fetch that has named the partition. */
  namedIn = 0
  /** The number of the last Fetch of which the listeners were told, or 0 if they must hear of the next. */
  toldIn = 0
  /** The number of the last Fetch before an error for the partition, or before its session forgot it. */
  droppedAfter = 0
  readonly #fetcher: Fetcher

  constructor(fetcher: Fetcher, replica: Partition) {
    this.topic = replica.topic
    this.topicId = replica.topicId
    this.index = replica.index
    this.replica = replica
    this.#fetcher = fetcher
  }

  get isAsked(): boolean {
    return this.namedIn >= this.#fetcher.fullIn
  }

  get hasPosition(): boolean {
    return this.isAsked && this.namedIn > this.droppedAfter
  }
}

/** Follows where the connections of consumers read. */
export class Fetches {
  readonly #replicas: () => Replicas
  readonly #mayRead: (link: Link, topic: string) => boolean
  readonly #fetchers = new Map<Link, Fetcher>()
  #count = 0
  /** Counts the Fetch requests. */
  #number = 0
  /** The listeners have forgotten the requests up to this number. */
  #forgotten = 0
  /** The cursors to tell of in the current request. */
  readonly #changed: Followed[] = []

  constructor(replicas: () => Replicas, mayRead: (link: Link, topic: string) => boolean) {
    this.#replicas = replicas
    this.#mayRead = mayRead
  }

  requested(request: FetchRequest, context: ReadingContext): void {
    const { link, tell, topicOf } = context
    if (fetcherOf(request).isBroker || !link.connection.isOpen) return
    const fetcher = this.#fetchers.getOrInsertComputed(link, newFetcher)
    this.#begin(fetcher, request, context)
    for (const { topic: name, topicId, partitions } of request.topics) {
      const topic = topicOf(name, topicId)
      if (topic !== undefined) this.#move(fetcher, topic, partitions, context)
    }
    if (this.#changed.length === 0) return
    const options = { isCommitted: request.isolationLevel === READ_COMMITTED, hasRack: Boolean(request.rackId) }
    for (const cursor of this.#changed.splice(0)) {
      // A session names only what has changed. A follower can become the leader without a sign in its answers.
      if (request.sessionEpoch !== NO_SESSION || !cursor.replica.isLeader) cursor.toldIn = 0
      this.#skipCleared(cursor)
      tell.fetching(link, cursor, options)
    }
  }

  #begin(fetcher: Fetcher, request: FetchRequest, { topicOf }: ReadingContext): void {
    for (const { topic, topicId, partitions } of request.forgottenTopicsData) {
      const name = topic || topicOf(undefined, topicId)?.name
      if (name !== undefined) for (const index of partitions) this.#drop(fetcher, name, index)
    }
    this.#number++
    if (request.sessionEpoch > 0) return
    fetcher.fullIn = this.#number
    fetcher.ofDeleted = request.sessionEpoch === 0 && request.topics[0]?.topic ? new Map() : undefined
  }

  #move(fetcher: Fetcher, { name, id }: TopicImage, asked: Asked, { link, tell }: ReadingContext): void {
    if (!fetcher.cursors.has(name) && this.#mayRead(link, name)) fetcher.cursors.set(name, new Map())
    const cursors = fetcher.cursors.get(name)
    if (cursors === undefined) return
    for (const { partition: index, fetchOffset } of asked) {
      const found = cursors.get(index)
      const known = found?.topicId === id ? found : undefined
      if (known?.offset === fetchOffset && known.toldIn > this.#forgotten) {
        known.namedIn = this.#number
        continue
      }
      const replica = this.#replicas().partition(name, index)
      const cursor = replica && (known ?? this.#add(fetcher, replica, tell))
      if (cursor === undefined) continue
      // Of a partition that is named twice, the last entry counts.
      if (cursor.toldIn !== this.#number) this.#changed.push(cursor)
      cursor.offset = fetchOffset
      cursor.replica = replica!
      cursor.namedIn = cursor.toldIn = this.#number
    }
  }

  readonly readings = [
    reading(API_KEY.FETCH, (request, response, context) => {
      if (!fetcherOf(request).isBroker) this.#answered(response, context)
    }),
    reading(API_KEY.LIST_OFFSETS, (request, { topics }, { link, tell, topicOf }) => {
      const notForEnd = notAskedForEnd(request)
      for (const { name, partitions } of topics) {
        const topic = topicOf(name, undefined)
        const [cursors, others] = [this.#fetchers.get(link)?.cursors.get(name), notForEnd.get(name)]
        const listings: Listing[] = []
        for (const { partitionIndex: index, errorCode, offset = -1, oldStyleOffsets } of partitions) {
          if (errorCode) continue
          const isEnd = !others?.has(index)
          listings.push({ index, offset: oldStyleOffsets?.[0] ?? offset, isEnd, cursor: cursors?.get(index) })
        }
        if (topic && listings.length > 0) tell.listed(link, topic, listings)
      }
    }),
  ]

  /** Makes the next Fetch that names a partition tell of it, even if nothing has changed. */
  retell(): void {
    this.#forgotten = this.#number
  }

  /** Leaves out a partition after an error such as OFFSET_OUT_OF_RANGE, until a Fetch names it again. */
  *positions(): Generator<FetchPosition> {
    for (const [link, { cursors, ofDeleted = [] }] of this.#fetchers) {
      for (const [key, offset] of ofDeleted) yield { link, key, offset }
      for (const ofTopic of cursors.values())
        for (const cursor of ofTopic.values())
          if (cursor.hasPosition) yield { link, key: keyOf(cursor), offset: cursor.offset }
    }
  }

  #drop({ cursors, ofDeleted }: Fetcher, topic: string, index: number): void {
    ofDeleted?.delete(keyOf({ topic, index }))
    const cursor = cursors.get(topic)?.get(index)
    if (cursor !== undefined) cursor.droppedAfter = this.#number
  }

  forget(link: Link): void {
    for (const { size } of this.#fetchers.get(link)?.cursors.values() ?? []) this.#count -= size
    this.#fetchers.delete(link)
  }

  forgetTopic(name: string): void {
    for (const { cursors: ofLink, ofDeleted } of this.#fetchers.values()) {
      for (const cursor of ofLink.get(name)?.values() ?? [])
        if (cursor.hasPosition) ofDeleted?.set(keyOf(cursor), cursor.offset)
      this.#count -= ofLink.get(name)?.size ?? 0
      ofLink.delete(name)
    }
  }

  #answered({ responses = [] }: typeof FetchResponse.Input, context: ReadingContext): void {
    const { link, tell, topicOf } = context
    const ofLink = this.#fetchers.get(link)?.cursors
    for (const { topic, topicId, partitions } of responses) {
      const name = topic || topicOf(undefined, topicId)?.name
      if (name === undefined) continue
      if (!partitions[0]?.errorCode) tell.fetchedFrom(link, name)
      for (const { partitionIndex, errorCode, records } of partitions) {
        if (!errorCode && !records?.length) continue
        const cursor = ofLink?.get(name)?.get(partitionIndex)
        if (cursor === undefined) continue
        cursor.toldIn = 0
        this.#skipCleared(cursor)
        if (errorCode) this.#failed(cursor, context)
        else tell.delivered(link, cursor, piecesOf(records))
      }
    }
  }

  #failed(cursor: Followed, { link, tell }: ReadingContext): void {
    cursor.droppedAfter = this.#number
    tell.fetchFailed(link, cursor)
  }

  /** A Fetch from an offset that a test has cleared is served from the new log start, also if it was already waiting. */
  #skipCleared(cursor: Followed): void {
    cursor.clearedOffset = this.#replicas().clearedOffsetOf?.(cursor) ?? 0
    if (cursor.offset >= 0) cursor.offset = Math.max(cursor.offset, cursor.clearedOffset)
  }

  #add(fetcher: Fetcher, replica: Partition, tell: ReadingContext['tell']): Followed | undefined {
    if (this.#count >= MAX_CURSORS) return void tell.overlooked()
    const cursors = fetcher.cursors.get(replica.topic)!
    if (!cursors.has(replica.index)) this.#count++
    fetcher.ofDeleted?.delete(keyOf(replica))
    return cursors.set(replica.index, new Followed(fetcher, replica)).get(replica.index)
  }
}
