import type { Disk, DiskFile } from '../../base/disk.ts'
import { SalvagingFile } from './bad-blocks.ts'
import { call, type DiskWork } from './disk-work.ts'

const COPY_BYTES = 1024 * 1024
/** A copy is synced as it goes, so that it neither outruns the disk nor fills its queue at the end. */
const SYNC_BYTES = 4 * COPY_BYTES

export interface ByteRange {
  readonly from: number
  readonly to: number
  /** The file to read, if its path no longer leads to it. It stays open. */
  readonly open?: DiskFile
}

/**
 * Writes the bytes [from, to) of a file into the new file `target`, and syncs that.
 * Returns false if bad blocks are missing from the copy.
 */
export function* copyRange(disk: Disk, file: string, target: string, { from, to, open }: ByteRange): DiskWork<boolean> {
  const source = new SalvagingFile(open ?? disk.open(file, { readOnly: true }))
  try {
    const copy = disk.open(target, { create: true })
    try {
      const buffer = Buffer.allocUnsafeSlow(Math.min(to - from, COPY_BYTES))
      for (let at = from; at < to; at += buffer.length) {
        if (at > from && (at - from) % SYNC_BYTES === 0)
          yield* call({ isSync: true, now: () => {}, later: () => copy.syncAsync() })
        const into = buffer.subarray(0, to - at)
        const length = yield* call({
          readBytes: into.length,
          now: () => source.read(at, into),
          later: () => source.readAsync(at, into),
        })
        copy.write(at - from, [into.subarray(0, length)])
      }
      yield* call({ isSync: true, now: () => copy.sync(), later: () => copy.syncAsync() })
      return !source.hasBadBlocks
    } finally {
      copy.close()
    }
  } finally {
    if (open === undefined) source.close()
  }
}
