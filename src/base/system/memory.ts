import { totalmem } from 'node:os'
import { SizedCache } from '../bounded.ts'
import { NodeMemory } from '../budgets/node-memory.ts'
import type { Budget } from '../budgets/table.ts'
import type { SocketCharge } from '../ports.ts'
import { cgroupLimitBytes, cgroupSocketCharge, memoryCgroup, type ReadText, readOrNothing } from './cgroup.ts'
import { heapLimitBytes } from './heap.ts'

let givenBytes: number | undefined
const texts = new Map<string, string>()

/** Only the figures of use change. The other files are read once, since each node of a test asks for them. */
const readCgroupFile: ReadText = (path) => {
  if (process.platform !== 'linux') return ''
  if (!texts.has(path) || path.endsWith('/memory.stat')) texts.set(path, readOrNothing(path))
  return texts.get(path)!
}

export const socketCharge = (): SocketCharge | undefined => cgroupSocketCharge(readCgroupFile)

/** Returns the memory of this process: the lowest of its cgroups' limits, the machine's memory and the user's choice. */
export function memoryBytes(chosenBytes: number | null = null): number {
  givenBytes ??= Math.min(containerBytes(readCgroupFile), totalmem() || Infinity)
  return Math.min(givenBytes, chosenBytes ?? Infinity)
}

/** Returns whether `bytes` is the limit of a cgroup, at which the kernel kills the process. */
export const isEnforcedLimit = (bytes: number): boolean => containerBytes(readCgroupFile) === bytes

/** Node's figure is only the fallback, because it takes a reservation (memory.soft_limit_in_bytes) for a limit. */
export function containerBytes(read: ReadText): number {
  // Without a container, Node returns 0 or a huge number.
  return memoryCgroup(read) ? cgroupLimitBytes(read) : process.constrainedMemory() || Infinity
}

/** Returns the resident memory without the pages of files, which the kernel can drop. Only Linux tells it. */
export function anonymousBytes(): number | undefined {
  const kib = /^RssAnon:\s+(\d+)/m.exec(readOrNothing('/proc/self/status'))?.[1]
  return kib === undefined ? undefined : 1024 * Number(kib)
}

let ofProcess: NodeMemory | undefined

/** Returns the budgets for what all nodes of this thread share, and for code that runs without a node. */
export function processMemory(): NodeMemory {
  ofProcess ??= new NodeMemory({ bytes: memoryBytes(), v8Bytes: heapLimitBytes })
  return ofProcess
}

/** Lets the shared budgets follow those of a node. Only the program calls this: a test's process belongs to no node. */
export function setProcessMemory(memory: NodeMemory): void {
  ofProcess = memory
}

/** Shrinks the limit of a cache if the budget of all caches is below its full size. */
export const fitCache = (limit: number): number => Math.floor(limit * processMemory().scaleOf('caches'))

export const HELD_IN_PROCESS = ['indexes', 'uploads', 'httpBodies', 'caches'] as const

interface Holder {
  readonly heldBytes: number
}

const holders = new Set<{ readonly name: Budget; readonly holder: WeakRef<Holder> }>()

/** Adds a holder of a budget that knows no node. It counts as long as it lives. */
export function meterInProcess(name: (typeof HELD_IN_PROCESS)[number], holder: Holder): void {
  for (const entry of holders) if (entry.holder.deref() === undefined) holders.delete(entry)
  holders.add({ name, holder: new WeakRef(holder) })
}

export const heldInProcess = (name: Budget): number =>
  [...holders].reduce((sum, entry) => sum + ((entry.name === name && entry.holder.deref()?.heldBytes) || 0), 0)

/** Returns a new cache whose size counts among the caches of the process. */
export function meteredCache<Key, Value>(maxSize: number): SizedCache<Key, Value> {
  const cache = new SizedCache<Key, Value>(maxSize)
  meterInProcess('caches', cache)
  return cache
}
