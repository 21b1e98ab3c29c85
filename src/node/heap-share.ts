import { heapLimitBytes } from '../base/system/heap.ts'
import type { NodeSetup } from './config/options.ts'

/** Returns a function that gives a node's part of the heap. The nodes of a cluster in one process get equal parts. */
export const heapBytesOf =
  ({ nodesInProcess = 1 }: NodeSetup) =>
  (): number =>
    heapLimitBytes() / nodesInProcess
