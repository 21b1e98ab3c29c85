import {
  BATCH_OVERHEAD,
  BatchField,
  BatchView,
  HEADER_UP_TO_MAGIC,
  LOG_OVERHEAD,
} from '../../../protocol/records/batch.ts'
import { buffersOf, bytesOf, type FileRange, isFileRange } from '../../base/chunks.ts'

/**
 * Returns the offsets after the last whole batch, and after the last one that is no transaction marker. Returns
 * undefined if they are unknown.
 */
export function sentOffsets(records: readonly (Buffer | FileRange)[]): { next: number; end: number } | undefined {
  const [first] = records
  if (first !== undefined && isFileRange(first)) {
    const next = first.nextOffset()
    return next === undefined ? undefined : { next, end: next }
  }
  const pieces = buffersOf(records)
  let [next, end, left, at] = [-1, -1, bytesOf(pieces), 0]
  for (const [index, piece] of pieces.entries()) {
    while (at < piece.length && left >= HEADER_UP_TO_MAGIC) {
      const batch = headerAt(pieces, index, at)
      const size = LOG_OVERHEAD + batch.buffer.readInt32BE(batch.start + BatchField.LENGTH)
      if (size > left || size < HEADER_UP_TO_MAGIC) return next < 0 ? undefined : { next, end }
      next = batch.nextOffset
      if (!batch.isControl) end = next
      at += size
      left -= size
    }
    at -= piece.length
  }
  return next < 0 ? undefined : { next, end }
}

/** Tiered storage cuts its pieces anywhere, also inside a header. */
function headerAt(pieces: readonly Buffer[], index: number, at: number): BatchView {
  const piece = pieces[index]!
  if (at + BATCH_OVERHEAD <= piece.length) return new BatchView(piece, at, 0)
  return new BatchView(Buffer.concat([piece.subarray(at), ...pieces.slice(index + 1)], BATCH_OVERHEAD), 0, 0)
}
