import type { BatchView } from '../../../protocol/records/batch.ts'
import type { Offset } from '../../base/brand.ts'
import type { Disk } from '../../base/disk.ts'
import { fileIn } from '../../base/file-in.ts'
import { LOG_SUFFIX, offsetOfFile, SIDE_FILES } from '../../log/file-names.ts'
import { SalvagingFile } from '../../log/files/bad-blocks.ts'
import { scanSegment } from '../../log/segment/scan-segment.ts'
import type { CommittedBatch, EpochEnd, VoterSet } from '../../raft/types.ts'
import { votersIn } from '../../raft/voters.ts'
import { decodeControls } from '../batches.ts'
import { snapshotIdOf } from '../snapshot.ts'
import { coveredRuns } from './covered-segments.ts'
import { isDamage, type MetadataDamage, mayFollow, snapshotDamage } from './metadata-damage.ts'

export interface SegmentFile {
  readonly file: string
  readonly baseOffset: Offset
  readonly sizeBytes: number
  isReadable: boolean
}

/** Consecutive intact batches of one epoch, in the bytes [from, to) of a segment. */
export interface Run extends EpochEnd {
  readonly segment: SegmentFile
  readonly from: number
  to: number
  readonly startOffset: Offset
  endOffset: Offset
  readonly first: CommittedBatch & { readonly isControl: boolean }
  /** True if the epoch contradicts the batches around the run. */
  isSuspect: boolean
}

/** What is intact in the directory of a metadata log. */
export interface Survey {
  /** The newest intact snapshot. Without one it has no file, and ends at offset 0. */
  readonly snapshot: EpochEnd & { readonly file?: string }
  /** The snapshots that are newer than that, newest first. */
  readonly damagedSnapshots: readonly MetadataDamage[]
  readonly segments: readonly SegmentFile[]
  readonly runs: readonly Run[]
  /** The base offset of the first segment that was read whole, or 0 if all were. */
  readonly verifiedFrom: Offset
  /** True if an index is left of a segment after the last one. */
  readonly lacksNewestSegment: boolean
  /** The last voter set in the snapshot and the runs. */
  readonly voters: VoterSet | undefined
}

/**
 * Verifies the snapshots and every batch in `dir`. Changes nothing. With `skipsCovered`, it may only sample the closed
 * segments below the snapshot.
 */
export function surveyLog(disk: Disk, dir: string, synced: EpochEnd, { skipsCovered = false } = {}): Survey {
  const names = (disk.exists(dir) ? disk.list(dir) : []).map(({ name }) => name).sort()
  const { snapshot, damagedSnapshots } = surveySnapshots(disk, dir, names)
  const segments = names.flatMap((name) => {
    const [file, baseOffset] = [fileIn(dir, name), offsetOfFile(name)]
    if (baseOffset === undefined || !name.endsWith(LOG_SUFFIX)) return []
    return { file, baseOffset, sizeBytes: disk.stat(file)!.size, isReadable: true }
  })
  const runs =
    skipsCovered && !names.includes(SIDE_FILES.damage.name) ? coveredRuns(disk, segments, snapshot.endOffset) : []
  const verifiedFrom = runs.at(-1)?.endOffset ?? 0
  let voters = snapshot.file === undefined ? undefined : votersOf(disk.readFile(snapshot.file))
  for (const [index, segment] of segments.entries()) {
    if (segment.baseOffset < verifiedFrom) continue
    const scan = scanSegment({ ...segment, endOffset: segments[index + 1]?.baseOffset }, (batch, position) => {
      addBatch(runs, { segment, batch, position }, snapshot.endOffset)
      if (batch.isControl && batch.nextOffset > snapshot.endOffset) voters = votersOf(batch.bytes) ?? voters
    })
    for (let step = scan.next(); !step.done;)
      step = scan.next(readPart(disk, segment, step.value.position, step.value.length))
  }
  markSuspects(runs, snapshot)
  // No later batch confirms the epoch of the last one, but the record of the last sync does. It outvotes no other batch,
  // since another program may have truncated and refilled the log.
  const last = runs.at(-1)
  if (last !== undefined && !isConfirmed(last) && last.endOffset === synced.endOffset)
    last.isSuspect ||= last.epoch !== synced.epoch
  const lastBase = segments.at(-1)?.baseOffset ?? 0
  const lacksNewestSegment = names.some((name) => name.endsWith('index') && (offsetOfFile(name) ?? 0) > lastBase)
  return { snapshot, damagedSnapshots, segments, runs, verifiedFrom, lacksNewestSegment, voters }
}

