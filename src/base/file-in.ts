import path from 'node:path'

let lastDir = '.'
/** The directory of the last `fileIn` call, normalized and ready for a file name to be appended. */
let prefix = ''

/**
 * Like `path.join(dir, name)`, but cheaper when called repeatedly with the same directory. The many `path.join` calls
 * at startup would trigger V8's optimizing compiler, which adds 4 MiB to an idle broker's memory use.
 */
export function fileIn(dir: string, name: string): string {
  if (dir !== lastDir) {
    prefix = path.join(dir, '_').slice(0, -1)
    lastDir = dir
  }
  return prefix + name
}
