import { addToSequence } from '../../../protocol/records/batch.ts'
import type { OutgoingBatch, ProducerStamp } from './outgoing-batch.ts'
import type { TopicPartition } from './topic-partitions.ts'

/** A broker recognizes the retry of a producer's last five batches. */
export const MAX_IN_FLIGHT = 5

/** An epoch is an int16. */
const MAX_EPOCHS = 32_000

export type ProducerIdentity = Omit<ProducerStamp, 'baseSequence'>

export interface QueuedBatch {
  readonly batch: OutgoingBatch
  stamp?: ProducerStamp | undefined
  attempts: number
  isInFlight: boolean
  /** Such a batch may only be sent again with its producer id and its sequence numbers. */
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
  /** True from a batch that was given up until those behind it, which lack their predecessor, are numbered anew. */
  hasGap = false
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

  get hasEpochsLeft(): boolean {
    return this.#epochs < MAX_EPOCHS
  }

  /** Returns the batch that may be sent to this leader now. Without sequence numbers, one batch is in flight at a time. */
  next(leaderId: number, identity: ProducerIdentity | null): QueuedBatch | undefined {
    if (this.failure !== undefined) return undefined
    if (this.#inFlight > 0 && !(identity && this.#isKnown && !this.hasGap && leaderId === this.#leaderId))
      return undefined
    const at = this.items.findIndex(({ isInFlight }) => !isInFlight)
    return at < MAX_IN_FLIGHT ? this.items[at] : undefined
  }

  /**
   * Puts parts in the place of a batch, and returns the first. Later batches may have their sequence numbers already, so
   * the parts take those of the whole. If the whole is stored after all, the leader therefore refuses them.
   */
  replace(item: QueuedBatch, parts: readonly OutgoingBatch[]): QueuedBatch | undefined {
    let next = item.stamp
    const items = parts.map((batch) => {
      const part = { ...queued(batch), stamp: next, mayBeStored: item.mayBeStored }
      next &&= { ...next, baseSequence: addToSequence(next.baseSequence, batch.recordCount) }
      return part
    })
    this.items.splice(this.items.indexOf(item), 1, ...items)
    return items[0]
  }

  /** Takes the batch that `next` has returned. */
  begin(item: QueuedBatch, topicId: string, leaderId: number, identity: ProducerIdentity | null): void {
    if (this.#inFlight === 0 && (topicId !== this.#topicId || this.hasGap)) this.#beginEpoch(topicId)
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

  /** Numbers the batches from 0, after a gap or for a topic that was created again. The epoch fences stray requests. */
  #beginEpoch(topicId: string): void {
    this.hasGap = false
    this.#topicId = topicId
    this.#epochs++
    this.#nextSequence = 0
    this.#isKnown = false
    for (const item of this.items) Object.assign(item, { stamp: undefined, mayBeStored: false })
  }

  /** Call this for each answer, and then `replace` unless the batch is to be sent again. */
  end(item: QueuedBatch, isStored: boolean): void {
    item.isInFlight = false
    this.#inFlight--
    this.#isKnown = isStored && this.items[0] === item && this.items.length > 1
  }
}
