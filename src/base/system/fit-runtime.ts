import { defaultOldSpaceBytes } from './heap.ts'
import { callLibc, hasLibc, usesMusl } from './libc.ts'
import { isNode } from './runtime.ts'
import { limitYoungGeneration } from './young-generation.ts'

/** Below this much memory, the process trades speed for space. */
const LITTLE_BYTES = 512 * 1024 * 1024
/** From this much on, V8 keeps its defaults. */
const AMPLE_BYTES = 8 * LITTLE_BYTES

/**
 * Tells V8 and the allocators how much memory the process has, as far as a running process can: the size of the heap is fixed by then.
 * This affects the whole process, so the library must not call it.
 */
export function fitRuntime(memoryBytes: number): void {
  if (!isNode()) return
  const flags = flagsFor(memoryBytes)
  if (flags.length > 0) {
    // bin/load-program.js stores the compile cache now, while it still fits the flags of the next start.
    ;(process as NodeJS.EventEmitter).emit('odradek:v8-flags')
    const v8 = process.getBuiltinModule('node:v8')
    for (const flag of flags) v8.setFlagsFromString(flag)
  }
  limitYoungGeneration(memoryBytes)
  if (memoryBytes < LITTLE_BYTES) shrinkAllocators()
}

/** The parameters M_MMAP_THRESHOLD and M_ARENA_MAX of glibc's `mallopt`, with their values. */
const MALLOC_OPTIONS = [
  [-3, 64 * 1024],
  [-8, 1],
] as const

/**
 * A small buffer that waits with its request keeps its whole pool. glibc keeps what each thread has freed for that thread,
 * and stops returning large buffers to the system once it has freed one. That costs a busy node over 20 MiB.
 */
function shrinkAllocators(): void {
  Buffer.poolSize = 8 * 1024
  if (hasLibc() && !usesMusl())
    for (const option of MALLOC_OPTIONS) callLibc(['mallopt', 'int', 'int', 'int'], ...option)
}

function flagsFor(memoryBytes: number): string[] {
  // The compiler Maglev leaves about 25 MiB in the arenas of malloc. TurboFan still optimizes hot code.
  if (memoryBytes < LITTLE_BYTES) return ['--optimize-for-size', '--heap-growing-percent=15', '--no-maglev']
  // V8 sees neither the limit of a parent cgroup nor our key, and would let garbage grow to three times the live heap.
  return memoryBytes < AMPLE_BYTES && defaultOldSpaceBytes() > memoryBytes / 2 ? ['--heap-growing-percent=30'] : []
}
