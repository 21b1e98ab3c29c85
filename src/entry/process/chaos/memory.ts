// Limits the memory use of `odradek chaos`, with smaller caches and earlier garbage collection.
import { setFlagsFromString } from 'node:v8'
import { runInNewContext } from 'node:vm'

/** Each node caches at most this many bytes of recent batches. Older batches are read from the segment files. */
export const CHAOS_TAIL_BYTES = 2 * 1024 * 1024
/**
 * A garbage collection is forced only after the heap and the off-heap buffers together have grown by at least this many
 * bytes.
 */
const MIN_GROWTH_BYTES = 12 * 1024 * 1024
/**
 * A garbage collection is forced when memory use has grown by this fraction of the heap size. A large heap, which is
 * slow to collect, is thus collected less often.
 */
const HEAP_GROWTH = 0.4
const CHECK_MS = 200

/**
 * Makes this process collect its garbage early. Each killed node leaves all its buffers behind, and V8 by itself would
 * free those buffers late. This function affects the whole process, so do not call it when Odradek is used as a library
 * inside another program.
 */
export function collectGarbageEarly(): void {
  // Stop V8 from growing the young generation of its heap, which holds newly allocated objects.
  setFlagsFromString('--semi-space-growth-factor=1')
  setFlagsFromString('--expose-gc')
  const collect: (() => void) | undefined = runInNewContext('globalThis.gc')
  let lowest = Number.POSITIVE_INFINITY
  let allowedGrowth = MIN_GROWTH_BYTES
  const check = () => {
    const { heapUsed, external } = process.memoryUsage()
    lowest = Math.min(lowest, heapUsed + external)
    if (heapUsed + external - lowest < allowedGrowth) return
    collect?.()
    lowest = Number.POSITIVE_INFINITY
    allowedGrowth = Math.max(MIN_GROWTH_BYTES, HEAP_GROWTH * process.memoryUsage().heapUsed)
  }
  setInterval(check, CHECK_MS).unref()
}
