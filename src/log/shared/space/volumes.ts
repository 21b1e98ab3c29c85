import path from 'node:path'
import { type Disk, DiskError, type DiskFile, isDiskFull, knownSpace } from '../../../base/disk.ts'
import { ForwardingFile } from '../../../base/forwarding-file.ts'
import { CLEANED_SUFFIX } from '../../file-names.ts'
import { segmentBytes, type TopicConfig } from '../../topic-config.ts'
import type { Volume, Writer } from './volume.ts'

/** The data directories of a node. */
export class Volumes {
  readonly all: readonly Volume[]

  constructor(all: readonly Volume[] = []) {
    this.all = all
  }

  get isAnyFull(): boolean {
    return this.all.some(({ isFull }) => isFull)
  }

  /** Returns the volume of a path in a data directory. */
  of(file: string): Volume | undefined {
    return this.all.find(
      ({ dir }) => file.startsWith(dir) && (dir.endsWith(path.sep) || (file[dir.length] ?? path.sep) === path.sep),
    )
  }

  /** Returns a disk that repeats a call with room from the reserve file, if the call fails for lack of space. */
  guard(disk: Disk): Disk {
    if (this.all.length === 0) return disk
    return {
      maxOpenFiles: disk.maxOpenFiles,
      open: (file, options) => {
        const volume = this.of(file)
        const opened = withRoom(volume, 0, () => disk.open(file, options))
        return volume === undefined ? opened : new GuardedFile(opened, volume)
      },
      makeDir: (dir) => {
        const volume = this.of(dir)
        // Created anew as a parent, a removed data directory would hold nothing but this one.
        if (volume !== undefined && dir !== volume.dir && !disk.exists(volume.dir))
          throw new DiskError('ENOENT', `cannot create ${dir}: ${volume.dir} is gone`)
        withRoom(volume, 0, () => disk.makeDir(dir))
      },
      rename: (from, to) => withRoom(this.of(to), 0, () => disk.rename(from, to)),
      replaceFile: (file, data, options) =>
        withRoom(this.of(file), data.length, () => disk.replaceFile(file, data, options)),
      lock: (file) => withRoom(this.of(file), 0, () => disk.lock(file)),
      exists: (file) => disk.exists(file),
      stat: (file) => disk.stat(file),
      space: (file) => disk.space(file),
      trafficOf: (dir) => disk.trafficOf(dir),
      list: (dir) => disk.list(dir),
      listAsync: (dir) => disk.listAsync(dir),
      setModified: (file, modifiedMs) => disk.setModified(file, modifiedMs),
      remove: (file) => disk.remove(file),
      removeTree: (dir, maxFiles) => disk.removeTree(dir, maxFiles),
      readFile: (file) => disk.readFile(file),
      syncDir: (dir) => disk.syncDir(dir),
      syncDirAsync: (dir) => disk.syncDirAsync(dir),
    }
  }
}

/** Returns whether a copy of `bytes` fits into `dir`, also where no reserve is kept. An unknown size has room. */
export function fits({ disk, volumes }: { disk: Disk; volumes: Volumes }, dir: string, writer: Writer, bytes: number) {
  const volume = volumes.of(dir)
  if (volume?.hasRoom(writer, bytes) === false) return false
  return (volume?.reserveBytes ?? 0) > 0 || (knownSpace(disk, dir)?.usableBytes ?? bytes) >= bytes
}

/** Returns the length of a new segment's file. Where files are not sparse it takes that space, so the space must be free. */
export function preallocatedBytes(
  environment: { disk: Disk; volumes: Volumes },
  dir: string,
  config: TopicConfig,
): number {
  return config.preallocate && fits(environment, dir, 'producer', segmentBytes(config)) ? segmentBytes(config) : 0
}

function withRoom<T>(volume: Volume | undefined, bytes: number, call: () => T): T {
  for (;;) {
    try {
      return call()
    } catch (error) {
      if (!isDiskFull(error) || !volume?.makeRoom(bytes)) throw error
    }
  }
}

/** A failed sync is not repeated, because the operating system may have dropped the pages that it could not write. */
class GuardedFile extends ForwardingFile {
  readonly #volume: Volume
  /** Compactions and repairs cope with a full disk, so they stop before it has no room for anything else. */
  readonly #canWait: boolean

  constructor(file: DiskFile, volume: Volume) {
    super(file)
    this.#volume = volume
    this.#canWait = file.path.endsWith(CLEANED_SUFFIX)
  }

  override write(position: number, buffers: readonly Uint8Array[]): void {
    let bytes = 0
    for (const buffer of buffers) bytes += buffer.length
    if (this.#canWait && !this.#volume.admits('replica', bytes))
      throw new DiskError('ENOSPC', `cannot write ${this.path}: the rest of the disk is reserved`)
    withRoom(this.#canWait ? undefined : this.#volume, bytes, () => super.write(position, buffers))
    this.#volume.wrote(bytes)
  }

  override truncate(size: number): void {
    withRoom(this.#volume, 0, () => super.truncate(size))
  }
}
