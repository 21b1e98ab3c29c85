import type { FetchRequest, FetchResponse } from '../../../protocol/api/01-fetch.ts'
import { API_KEY } from '../../../protocol/api/index.ts'
import type { FileRange } from '../../base/chunks.ts'
import type { Partition } from '../../replica/partition.ts'
import type { ReplicaManager } from '../../replica/replica-manager.ts'
import { fetcherOf } from '../of-cluster.ts'
import type { Cursor, Link } from './facts.ts'
import { placeIn, reading, type Scene } from './reading.ts'

const READ_COMMITTED = 1
const LATEST = -1n
/** Of all connections together. The reads beyond it go unnoticed until others disconnect. */
const MAX_CURSORS = 100_000

const piecesOf = (records: unknown): readonly (Buffer | FileRange)[] =>
  Array.isArray(records) ? records : [records as Buffer]

/** Follows where the connections of consumers read. */
export class Fetches {
  readonly #replicas: () => Pick<ReplicaManager, 'partition'>
  readonly #mayRead: (link: Link, topic: string) => boolean
  /** By topic name, so that a topic that is created again takes the place of the former. */
  readonly #cursors = new Map<Link, Map<string, Map<number, Cursor>>>()
  #count = 0

  constructor(replicas: () => Pick<ReplicaManager, 'partition'>, mayRead: (link: Link, topic: string) => boolean) {
    this.#replicas = replicas
    this.#mayRead = mayRead
  }

  requested(request: FetchRequest, { link, tell, topicOf }: Scene): void {
    if (request.topics.length === 0 || fetcherOf(request).isBroker) return
    // Of a partition that is named twice, the last entry counts.
    const named = new Set<Cursor>()
    for (const { topic: name, topicId, partitions } of request.topics) {
      const topic = topicOf(name, topicId)
      const cursors = topic && this.#cursorsOf(link, topic.name)
      if (cursors === undefined) continue
      for (const { partition: index, fetchOffset } of partitions) {
        const replica = this.#replicas().partition(topic!.name, index)
        const known = cursors.get(index)
        const cursor = replica && (known?.topicId === topic!.id ? known : this.#add(cursors, replica, tell))
        if (cursor === undefined) continue
        cursor.offset = fetchOffset
        cursor.replica = replica!
        named.add(cursor)
      }
    }
    const options = { isCommitted: request.isolationLevel === READ_COMMITTED, hasRack: Boolean(request.rackId) }
    for (const cursor of named) tell.fetching(link, cursor, options)
  }

  readonly readings = [
    reading(API_KEY.FETCH, (request, response, scene) => {
      if (!fetcherOf(request).isBroker) this.#answered(response, scene)
    }),
    reading(API_KEY.LIST_OFFSETS, (request, { topics }, { link, tell, topicOf }) => {
      const ends = new Set<string>()
      for (const { name, partitions } of request.topics)
        for (const { partitionIndex, timestamp } of partitions)
          if (timestamp === LATEST) ends.add(`${partitionIndex} ${name}`)
      for (const { name, partitions } of topics) {
        for (const { partitionIndex, errorCode, offset = -1, oldStyleOffsets } of partitions) {
          const place = errorCode ? undefined : placeIn(topicOf(name, undefined), partitionIndex)
          const isEnd = ends.has(`${partitionIndex} ${name}`)
          if (place) tell.listed(link, place, oldStyleOffsets?.[0] ?? offset, isEnd)
        }
      }
    }),
  ]

  forget(link: Link): void {
    for (const { size } of this.#cursors.get(link)?.values() ?? []) this.#count -= size
    this.#cursors.delete(link)
  }

  forgetTopic(name: string): void {
    for (const ofLink of this.#cursors.values()) {
      this.#count -= ofLink.get(name)?.size ?? 0
      ofLink.delete(name)
    }
  }

  #answered({ responses = [] }: typeof FetchResponse.Input, { link, tell, topicOf }: Scene): void {
    const ofLink = this.#cursors.get(link)
    if (ofLink === undefined) return
    for (const { topic, topicId, partitions } of responses) {
      const cursors = ofLink.get(topicOf(topic, topicId)?.name ?? '')
      for (const { partitionIndex, errorCode, records } of partitions) {
        const cursor = cursors?.get(partitionIndex)
        if (cursor === undefined) continue
        if (errorCode) tell.fetchFailed(link, cursor)
        else if (records?.length) tell.delivered(link, cursor, piecesOf(records))
      }
    }
  }

  /** Returns undefined if the client has gone, or may not read the topic. */
  #cursorsOf(link: Link, topic: string): Map<number, Cursor> | undefined {
    const known = this.#cursors.get(link)?.get(topic)
    if (known !== undefined || !link.connection.isOpen) return known
    if (!this.#mayRead(link, topic)) return undefined
    const ofLink = this.#cursors.get(link) ?? this.#cursors.set(link, new Map()).get(link)!
    return ofLink.set(topic, new Map()).get(topic)
  }

  #add(cursors: Map<number, Cursor>, replica: Partition, tell: Scene['tell']): Cursor | undefined {
    const { topic, topicId, index } = replica
    if (this.#count >= MAX_CURSORS) return void tell.overlooked()
    if (!cursors.has(index)) this.#count++
    return cursors.set(index, { topic, topicId, index, offset: -1, replica }).get(index)
  }
}
