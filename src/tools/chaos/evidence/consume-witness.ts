import type { FetchRequest, FetchResponse } from '../../../../protocol/api/01-fetch.ts'
import type { ListOffsetsResponse } from '../../../../protocol/api/02-list-offsets.ts'
import type { OffsetCommitRequest, OffsetCommitResponse } from '../../../../protocol/api/08-offset-commit.ts'
import type { OffsetFetchRequest, OffsetFetchResponse } from '../../../../protocol/api/09-offset-fetch.ts'
import type { TxnOffsetCommitRequest } from '../../../../protocol/api/28-txn-offset-commit.ts'
import type { ShareFetchRequest, ShareFetchResponse } from '../../../../protocol/api/78-share-fetch.ts'
import { batches } from '../../../../protocol/records/batch.ts'
import { isInternalTopic } from '../../../api/internal-topics.ts'
import { buffersOf, type FileRange } from '../../../base/chunks.ts'
import type { Client, Link } from './clients.ts'
import type { Commit } from './group-history.ts'
import type { History } from './history.ts'
import { newReader, type PartitionHistory, type Reader } from './partition-history.ts'
import { gapsInAll, type Range, sizeOf } from './ranges.ts'

const READ_UNCOMMITTED = 0

/** Records which offsets consumers receive, and which offsets their groups commit. */
export class ConsumeWitness {
  readonly #history: History
  /**
   * Remembers the latest fetch offset for each connection and partition, because a request in a fetch session omits the
   * offsets that have not changed.
   */
  readonly #fetchOffsets = new WeakMap<Link, Map<PartitionHistory, number>>()

  constructor(history: History) {
    this.#history = history
  }

  fetchRequested({ topics, isolationLevel }: FetchRequest, link: Link): void {
    const { client } = link
    const { nowMs, groups } = this.#history
    const group = client.groupIds.size === 1 ? groups.get([...client.groupIds][0]!) : undefined
    client.lastFetchMs = nowMs
    if (!this.#fetchOffsets.has(link)) this.#fetchOffsets.set(link, new Map())
    const offsets = this.#fetchOffsets.get(link)!
    for (const { topic, topicId, partitions } of topics) {
      for (const { partition: index, fetchOffset } of partitions) {
        const partition = this.#history.find(topic, topicId, index)
        if (partition === undefined || isInternalTopic(partition.topic)) continue
        offsets.set(partition, fetchOffset)
        group?.fetches(partition, client, fetchOffset, nowMs)
        const reader = this.#readerOf(partition, client, fetchOffset)
        reader.lastFetchMs = nowMs
        reader.readsUncommitted = isolationLevel === READ_UNCOMMITTED
      }
    }
  }

  fetchAnswered({ responses = [] }: typeof FetchResponse.Input, link: Link): void {
    for (const { topic, topicId, partitions } of responses) {
      for (const { partitionIndex, records } of partitions) {
        const chunks = buffersOf([records ?? []].flat() as (Buffer | FileRange)[])
        const partition = chunks.length > 0 ? this.#history.find(topic, topicId, partitionIndex) : undefined
        if (partition === undefined || isInternalTopic(partition.topic)) continue
        this.#deliver(partition, link, chunks.length === 1 ? chunks[0]! : Buffer.concat(chunks))
      }
    }
  }

  #deliver(partition: PartitionHistory, link: Link, bytes: Buffer): void {
    const all = [...batches(bytes)]
    if (all.length === 0) return
    const { client } = link
    // Records count as delivered only from the fetch offset on. The first batch may begin earlier, but the consumer
    // discards those records.
    const from = this.#fetchOffsets.get(link)?.get(partition) ?? all[0]!.baseOffset
    const reader = this.#readerOf(partition, client, from)
    for (const { isControl, baseOffset, nextOffset, recordCount } of all) {
      const range = { from: Math.max(baseOffset, from), to: nextOffset }
      if (!isControl && range.from < range.to)
        this.#count(partition, reader, range, Math.min(range.to - range.from, Math.max(recordCount, 1)))
    }
    this.#received(partition, reader, { from, to: all.at(-1)!.nextOffset })
  }

