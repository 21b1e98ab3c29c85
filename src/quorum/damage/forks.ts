// Two runs from the same copy of a directory use the same epochs and offsets. A checkout that brings back the log of one
// run leaves the snapshots of the other, and only their timestamps tell the two apart.
import { type BatchView, batches } from '../../../protocol/records/batch.ts'
import type { Disk } from '../../base/disk.ts'
import { EPOCH_JUMP } from '../../metadata/image.ts'
import { isBefore } from '../../raft/log-match.ts'
import type { EpochEnd } from '../../raft/types.ts'
import { decodeControls } from '../batches.ts'
import { lastTimestampIn } from '../snapshot.ts'
import { newestSnapshot } from './salvage.ts'
import { type Run, readPart, type Survey } from './survey.ts'

type Snapshot = Survey['snapshot']

export function batchEndingAt(disk: Disk, run: Run, endOffset: number): BatchView | undefined {
  for (const batch of batches(readPart(disk, run.segment, run.from, run.to - run.from)))
    if (batch.nextOffset === endOffset) return batch
  return undefined
}

/** Leaves out the runs from before a rebuild, which no replay reaches. */
const runsBelow = ({ runs }: Survey, { epoch, endOffset }: Snapshot): Run[] =>
  runs.filter((run) => run.startOffset < endOffset && epoch - run.epoch < EPOCH_JUMP / 2)

/** Returns the run that has another batch than the one with which the snapshot ends. */
function contradicting(disk: Disk, copy: Survey, snapshot: Snapshot): Run | undefined {
  const run = runsBelow(copy, snapshot).find(({ endOffset }) => endOffset >= snapshot.endOffset)
  if (run === undefined) return undefined
  const [first] = decodeControls(disk.readFile(snapshot.file!))
  const batch = batchEndingAt(disk, run, snapshot.endOffset)
  // A snapshot does not note the time of a control batch.
  return batch?.isControl || batch?.maxTimestamp === lastTimestampIn(first?.records ?? []) ? undefined : run
}

/** Returns whether the snapshot was not taken of this log. `synced` is where the log is known to have ended. */
export function isForked(disk: Disk, copy: Survey, synced: EpochEnd | undefined): boolean {
  const { snapshot } = copy
  const last = runsBelow(copy, snapshot).at(-1)
  if (last === undefined) return false
  if (last.endOffset >= snapshot.endOffset) return contradicting(disk, copy, snapshot) !== undefined
  return synced !== undefined && isBefore(synced, snapshot)
}

/** Drops the segments that do not continue the newest snapshot. */
export function withoutForks(disk: Disk, copies: readonly Survey[]): Survey[] {
  const snapshot = newestSnapshot(copies)
  return copies.map((copy) => {
    const other = contradicting(disk, copy, snapshot)?.segment
    return { ...copy, runs: copy.runs.filter(({ segment }) => segment !== other) }
  })
}