function surveySnapshots(
  disk: Disk,
  dir: string,
  names: readonly string[],
): Pick<Survey, 'snapshot' | 'damagedSnapshots'> {
  const damagedSnapshots: MetadataDamage[] = []
  for (const name of names.toReversed()) {
    const [file, id] = [fileIn(dir, name), snapshotIdOf(name)]
    // A power failure during the first start can leave the snapshot at offset 0 empty.
    if (id === undefined || (id.offset === 0 && disk.stat(file)?.size === 0)) continue
    const damage = snapshotDamage(disk, file, id)
    if (damage === undefined) return { snapshot: { file, epoch: id.epoch, endOffset: id.offset }, damagedSnapshots }
    damagedSnapshots.push(damage)
  }
  return { snapshot: { epoch: 0, endOffset: 0 }, damagedSnapshots }
}

const votersOf = (bytes: Buffer): VoterSet | undefined =>
  votersIn([...decodeControls(bytes)].flatMap(({ records }) => records))

/** Extends the last run or begins a new one. No run has batches on both sides of the offset `border`. */
function addBatch(
  runs: Run[],
  found: { segment: SegmentFile; batch: BatchView; position: number },
  border: Offset,
): void {
  const { segment, batch, position: from } = found
  const { baseOffset: startOffset, nextOffset: endOffset, partitionLeaderEpoch: epoch } = batch
  const to = from + batch.sizeInBytes
  const last = runs.at(-1)
  const isNext = last?.segment === segment && last.to === from && last.endOffset === startOffset && last.epoch === epoch
  if (isNext && (startOffset > border || endOffset <= border)) {
    last.to = to
    last.endOffset = endOffset
  } else {
    const first = { epoch, endOffset, timestamp: batch.maxTimestamp, isControl: batch.isControl }
    runs.push({ segment, from, to, startOffset, endOffset, epoch, first, isSuspect: false })
  }
}

const isConfirmed = ({ first, endOffset }: Run): boolean => first.endOffset < endOffset

/** A damaged epoch makes a run of one batch, so only such runs are blamed for a contradiction. */
function markSuspects(runs: readonly Run[], snapshot: EpochEnd): void {
  for (const [index, run] of runs.entries()) {
    const { epoch, startOffset, endOffset, first } = run
    const fitsSnapshot =
      endOffset > snapshot.endOffset
        ? mayFollow(snapshot.epoch, epoch, first.isControl || startOffset !== snapshot.endOffset || startOffset === 0)
        : mayFollow(epoch, snapshot.epoch, endOffset < snapshot.endOffset)
    run.isSuspect = !fitsSnapshot || epoch <= 0
    const before = runs[index - 1]
    if (before === undefined || before.isSuspect) continue
    if (mayFollow(before.epoch, epoch, first.isControl || before.endOffset < startOffset)) continue
    before.isSuspect = !isConfirmed(before)
    run.isSuspect ||= !isConfirmed(run) || isConfirmed(before)
  }
}

/** Reads a part of a segment. Blocks that the disk cannot read hold no batch, and mark the segment as unreadable. */
export function readPart(disk: Disk, segment: SegmentFile, position: number, length: number): Buffer {
  const bytes = Buffer.alloc(Math.max(0, Math.min(length, segment.sizeBytes - position)))
  let file: SalvagingFile | undefined
  try {
    file = new SalvagingFile(disk.open(segment.file, { readOnly: true }), undefined, Number.POSITIVE_INFINITY)
    file.read(position, bytes)
    segment.isReadable &&= !file.hasBadBlocks
  } catch (error) {
    if (!isDamage(error)) throw error
    segment.isReadable = false
  } finally {
    file?.close()
  }
  return bytes
}
