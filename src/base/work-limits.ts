/**
 * Replaces the sizes of steps and caches. No configuration sets them. The simulator makes them tiny, so that its small
 * logs take the paths of large ones.
 */
export interface WorkLimits {
  /** The segments that one cut of a truncation removes. */
  readonly segmentsPerCut?: number | undefined
  /** The size that no segment exceeds when compaction writes it. */
  readonly maxSegmentBytes?: number | undefined
  /** The replicas that one step of a metadata change creates, updates or deletes. */
  readonly partitionsPerStep?: number | undefined
  /** Takes the place of 1 MiB in the sizes of the write-back and of pacing, and allows no burst. A multiple of 8. */
  readonly pacingUnitBytes?: number | undefined
  /** The memory for the newest batches of all logs. */
  readonly tailBytes?: number | undefined
  /** The changes of producer state that all logs keep, so that a truncation need not replay batches. */
  readonly undoChanges?: number | undefined
  /** The least work of a batch that goes to a codec thread, and the work in a second that starts a thread. */
  readonly threadWork?: { readonly least: number; readonly starting: number } | undefined
}
