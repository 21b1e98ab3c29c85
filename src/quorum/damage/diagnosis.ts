import type { Offset } from '../../base/brand.ts'
import { isBefore } from '../../raft/log-match.ts'
import type { EpochEnd } from '../../raft/types.ts'
import type { MetadataDamage } from './metadata-damage.ts'
import type { Run, Survey } from './survey.ts'

export interface Diagnosis {
  /** The runs that stay. Together with the snapshot they have every offset below `end`. */
  readonly kept: readonly Run[]
  readonly end: EpochEnd
  /** Damage in synced records that the snapshot covers. */
  readonly covered: MetadataDamage | undefined
  /** Set if synced records are missing after `end`. Otherwise, whatever follows it is a torn write. */
  readonly loss: MetadataDamage | undefined
  /** Where the log ended before the loss, if its last batch shows that. */
  readonly formerEnd: EpochEnd | undefined
}

/**
 * Decides which part of the metadata log in `dir` can be used.
 *
 * @param synced how far the log is known to have been synced; undefined if there is no record of that
 */
export function diagnose(dir: string, survey: Survey, synced: EpochEnd | undefined): Diagnosis {
  const { snapshot, segments, damagedSnapshots } = survey
  const runs = survey.runs.filter((run) => !run.isSuspect && run.segment.isReadable)
  const later = runs.filter(({ endOffset }) => endOffset > snapshot.endOffset)
  const needed = gapless(later, Math.min(snapshot.endOffset, later[0]?.startOffset ?? 0))
  const { epoch, endOffset } = needed.at(-1) ?? snapshot
  const end = { epoch, endOffset }
  const startOffset = segments[0]?.baseOffset ?? snapshot.endOffset
  const all = startOffset > snapshot.endOffset ? [] : gapless(runs, startOffset)
  const intactTo = all.at(-1)?.endOffset ?? startOffset
  // Later files prove nothing if the log was not synced that far: a power failure may spare them.
  const isShort = synced
    ? isBefore(end, synced)
    : survey.runs.some(
        (run) => isBefore(end, run) || (run.isSuspect && run.endOffset > endOffset && needed.length > 0),
      ) || segments.some(({ baseOffset, isReadable }) => baseOffset > endOffset || !isReadable)
  const lostSnapshot = damagedSnapshots.find(({ end = 0 }) => end > endOffset)
  const damageAt = (start: Offset) =>
    describe(dir, survey, start, runs.find((run) => run.startOffset > start)?.startOffset ?? synced?.endOffset)
  const last = runs.at(-1)
  const isLastIntact =
    !survey.lacksNewestSegment &&
    last !== undefined &&
    last.segment === segments.at(-1) &&
    last.to === last.segment.sizeBytes
  return {
    kept: intactTo === endOffset ? all : needed,
    end,
    covered:
      intactTo < Math.min(snapshot.endOffset, synced?.endOffset ?? last?.endOffset ?? 0)
        ? damageAt(intactTo)
        : undefined,
    loss: lostSnapshot ?? (isShort || startOffset > endOffset ? damageAt(endOffset) : undefined),
    formerEnd:
      isLastIntact && synced && !isBefore(last, synced) ? { epoch: last.epoch, endOffset: last.endOffset } : undefined,
  }
}

/** Returns the first runs, as far as they continue each other from `startOffset` on. */
function gapless(runs: readonly Run[], startOffset: Offset): readonly Run[] {
  const gap = runs.findIndex((run, index) => {
    const before = runs[index - 1]
    if (before === undefined) return run.startOffset !== startOffset
    return run.startOffset !== before.endOffset || run.from !== (run.segment === before.segment ? before.to : 0)
  })
  return gap < 0 ? runs : runs.slice(0, gap)
}

function describe(dir: string, { segments }: Survey, start: Offset, end = start): MetadataDamage {
  const segment = segments.findLast(({ baseOffset }) => baseOffset <= start)
  const offsets = end > start ? { start, end } : { start }
  if (segment === undefined) return { file: dir, reason: 'a segment or a snapshot is missing', ...offsets }
  const reason = segment.isReadable ? 'synced batches are invalid or missing' : 'the disk cannot read the file'
  return { file: segment.file, reason, ...offsets }
}
