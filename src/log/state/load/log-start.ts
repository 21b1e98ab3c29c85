// The part of the survey that tells lost oldest segments from retention.

import { DELETED_SUFFIX, LOG_SUFFIX, OFFSET_INDEX_SUFFIX, TIME_INDEX_SUFFIX } from '../../file-names.ts'
import type { FirstSegmentMark } from '../side-files/first-segment-mark.ts'
import type { RemoteRange } from '../side-files/remote-range-file.ts'
import type { LogFacts } from './log-facts.ts'
import { type LogFiles, nameOf } from './log-files.ts'

const NONE = Number.POSITIVE_INFINITY

interface Witnesses {
  readonly files: LogFiles
  readonly facts: LogFacts
  readonly mark: FirstSegmentMark
  readonly remoteRange: RemoteRange | undefined
  /** Where the first leader epoch begins. */
  readonly firstEpoch: number | undefined
  /** Returns whether the segments below `offset` lead up to it without a gap. */
  leadUpTo(offset: number): boolean
}

export interface LogStart {
  /** The base offset that the first segment should have. Segments below it are left over, or from an earlier copy. */
  readonly offset: number
  /**
   * True if segments that are missing from there on are known to be lost. Otherwise another program may have applied
   * retention, and crashed before its first checkpoint.
   */
  readonly isProven: boolean
}

/**
 * Returns the log start offset by the checkpoint and by its second copy. That mark may be left from an earlier topic or
 * from before another program's run. It loses if the leader epochs begin below it, unless a crash may have kept them
 * from being saved and no checkpoint is there to ask.
 */
export function markedStart(
  { logStartOffset, clean, hasLogStarts }: LogFacts,
  mark: number,
  firstEpoch = NONE,
): number {
  return firstEpoch < mark && (clean || hasLogStarts) ? logStartOffset : Math.max(logStartOffset, mark)
}

/** `first` is the base offset of the oldest segment that is there. */
export function judgeStart(first: number, witnesses: Witnesses): LogStart {
  const { files, facts, mark, firstEpoch = NONE } = witnesses
  const isMarked = facts.lastWriter === 'us' || (mark.offset > 0 && facts.lastWriter !== 'others')
  if (isMarked && mark.offset > first && files.has(mark.offset, LOG_SUFFIX) && !isDisputed(first, witnesses))
    return { offset: mark.offset, isProven: false }
  const expected = expectedStart(first, isMarked, witnesses)
  if (Math.max(expected, facts.logStartOffset) >= first) return { offset: first, isProven: false }
  return { offset: expected, isProven: facts.clean && isMarked && (mark.offset > 0 || firstEpoch < first) }
}

/**
 * The mark has no checksum, and may be left from an earlier topic. It loses if the segments below it and the leader
 * epochs of a clean shutdown both contradict it. The epochs of a tiered log begin earlier anyway.
 */
function isDisputed(first: number, { facts, mark, remoteRange, firstEpoch = NONE, leadUpTo }: Witnesses): boolean {
  const beginsBelow = first <= firstEpoch && firstEpoch < mark.offset
  return facts.clean && remoteRange === undefined && beginsBelow && leadUpTo(mark.offset)
}

/**
 * A tiered log has noted where its segments begin, and any other log of ours has its mark. Other programs keep no mark,
 * but a loss may leave indexes, and after a clean shutdown the first leader epoch shows it too.
 */
function expectedStart(first: number, isMarked: boolean, witnesses: Witnesses): number {
  const { files, facts, mark, remoteRange, firstEpoch = NONE } = witnesses
  const noted = remoteRange?.end ?? NONE
  // The first leader epoch stands in for a lost mark.
  if (isMarked && noted === NONE) return first <= firstEpoch && firstEpoch < NONE ? first : mark.offset
  const indexed = Math.min(files.offsets(OFFSET_INDEX_SUFFIX)[0] ?? NONE, files.offsets(TIME_INDEX_SUFFIX)[0] ?? NONE)
  if (!facts.clean && isHalfRemoved(files, indexed)) return NONE
  if (noted < NONE) return noted
  return facts.clean && remoteRange === undefined ? Math.min(indexed, firstEpoch) : indexed
}

/** Returns whether a crash has come between the renames that remove the files of a segment. */
export function isHalfRemoved({ found }: LogFiles, baseOffset: number): boolean {
  const isDeleted = (suffix: string) => found.has(nameOf(baseOffset, suffix + DELETED_SUFFIX))
  return isDeleted(LOG_SUFFIX) && !isDeleted(TIME_INDEX_SUFFIX)
}
