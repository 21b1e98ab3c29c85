import type { ProduceRequest, ProduceResponse } from '../../../protocol/api/00-produce.ts'
import { BatchView } from '../../../protocol/records/batch.ts'
import type { Partition } from '../../replica/partition.ts'
import { BoundedMap } from './bounded.ts'
import type { ObserverOptions } from './observer.ts'

/**
 * Describes consecutive records, between the offsets `from` and `to`, that a leader has acknowledged to a producer with
 * acks=1.
 */
interface EarlyAck {
  readonly clientId: string
  readonly leaderEpoch: number
  readonly from: number
  to: number
  records: number
}

const MAX_PARTITIONS = 10_000
/**
 * The broker remembers which client wrote which range of offsets with acks=1, so that it can report lost records. This
 * is the maximum number of such ranges per partition.
 */
const MAX_ENTRIES = 32

/**
 * Returns how many records a Produce request has sent to a partition, or 1 if that number is unknown, as for a legacy
 * message set.
 */
function recordsSent(sent: ProduceRequest['topicData'][number] | undefined, at: number, partition: Partition): number {
  const data =
    sent?.name === partition.topic || sent?.topicId === partition.topicId ? sent.partitionData[at] : undefined
  // The response can list topics in a different order than the request, so `data` may be missing or belong to another
  // partition. In that case, assume 1 record.
  if (data?.index !== partition.index) return 1
  return Math.max(new BatchView(data.records!, 0, data.records!.length).recordCount, 1)
}

/** Remembers the records that were acknowledged before they were replicated, until the high watermark passes them. */
export class EarlyAcks {
  readonly #byPartition = new BoundedMap<string, EarlyAck[]>(MAX_PARTITIONS)

  /**
   * Remembers which records a Produce response has acknowledged before they were replicated, so that a later loss of
   * those records can be reported. This runs for every request with acks=1, so it must be cheap.
   */
  answered(
    { topicData }: ProduceRequest,
    { responses }: typeof ProduceResponse.Input,
    clientId: string,
    broker: Pick<ObserverOptions, 'image' | 'replicas'>,
  ): void {
    for (let topicAt = 0; topicAt < responses.length; topicAt++) {
      const { name, topicId, partitionResponses } = responses[topicAt]!
      const topic = name || broker.image().topics.byId.get(topicId!)?.name || ''
      for (let at = 0; at < partitionResponses.length; at++) {
        const { index, errorCode, baseOffset = -1 } = partitionResponses[at]!
        const partition = errorCode ? undefined : broker.replicas().partition(topic, index)
        if (partition !== undefined && partition.highWatermark <= baseOffset)
          this.#add(partition, clientId, baseOffset, recordsSent(topicData[topicAt], at, partition))
      }
    }
  }

  #add({ key, leaderEpoch, highWatermark }: Partition, clientId: string, from: number, records: number): void {
    let acks = this.#byPartition.get(key)
    if (acks === undefined) {
      acks = []
      this.#byPartition.set(key, acks)
    }
    const last = acks.at(-1)
    const isSameEpoch = last?.leaderEpoch === leaderEpoch
    if (!isSameEpoch || last.to !== from || last.clientId !== clientId) {
      // Forget the offset ranges of the current leader epoch that are now replicated. Keep the ranges of earlier
      // epochs: if this broker truncates its log later, they show which acknowledged records were lost.
      const first = acks.findIndex((ack) => ack.leaderEpoch === leaderEpoch)
      while (acks[first]?.leaderEpoch === leaderEpoch && acks[first].to <= highWatermark) acks.splice(first, 1)
      if (acks.length === MAX_ENTRIES && acks[0]!.leaderEpoch !== leaderEpoch) acks.shift()
      // Start a new offset range for the records that this client wrote with acks=1. If the list is full, the newest
      // range is extended instead, even if it belongs to another client.
      if (acks.length < MAX_ENTRIES) acks.push({ clientId, leaderEpoch, from, to: from, records: 0 })
    }
    const ack = acks.at(-1)!
    ack.to = from + records
    ack.records += records
  }

  /** Returns the client that has most recently written to a partition with acks=1. */
  lastClientOf({ key }: Partition): string | undefined {
    return this.#byPartition.get(key)?.at(-1)?.clientId
  }

  /** Returns the ranges of records acknowledged with acks=1 that this replica's log contains at or after `offset`. */
  inLog({ key, log }: Partition, offset: number): EarlyAck[] {
    return (this.#byPartition.get(key) ?? []).flatMap((ack) => {
      const from = Math.max(ack.from, offset)
      const to = Math.min(ack.to, log.endOffsetForEpoch(ack.leaderEpoch).endOffset)
      const isInLog = from < to && log.epochOf(from) === ack.leaderEpoch
      return isInLog ? { ...ack, from, to, records: Math.min(ack.records, to - from) } : []
    })
  }
}
