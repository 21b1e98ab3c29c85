import path from 'node:path'

let lastDir = '.'
/** The normalized path of `lastDir`, up to where the name of a file begins. */
let prefix = ''

/**
 * Returns the same as `path.join(dir, name)` for a file name, but normalizes `dir` only once for several calls in a
 * row. This saves 4 MiB in an idle broker: with `path.join` alone, the many calls at startup make V8 start its
 * optimizing compiler.
 */
export function fileIn(dir: string, name: string): string {
  if (dir !== lastDir) {
    prefix = path.join(dir, '_').slice(0, -1)
    lastDir = dir
  }
  return prefix + name
}
