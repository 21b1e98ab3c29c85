import type { BatchView } from '../../../protocol/records/batch.ts'
import { BATCH_OVERHEAD } from '../../../protocol/records/batch.ts'
import type { Offset } from '../../base/brand.ts'
import { countWhile } from '../../base/count-while.ts'
import type { Disk, DiskFile } from '../../base/disk.ts'
import { LOG_SUFFIX, OFFSET_INDEX_SUFFIX } from '../../log/file-names.ts'
import { findBatch, headerAt, runSync } from '../../log/files/disk-reader.ts'
import { OFFSET_ENTRY_BYTES } from '../../log/segment/indexes/offset-index.ts'
import { isDamage } from './metadata-damage.ts'
import type { Run, SegmentFile } from './survey.ts'

/** Less of the metadata log than this is quick to verify: about an hour of no-op records. */
export const WORTH_SKIPPING_BYTES = 512 * 1024

/**
 * Returns the runs of the closed segments below `snapshotEnd`, from a few batch headers of each. Returns none if these
 * segments are small, or do not fit their offset indexes or each other.
 */
export function coveredRuns(disk: Disk, segments: readonly SegmentFile[], snapshotEnd: Offset): Run[] {
  const covered = segments.slice(0, -1).filter((_, at) => segments[at + 1]!.baseOffset <= snapshotEnd)
  if (covered.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0) < WORTH_SKIPPING_BYTES) return []
  const runs: Run[] = []
  for (const [at, segment] of covered.entries()) {
    const own = sampledRuns(disk, segment)
    const last = own.at(-1)
    if (last?.to !== segment.sizeBytes || last.endOffset !== segments[at + 1]!.baseOffset) return []
    for (const run of own) runs.push(run)
  }
  return runs
}

function sampledRuns(disk: Disk, segment: SegmentFile): Run[] {
  const indexFile = segment.file.slice(0, -LOG_SUFFIX.length) + OFFSET_INDEX_SUFFIX
  const indexBytes = disk.stat(indexFile)?.size
  if (indexBytes === undefined || indexBytes > segment.sizeBytes || indexBytes % OFFSET_ENTRY_BYTES !== 0) return []
  let file: DiskFile | undefined
  try {
    file = disk.open(segment.file, { readOnly: true })
    return new SegmentSample(segment, file, disk.readFile(indexFile)).runs()
  } catch (error) {
    if (!isDamage(error)) throw error
    return []
  } finally {
    file?.close()
  }
}

/** Finds where the epochs of a segment begin. Epochs only grow, so a binary search over the indexed batches does. */
class SegmentSample {
  readonly #segment: SegmentFile
  readonly #file: DiskFile
  readonly #index: Buffer
  #isIndexWrong = false

  constructor(segment: SegmentFile, file: DiskFile, index: Buffer) {
    this.#segment = segment
    this.#file = file
    this.#index = index
  }

  /** The runs end before the first header that does not continue them. */
  runs(): Run[] {
    const segment = this.#segment
    const runs: Run[] = []
    for (;;) {
      const { to: from = 0, endOffset: startOffset = segment.baseOffset } = runs.at(-1) ?? {}
      const batch = this.#headerAt(from)
      if (batch?.baseOffset !== startOffset) return this.#isIndexWrong ? [] : runs
      const { partitionLeaderEpoch: epoch, nextOffset: endOffset, maxTimestamp: timestamp, isControl } = batch
      const first = { epoch, endOffset, timestamp, isControl }
      const run = {
        segment,
        from,
        to: from + batch.sizeInBytes,
        startOffset,
        endOffset,
        epoch,
        first,
        isSuspect: false,
      }
      this.#extend(run)
      runs.push(run)
    }
  }

  #extend(run: Run): void {
    const count = this.#index.length / OFFSET_ENTRY_BYTES
    const isNotLater = (entry: number) => (this.#indexed(entry)?.partitionLeaderEpoch ?? 0) <= run.epoch
    const entry = (count === 0 || isNotLater(count - 1) ? count : countWhile(count, isNotLater)) - 1
    const indexed = entry >= 0 && this.#positionOf(entry) > run.to ? this.#indexed(entry) : undefined
    if (indexed !== undefined) {
      run.to = this.#positionOf(entry)
      run.endOffset = indexed.baseOffset
    }
    const endsRun = (batch: BatchView): boolean => {
      if (batch.partitionLeaderEpoch !== run.epoch || batch.baseOffset !== run.endOffset) return true
      run.to += batch.sizeInBytes
      run.endOffset = batch.nextOffset
      return false
    }
    runSync(this.#file, findBatch(run.to, this.#segment.sizeBytes, endsRun))
  }

  #positionOf(entry: number): number {
    return this.#index.readUInt32BE(entry * OFFSET_ENTRY_BYTES + 4)
  }

  #indexed(entry: number): BatchView | undefined {
    const position = this.#positionOf(entry)
    const batch = position > 0 ? this.#headerAt(position) : undefined
    this.#isIndexWrong ||=
      batch?.lastOffset !== this.#segment.baseOffset + this.#index.readInt32BE(entry * OFFSET_ENTRY_BYTES)
    return batch
  }

  #headerAt(position: number): BatchView | undefined {
    if (position + BATCH_OVERHEAD > this.#segment.sizeBytes) return undefined
    const bytes = Buffer.alloc(BATCH_OVERHEAD)
    this.#file.read(position, bytes)
    return headerAt(bytes, 0)
  }
}
