import path from 'node:path'

let lastDir = '.'
/** The normalized path of `lastDir`, up to where the name of a file begins. */
let prefix = ''

/**
 * Returns the same as `path.join(dir, name)` for the name of a file, but normalizes `dir` only once for several calls in
 * a row. With `path.join` alone, a start normalizes so many paths that V8 starts its optimizing compiler for that work,
 * which adds 4 MiB to the memory of an idle broker.
 */
export function fileIn(dir: string, name: string): string {
  if (dir !== lastDir) {
    prefix = path.join(dir, '_').slice(0, -1)
    lastDir = dir
  }
  return prefix + name
}
