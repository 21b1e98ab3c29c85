import { createRequire } from 'node:module'

let limitBytes: number | undefined

/**
 * Returns the size to which the heap of this process can grow. The module node:v8 is loaded on the first call rather
 * than at process startup.
 */
export function heapLimitBytes(): number {
  limitBytes ??= (createRequire(import.meta.url)('node:v8') as typeof import('node:v8')).getHeapStatistics()
    .heap_size_limit
  return limitBytes
}
