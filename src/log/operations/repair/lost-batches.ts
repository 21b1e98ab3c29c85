import { decodeProducerSnapshot, encodeProducerSnapshot } from '../../../../protocol/checkpoint/producer-snapshot.ts'
import { type BatchView, NO_SEQUENCE } from '../../../../protocol/records/batch.ts'
import type { DiskWork } from '../../files/disk-work.ts'
import type { LogState } from '../../state/log-state.ts'
import { intactSnapshot } from '../../state/producers/intact-snapshot.ts'

const NO_BATCH = { lastSequence: NO_SEQUENCE, lastOffset: -1, offsetDelta: 0 }

/**
 * Removes the batches that `filler` replaces from the producer state and its snapshots. A producer that retries one would
 * otherwise be told that the log has it.
 */
export function* forgetLostBatches(log: LogState, filler: BatchView): DiskWork {
  const { snapshots } = log.producers
  const isLost = ({ lastOffset }: { lastOffset: number }) =>
    filler.baseOffset <= lastOffset && lastOffset < filler.nextOffset
  log.damage.noteGivenUp({ start: filler.baseOffset, end: filler.nextOffset })
  log.producers.forgetBatches(isLost)
  for (const offset of snapshots.offsets.filter((offset) => offset > filler.baseOffset)) {
    yield
    if (snapshots.earlierBatches.remove(offset)) log.environment.disk.syncDir(log.dir)
    const bytes = intactSnapshot(log, offset)
    const rows = bytes ? decodeProducerSnapshot(bytes) : []
    if (!rows.some(isLost)) continue
    const kept = rows.map((row) => (isLost(row) ? { ...row, ...NO_BATCH } : row))
    log.environment.disk.replaceFile(snapshots.path(offset), encodeProducerSnapshot(kept), { sync: true })
  }
}
