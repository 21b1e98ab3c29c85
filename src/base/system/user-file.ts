import { readFileSync, statSync } from 'node:fs'
import { decodeTextFile } from '../text-file.ts'

export interface UserFileOptions {
  readonly maxBytes?: number
  /** A node that runs must not wait for a pipe or a device. */
  readonly onlyRegular?: boolean
}

export class MissingFile extends Error {
  constructor() {
    super('there is no such file')
  }
}

/** Reads a file that a user has named. Throws an Error whose message is worded to follow "cannot be read: ". */
export function readUserFile(path: string, { maxBytes = Infinity, onlyRegular }: UserFileOptions = {}): Buffer {
  try {
    const stat = statSync(path)
    // Docker creates a directory when it is asked to mount a file that does not exist.
    if (stat.isDirectory()) throw new Error('it is a directory')
    if (onlyRegular && !stat.isFile()) throw new Error('it is not a regular file')
    if (stat.size > maxBytes) throw new Error(`it has more than ${maxBytes} bytes`)
    return readFileSync(path)
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException
    throw code === 'ENOENT' || code === 'ENOTDIR' ? new MissingFile() : error
  }
}

export const readUserText = (path: string, options: UserFileOptions = {}): string =>
  decodeTextFile(readUserFile(path, options))