  #count(partition: PartitionHistory, reader: Reader, range: Range, count: number): void {
    const { counts, failures } = this.#history
    const ofGroups = [...partition.readers.values()]
      .filter((other) => other === reader || [...reader.client.groupIds].some((id) => other.client.groupIds.has(id)))
      .map(({ delivered }) => delivered)
    const fresh = Math.min(sizeOf(gapsInAll(range, ofGroups)), count)
    counts.delivered += count
    counts.redelivered += count - fresh
    if (fresh < count && failures.all.length === 0)
      partition.calmRedeliveredTo = Math.max(partition.calmRedeliveredTo, range.to - fresh)
    partition.delivered += count
    reader.newRecords += fresh
  }

  #received(partition: PartitionHistory, reader: Reader, range: Range): void {
    const { nowMs } = this.#history
    if (range.to > reader.delivered.end) reader.lastDeliveryMs = nowMs
    if (range.to > range.from) reader.delivered.add(range)
    reader.lastFetchMs = nowMs
    this.#worked(partition, reader)
  }

  #worked(partition: PartitionHistory, reader: Reader): void {
    const { failures, nowMs } = this.#history
    reader.lastWorkMs = partition.lastUsedMs = nowMs
    failures.sawTraffic(partition, nowMs, reader)
  }

  /** Reports a commit when it arrives, since the application goes on working while the commit is replicated. */
  commitRequested({ groupId, topics }: OffsetCommitRequest | TxnOffsetCommitRequest): void {
    const history = this.#history
    const positions = history.onStep && history.groups.get(groupId)?.positions
    if (positions === undefined) return
    for (const { name, topicId, partitions } of topics)
      for (const { partitionIndex, committedOffset } of partitions)
        if (committedOffset > (positions.get(history.find(name, topicId, partitionIndex)!)?.base ?? 0))
          history.onStep?.('commit', { groupId })
  }

  acknowledgementRequested({ groupId, topics }: Pick<ShareFetchRequest, 'groupId' | 'topics'>): void {
    if (
      topics.some(({ partitions }) =>
        partitions.some(({ acknowledgementBatches }) => acknowledgementBatches.length > 0),
      )
    )
      this.#history.onStep?.('commit', { groupId })
  }

  /** Notes an answered ShareFetch or ShareAcknowledge request. */
  shareAnswered(
    { groupId, memberId, topics }: Pick<ShareFetchRequest, 'groupId' | 'memberId' | 'topics'>,
    client: Client,
  ): void {
    const history = this.#history
    if (!groupId) return
    const group = history.group(groupId)
    group.isShareGroup = true
    group.sawConsumer(client, memberId ?? '', history.nowMs)
    client.lastFetchMs = history.nowMs
    for (const { topicId, partitions } of topics) {
      for (const { partitionIndex, acknowledgementBatches } of partitions) {
        const partition = history.find(undefined, topicId, partitionIndex)
        if (partition === undefined) continue
        this.#readerOf(partition, client, history.leaderOf(partition)?.highWatermark ?? 0).lastFetchMs = history.nowMs
        if (acknowledgementBatches.length > 0) group.lastCommitMs = history.nowMs
      }
    }
  }

  shareFetchAnswered({ responses = [] }: typeof ShareFetchResponse.Input, client: Client): void {
    for (const { topicId, partitions } of responses) {
      for (const { partitionIndex, acquiredRecords = [] } of partitions) {
        const partition = this.#history.find(undefined, topicId, partitionIndex)
        if (partition === undefined) continue
        for (const { firstOffset, lastOffset } of acquiredRecords)
          this.#acquired(partition, client, { from: firstOffset, to: lastOffset + 1 })
      }
    }
  }

  #acquired(partition: PartitionHistory, client: Client, range: Range): void {
    const reader = this.#readerOf(partition, client, range.from)
    // A ShareFetch has no offset, so only the first records show where the group began.
    if (reader.delivered.end === 0) reader.firstOffset = reader.start = range.from
    // With read_committed, a share group does not acquire aborted records at all.
    reader.readsUncommitted = true
    this.#count(partition, reader, range, sizeOf([range]))
    this.#received(partition, reader, range)
  }

  #readerOf(partition: PartitionHistory, client: Client, offset: number): Reader {
    if (!partition.readers.has(client)) {
      partition.readers.set(client, newReader(client, offset, partition.startFor(offset)))
      this.#history.countObject()
    }
    return partition.readers.get(client)!
  }

  offsetsListed({ topics }: typeof ListOffsetsResponse.Input): void {
    for (const { name, partitions } of topics)
      for (const { partitionIndex, offset = -1, oldStyleOffsets } of partitions)
        this.#history.find(name, undefined, partitionIndex)?.listed(oldStyleOffsets?.[0] ?? offset)
  }

  offsetsFetched(
    { groupId }: OffsetFetchRequest,
    { topics = [], groups = [] }: typeof OffsetFetchResponse.Input,
  ): void {
    for (const group of [{ groupId, topics }, ...groups]) {
      for (const topic of group.topics) {
        for (const { partitionIndex, committedOffset, errorCode } of topic.partitions) {
          if (errorCode || committedOffset < 0) continue
          const partition = this.#history.find(topic.name, 'topicId' in topic ? topic.topicId : '', partitionIndex)
          if (partition) this.#groupIn(partition, group.groupId).resumeAt(partition, Number(committedOffset))
        }
      }
    }
  }

  committed(
    request: OffsetCommitRequest | TxnOffsetCommitRequest,
    response: Pick<typeof OffsetCommitResponse.Input, 'topics'>,
    client: Client,
  ): void {
    const history = this.#history
    const accepted = new Set<PartitionHistory | undefined>()
    for (const { name, topicId, partitions } of response.topics)
      for (const { partitionIndex, errorCode } of partitions)
        if (!errorCode) accepted.add(history.find(name, topicId, partitionIndex))
    const { groupId, memberId } = request
    const commit = { client, memberId, isTransactional: 'transactionalId' in request, atMs: history.nowMs }
    for (const { name, topicId, partitions } of request.topics) {
      for (const { partitionIndex, committedOffset } of partitions) {
        const partition = history.find(name, topicId, partitionIndex)
        if (partition === undefined || !accepted.has(partition) || committedOffset < 0) continue
        this.#commit(partition, groupId, { ...commit, offset: Number(committedOffset) })
      }
    }
  }

  #commit(partition: PartitionHistory, groupId: string, commit: Commit): void {
    const group = this.#groupIn(partition, groupId)
    if (!group.commit(partition, commit)) return
    for (const reader of group.readersIn(partition)) this.#worked(partition, reader)
    group.lastCommitMs = commit.atMs
  }

  /**
   * Returns a group's recorded history. Tracking the group in a new partition takes memory, which is charged to the
   * chaos run's memory limit.
   */
  #groupIn(partition: PartitionHistory, groupId: string) {
    const group = this.#history.group(groupId)
    if (!group.positions.has(partition)) this.#history.countObject()
    return group
  }
}
