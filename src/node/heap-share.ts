import { MAX_SCHEMAS_SHARE } from '../base/budgets/heap-shares.ts'
import { heapLimitBytes } from '../base/system/heap.ts'
import { fitToMemory } from '../base/system/memory.ts'
import type { NodeSetup } from './config/options.ts'

const SCHEMAS_LIMIT = 'odradek.schema.registry.max.bytes'
const QUEUED_LIMIT = 'queued.max.request.bytes'
const QUEUED_BYTES = 128 * 1024 * 1024

/** Returns a node's part of the heap, less what its schemas take. The nodes of a cluster in one process get equal parts. */
export function heapBytesOf({ nodesInProcess = 1 }: NodeSetup, schemasBytes = 0): number {
  const ownBytes = heapLimitBytes() / nodesInProcess
  // Stored schemas are loaded even above their limit, and must not leave the other budgets with nothing.
  return Math.max(ownBytes - schemasBytes, ownBytes / 2)
}

/** Returns the memory limit of a node's schemas. A small heap lowers the default, but not a limit that the user has set. */
export function maxSchemasBytesOf(setup: NodeSetup): number {
  const { values, given } = setup.config
  if (given.has(SCHEMAS_LIMIT)) return values[SCHEMAS_LIMIT]
  return Math.min(values[SCHEMAS_LIMIT], Math.floor(MAX_SCHEMAS_SHARE * heapBytesOf(setup)))
}

/** Returns the memory for the requests that a server has received. Unlike in Apache Kafka, it has a limit by default. */
export const queuedBytesOf = ({ config: { values, given } }: NodeSetup): number =>
  given.has(QUEUED_LIMIT) ? values[QUEUED_LIMIT] : fitToMemory(QUEUED_BYTES)
