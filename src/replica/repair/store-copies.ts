import type { Log } from '../../log/log.ts'
import { readCopies } from '../../log/operations/read/log-read.ts'
import { type CopySource, pieceOf } from '../../log/state/damage/copies.ts'
import type { DamagedRange } from '../../log/state/damage/log-damage.ts'

/** Returns the damaged ranges of which tiered storage has the beginning. */
export async function uploadedDamage(log: Log): Promise<DamagedRange[]> {
  await log.tiering.refresh()
  const uploadedEnd = log.tiering.uploadedEnd()
  return log.damage.ranges.filter(({ start }) => start < uploadedEnd)
}

/** An operator may have removed the oldest segments to free the disk. Retention drops their hole if all are uploaded. */
export async function lacksOnlyOldest(log: Log, { end }: DamagedRange): Promise<boolean> {
  if (!log.isTiered || log.segments[0]!.sizeBytes > 0 || end !== log.segments[1]?.baseOffset) return false
  await log.tiering.refresh()
  return end <= log.tiering.uploadedEnd()
}

export const storeCopies = (log: Log): CopySource => ({
  async read(offset, end) {
    const missing = { batches: [], next: end, isMissing: true }
    if (offset >= log.tiering.uploadedEnd()) return missing
    return pieceOf(log, await readCopies(log.tiering, { offset, upTo: log.logEndOffset }), offset, end) ?? missing
  },
})
