import type { FetchRequest, FetchResponse } from '../../../../protocol/api/01-fetch.ts'
import type { ListOffsetsResponse } from '../../../../protocol/api/02-list-offsets.ts'
import type { OffsetCommitRequest, OffsetCommitResponse } from '../../../../protocol/api/08-offset-commit.ts'
import type { OffsetFetchRequest, OffsetFetchResponse } from '../../../../protocol/api/09-offset-fetch.ts'
import type { TxnOffsetCommitRequest } from '../../../../protocol/api/28-txn-offset-commit.ts'
import { batches } from '../../../../protocol/records/batch.ts'
import { isInternalTopic } from '../../../api/internal-topics.ts'
import { buffersOf, type FileRange } from '../../../base/chunks.ts'
import type { Client, Link } from './clients.ts'
import type { History } from './history.ts'
import { newReader, type PartitionHistory, type Reader } from './partition-history.ts'
import { gapsInAll, sizeOf } from './ranges.ts'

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

  fetchRequested({ topics }: FetchRequest, link: Link): void {
    link.client.lastFetchMs = this.#history.nowMs
    if (!this.#fetchOffsets.has(link)) this.#fetchOffsets.set(link, new Map())
    const offsets = this.#fetchOffsets.get(link)!
    for (const { topic, topicId, partitions } of topics) {
      for (const { partition: index, fetchOffset } of partitions) {
        const partition = this.#history.find(topic, topicId, index)
        if (partition === undefined || isInternalTopic(partition.topic)) continue
        offsets.set(partition, fetchOffset)
        this.#readerOf(partition, link.client, fetchOffset).lastFetchMs = this.#history.nowMs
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
    const { counts, failures, nowMs } = this.#history
    const all = [...batches(bytes)]
    if (all.length === 0) return
    const { client } = link
    // Records count as delivered only from the fetch offset on. The first batch may begin earlier, but the consumer
    // discards those records.
    const from = this.#fetchOffsets.get(link)?.get(partition) ?? all[0]!.baseOffset
    const reader = this.#readerOf(partition, client, from)
    const ofGroups = [...partition.readers.values()]
      .filter((other) => other === reader || [...client.groupIds].some((id) => other.client.groupIds.has(id)))
      .map(({ delivered }) => delivered)
    for (const { isControl, baseOffset, nextOffset, recordCount } of all) {
      const range = { from: Math.max(baseOffset, from), to: nextOffset }
      if (isControl || range.from >= range.to) continue
      const count = Math.min(range.to - range.from, Math.max(recordCount, 1))
      counts.delivered += count
      counts.redelivered += Math.max(count - sizeOf(gapsInAll(range, ofGroups)), 0)
      partition.delivered += count
    }
    const to = all.at(-1)!.nextOffset
    if (to > reader.delivered.end) reader.lastDeliveryMs = nowMs
    if (to > from) reader.delivered.add({ from, to })
    reader.lastFetchMs = partition.lastUsedMs = nowMs
    failures.sawTraffic(partition, nowMs)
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
        this.#groupIn(partition, groupId).commit(partition, { ...commit, offset: Number(committedOffset) })
      }
    }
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
