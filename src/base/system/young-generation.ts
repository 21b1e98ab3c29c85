import { chosenOldSpaceBytes, hasSemiSpaceFlag } from './heap.ts'
import { isNode } from './runtime.ts'

/** V8 allows more, which adds tens of MiB to a node that has loaded many partitions. */
const MAX_SEMI_SPACE_BYTES = 16 * 1024 * 1024
const PART_OF_OLD_SPACE = 1 / 16
const PART_OF_MEMORY = 1 / 64

/**
 * Limits the young generation, also in proportion to a small --max-old-space-size, which does not shrink it. V8 begins a full
 * collection whenever a semi-space would not fit below the old generation's next limit. With 64 MiB beside 128 MiB, one
 * full collection follows another as soon as a third of the heap is in use.
 *
 * --max-semi-space-size has no effect in a running process, but the growth factor has. This affects the whole process,
 * so the library must not call it.
 */
export function limitYoungGeneration(memoryBytes = Number.POSITIVE_INFINITY): void {
  if (hasSemiSpaceFlag() || !isNode()) return
  const oldBytes = chosenOldSpaceBytes() ?? Number.POSITIVE_INFINITY
  const maxBytes = Math.min(PART_OF_OLD_SPACE * oldBytes, PART_OF_MEMORY * memoryBytes, MAX_SEMI_SPACE_BYTES)
  let v8: typeof import('node:v8') | undefined
  const { PerformanceObserver } = process.getBuiltinModule('node:perf_hooks')
  const events: NodeJS.EventEmitter = process
  let factor = 2
  // V8 shrinks an idle semi-space, which must then be allowed to grow again.
  new PerformanceObserver(() => {
    // Loading the module would slow a plain start.
    if (v8 === undefined && process.memoryUsage().heapTotal < 2 * maxBytes) return
    v8 ??= process.getBuiltinModule('node:v8')
    const space = v8.getHeapSpaceStatistics().find(({ space_name }) => space_name === 'new_space')
    const wanted = space && 2 * (space.space_used_size + space.space_available_size) > maxBytes ? 1 : 2
    if (wanted === factor) return
    // bin/load-program.js stores the compile cache now, while it still fits the flags of the next start.
    events.emit('odradek:v8-flags')
    v8.setFlagsFromString(`--semi-space-growth-factor=${wanted}`)
    factor = wanted
  }).observe({ entryTypes: ['gc'] })
}
