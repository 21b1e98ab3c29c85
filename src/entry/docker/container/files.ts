import { accessSync, constants, existsSync, readdirSync, readFileSync } from 'node:fs'
import { createSystemDisk } from '../../../base/system/disk.ts'
import { readReferredFile } from '../../../node/config/config-files.ts'
import { storedVoters } from '../../../node/storage/data-dirs.ts'

/** A read-only view of a Docker container's file system. The broker uses it to choose default settings. */
export interface ContainerFiles {
  /** The user and group of this process, such as `1000:1000`. */
  readonly user: string
  exists(path: string): boolean
  /** Returns whether permissions keep this process from seeing if the path exists. */
  isHidden(path: string): boolean
  isWritable(path: string): boolean
  isMountPoint(path: string): boolean
  /** Returns the names of a directory's entries, or an empty list if the directory cannot be read. */
  list(dir: string): string[]
  /**
   * Returns the text of a file. On failure, throws an Error whose message gives only the reason, so that the caller can
   * add the prefix "cannot be read: ".
   */
  read(path: string): string
  /** Returns the ids of the voters that the metadata log in a data directory names, or none if it cannot be read. */
  storedVoters(dir: string): readonly number[]
}

const MOUNTS = '/proc/self/mounts'

export const containerFiles: ContainerFiles = {
  user: `${process.getuid?.()}:${process.getgid?.()}`,
  exists: existsSync,
  isHidden: (path) => accessError(path, constants.F_OK) === 'EACCES',
  read: readReferredFile,
  isMountPoint: (path) => existsSync(MOUNTS) && readFileSync(MOUNTS, 'latin1').includes(` ${path} `),
  list(dir) {
    try {
      return readdirSync(dir)
    } catch {
      return []
    }
  },
  isWritable: (path) => accessError(path, constants.W_OK) === undefined,
  storedVoters: (dir) => storedVoters(createSystemDisk(), dir),
}

function accessError(path: string, mode: number): string | undefined {
  try {
    accessSync(path, mode)
    return undefined
  } catch (error) {
    return (error as NodeJS.ErrnoException).code
  }
}
