import type { EpochEntry } from '../../../../protocol/checkpoint/leader-epoch-checkpoint.ts'
import { type BatchView, NO_LEADER_EPOCH } from '../../../../protocol/records/batch.ts'
import { type FilesReading, inFile } from '../../files/disk-reader.ts'
import { runFilesSync } from '../../files/disk-work.ts'
import { MAX_RELATIVE_OFFSET } from '../../segment/indexes/offset-index.ts'
import { scanSegment } from '../../segment/scan-segment.ts'
import type { Segment } from '../../segment/segment.ts'
import type { Segments } from '../../segment/segments.ts'
import type { LogParts } from '../damage/check-segment.ts'
import type { LeaderEpochs } from '../side-files/leader-epochs.ts'
import type { LogFacts } from './log-facts.ts'
import type { Survey } from './survey.ts'

/** Rebuilds the leader epoch cache if it lacks epochs of the segments that recovery will not read. */
export function restoreEpochs({ parts, facts, unflushed, epochsProblem, home }: Survey): void {
  const { epochs, segments, environment } = parts
  const hasNoEpoch = epochs.entries.length === 0 && epochsProblem === undefined
  const unread = facts.clean ? Number.POSITIVE_INFINITY : (unflushed[0]?.baseOffset ?? 0)
  // A log whose records were all deleted keeps its last segment, but no epoch.
  if (facts.clean && facts.logStartOffset > 0 && facts.logStartOffset === facts.recoveryPoint && hasNoEpoch) return
  const lacksOldest = lacksEpochs(epochs, segments, { from: facts.logStartOffset, to: unread })
  if (!lacksOldest && !lacksLatestEpochs(parts, unread) && !isOutvoted(parts, facts)) return
  epochs.clear()
  for (const { epoch, startOffset } of runFilesSync(environment.files, readEpochs(parts)))
    epochs.assign(epoch, startOffset)
  environment.logger.warn('leader epochs were missing and have been restored from the log', {
    dir: home.dir,
    epochs: epochs.entries.length,
    reason:
      epochsProblem ??
      (lacksOldest ? 'the log has records older than the first known epoch' : 'the last batches have another epoch'),
  })
}

/**
 * Returns whether the leader epoch cache lacks the epochs of the oldest records. A power failure can destroy the file
 * leader-epoch-checkpoint, and log recovery then restores only the epochs of unflushed records.
 */
function lacksEpochs(
  epochs: LeaderEpochs,
  segments: Segments,
  trusted: { readonly from: number; readonly to: number },
): boolean {
  const known = Math.min(epochs.entries[0]?.startOffset ?? Number.POSITIVE_INFINITY, trusted.to)
  if (known <= trusted.from) return false
  let first: BatchView | undefined
  for (const segment of segments.all) if (first === undefined) first = segment.firstBatch()
  return first !== undefined && first.magic >= 2 && first.partitionLeaderEpoch >= 0 && first.baseOffset < known
}

/**
 * Returns whether the cache lacks the epochs of the newest records below `end`, as after damage to its file. The replica
 * would seem to have diverged, or win an election. One batch is no proof, since its checksum omits the epoch.
 */
function lacksLatestEpochs({ epochs, segments, truncated }: LogParts, end: number): boolean {
  const filled = segments.all.filter(({ baseOffset, sizeBytes }) => baseOffset < end && sizeBytes > 0).slice(-2)
  const differs = (batch: BatchView): boolean => {
    const { partitionLeaderEpoch: epoch, baseOffset } = batch
    return (epoch > epochs.latest || !epochs.agrees(epoch, baseOffset)) && !truncated?.wasReplaced(batch)
  }
  let lastTwo: boolean[] = []
  let lastEpoch = NO_LEADER_EPOCH
  const read = (segment: Segment, position: number) =>
    segment.readSync(
      segment.find(Math.max(0, position), (batch) => {
        lastTwo = [...lastTwo.slice(-1), differs(batch)]
        lastEpoch = batch.partitionLeaderEpoch
        return false
      }),
    )
  const last = filled.at(-1)
  if (last === undefined) return false
  read(last, (last === segments.active ? last.offsetIndex.last() : last.offsetIndex.peekLast()).position)
  const following = lastTwo.at(-1) ? segments.next(last)?.firstBatch() : undefined
  if (following?.partitionLeaderEpoch === lastEpoch) return true
  if (lastTwo.includes(false)) return false
  lastTwo = []
  for (const segment of filled) read(segment, 0)
  return lastTwo.length === 2 && !lastTwo.includes(false)
}

