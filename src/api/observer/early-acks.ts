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
 * The maximum number of offset ranges that are tracked for a partition. At this limit, further records are added to the
 * newest range, even if a different client wrote them.
 */
const MAX_ENTRIES = 32

/**
 * Returns the number of records that a Produce request has sent to a partition. `at` is the partition's position in the
 * response, and is used to find the partition in the request. The function cannot count the records, and returns 1, in
 * two cases: a refused topic has made the positions in request and response differ, or an old client has sent a legacy
 * message set.
 */
function recordsSent(sent: ProduceRequest['topicData'][number] | undefined, at: number, partition: Partition): number {
  const data =
    sent?.name === partition.topic || sent?.topicId === partition.topicId ? sent.partitionData[at] : undefined
  if (data?.index !== partition.index) return 1
  return Math.max(new BatchView(data.records!, 0, data.records!.length).recordCount, 1)
}

/** Remembers the records that were acknowledged before they were replicated, until the high watermark passes them. */
export class EarlyAcks {
  readonly #byPartition = new BoundedMap<string, EarlyAck[]>(MAX_PARTITIONS)

  /** Notes the response to a Produce request with acks=1. This runs for every such request, so it must be cheap. */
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
      // Drops the ranges of the current leader epoch that are replicated by now. Ranges of earlier epochs are kept: the
      // replica that holds their records may come back much later, and the ranges are needed if that replica then
      // truncates its log.
      const first = acks.findIndex((ack) => ack.leaderEpoch === leaderEpoch)
      while (acks[first]?.leaderEpoch === leaderEpoch && acks[first].to <= highWatermark) acks.splice(first, 1)
      if (acks.length === MAX_ENTRIES && acks[0]!.leaderEpoch !== leaderEpoch) acks.shift()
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
