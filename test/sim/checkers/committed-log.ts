import { batches } from '../../../protocol/records/batch.ts'
import type { Log } from '../../../src/log/log.ts'
import { must } from '../violation.ts'
import { CompactedLog } from './compacted-log.ts'

interface CommittedBatch {
  readonly lastOffset: number
  readonly epoch: number
  readonly crc: number
}

/**
 * The reference copy of a log's committed batches, against which all replicas are checked. The first replica to commit
 * an offset determines which batch the others must have there.
 */
export class CommittedLog {
  readonly name: string
  /** End of the committed part of the log. */
  end = 0
  /** The highest log start of any replica. A replica that ends below it empties its log, in several cuts. */
  #start = 0
  readonly #batches = new Map<number, CommittedBatch>()
  /** For each leader epoch, the offset up to which the leader of that epoch has committed records. */
  readonly #endOfEpoch = new Map<number, number>()
  /**
   * Maps each log to the offset up to which that log has been verified. A reopened log is a new object, so it is
   * verified again from the start.
   */
  readonly #agreed = new WeakMap<Log, number>()
  /**
   * The checker that is used if the partition is compacted. Replicas compact independently of each other, so they
   * cannot be compared batch by batch.
   */
  readonly compacted: CompactedLog | undefined

  /** With `isCompacted`, replicas are only required to keep the newest record of each key. */
  constructor(name: string, isCompacted = false) {
    this.name = name
    this.compacted = isCompacted ? new CompactedLog(name) : undefined
  }

  /** Notes that the leader of this epoch has committed all records below `end`. */
  advance(epoch: number, end: number): void {
    if (end > (this.#endOfEpoch.get(epoch) ?? 0)) this.#endOfEpoch.set(epoch, end)
  }

  /**
   * Returns the offset up to which the leaders of earlier epochs have committed records. The leader of `epoch` must
   * have all records below that offset.
   */
  endBefore(epoch: number): number {
    let end = 0
    for (const [earlier, committed] of this.#endOfEpoch) if (earlier < epoch) end = Math.max(end, committed)
    return end
  }

  /** Checks that a replica has all batches below `committed`, and that they equal those of the other replicas. */
  verify(replica: string, log: Log, committed: number): void {
    this.#start = Math.max(this.#start, log.logStartOffset)
    const agreed = this.#agreed.get(log) ?? 0
    if (log.logEndOffset < agreed && agreed <= this.#start) this.#agreed.delete(log)
    const from = Math.max(this.#agreed.get(log) ?? 0, log.logStartOffset)
    must(
      log.logEndOffset >= from,
      'committed records were truncated',
      () => `${this.name}: ${replica} had committed records up to ${from}, but now ends at ${log.logEndOffset}`,
    )
    if (committed <= from) return
    must(
      log.writtenEndOffset >= committed,
      'a replica lacks committed records',
      () => `${this.name}: ${replica} ends at ${log.writtenEndOffset}, but records up to ${committed} are committed`,
    )
    // A log with a known hole refuses reads there. It is compared once it has been repaired.
    if (log.repair.holeOffset !== undefined) return
    if (this.compacted) {
      this.compacted.verify(replica, log, committed)
      return
    }
    let next = from
    for (const bytes of log.batches(from)) {
      for (const batch of batches(bytes)) {
        if (batch.baseOffset >= committed) break
        next = batch.lastOffset + 1
        this.#checkEpoch(replica, log, Math.max(batch.baseOffset, log.logStartOffset), batch.partitionLeaderEpoch)
        this.#compare(replica, batch.baseOffset, batch.lastOffset, batch.partitionLeaderEpoch, batch.crc)
      }
      if (next >= committed) break
    }
    must(
      next >= committed,
      'a replica lacks committed records',
      () => `${this.name}: ${replica} has no batches from ${next} to ${committed}`,
    )
    this.#agreed.set(log, next)
    if (committed > this.end) this.end = committed
  }

  /**
   * Checks that a replica's leader epoch cache reports `epoch` for the batch at `offset`. If the cache reported another
   * epoch, followers would truncate their logs at the wrong offset.
   */
  #checkEpoch(replica: string, log: Log, offset: number, epoch: number): void {
    const known = log.epochOf(offset)
    must(
      known === epoch,
      'leader epochs are wrong',
      () => `${this.name}: ${replica} has a batch of epoch ${epoch} at ${offset}, but its epoch cache has ${known}`,
    )
  }

  #compare(replica: string, baseOffset: number, lastOffset: number, epoch: number, crc: number): void {
    const known = this.#batches.get(baseOffset)
    if (known === undefined) {
      must(
        baseOffset >= this.end,
        'committed records differ',
        () => `${this.name}: ${replica} has a batch at ${baseOffset} where others have none`,
      )
      this.#batches.set(baseOffset, { lastOffset, epoch, crc })
      return
    }
    must(
      known.lastOffset === lastOffset && known.epoch === epoch && known.crc === crc,
      'committed records differ',
      () =>
        `${this.name}: ${replica} has ${baseOffset} to ${lastOffset} of epoch ${epoch} (${crc}); committed is ` +
        `${baseOffset} to ${known.lastOffset} of epoch ${known.epoch} (${known.crc})`,
    )
  }
}
