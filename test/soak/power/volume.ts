import { execFileSync } from 'node:child_process'
import { mkdirSync, mkdtempSync, realpathSync, rmSync, truncateSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect } from '../content.ts'

export type FileSystem = 'ext4' | 'xfs'

/** The image is sparse. */
const BYTES = 4 * 1024 ** 3

const output = (command: string, ...args: string[]): string =>
  execFileSync(command, args, { encoding: 'utf8', stdio: 'pipe' }).trim()

/** A file system on a loop device, which the kernel frees when it is unmounted. */
export class LoopVolume {
  readonly #home = realpathSync(mkdtempSync(join(tmpdir(), 'odradek-volume-')))
  readonly #image = join(this.#home, 'image')
  readonly dir: string = join(this.#home, 'mount')
  #isMounted = false

  /** @throws Error if this machine cannot make such a volume */
  constructor(kind: FileSystem) {
    try {
      mkdirSync(this.dir)
      writeFileSync(this.#image, '')
      truncateSync(this.#image, BYTES)
      output(`mkfs.${kind}`, '-q', this.#image)
      this.#mount()
    } catch (error) {
      this.remove()
      throw error
    }
  }

  /** Drops all that has not reached the device. The call would do that to any file system that holds the path. */
  cutPower(): void {
    const device = output('findmnt', '--noheadings', '--output', 'SOURCE', '--mountpoint', this.dir)
    const image = output('losetup', '--noheadings', '--output', 'BACK-FILE', device)
    expect(image === this.#image, () => `${this.dir} is not the mount of ${this.#image}`)
    output('xfs_io', '-x', '-c', 'shutdown', this.dir)
  }

  /** Call it when no process has a file open. */
  restorePower(): void {
    output('umount', this.dir)
    this.#isMounted = false
    this.#mount()
  }

  #mount(): void {
    output('mount', '-o', 'loop', this.#image, this.dir)
    this.#isMounted = true
  }

  remove(): void {
    if (this.#isMounted) output('umount', '--lazy', this.dir)
    rmSync(this.#home, { recursive: true })
  }
}
