import { ErrorCode } from '../../../../protocol/errors.ts'
import type { Link } from '../evidence/clients.ts'
import type { History } from '../evidence/history.ts'
import type { PartitionHistory } from '../evidence/partition-history.ts'
import type { Range } from '../evidence/ranges.ts'
import { Flag, NO_ANSWER } from '../evidence/sends.ts'

/** The possible outcomes for the records of one Produce batch, as the partition's log shows them. */
export const Fate = {
  /** No leader has appended the records, or a truncation has removed them. */
  ABSENT: 0,
  /**
   * The batch was appended to the log, either outside a transaction or in a committed one. A batch keeps this outcome
   * even if retention or compaction removes it later.
   */
  STORED: 1,
  /** The leader recognized the batch as a retry of a batch that it had already stored, and did not append it again. */
  DUPLICATE: 2,
  IN_OPEN_TRANSACTION: 3,
  ABORTED: 4,
  /** The outcome cannot be determined, because the partition has no leader or has been deleted. */
  UNKNOWN: 5,
} as const

/**
 * A snapshot of the outcome of each batch that producers have sent: whether the batch is stored in the log, and which
 * response its producer has received.
 */
export class Fates {
  /** The partitions that exist and have a leader. Only the records of these partitions are checked. */
  readonly partitions: readonly PartitionHistory[]
  readonly #history: History
  readonly #fates: Uint8Array
  readonly #answers: Int16Array

  constructor(history: History) {
    const { sends } = history
    this.#history = history
    this.#fates = new Uint8Array(sends.length)
    this.#answers = new Int16Array(sends.length)
    this.partitions = history.partitions.filter((partition) => {
      const leader = history.leaderOf(partition)
      if (leader !== undefined) partition.follow(leader)
      return leader !== undefined
    })
    const judged = new Set(this.partitions)
    // The connections on which a response was lost. A client receives the responses on a connection in order. Once one
    // response is lost, all later requests on that connection therefore count as unanswered too.
    const broken = new Set<Link | undefined>()
    for (let send = 0; send < sends.length; send++) {
      const { link, partition, acks } = sends.sourceOf(send)
      if (acks !== 0 && sends.answers.get(send) === NO_ANSWER) broken.add(link)
      this.#answers[send] = acks === 0 ? ErrorCode.NONE : broken.has(link) ? NO_ANSWER : sends.answers.get(send)
      if (!judged.has(partition)) this.#fates[send] = Fate.UNKNOWN
      else if (sends.has(send, Flag.DUPLICATE) && this.#isKept(send, partition)) this.#fates[send] = Fate.DUPLICATE
    }
    for (const partition of this.partitions) this.#settle(partition)
  }

  of(send: number): number {
    return this.#fates[send]!
  }

  /**
   * Returns the error code that the producer has received for a batch, or NO_ANSWER if it received no response. Returns
   * NONE for a batch sent with acks=0.
   */
  answerTo(send: number): number {
    return this.#answers[send]!
  }

  isAcknowledged(send: number): boolean {
    return this.#answers[send] === ErrorCode.NONE
  }

  /**
   * Calls `visit` for each record of `partition` in the offset range, in offset order. By default, only committed and
   * non-transactional records are visited. Pass `fates` to select other outcomes, such as aborted.
   */
  eachRecord(
    partition: PartitionHistory,
    { from, to }: Range,
    visit: (record: number, offset: number, send: number) => void,
    fates: readonly number[] = [Fate.STORED],
  ): void {
    const { sends } = this.#history
    const visitSend = (send: number) => {
      if (!fates.includes(this.of(send))) return
      const base = sends.offsets.get(send)
      const end = Math.min(base + sends.recordCount(send), to)
      for (let offset = Math.max(base, from); offset < end; offset++)
        visit(sends.firstRecord(send) + offset - base, offset, send)
    }
    if (from >= to) return
    for (const send of partition.earlierSends) visitSend(send)
    for (let at = 0; at < partition.appends.length; at++) visitSend(partition.appends.get(at))
  }

  #isKept(send: number, partition: PartitionHistory): boolean {
    const { offsets, leaderEpochs } = this.#history.sends
    return partition.hasKept(offsets.get(send), leaderEpochs.get(send))
  }

  /**
   * Works out what became of each batch that is still in the log: stored, aborted, or in an open transaction. The log
   * is walked backwards, so that a transaction's commit or abort marker is seen before its batches.
   */
  #settle(partition: PartitionHistory): void {
    const { sends } = this.#history
    const outcomes = new Map<number, number>()
    for (const send of partition.earlierSends) this.#fates[send] = Fate.STORED
    for (let at = partition.appends.length - 1; at >= 0; at--) {
      const send = partition.appends.get(at)
      if (!this.#isKept(send, partition)) continue
      const { producerId, isTransactional } = sends.sourceOf(send)
      if (sends.has(send, Flag.COMMIT_MARKER)) outcomes.set(producerId, Fate.STORED)
      else if (sends.has(send, Flag.ABORT_MARKER)) outcomes.set(producerId, Fate.ABORTED)
      else this.#fates[send] = isTransactional ? (outcomes.get(producerId) ?? Fate.IN_OPEN_TRANSACTION) : Fate.STORED
    }
  }
}

export const ALL_OFFSETS: Range = { from: 0, to: Number.POSITIVE_INFINITY }
