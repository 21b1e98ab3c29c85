import { accessSync, constants, existsSync, readdirSync, readFileSync } from 'node:fs'
import { readReferredFile } from '../../node/config/config-files.ts'

/** A read-only view of a Docker container's file system. The broker uses it to choose default settings. */
export interface ContainerFiles {
  exists(path: string): boolean
  isWritable(path: string): boolean
  isMountPoint(path: string): boolean
  /** Returns the names of a directory's entries, or an empty list if the directory cannot be read. */
  list(dir: string): string[]
  /**
   * Returns the text of a file. On failure, throws an Error whose message gives only the reason, so that the caller can
   * add the prefix "cannot be read: ".
   */
  read(path: string): string
}

const MOUNTS = '/proc/self/mounts'

export const containerFiles: ContainerFiles = {
  exists: existsSync,
  read: readReferredFile,
  isMountPoint: (path) => existsSync(MOUNTS) && readFileSync(MOUNTS, 'latin1').includes(` ${path} `),
  list(dir) {
    try {
      return readdirSync(dir)
    } catch {
      return []
    }
  },
  isWritable(path) {
    try {
      accessSync(path, constants.W_OK)
      return true
    } catch {
      return false
    }
  },
}
