import type { BatchView } from '../../../../protocol/records/batch.ts'
import type { Disk } from '../../../base/disk.ts'
import { OFFSET_INDEX_SUFFIX, segmentFile, TIME_INDEX_SUFFIX, TXN_INDEX_SUFFIX } from '../../file-names.ts'
import { OffsetIndex } from '../../segment/indexes/offset-index.ts'
import { TimeIndex } from '../../segment/indexes/time-index.ts'
import { TxnIndex } from '../../segment/indexes/txn-index.ts'
import type { Segment } from '../../segment/segment.ts'
import type { AbortChecks } from './abort-checks.ts'

export type Indexes = Pick<Segment, 'offsetIndex' | 'timeIndex' | 'txnIndex'>

/** Returns the indexes of a segment as its files have them, for reading only. */
export const storedIndexes = (disk: Disk, dir: string, base: number): Indexes => ({
  offsetIndex: new OffsetIndex(disk, segmentFile(dir, base, OFFSET_INDEX_SUFFIX), base, false),
  timeIndex: new TimeIndex(disk, segmentFile(dir, base, TIME_INDEX_SUFFIX), base, false),
  txnIndex: new TxnIndex(disk, segmentFile(dir, base, TXN_INDEX_SUFFIX), false),
})

interface IndexCheckOptions {
  /** Has seen the earlier segments of the log. */
  readonly aborts: AbortChecks
  /** False for the files of an active segment, which lack the entries that are still in memory. */
  readonly hasAllAborts: boolean
  /** True for a closed segment, whose time index ends with its largest timestamp. */
  readonly hasLastTime: boolean
  /** Whether an entry may name a later batch than the one at its position, as older releases of Apache Kafka do. */
  readonly allowsLaterOffsets?: boolean
  report(suffix: string, problem: string): void
}

/** Checks the index entries that a segment has now against its batches, which must be passed in order. */
export class IndexChecks {
  readonly #indexes: Indexes
  readonly #options: IndexCheckOptions
  readonly #counts: { readonly offsets: number; readonly times: number; readonly aborts: number }
  #offsetEntry = 0
  #timeEntry = 0
  #abortEntry = 0
  #indexedOffset = -1
  #lastOffset = -1
  #indexedTimestamp = 0
  #maxTimestamp = 0

  constructor(indexes: Indexes, options: IndexCheckOptions) {
    const { offsetIndex, timeIndex, txnIndex } = indexes
    this.#indexes = indexes
    this.#options = options
    this.#counts = { offsets: offsetIndex.count, times: timeIndex.count, aborts: txnIndex.count }
  }

  compare(batch: BatchView, position: number): void {
    this.#compareOffset(batch, position)
    this.#compareTime(batch)
    this.#compareAbort(batch)
  }

  #compareOffset({ lastOffset }: BatchView, position: number): void {
    const { offsetIndex } = this.#indexes
    this.#lastOffset = lastOffset
    if (this.#offsetEntry >= offsetIndex.count) return
    const entry = offsetIndex.entry(this.#offsetEntry)
    if (entry.position > position) return
    const fits = this.#options.allowsLaterOffsets
      ? this.#indexedOffset < lastOffset && lastOffset <= entry.offset
      : entry.offset === lastOffset
    this.#offsetEntry++
    this.#indexedOffset = fits ? entry.offset : lastOffset
    if (fits && entry.position === position) return
    this.#options.report(
      OFFSET_INDEX_SUFFIX,
      `an entry has ${entry.offset} at position ${entry.position}, the log has ${lastOffset} at position ${position}`,
    )
  }

  #compareTime({ lastOffset, maxTimestamp }: BatchView): void {
    const { timeIndex } = this.#indexes
    this.#maxTimestamp = Math.max(this.#maxTimestamp, maxTimestamp)
    if (this.#timeEntry >= timeIndex.count) return
    const { offset, timestamp } = timeIndex.entry(this.#timeEntry)
    if (offset > lastOffset) return
    this.#timeEntry++
    this.#indexedTimestamp = maxTimestamp
    if (timestamp !== maxTimestamp)
      this.#options.report(TIME_INDEX_SUFFIX, `an entry has ${timestamp} for offset ${offset}, the log ${maxTimestamp}`)
  }

  #compareAbort(batch: BatchView): void {
    const { aborts, hasAllAborts, report } = this.#options
    const next = batch.isControl ? this.#indexes.txnIndex.at(this.#abortEntry) : undefined
    const entry = next !== undefined && next.lastOffset <= batch.lastOffset ? next : undefined
    if (entry !== undefined) this.#abortEntry++
    const problem = aborts.check(batch, entry)
    if (problem !== undefined && (hasAllAborts || next !== undefined)) report(TXN_INDEX_SUFFIX, problem)
  }

  end(): void {
    const { offsets, times, aborts } = this.#counts
    const { report, hasLastTime } = this.#options
    if (this.#indexes.offsetIndex.hasBadBlock) report(OFFSET_INDEX_SUFFIX, 'the disk cannot read it')
    if (this.#indexes.timeIndex.hasBadBlock) report(TIME_INDEX_SUFFIX, 'the disk cannot read it')
    if (this.#offsetEntry < offsets || this.#indexedOffset > this.#lastOffset)
      report(OFFSET_INDEX_SUFFIX, 'it has entries after the last batch')
    if (this.#timeEntry < times) report(TIME_INDEX_SUFFIX, 'it has entries after the last batch')
    else if (hasLastTime && this.#indexedTimestamp < this.#maxTimestamp)
      report(TIME_INDEX_SUFFIX, `it lacks the largest timestamp of its segment, ${this.#maxTimestamp}`)
    if (this.#abortEntry < aborts)
      report(TXN_INDEX_SUFFIX, `${aborts - this.#abortEntry} of its transactions have no marker in the log`)
  }
}
