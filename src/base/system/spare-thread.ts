// Long syncs and cold reads can occupy all threads of Node's pool. The files of the metadata quorum then use a thread
// of their own (ADR 2).

import path from 'node:path'
import { Thread } from './thread.ts'
import { poolThreads } from './thread-pool.ts'

export type SpareCall =
  | { readonly kind: 'fsync' | 'fdatasync'; readonly fd: number }
  | { readonly kind: 'read'; readonly fd: number; readonly position: number; readonly length: number }

export interface SpareResult {
  /** The error code, if the call has failed. */
  readonly code?: string
  readonly bytes?: Uint8Array
}

const urgentDirs = new Set<string>()
let poolCalls = 0
const thread = new Thread<SpareCall, SpareResult>({ name: 'spare', unbundled: 'base/system/spare-thread-main.ts' })

/** Sets whether `dir` and its files may use the spare thread. */
export function setUrgent(dir: string, isUrgent: boolean): void {
  if (isUrgent) urgentDirs.add(dir)
  else urgentDirs.delete(dir)
}

const isUrgent = (file: string): boolean =>
  urgentDirs.size > 0 && (urgentDirs.has(file) || urgentDirs.has(path.dirname(file)))

/** Counts an operation on `file` that may keep a thread of the pool for long. */
export async function onPool<T>(file: string, operation: () => Promise<T>): Promise<T> {
  const calls = isUrgent(file) ? 0 : 1
  poolCalls += calls
  try {
    return await operation()
  } finally {
    poolCalls -= calls
  }
}

export function needsSpareThread(file: string): boolean {
  if (poolCalls === 0 || !isUrgent(file)) return false
  // Name look-ups may hang in the other half of the pool.
  return poolCalls >= Math.floor(poolThreads() / 2)
}

/** Resolves with undefined if no thread can be started, as under Node's permission model. */
export function onSpareThread(call: SpareCall): Promise<SpareResult | undefined> {
  return thread.call(call).catch(() => undefined)
}
