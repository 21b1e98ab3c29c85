import { totalmem } from 'node:os'

/** From this much memory on, the limits outside the heap have their full size. Together they take about half of it. */
const FULL_MEMORY_BYTES = 2 * 1024 * 1024 * 1024

let scale: number | undefined

/** Returns the memory of the container, or else of the machine. */
export function memoryBytes(): number {
  // Without a container, Node returns 0, undefined or a huge number, depending on its version.
  return Math.min(process.constrainedMemory?.() || Infinity, totalmem() || Infinity)
}

/** Shrinks a limit for memory outside the heap if the container, or else the machine, has little memory. */
export function fitToMemory(limitBytes: number): number {
  scale ??= Math.min(1, memoryBytes() / FULL_MEMORY_BYTES)
  return Math.floor(limitBytes * scale)
}
