// Decides what a gap between two segments is, if `segment-gap-checkpoint` does not list it (ADR 26).
import type { LogFacts } from './log-facts.ts'

/** How a segment differs from its entry in the list. A segment whose indexes show a cut is damaged, and has none of these. */
export type Difference =
  /** It is closed, and smaller. A loss explains that, and so does a compaction that the list has missed. */
  | 'shrunk'
  /** It was active when the list was written, or has begun since. */
  | 'later'
  /** It is unknown or larger, which no loss explains. */
  | 'other'

export interface GapCase extends Pick<LogFacts, 'clean' | 'lastWriter' | 'isCompactedByOthers'> {
  /** An outdated list is from before the last compaction in `cleaner-offset-checkpoint`. */
  readonly list: 'unverified' | 'outdated' | 'current'
  /** True if the list has exactly the offset of that checkpoint, and the checkpoint is not known to be lost. */
  readonly isOfLastCompaction: boolean
  readonly differences: ReadonlySet<Difference>
  readonly hasKnownDamage: boolean
}

export interface GapVerdict {
  /** The part of the log whose unlisted gaps are in doubt. Elsewhere they are damage. */
  readonly doubted: 'all' | 'compacted part' | 'later segments' | 'nothing'
  /** Serves the gaps of the compacted part unchecked, without asking the other replicas. */
  readonly skipsComparison?: true
}

const hasOnly = ({ differences }: GapCase, kind: Difference): boolean => differences.size === 1 && differences.has(kind)
const isOurCleanStop = ({ clean, isCompactedByOthers }: GapCase): boolean => clean && !isCompactedByOthers

/** The first row that applies decides. */
const TABLE: readonly (GapVerdict & { applies(one: GapCase): boolean })[] = [
  // Replicas compact at different times, so a comparison would make each upgraded one copy the log anew.
  {
    applies: (one) => one.lastWriter === 'others' && one.clean && !one.hasKnownDamage,
    doubted: 'all',
    skipsComparison: true,
  },
  { applies: (one) => one.lastWriter === 'others' || one.list !== 'current', doubted: 'all' },
  // A clean stop saves the list after the last compaction.
  { applies: (one) => isOurCleanStop(one) && one.isOfLastCompaction && hasOnly(one, 'shrunk'), doubted: 'nothing' },
  // An earlier release rolls without naming its segments.
  { applies: (one) => isOurCleanStop(one) && hasOnly(one, 'later'), doubted: 'later segments' },
  // The files were copied from a running node, or another program has ended in the middle of a compaction.
  { applies: (one) => one.differences.size > 0, doubted: 'all' },
  { applies: (one) => one.isCompactedByOthers, doubted: 'compacted part' },
  { applies: () => true, doubted: 'nothing' },
]

export const judgeGaps = (one: GapCase): GapVerdict => TABLE.find(({ applies }) => applies(one))!
