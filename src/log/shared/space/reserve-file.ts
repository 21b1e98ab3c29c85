import { type Disk, type DiskFile, unlessFailed, withFile } from '../../../base/disk.ts'
import { fileIn } from '../../../base/file-in.ts'
import type { Random } from '../../../base/random.ts'

export const RESERVE_FILE = '.disk-reserve'
/** ZFS and Btrfs compress in units of this size. */
const NOISE_BYTES = 128 * 1024

/** A file that only occupies space, so that the node has some left when another program has filled the volume. */
export class ReserveFile {
  readonly #disk: Disk
  readonly #path: string
  /** One block serves all writes: fresh random bytes would add their size to the memory of an idle node. */
  #noise: Buffer | undefined

  constructor(disk: Disk, dir: string) {
    this.#disk = disk
    this.#path = fileIn(dir, RESERVE_FILE)
  }

  get sizeBytes(): number {
    return unlessFailed(0, () => this.#disk.stat(this.#path)?.size ?? 0)
  }

  /** The bytes are random, because a file system that compresses would store no zeros. */
  grow(bytes: number, random: Random): boolean {
    this.#noise ??= random.bytes(NOISE_BYTES)
    const block = this.#noise
    return this.#change((file) => {
      const end = file.size() + bytes
      for (let at = end - bytes; at < end; at += block.length) {
        // No two blocks are equal, for a file system that stores equal blocks once.
        block.writeUInt32BE(at)
        file.write(at, [block.subarray(0, end - at)])
      }
    })
  }

  /** Frees up to `bytes`. Returns false if nothing was freed. */
  shrink(bytes: number): boolean {
    const { sizeBytes } = this
    return sizeBytes > 0 && this.#change((file) => file.truncate(Math.max(0, sizeBytes - bytes)))
  }

  remove(): void {
    unlessFailed(undefined, () => this.#disk.remove(this.#path))
  }

  #change(change: (file: DiskFile) => void): boolean {
    return unlessFailed(false, () => {
      withFile(this.#disk.open(this.#path, { create: true }), change)
      return true
    })
  }
}