/**
 * Returns whether the batches and the checkpoint of the recovery point both contradict the cache. Compaction may have
 * removed the batches of the very epoch that the checkpoint names.
 */
function isOutvoted(parts: LogParts, { recoveryPoint, syncedEpoch }: LogFacts): boolean {
  if (syncedEpoch === undefined || parts.epochs.agrees(syncedEpoch, recoveryPoint - 1)) return false
  const stored = runFilesSync(parts.environment.files, readEpochs(parts))
  const last = stored.findLast(({ startOffset }) => startOffset < recoveryPoint)?.epoch ?? NO_LEADER_EPOCH
  return last === syncedEpoch || (parts.epochs.epochAt(recoveryPoint - 1)! < last && last < syncedEpoch)
}

/**
 * Reads the leader epochs of a log from its batch headers. If two consecutive segments begin in the same epoch, the first
 * one contains no epoch change and need not be scanned.
 */
export function* readEpochs({ segments, truncated }: LogParts): FilesReading<EpochEntry[]> {
  const entries: EpochEntry[] = []
  let next = 0
  const note = (batch: BatchView, segment: Segment): void => {
    if (truncated?.wasReplaced(batch)) return
    // These headers are not verified. A base offset that cannot be right is replaced by the lowest one that can.
    const lowest = Math.max(next, segment.baseOffset)
    const limit = segments.next(segment)?.baseOffset ?? segment.baseOffset + MAX_RELATIVE_OFFSET
    const baseOffset = lowest <= batch.baseOffset && batch.baseOffset < limit ? batch.baseOffset : lowest
    next = baseOffset + 1
    if (batch.magic >= 2 && batch.partitionLeaderEpoch > (entries.at(-1)?.epoch ?? NO_LEADER_EPOCH))
      entries.push({ epoch: batch.partitionLeaderEpoch, startOffset: baseOffset })
  }
  const filled: { segment: Segment; epoch: number | undefined }[] = []
  for (const segment of segments.all.filter(({ writtenBytes }) => writtenBytes > 0)) {
    const first = yield* inFile(
      segment.path,
      segment.find(0, () => true),
    )
    filled.push({ segment, epoch: first?.batch.partitionLeaderEpoch })
  }
  for (const [index, { segment, epoch }] of filled.entries()) {
    const hasOneEpoch = epoch !== undefined && filled[index + 1]?.epoch === epoch
    let reached = 0
    const search = segment.find(0, (batch, position) => {
      note(batch, segment)
      reached = position + batch.sizeInBytes
      return hasOneEpoch
    })
    yield* inFile(segment.path, search)
    const { writtenBytes: sizeBytes, baseOffset } = segment
    if (hasOneEpoch || reached >= sizeBytes) continue
    // The headers end at damage. An epoch that is listed too late would make a scan change the epoch of an intact batch.
    const bounds = { sizeBytes, baseOffset, endOffset: segments.next(segment)?.baseOffset }
    const rest = scanSegment(bounds, (batch, position, following) => {
      const highest = following?.partitionLeaderEpoch ?? filled[index + 1]?.epoch ?? Number.POSITIVE_INFINITY
      if (position >= reached && batch.partitionLeaderEpoch <= highest) note(batch, segment)
    })
    yield* inFile(segment.path, rest)
  }
  return entries
}
