import path from 'node:path'

let lastDir = '.'
/** The normalized form of the most recently used directory, to which a file name can be appended directly. */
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
