// The two steps with which a copy in another log directory takes the place of a log (KIP-113).
import { assert } from '../../base/assert.ts'
import { isBusy } from '../../base/disk.ts'
import type { Flusher } from '../state/flusher.ts'
import type { LogState } from '../state/log-state.ts'

export function renameLog(log: LogState, flusher: Flusher, dir: string): void {
  if (log.failure !== undefined) log.ensureOnline()
  log.slot.cancelCopying()
  try {
    for (const segment of log.segments.all) segment.closeFile()
    log.environment.disk.rename(log.dir, dir)
  } catch (error) {
    throw isBusy(error) ? error : log.fail(error)
  }
  log.home.dir = dir
  log.changes.note('rename')
  for (const segment of log.segments.all) segment.movedTo(dir)
  flusher.renamed()
}

export function inheritState(log: LogState, other: LogState): void {
  log.ensureOnline()
  assert(log.logEndOffset === other.logEndOffset, `${log.dir} and ${other.dir} end at different offsets`)
  log.guard(() => {
    log.segments.active.syncCut()
    for (const { epoch, startOffset } of other.epochs.entries) {
      if (epoch > log.epochs.latest) log.epochs.assign(epoch, startOffset)
    }
  })
  log.advanceLogStart(other.logStartOffset)
  log.changes.inheritCuts(other.changes)
  log.compactedTo = other.compactedTo
  log.tombstonesHeldFrom = other.tombstonesHeldFrom
  log.gaps.noteCompaction(other.compactedTo ?? 0)
  log.guard(() => log.damage.losses.inherit(other.damage.losses))
  log.guard(() => log.damage.unchecked.add(other.damage.unchecked.after(other.logStartOffset)))
  log.highWatermark = other.highWatermark
  log.producers.verifications = other.producers.verifications
}
