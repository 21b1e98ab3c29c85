import { ErrorCode, ProtocolError } from '../../../../protocol/errors.ts'
import type { Int64 } from '../../../../protocol/records/integers.ts'
import { FILE_CHANGES, takeMark } from '../../changes.ts'
import { runFilesAsync } from '../../files/disk-reader.ts'
import type { Log } from '../../log.ts'
import type { LogState } from '../../state/log-state.ts'
import { intactSnapshot } from '../../state/producers/intact-snapshot.ts'
import { emptyProducers, replayProducers } from '../../state/replay.ts'
import type { OperationParts } from '../parts.ts'
import type { FetchSlice, FoundRecord, ReadOptions } from '../read/log-read.ts'
import type { RemoteLogs } from './remote-logs.ts'
import { type RemoteHistory, saveRangeAhead } from './remote-part.ts'

/** Connects one log to tiered storage (KIP-405). The first eight methods ask `RemoteLogs`, which describes them. */
export class LogTiering {
  readonly #owner: Log
  readonly #remote: () => RemoteLogs
  readonly #log: LogState
  readonly #parts: OperationParts

  constructor(owner: Log, parts: OperationParts, remote: () => RemoteLogs) {
    this.#remote = remote
    this.#owner = owner
    this.#log = parts.log
    this.#parts = parts
  }

  uploadedEnd(): number {
    return this.#remote().uploadedEnd(this.#owner)
  }

  lastUploaded(): number {
    return this.#remote().lastUploaded(this.#owner)
  }

  refresh(): Promise<void> {
    return this.#remote().refresh(this.#owner)
  }

  read(options: ReadOptions): Promise<FetchSlice> {
    return this.#remote().read(this.#owner, options)
  }

  offsetForTimestamp(timestamp: Int64, timeoutMs?: number): Promise<FoundRecord | undefined> {
    return this.#remote().offsetForTimestamp(this.#owner, timestamp, timeoutMs)
  }

  historyFor(leadership: { readonly leader: number; readonly leaderEpoch: number }): Promise<RemoteHistory> {
    return this.#remote().historyFor(this.#owner, leadership)
  }

  compareEnd(): boolean {
    return this.#remote().compareEnd(this.#owner)
  }

  noteStart(): Promise<void> {
    return this.#remote().noteStart(this.#owner)
  }

  /** Returns the offset below which segments are due to leave the disk. Only a flush saves their leader epochs. */
  planOffload(maxSegments: number): number {
    const wanted = this.#log.guard(() => this.#parts.retention.localStart(maxSegments))
    return Math.min(wanted, this.#owner.recoveryPoint)
  }

  /** Call it before `offloadBelow`, which then need not block for its syncs. */
  async expectOffload(offset: number): Promise<void> {
    const { segments, logStartOffset: start } = this.#log
    const end = segments.holding(offset)?.baseOffset ?? 0
    if (end > Math.max(start, segments.first.baseOffset)) await saveRangeAhead(this.#log, { start, end })
  }

  /** Does the same before retention removes up to `maxSegments` below the log start offset. */
  async expectRemoval(maxSegments: number): Promise<void> {
    const { segments, logStartOffset } = this.#log
    const next = segments.all.slice(1, maxSegments + 1).findLast(({ baseOffset }) => baseOffset <= logStartOffset)
    if (next !== undefined) await saveRangeAhead(this.#log, { start: next.baseOffset, end: next.baseOffset })
  }

  /** Removes the segments that end at or below `offset`, whose records stay in the log. Returns their size. */
  offloadBelow(offset: number): number {
    const { segments, environment } = this.#log
    const { isSurplus } = segments.first
    const count = segments.all.indexOf(segments.holding(offset) ?? segments.first)
    const bytes = this.#log.guard(() => this.#parts.truncator.removeOldest(count, true))
    if (isSurplus && bytes > 0) environment.removals.runNow()
    return bytes
  }

  /** Returns what a copy of the local segments begins with. */
  history(): RemoteHistory {
    const { logStartOffset, localLogStartOffset: offset, epochs, dir } = this.#log
    const producerSnapshot = this.#log.guard(() => intactSnapshot(this.#log, offset))
    // Without it, the copy would not know where the transactions begin that it sees aborted.
    if (producerSnapshot === undefined)
      throw new ProtocolError(
        ErrorCode.CORRUPT_MESSAGE,
        `${dir} lacks the producer snapshot at offset ${offset}; move it when that segment has left the disk`,
      )
    return { logStartOffset, offset, epochs: epochs.entries, producerSnapshot }
  }

  /** Returns the producer state at the base offset of a segment, or undefined if it cannot be derived now. */
  async producerSnapshot(offset: number): Promise<Buffer | undefined> {
    const snapshot = intactSnapshot(this.#log, offset) ?? (await rebuildSnapshot(this.#log, offset))
    return this.lacksFirstSnapshot ? undefined : snapshot
  }

  /** While this is true, indexes and later snapshots may lack transactions that begin in the store. */
  get lacksFirstSnapshot(): boolean {
    const { segments, logStartOffset, producers } = this.#log
    const { baseOffset, sizeBytes } = segments.first
    // A first segment that is lost counts as damage, until it is dropped.
    if (baseOffset <= logStartOffset || (sizeBytes === 0 && segments.count > 1)) return false
    return producers.snapshots.latest(baseOffset) !== baseOffset
  }
}

/** Writes the producer snapshot at the base offset of a segment anew, unless damage or a change of the log is in the way. */
async function rebuildSnapshot(log: LogState, offset: number): Promise<Buffer | undefined> {
  const mark = takeMark()
  using scratch = emptyProducers(log, log.producers.snapshots)
  await runFilesAsync(log.environment.files, replayProducers(log, scratch, log.logStartOffset, offset))
  log.ensureOnline()
  log.damageChanged()
  if (!log.changes.since(mark, [...FILE_CHANGES, 'damage'])) scratch.writeSnapshot()
  return intactSnapshot(log, offset)
}
