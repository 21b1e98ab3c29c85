import { DecodeError } from '../../protocol/errors.ts'
import type { Disk } from './disk.ts'

/** Enough for some 200,000 leader epochs, and little enough to be parsed within a small heap. */
const MAX_TEXT_BYTES = 4 * 1024 ** 2

/** Reads a file that is parsed as a whole. @throws DecodeError if it is longer than any that a node writes */
export function readLimited(disk: Pick<Disk, 'stat' | 'readFile'>, path: string, maxBytes = MAX_TEXT_BYTES): Buffer {
  const size = disk.stat(path)?.size ?? 0
  if (size > maxBytes) throw new DecodeError(`it has ${size} bytes, more than the limit of ${maxBytes}`)
  return disk.readFile(path)
}
