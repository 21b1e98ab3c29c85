import type { OffsetCommitRequest } from '../../../../protocol/api/08-offset-commit.ts'
import type { TxnOffsetCommitRequest } from '../../../../protocol/api/28-txn-offset-commit.ts'
import type { ShareFetchRequest } from '../../../../protocol/api/78-share-fetch.ts'
import { batches } from '../../../../protocol/records/batch.ts'
import { buffersOf, type FileRange } from '../../../base/chunks.ts'
import type { Client } from './clients.ts'
import type { Commit } from './group-history.ts'
import type { History } from './history.ts'
import { newReader, type PartitionHistory, type Reader } from './partition-history.ts'
import { gapsInAll, type Range, sizeOf } from './ranges.ts'

/** Records which offsets consumers receive, and which offsets their groups commit. */
export class ConsumeWitness {
  readonly #history: History

  constructor(history: History) {
    this.#history = history
  }

  fetching(partition: PartitionHistory, client: Client, offset: number, isCommitted: boolean): void {
    const { nowMs, groups } = this.#history
    const groupIds = partition.groupIdsOf(client)
    const group = groupIds.length === 1 ? groups.get(groupIds[0]!) : undefined
    group?.fetches(partition, client, offset, nowMs)
    const reader = this.#readerOf(partition, client, offset)
    reader.lastFetchMs = nowMs
    reader.readsUncommitted = !isCommitted
  }

  /** Records count only from the fetch offset on. The first batch may begin earlier, but the consumer discards those. */
  delivered(partition: PartitionHistory, client: Client, from: number, records: readonly (Buffer | FileRange)[]): void {
    const chunks = buffersOf(records)
    const all = [...batches(chunks.length === 1 ? chunks[0]! : Buffer.concat(chunks))]
    if (all.length === 0) return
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
    const groupIds = partition.groupIdsOf(reader.client)
    const ofGroups = [...partition.readers.values()]
      .filter((other) => other === reader || partition.groupIdsOf(other.client).some((id) => groupIds.includes(id)))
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

  sawShareConsumer(groupId: string, memberId: string, client: Client): void {
    const { nowMs } = this.#history
    const group = this.#history.group(groupId)
    group.isShareGroup = true
    group.sawConsumer(client, memberId, nowMs)
    client.lastFetchMs = nowMs
  }

  shareFetching(partition: PartitionHistory, client: Client): void {
    const history = this.#history
    this.#readerOf(partition, client, history.leaderOf(partition)?.highWatermark ?? 0).lastFetchMs = history.nowMs
  }

  acquired(partition: PartitionHistory, client: Client, range: Range): void {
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

  lookedUp(partition: PartitionHistory, groupId: string, offset: number): void {
    this.#groupIn(partition, groupId).resumeAt(partition, offset)
  }

  committed(partition: PartitionHistory, groupId: string, commit: Commit): void {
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
