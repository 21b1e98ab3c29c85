import { BATCH_OVERHEAD } from '../../../protocol/records/batch.ts'
import { hasChecksum } from '../damage/scan-segment.ts'
import { headerAt, type Reading } from '../read/disk-reader.ts'

/** The smallest unit that a disk writes. */
const SECTOR_BYTES = 512

/**
 * Returns whether the invalid bytes at `position` are the beginning of a batch whose end never reached the disk: the
 * file ends early, or has zeros in the last sector of the batch.
 */
export function* isTornWrite(position: number, size: number): Reading<boolean> {
  if (position + BATCH_OVERHEAD > size) return true
  const header = headerAt(yield { position, length: BATCH_OVERHEAD }, 0)
  const end = position + (header?.sizeInBytes ?? BATCH_OVERHEAD)
  // If the rest of the file has the right checksum, only the length is wrong.
  if (end > size) return !(yield* hasChecksum(position, size - position))
  const from = Math.max(position, end - 1 - ((end - 1) % SECTOR_BYTES))
  return (yield { position: from, length: end - from }).every((byte) => byte === 0)
}
