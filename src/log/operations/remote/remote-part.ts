// Keeps on disk what a log must know of the records that only the store has (ADR 28).

import type { EpochEntry } from '../../../../protocol/checkpoint/leader-epoch-checkpoint.ts'
import { isDiskFull, isMissingFile, syncFileNow } from '../../../base/disk.ts'
import { FILE_CHANGES, takeMark } from '../../changes.ts'
import type { LogState } from '../../state/log-state.ts'
import type { RemoteRange } from '../../state/side-files/remote-range-file.ts'

/** What an empty log needs to continue at `offset`, when all earlier records are in the store. */
export interface RemoteHistory {
  readonly logStartOffset: number
  readonly offset: number
  readonly epochs: readonly EpochEntry[]
  readonly producerSnapshot: Buffer | undefined
}

/** Call this before the first segment changes. Otherwise a restart would take the change for retention, or for a loss. */
export function saveRemoteRange(log: LogState, range: RemoteRange): void {
  if (!log.isTiered && log.remoteRange === undefined && range.start === range.end) return
  try {
    log.remoteRangeFile.write(range)
    log.remoteRange = range
  } catch (error) {
    // Only the removal of segments makes room. With the older range, a restart reports them as a hole.
    if (!isDiskFull(error) || (log.remoteRange === undefined && range.start < range.end)) throw error
  }
}

/**
 * Makes the syncs of `prepareOffload` or `saveRemoteRange` ahead, so that the removal of segments does not block. If
 * that removal never comes, the log is as after a crash just before it.
 */
export async function saveRangeAhead(log: LogState, range: RemoteRange): Promise<void> {
  const { remoteRangeFile, slot, changes } = log
  const mark = takeMark()
  try {
    if (range.start < range.end) await log.producers.snapshots.sync(range.end)
    if (log.isClosed || slot.isTruncating || changes.since(mark, FILE_CHANGES) || !log.isTiered) return
    await remoteRangeFile.save(range)
    if (remoteRangeFile.has(range)) log.remoteRange = range
  } catch (error) {
    // The removal copes with a full disk, and with files that have moved meanwhile.
    if (!isDiskFull(error) && !isMissingFile(error)) throw log.fail(error)
  }
}

/** Follows `remote.storage.enable`. Without it, the log begins with its first local segment (KIP-950). */
export function applyTiering(log: LogState): void {
  const { localLogStartOffset, logStartOffset, remoteRange } = log
  if (log.isTiered) {
    if (!Number.isFinite(remoteRange?.end) && localLogStartOffset > 0)
      saveRemoteRange(log, { start: logStartOffset, end: localLogStartOffset })
  } else if (
    Number.isFinite(remoteRange?.end) &&
    logStartOffset < localLogStartOffset &&
    !log.config['remote.log.delete.on.disable']
  ) {
    // No controller allows this change, but a quorum that was recovered from older metadata may show it.
    log.environment.logger.warn(
      'a topic without tiering has records in the store; set remote.storage.enable=true, or remote.log.delete.on.disable=true to delete them',
      { dir: log.dir },
    )
  } else if (remoteRange !== undefined) {
    log.advanceLogStart(localLogStartOffset)
    log.remoteRangeFile.write(undefined)
    log.remoteRange = undefined
    log.firstSegmentMark?.set(log.segments.first.baseOffset, false)
  }
}

/** Makes durable what recovery could not derive without the segments below `offset`. */
export function prepareOffload(log: LogState, logStartOffset: number, offset: number): void {
  const range = { start: logStartOffset, end: offset }
  if (!log.remoteRangeFile.has(range)) syncSnapshot(log, offset)
  saveRemoteRange(log, range)
}

function syncSnapshot(log: LogState, offset: number): void {
  const { snapshots } = log.producers
  const { disk } = log.environment
  if (disk.exists(snapshots.path(offset))) syncFileNow(disk, snapshots.path(offset))
}

/** Writes the history into a log that has no segment at the moment. */
export function installHistory(log: LogState, history: RemoteHistory): void {
  const { offset, logStartOffset, producerSnapshot } = history
  log.environment.disk.syncDir(log.dir)
  for (const { epoch, startOffset } of history.epochs) if (startOffset < offset) log.epochs.assign(epoch, startOffset)
  log.epochs.truncateStart(logStartOffset)
  log.epochs.saveNow(offset)
  if (producerSnapshot !== undefined) log.producers.snapshots.write(offset, producerSnapshot)
  syncSnapshot(log, offset)
  saveRemoteRange(log, { start: logStartOffset, end: offset })
}
