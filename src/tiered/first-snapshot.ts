import { decodeProducerSnapshot, encodeProducerSnapshot } from '../../protocol/checkpoint/producer-snapshot.ts'
import type { Log } from '../log/log.ts'
import { readCopies } from '../log/operations/read/log-read.ts'
import type { TieringContext } from './context.ts'
import { unavailable } from './failures.ts'
import { piecesFrom } from './metadata/lineage.ts'
import { allProducersAfter, entryOf } from './scrub/salvage.ts'
import { READ_BYTES } from './scrub/verify.ts'

/** Derives the lost producer snapshot at the local start of a log from the store (ADR 28). */
export async function restoreFirstSnapshot(context: TieringContext, log: Log): Promise<void> {
  const catalog = context.metadata.known(log)
  const { logStartOffset, localLogStartOffset: end } = log
  const epochs = log.epochs.entries
  const last = piecesFrom(catalog, epochs, logStartOffset).findLast(
    (piece) => piece.end <= end && piece.end > piece.segment.endOffset,
  )
  const before = last && (await allProducersAfter(context, { log: catalog, epochs, logStartOffset }, last.segment))
  if (last && !before) throw unavailable(`the store has lost the producer state at offset ${last.end}`)
  // The segments of this replica may begin at other offsets than those in the store.
  const from = last?.end ?? logStartOffset
  const snapshot = from === end ? before! : await openAfter(log, before, from, end)
  await log.repair.restoreFirstSnapshot(end, snapshot)
}

/** Returns a snapshot at `upTo` that has only the open transactions. */
async function openAfter(log: Log, before: Buffer | undefined, from: number, upTo: number): Promise<Buffer> {
  const entries = before ? decodeProducerSnapshot(before) : []
  const open = new Map(entries.filter((one) => one.currentTxnFirstOffset >= 0).map((one) => [one.producerId, one]))
  for (let offset = from; offset < upTo;) {
    const copies = await readCopies(log.tiering, { offset, upTo, maxBytes: READ_BYTES })
    const read = copies.filter(({ baseOffset }) => baseOffset < upTo)
    for (const batch of read) {
      const currentTxnFirstOffset = open.get(batch.producerId)?.currentTxnFirstOffset ?? batch.baseOffset
      if (batch.isControl) open.delete(batch.producerId)
      else if (batch.isTransactional) open.set(batch.producerId, { ...entryOf(batch), currentTxnFirstOffset })
    }
    offset = read.at(-1)?.nextOffset ?? upTo
  }
  return encodeProducerSnapshot([...open.values()])
}
