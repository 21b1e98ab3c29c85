/** What the files of a log directory say about one of its logs. */
export interface LogFacts {
  /** True if the broker's last shutdown was clean. */
  readonly clean: boolean
  /** `others` are Apache Kafka and earlier releases, which do not keep the side files up to date. */
  readonly lastWriter: 'us' | 'others' | 'unknown'
  /** The offsets from the checkpoint files, or 0 if they have no entry for the log. */
  readonly recoveryPoint: number
  readonly logStartOffset: number
  readonly highWatermark: number
  readonly compactedTo: number
  /** True if the checkpoint of the log start offsets was intact, so that a missing entry means something too. */
  readonly hasLogStarts: boolean
  /** The same for the checkpoint of the compactions. */
  readonly hasCompactions: boolean
  /** The leader epoch of the record before the recovery point, if the checkpoint names it. */
  readonly syncedEpoch: number | undefined
  /** True if the last compaction may have been another program's, which leaves the list of gaps outdated. */
  readonly isCompactedByOthers: boolean
  /** True if another program has saved the log start. Its run may have been too short to show in `lastWriter`. */
  readonly isStartFromOthers: boolean
  /** True if `logStartOffset` holds even below the first segment, until the topic's settings say otherwise. */
  readonly mayBeTiered: boolean
  /** The metadata log has no gaps, and its snapshots and control batches tell what it must hold. */
  readonly isMetadataLog: boolean
}

export const NO_FACTS: LogFacts = {
  clean: false,
  lastWriter: 'unknown',
  recoveryPoint: 0,
  logStartOffset: 0,
  highWatermark: 0,
  compactedTo: 0,
  hasLogStarts: false,
  hasCompactions: false,
  syncedEpoch: undefined,
  isCompactedByOthers: false,
  isStartFromOthers: false,
  mayBeTiered: false,
  isMetadataLog: false,
}
