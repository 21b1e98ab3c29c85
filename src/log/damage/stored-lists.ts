import type { Disk } from '../../base/disk.ts'
import { SEGMENT_GAP_FILE, TRUNCATION_FILE } from '../file-names.ts'
import type { LoadOptions } from '../load/loader.ts'
import { SegmentGaps } from '../segment-gaps.ts'
import { TruncatedBatches } from './truncated-batches.ts'

export interface StoredLists {
  readonly gaps: SegmentGaps
  readonly truncated: TruncatedBatches
}

/** Reads what a log that is not open has noted about its legal gaps and its truncations. */
export function storedLists(
  disk: Disk,
  dir: string,
  names: readonly string[],
  { compactedTo, isWrittenByOthers }: Pick<LoadOptions, 'compactedTo' | 'isWrittenByOthers'>,
): StoredLists {
  const gaps = new SegmentGaps(disk, dir)
  if (!names.includes(SEGMENT_GAP_FILE) || !gaps.load()) gaps.trustedTo = compactedTo
  const truncated = new TruncatedBatches(disk, dir)
  if (names.includes(TRUNCATION_FILE) && !isWrittenByOthers) truncated.load()
  return { gaps, truncated }
}
