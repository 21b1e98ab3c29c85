import type { ProducerBatch } from '../../../../protocol/checkpoint/earlier-batches.ts'
import { addToSequence, type BatchView, NO_PRODUCER_EPOCH, NO_SEQUENCE } from '../../../../protocol/records/batch.ts'

/**
 * How many recent batches of each producer are remembered to detect duplicates. An idempotent client has at most this
 * many batches in flight.
 */
const WINDOW = 5

function firstSequence(batch: ProducerBatch): number {
  const first = batch.lastSequence - batch.offsetDelta
  return first >= 0 ? first : addToSequence(0x7fffffff, first + 1)
}

export const producerBatchOf = (batch: BatchView): ProducerBatch => ({
  lastSequence: batch.lastSequence,
  lastOffset: batch.lastOffset,
  offsetDelta: batch.lastOffset - batch.baseOffset,
  timestamp: batch.maxTimestamp,
})

export const firstOffset = (batch: ProducerBatch): number => batch.lastOffset - batch.offsetDelta

/**
 * Holds the state of one idempotent or transactional producer in a partition (KIP-98). `batches` lists the producer's
 * recent batches in its current epoch, oldest first. The list is cleared when a new epoch begins. The first batch of
 * that epoch must start at sequence number 0.
 */
export class ProducerEntry {
  readonly producerId: number
  epoch = NO_PRODUCER_EPOCH
  batches: ProducerBatch[] = []
  /** The coordinator epoch of the latest transaction marker, or -1 before the first marker. */
  coordinatorEpoch = -1
  /** Timestamp of the producer's latest batch or transaction marker, in ms. */
  lastTimestamp = -1
  /** When the broker last changed or loaded this entry. Unlike `lastTimestamp`, a client cannot choose it. */
  activeSeconds = 0
  /** The monotonic time by which this replica had stored the producer's latest batch or marker. */
  writtenMs = 0
  /** First offset of the open transaction; undefined if there is none. */
  txnFirstOffset: number | undefined
  /** True if the log has only a marker of this epoch, and may have begun behind the batches before it. */
  lacksSequence = false

  constructor(producerId: number) {
    this.producerId = producerId
  }

  copy(): ProducerEntry {
    const copy = new ProducerEntry(this.producerId)
    copy.restore(this)
    return copy
  }

  restore(other: ProducerEntry): void {
    this.epoch = other.epoch
    this.batches = other.batches.slice()
    this.coordinatorEpoch = other.coordinatorEpoch
    this.lastTimestamp = other.lastTimestamp
    this.writtenMs = other.writtenMs
    this.txnFirstOffset = other.txnFirstOffset
    this.lacksSequence = other.lacksSequence
  }

  get lastSequence(): number {
    return this.batches.at(-1)?.lastSequence ?? NO_SEQUENCE
  }

  get lastOffset(): number {
    return this.batches.at(-1)?.lastOffset ?? -1
  }

  moveToEpoch(epoch: number): void {
    if (epoch === this.epoch) return
    this.batches = []
    this.epoch = epoch
    this.lacksSequence = false
  }

  add(epoch: number, batch: ProducerBatch): void {
    this.moveToEpoch(epoch)
    if (this.batches.length === WINDOW) this.batches.shift()
    // Many producers send one batch, and the first `push` would reserve room for 17.
    if (this.batches.length === 0) this.batches = [batch]
    else this.batches.push(batch)
    this.lastTimestamp = batch.timestamp
    this.lacksSequence = false
  }

  /**
   * Looks for a duplicate among the producer's recent batches. Returns the batch with this epoch and these first and
   * last sequence numbers, or undefined if there is none.
   */
  findDuplicate(epoch: number, first: number, last: number): ProducerBatch | undefined {
    if (epoch !== this.epoch) return undefined
    return this.batches.find((batch) => batch.lastSequence === last && firstSequence(batch) === first)
  }

  /** Returns the oldest remembered batch if `batch` precedes it, and the window would have had room for more. */
  oldestAfter(batch: BatchView): ProducerBatch | undefined {
    const oldest = this.batches[0]
    if (oldest === undefined || this.batches.length === WINDOW || batch.producerEpoch !== this.epoch) return undefined
    // Sequence numbers wrap after 31 bits.
    const distance = (firstSequence(oldest) - batch.baseSequence) & 0x7fffffff
    return distance > 0 && distance < 2 ** 30 ? oldest : undefined
  }
}

/** Converts a producer's state to the entry that is stored for it in a producer snapshot file. */
export function toSnapshot(entry: ProducerEntry) {
  const last = entry.batches.at(-1)
  return {
    producerId: entry.producerId,
    epoch: entry.epoch,
    lastSequence: entry.lastSequence,
    lastOffset: entry.lastOffset,
    offsetDelta: last?.offsetDelta ?? 0,
    timestamp: entry.lastTimestamp,
    coordinatorEpoch: entry.coordinatorEpoch,
    currentTxnFirstOffset: entry.txnFirstOffset ?? -1,
  }
}
