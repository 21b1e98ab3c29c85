// Completes or rolls back the changes to several files of a log that a crash has interrupted.

import { withFile } from '../../../base/disk.ts'
import type { Logger } from '../../../base/logger.ts'
import {
  CLEANED_SUFFIX,
  DELETED_SUFFIX,
  LOG_SUFFIX,
  OFFSET_INDEX_SUFFIX,
  offsetOfFile,
  SALVAGED_SUFFIX,
  SEGMENT_SUFFIXES,
  SWAP_SUFFIX,
  TXN_INDEX_SUFFIX,
} from '../../file-names.ts'
import { SalvagingFile } from '../../files/bad-blocks.ts'
import { runSync } from '../../files/disk-reader.ts'
import { scanSegment } from '../../segment/scan-segment.ts'
import { type LogFiles, nameOf } from './log-files.ts'

const SWAP_LOG_SUFFIX = LOG_SUFFIX + SWAP_SUFFIX
const isSwapLog = (name: string): boolean => name.endsWith(SWAP_LOG_SUFFIX)

export function finishInterrupted(files: LogFiles, logger: Logger): void {
  finishSalvage(files)
  finishSwapNames(files)
  finishReplacements(files, logger)
  removeEmptyTxnIndexes(files)
}

function finishSalvage(files: LogFiles): void {
  for (const name of files.endingIn(SALVAGED_SUFFIX)) {
    if (files.names.has(name.slice(0, -SALVAGED_SUFFIX.length))) files.remove(name)
    else files.changeSuffix(name, SALVAGED_SUFFIX)
  }
}

/** All files of a new segment are synced before its log file becomes .swap. After a repair it may be the last copy. */
function finishSwapNames(files: LogFiles): void {
  for (const log of files.endingIn(SWAP_LOG_SUFFIX)) {
    for (const kind of SEGMENT_SUFFIXES.slice(1)) {
      const index = log.replace(SWAP_LOG_SUFFIX, kind + CLEANED_SUFFIX)
      if (files.names.has(index)) files.changeSuffix(index, CLEANED_SUFFIX, SWAP_SUFFIX)
    }
  }
}

/**
 * Completes or rolls back a compaction that a crash has interrupted. Compaction writes new segments as .cleaned files
 * and then renames those files to .swap. If all .cleaned files were renamed, the .swap files replace the old segments.
 * If .cleaned files remain after `finishSwapNames`, the old segments are kept.
 */
function finishReplacements(files: LogFiles, logger: Logger): void {
  for (const name of files.endingIn(DELETED_SUFFIX)) files.remove(name)
  const cleaned = files.endingIn(CLEANED_SUFFIX)
  const firstCleaned = Math.min(...cleaned.map((name) => offsetOfFile(name)!))
  // A segment's log file must lose its .swap suffix before its index files do. Otherwise a crash could leave the new
  // segment as 0.log.swap plus 0.index. The next startup would then delete 0.index, taking it for a file of the old
  // segment.
  const swaps = files.endingIn(SWAP_SUFFIX).sort((one, other) => Number(isSwapLog(other)) - Number(isSwapLog(one)))
  for (const name of swaps) if (offsetOfFile(name)! >= firstCleaned) files.remove(name)
  // Remove the .cleaned files last, because their presence marks the .swap files as the output of an unfinished
  // compaction. If the .cleaned files were removed first, a restart in the middle of this cleanup would install the
  // incomplete .swap files.
  for (const name of cleaned) files.remove(name)
  const complete = swaps.filter((name) => files.names.has(name))
  if (complete.length === 0 || !removeReplaced(files, complete, logger)) return
  for (const name of complete) files.changeSuffix(name, SWAP_SUFFIX)
}

/**
 * Finishes an interrupted compaction by deleting the old segments that the .swap files replace. If a .swap file is
 * damaged and all old segments still exist, this function rolls the compaction back instead: it deletes the .swap files
 * and returns false.
 */
function removeReplaced(files: LogFiles, swaps: readonly string[], logger: Logger): boolean {
  let [first, end] = [Number.POSITIVE_INFINITY, 0]
  let damaged: string | undefined
  for (const name of swaps.filter(isSwapLog)) {
    const base = offsetOfFile(name)!
    const content = contentOf(files, name, base)
    if (!content.isWhole) damaged = name
    first = Math.min(first, base)
    end = Math.max(end, content.endOffset)
  }
  // If a compacted segment is damaged, fall back to the original segments, provided that they all still exist.
  // Compaction deletes the oldest segment first, so only that segment needs to be checked.
  if (damaged !== undefined && files.has(first, LOG_SUFFIX)) {
    const file = files.pathOf(damaged)
    logger.warn('a compacted segment is damaged; keeping the segments that it was to replace', { file }, 'damage')
    // Go in reverse order, so that 0.index.swap is removed before 0.log.swap. A crash must not leave 0.index.swap on
    // its own: the next start would rename it to 0.index, overwriting the old segment's index.
    for (const name of swaps.toReversed()) files.remove(name)
    return false
  }
  for (const name of [...files.names].sort()) {
    const offset = offsetOfFile(name)
    if (offset === undefined || name.endsWith(SWAP_SUFFIX)) continue
    if (offset >= first && offset < end) files.remove(name)
  }
  return true
}

/**
 * Returns the end offset of the last complete batch in a segment file. `isWhole` is true if the file has nothing but
 * valid batches.
 */
function contentOf(files: LogFiles, name: string, base: number): { endOffset: number; isWhole: boolean } {
  return withFile(new SalvagingFile(files.disk.open(files.pathOf(name), { readOnly: true })), (file) => {
    const sizeBytes = file.size()
    const { endOffset, endPosition, stretches } = runSync(file, scanSegment({ sizeBytes, baseOffset: base }))
    return { endOffset, isWhole: endPosition === sizeBytes && stretches.length === 0 }
  })
}

/** A transaction index is created with its first entry. Without its offset index, a segment is indexed anew. */
function removeEmptyTxnIndexes(files: LogFiles): void {
  const sizeOf = (base: number, suffix: string) => files.disk.stat(files.pathOf(nameOf(base, suffix)))?.size
  for (const base of files.offsets(TXN_INDEX_SUFFIX)) {
    if (sizeOf(base, TXN_INDEX_SUFFIX) !== 0 || !sizeOf(base, LOG_SUFFIX)) continue
    for (const suffix of [OFFSET_INDEX_SUFFIX, TXN_INDEX_SUFFIX]) files.remove(nameOf(base, suffix))
  }
}
