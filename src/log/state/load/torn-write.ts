import { BATCH_OVERHEAD } from '../../../../protocol/records/batch.ts'
import { headerAt, type Reading } from '../../files/disk-reader.ts'
import { hasChecksum } from '../../segment/scan-segment.ts'

/** The smallest unit that a disk writes. */
const SECTOR_BYTES = 512
/** A valid batch begins with zeros, and often ends with some. */
const MIN_ZEROS = 16

/**
 * Returns whether the invalid bytes at `position` are a batch that has reached the disk only in part: the file ends
 * early, or has zeros in the first or last sector of the batch.
 */
export function* isTornWrite(position: number, size: number): Reading<boolean> {
  if (position + BATCH_OVERHEAD > size) return true
  const inFirst = Math.min(SECTOR_BYTES - (position % SECTOR_BYTES), BATCH_OVERHEAD)
  if (yield* areZeros(position, Math.max(inFirst, MIN_ZEROS))) return true
  const header = headerAt(yield { position, length: BATCH_OVERHEAD }, 0)
  const end = position + (header?.sizeInBytes ?? BATCH_OVERHEAD)
  // If the rest of the file has the right checksum, only the length is wrong.
  if (end > size) return !(yield* hasChecksum(position, size - position))
  const inLast = Math.min(Math.max(end % SECTOR_BYTES || SECTOR_BYTES, MIN_ZEROS), end - position)
  return yield* areZeros(end - inLast, inLast)
}

function* areZeros(position: number, length: number): Reading<boolean> {
  return (yield { position, length }).every((byte) => byte === 0)
}
