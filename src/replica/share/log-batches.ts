import { ErrorCode, ProtocolError } from '../../../protocol/errors.ts'
import { AbortedTransactions } from '../../../protocol/records/aborted-transactions.ts'
import { type BatchView, batches } from '../../../protocol/records/batch.ts'
import type { OffsetRange } from '../../../protocol/share/state.ts'
import { buffersOf } from '../../base/chunks.ts'
import { giveBack, lend } from '../../base/slabs.ts'
import type { Partition } from '../partition.ts'
import type { ReplicaManager } from '../replica-manager.ts'
import { READ_COMMITTED, readAll } from '../serve/fetch-read.ts'
import type { LogBatch } from './acquire.ts'

/**
 * The Fetch version that is used internally to read the log for share consumers. At this version, batches are not
 * converted and only the leader serves them.
 */
const FETCH_VERSION = 10

/** Whole batches that were read from the log of a partition, in order. Call `release` when done. */
export class LogBatches {
  readonly batches: (LogBatch & { readonly view: BatchView })[] = []
  bytes = 0
  nextOffset: number
  readonly #replicas: ReplicaManager
  readonly #partition: Partition
  readonly #lent: Buffer[] = []

  constructor(replicas: ReplicaManager, partition: Partition, offset: number) {
    this.#replicas = replicas
    this.#partition = partition
    this.nextOffset = offset
  }

  /**
   * Reads the next batches, up to `maxBytes`. The first batch is read even if it exceeds that limit. Returns false if
   * there was nothing to read.
   * @param remoteDeadlineMs the time at which a read from tiered storage returns nothing. Without it, the read waits.
   * @throws ProtocolError if the partition cannot be read
   */
  async read(maxBytes: number, isReadCommitted: boolean, remoteDeadlineMs?: number): Promise<boolean> {
    const { topic, topicId, index: partition } = this.#partition
    const isolationLevel = isReadCommitted ? READ_COMMITTED : 0
    const request = {
      replicaId: -1,
      maxWaitMs: 0,
      minBytes: 0,
      remoteDeadlineMs,
      maxBytes,
      isolationLevel,
      apiVersion: FETCH_VERSION,
    }
    const unchecked = { currentLeaderEpoch: -1, lastFetchedEpoch: -1, logStartOffset: -1 }
    const asked = { topic, topicId, partition, fetchOffset: this.nextOffset, partitionMaxBytes: maxBytes, ...unchecked }
    const { errorCode, records, abortedTransactions } = (await readAll(this.#replicas, request, [asked])).results[0]!
    // The batches before damage are delivered. The fetch that begins at the damage gets the error.
    if (errorCode === ErrorCode.CORRUPT_MESSAGE && this.batches.length > 0) return false
    if (errorCode !== ErrorCode.NONE) throw new ProtocolError(errorCode)
    const aborted = abortedTransactions?.length ? new AbortedTransactions(abortedTransactions) : undefined
    const before = this.batches.length
    for (const buffer of buffersOf(records)) {
      this.#lent.push(buffer)
      for (const view of batches(buffer)) {
        // In the old message formats (magic 0 and 1), a compressed batch has no base offset. Assume that it starts at
        // the current read offset.
        const firstOffset = view.magic === 2 ? view.baseOffset : this.nextOffset
        this.batches.push({ firstOffset, lastOffset: view.lastOffset, isAborted: aborted?.has(view) ?? false, view })
        this.nextOffset = view.nextOffset
        this.bytes += view.sizeInBytes
      }
    }
    return this.batches.length > before
  }

  /**
   * Returns buffers that hold the batches that overlap the offset range. The buffers stay valid until the caller passes
   * them to `giveBack`.
   */
  lend({ firstOffset, lastOffset }: OffsetRange): Buffer[] {
    const spans: { buffer: Buffer; start: number; end: number }[] = []
    for (const { view, ...batch } of this.batches) {
      if (batch.lastOffset < firstOffset || batch.firstOffset > lastOffset) continue
      const last = spans.at(-1)
      if (last?.buffer === view.buffer) last.end = view.end
      else spans.push({ buffer: view.buffer, start: view.start, end: view.end })
    }
    const parts = spans.map(({ buffer, start, end }) => buffer.subarray(start, end))
    parts.forEach(lend)
    return parts
  }

  release(): void {
    giveBack(this.#lent)
  }
}
