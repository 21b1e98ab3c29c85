import type { Client, Link } from './clients.ts'
import { Column } from './column.ts'
import type { PartitionHistory } from './partition-history.ts'

/**
 * Where a batch came from and where it went. All batches with the same producer, partition and connection share these
 * fields.
 */
export interface Source {
  /** The connection on which the batches arrived, or undefined if they were not sent by the application under test. */
  readonly link: Link | undefined
  readonly partition: PartitionHistory
  readonly acks: number
  /** The producer id, or -1 for a producer without idempotence. */
  readonly producerId: number
  readonly isTransactional: boolean
}

/** The pseudo error code for a batch whose producer got no response. */
export const NO_ANSWER = -100

export const Flag = {
  /** The leader recognized the batch by its sequence number, and did not append it again. */
  DUPLICATE: 1,
  COMMIT_MARKER: 2,
  ABORT_MARKER: 4,
  /**
   * The Produce request that carried the batch got an error for another partition. Some clients then send the whole
   * request again, including this batch.
   */
  PARTLY_REFUSED: 8,
  /**
   * The leader mistook the batch for a duplicate, because the client had already used the same sequence number for
   * other records.
   */
  REUSED_SEQUENCE: 16,
} as const

/**
 * The batches that reached a broker, numbered in the order of their arrival. A "send" is one attempt to write one
 * batch, so a retry is another send. Transaction markers are sends without records.
 */
export class Sends {
  readonly sources: Source[] = []
  readonly sentMs = new Column(Float32Array)
  readonly answeredMs = new Column(Float32Array)
  /** For each batch that was sent, the error code in the response, or NO_ANSWER if the client received no response. */
  readonly answers = new Column(Int16Array)
  /**
   * The base offset of each batch that was sent, or -1 if the leader assigned none. A retry that the leader recognized
   * as a duplicate has the offset of the original batch.
   */
  readonly offsets = new Column(Float64Array)
  readonly leaderEpochs = new Column(Int32Array)
  readonly producerEpochs = new Column(Int16Array)
  readonly sequences = new Column(Int32Array)
  readonly flags = new Column(Uint8Array)
  readonly #sourceIndexes = new Column(Uint32Array)
  readonly #recordEnds = new Column(Uint32Array)

  get length(): number {
    return this.flags.length
  }

  /**
   * Adds one attempt to write a batch, and returns the index of the attempt. `recordEnd` is the total number of records
   * in all attempts so far, including this one. For example, it is 3 for a first batch of 3 records, and 5 if a batch
   * of 2 follows.
   */
  add(sourceIndex: number, recordEnd: number, atMs: number, producerEpoch = -1, sequence = -1): number {
    this.#sourceIndexes.push(sourceIndex)
    this.#recordEnds.push(recordEnd)
    this.sentMs.push(atMs)
    this.answeredMs.push(Number.POSITIVE_INFINITY)
    this.answers.push(NO_ANSWER)
    this.offsets.push(-1)
    this.leaderEpochs.push(-1)
    this.producerEpochs.push(producerEpoch)
    this.sequences.push(sequence)
    this.flags.push(0)
    return this.length - 1
  }

  sourceOf(send: number): Source {
    return this.sources[this.#sourceIndexes.get(send)]!
  }

  clientOf(send: number): Client | undefined {
    return this.sourceOf(send).link?.client
  }

  firstRecord(send: number): number {
    return send === 0 ? 0 : this.#recordEnds.get(send - 1)
  }

  recordEnd(send: number): number {
    return this.#recordEnds.get(send)
  }

  recordCount(send: number): number {
    return this.recordEnd(send) - this.firstRecord(send)
  }

  has(send: number, flag: number): boolean {
    return (this.flags.get(send) & flag) !== 0
  }

  mark(send: number, flag: number): void {
    this.flags.set(send, this.flags.get(send) | flag)
  }
}
