import { addToSequence } from '../../../protocol/records/batch.ts'
import type { OutgoingBatch, ProducerStamp } from './outgoing-batch.ts'
import type { TopicPartition } from './topic-partitions.ts'

/** A broker recognizes the retry of a producer's last five batches. */
export const MAX_IN_FLIGHT = 5

export type ProducerIdentity = Omit<ProducerStamp, 'baseSequence'>

export interface QueuedBatch {
  readonly batch: OutgoingBatch
  stamp?: ProducerStamp | undefined
  attempts: number
  isInFlight: boolean
  /** Such a batch may only be sent again as it is, with a producer id. */
  mayBeStored: boolean
}

const queued = (batch: OutgoingBatch): QueuedBatch => ({ batch, attempts: 0, isInFlight: false, mayBeStored: false })

/** The batches of one partition that are not confirmed yet. It lets none overtake another. */
export class PartitionQueue implements TopicPartition {
  readonly topic: string
  readonly partition: number
  readonly items: QueuedBatch[] = []
  /** Why the queue waits for new metadata. */
  failure: Error | undefined
  #inFlight = 0
  #topicId: string | undefined
  #leaderId = -1
  #nextSequence = 0
  /** How often the sequence numbers have begun again. */
  #epochs = -1
  /** A leader takes any sequence number from a producer that it does not know, so it first gets one batch alone. */
  #isKnown = false

  constructor(topic: string, partition: number) {
    this.topic = topic
    this.partition = partition
  }

  add(batch: OutgoingBatch): void {
    this.items.push(queued(batch))
  }

  /** Returns the batch that may be sent to this leader now. Without sequence numbers, one batch is in flight at a time. */
  next(leaderId: number, identity: ProducerIdentity | null, maxBytes: number): QueuedBatch | undefined {
    if (this.failure !== undefined) return undefined
    if (this.#inFlight > 0 && !(identity && this.#isKnown && leaderId === this.#leaderId)) return undefined
    const at = this.items.findIndex(({ isInFlight }) => !isInFlight)
    if (at < 0 || at >= MAX_IN_FLIGHT) return undefined
    const { batch, mayBeStored, stamp } = this.items[at]!
    if (batch.sizeBytes > maxBytes && batch.recordCount > 1 && !mayBeStored)
      this.items.splice(at, 1, ...withSequences(batch.split(maxBytes), stamp))
    return this.items[at]
  }

  /** Takes the batch that `next` has returned. */
  begin(item: QueuedBatch, topicId: string, leaderId: number, identity: ProducerIdentity | null): void {
    if (this.#inFlight === 0 && topicId !== this.#topicId) this.#beginTopic(topicId)
    if (leaderId !== this.#leaderId) this.#isKnown = false
    this.#leaderId = leaderId
    if (identity === null && !item.mayBeStored) item.stamp = undefined
    if (identity !== null && item.stamp === undefined) {
      item.stamp = {
        ...identity,
        producerEpoch: identity.producerEpoch + this.#epochs,
        baseSequence: this.#nextSequence,
      }
      this.#nextSequence = addToSequence(this.#nextSequence, item.batch.recordCount)
    }
    item.attempts++
    item.isInFlight = true
    this.#inFlight++
  }

  /** A topic that was created again expects the sequence number 0. It may have got some batches already, hence the new epoch. */
  #beginTopic(topicId: string): void {
    this.#topicId = topicId
    this.#epochs++
    this.#nextSequence = 0
    this.#isKnown = false
    for (const item of this.items) Object.assign(item, { stamp: undefined, mayBeStored: false })
  }

  /** Call this for each answer, and then `remove` unless the batch is to be sent again. */
  end(item: QueuedBatch, isStored: boolean): void {
    item.isInFlight = false
    this.#inFlight--
    this.#isKnown = isStored && this.items[0] === item && this.items.length > 1
  }

  remove(item: QueuedBatch): void {
    this.items.splice(this.items.indexOf(item), 1)
  }
}

/** Later batches may have their sequence numbers already, so the parts take those of the whole. */
function withSequences(parts: readonly OutgoingBatch[], stamp: ProducerStamp | undefined): QueuedBatch[] {
  let next = stamp
  return parts.map((batch) => {
    const item = { ...queued(batch), stamp: next }
    next &&= { ...next, baseSequence: addToSequence(next.baseSequence, batch.recordCount) }
    return item
  })
}
