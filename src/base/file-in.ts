import path from 'node:path'

let lastDir = '.'
/**
 * The normalized form of `lastDir`, the directory that was last passed to `fileIn`. Appending a file name to this
 * prefix gives the path of the file.
 */
let prefix = ''

/**
 * Joins a directory and a file name like `path.join`, but caches the normalized form of the most recently used
 * directory. With plain `path.join`, the many calls at startup trigger V8's optimizing compiler, which adds 4 MiB to
 * the memory use of an idle broker.
 */
export function fileIn(dir: string, name: string): string {
  if (dir !== lastDir) {
    prefix = path.join(dir, '_').slice(0, -1)
    lastDir = dir
  }
  return prefix + name
}
