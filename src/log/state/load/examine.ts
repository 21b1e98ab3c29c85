import type { Offsets } from '../../../../protocol/offsets.ts'
import { silentLogger } from '../../../base/logger.ts'
import { inFile } from '../../files/disk-reader.ts'
import { runFilesSync } from '../../files/disk-work.ts'
import { OpenFiles } from '../../files/open-files.ts'
import type { Scan } from '../../segment/scan-segment.ts'
import type { Segment } from '../../segment/segment.ts'
import { type CheckOptions, checkSegment } from '../damage/check-segment.ts'
import { type DamagedRange, isAmong } from '../damage/log-damage.ts'
import { finishInterrupted } from './interrupted.ts'
import { LogFiles } from './log-files.ts'
import { Survey, type SurveyOptions } from './survey.ts'

interface StoredDamage extends DamagedRange {
  /** True if the node had found this damage before it stopped. */
  readonly isKnown: boolean
}

/** What a start, and a read of every record after it, would find. */
export interface Verdict {
  readonly ranges: readonly StoredDamage[]
  /** The replicas that may still have the known damage. Undefined if the node has asked none. */
  readonly unanswered: readonly number[] | undefined
  /** The offsets that are gone from the end of the log, or damaged there. Only another replica can bring them back. */
  readonly missingEnd: Offsets | undefined
  /** The losses that the node reports until an operator acknowledges them. */
  readonly lost: readonly Offsets[]
  /** Segments that the start sets aside, because the log begins after them. */
  readonly outdated: readonly string[]
  /** Segments that the start sets aside, because a torn write ends the log at `endOffset`. */
  readonly behindTear: readonly string[]
  readonly endOffset: number
}

/** Follows the scan of a segment. `end` is called when the segment has its `damage`. */
export interface SegmentWatcher {
  readonly visit: CheckOptions['visit'] & {}
  end(scan: Scan): void
}

/** Surveys a log that is not open, and reads all its batches. It changes no file. */
export function examineLog(
  options: SurveyOptions,
  watch?: (segment: Segment, isActive: boolean) => SegmentWatcher,
): Verdict {
  const { disk } = options.environment
  const openFiles = new OpenFiles({ open: (path) => disk.open(path, { readOnly: true }) }, 2)
  const environment = { ...options.environment, files: openFiles, logger: silentLogger }
  const files = new LogFiles(disk, options.dir, { isDryRun: true })
  try {
    finishInterrupted(files, silentLogger)
    return verdictOf(runFilesSync(openFiles, Survey.of(files, { ...options, environment })), watch)
  } finally {
    openFiles.dropAll()
  }
}

function verdictOf(survey: Survey, watch: Parameters<typeof examineLog>[1]): Verdict {
  const { parts, damage, listed } = survey
  const { segments } = parts
  const active = segments.all.at(-1)
  // A start does not read the last segment of a clean log, so a read finds damage there, and the end stays.
  const trustedEnd = active && survey.facts.clean && !survey.suspects.has(active) ? active.readEndOffset() : undefined
  const scans = new Map<Segment, Scan>()
  for (const segment of segments.all) {
    const watcher = watch?.(segment, segment === active)
    const scanning = checkSegment(parts, segment, {
      isReadOnly: true,
      endOffset: trustedEnd,
      acceptsLastGap: (expected, batch) => trustedEnd !== undefined || survey.acceptsLastGap(segment, expected, batch),
      ...(watcher && { visit: watcher.visit }),
    })
    scans.set(segment, runFilesSync(parts.environment.files, inFile(segment.path, scanning)))
    watcher?.end(scans.get(segment)!)
  }
  const hasBatches = (segment: Segment): boolean => scans.get(segment)!.endPosition > 0
  const roll = survey.findTornRoll(hasBatches)
  const [last, valid] = roll ? [roll.torn, roll.valid] : [active, active && scans.get(active)]
  const endOffset = Math.max(trustedEnd ?? valid?.endOffset ?? survey.emptyAt, survey.checkpointedStart)
  const cut = trustedEnd === undefined && last && valid ? survey.judgeTail(last, valid) : undefined
  const formerEnd = Math.max(cut?.reason === 'damaged' ? cut.end : 0, survey.formerOffsets(endOffset)?.end ?? 0)
  return {
    ranges: damage
      .find(survey.logStartOffset)
      .filter(({ start }) => start < endOffset)
      .map((range) => ({ ...range, isKnown: isAmong(range, listed) })),
    unanswered: damage.storedUnanswered,
    missingEnd: formerEnd > endOffset ? { start: endOffset, end: formerEnd } : undefined,
    lost: damage.losses.lost,
    outdated: survey.outdated.map(({ path }) => path),
    behindTear: roll?.later.filter(hasBatches).map(({ path }) => path) ?? [],
    endOffset,
  }
}
