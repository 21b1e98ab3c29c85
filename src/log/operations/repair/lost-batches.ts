import { EarlierBatchesWriter } from '../../../../protocol/checkpoint/earlier-batches.ts'
import { decodeProducerSnapshot, encodeProducerSnapshot } from '../../../../protocol/checkpoint/producer-snapshot.ts'
import { type BatchView, NO_SEQUENCE } from '../../../../protocol/records/batch.ts'
import type { DiskWork } from '../../files/disk-work.ts'
import type { LogState } from '../../state/log-state.ts'
import { intactSnapshot } from '../../state/producers/intact-snapshot.ts'

const NO_BATCH = { lastSequence: NO_SEQUENCE, lastOffset: -1, offsetDelta: 0 }

/**
 * Removes the batches that `filler` replaces from the producer state and its snapshots. A producer that retries one would
 * otherwise be told that the log has it. Its other batches stay known, since their retries may be on the way too.
 */
export function* forgetLostBatches(log: LogState, filler: BatchView): DiskWork {
  const { snapshots } = log.producers
  const { disk, logger } = log.environment
  const isLost = ({ lastOffset }: { lastOffset: number }) =>
    filler.baseOffset <= lastOffset && lastOffset < filler.nextOffset
  log.damage.noteGivenUp({ start: filler.baseOffset, end: filler.nextOffset })
  log.producers.forgetBatches(isLost)
  for (const offset of snapshots.offsets.filter((offset) => offset > filler.baseOffset)) {
    yield
    const bytes = intactSnapshot(log, offset)
    const earlier = bytes && snapshots.earlierBatches.read(offset, bytes, logger)
    if (snapshots.earlierBatches.remove(offset)) disk.syncDir(log.dir)
    if (bytes === undefined) continue
    const list = new EarlierBatchesWriter()
    const rows = decodeProducerSnapshot(bytes)
    const kept = rows.map((row) => {
      const left = [...(earlier?.get(row.producerId) ?? []), row].filter((batch) => !isLost(batch))
      list.add(row.producerId, left)
      const { lastSequence, lastOffset, offsetDelta } = left.at(-1) ?? NO_BATCH
      return { ...row, lastSequence, lastOffset, offsetDelta }
    })
    const snapshot = rows.some(isLost) ? encodeProducerSnapshot(kept) : bytes
    if (snapshot !== bytes) disk.replaceFile(snapshots.path(offset), snapshot, { sync: true })
    snapshots.earlierBatches.write(offset, list.finish(snapshot))
  }
}
