import type { ProduceRequest, ProduceResponse } from '../../../protocol/api/00-produce.ts'
import { BatchView } from '../../../protocol/records/batch.ts'
import { BoundedMap } from '../../base/bounded.ts'
import type { Partition } from '../../replica/partition.ts'
import type { ObserverOptions } from './observer.ts'

/**
 * A range of consecutive records that the leader has acknowledged with acks=1, that is, without waiting for
 * replication.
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
  // The lookup above assumes that the request and the response list their partitions in the same order. When they do
  // not, the record count is unknown, so assume 1.
  if (data?.index !== partition.index) return 1
  return Math.max(new BatchView(data.records!, 0, data.records!.length).recordCount, 1)
}

/**
 * Tracks the records that have been acknowledged (acks=1) but not yet replicated, so that their loss can be reported.
 */
export class EarlyAcks {
  readonly #byPartition = new BoundedMap<string, EarlyAck[]>(MAX_PARTITIONS)

  /**
   * Remembers the records that were acknowledged before being replicated, so that the broker can report them if they
   * are later lost. This method runs for every Produce response with acks=1, so it must be cheap.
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
      // Stop tracking this leader epoch's acks=1 writes once they are replicated. Writes from earlier epochs stay in
      // the list. A truncation could still remove them, and the broker would have to report the loss.
      const first = acks.findIndex((ack) => ack.leaderEpoch === leaderEpoch)
      while (acks[first]?.leaderEpoch === leaderEpoch && acks[first].to <= highWatermark) acks.splice(first, 1)
      if (acks.length === MAX_ENTRIES && acks[0]!.leaderEpoch !== leaderEpoch) acks.shift()
      // Start a new entry in the list of offset ranges written with acks=1. If the list is full, the records are added
      // to its last entry, and so may be attributed to the wrong client.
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

  /**
   * Returns the offset ranges that were acknowledged with acks=1 and are in this replica's log. Offsets below `offset`
   * are left out.
   */
  inLog({ key, log }: Partition, offset: number): EarlyAck[] {
    return (this.#byPartition.get(key) ?? []).flatMap((ack) => {
      const from = Math.max(ack.from, offset)
      const to = Math.min(ack.to, log.endOffsetForEpoch(ack.leaderEpoch).endOffset)
      const isInLog = from < to && log.epochOf(from) === ack.leaderEpoch
      return isInLog ? { ...ack, from, to, records: Math.min(ack.records, to - from) } : []
    })
  }
}
