import { totalmem } from 'node:os'
import { MIB } from '../byte-size.ts'

/** V8 reserves three semi-spaces for the young generation. */
const SEMI_SPACES = 3
/** The young generation that V8 chooses by itself is at most this large, and at most this part of the heap. */
const DEFAULT_YOUNG = { bytes: 96 * MIB, part: 1 / 10 }
const DEFAULT_OLD = { least: 256 * MIB, most: 4096 * MIB }

let limitBytes: number | undefined

/**
 * Returns the size to which the old generation of the heap can grow. Only that part can hold long-lived state. The
 * module node:v8 is loaded on the first call rather than at process startup.
 */
export function heapLimitBytes(): number {
  if (limitBytes === undefined) {
    const { getHeapStatistics } = process.getBuiltinModule('node:v8')
    const { resourceLimits } = process.getBuiltinModule('node:worker_threads')
    limitBytes = oldGenerationBytes(getHeapStatistics().heap_size_limit, resourceLimits.maxOldGenerationSizeMb)
  }
  return limitBytes
}

/** V8 reports only the sum of both generations, so the split has to be taken from the flags. */
function oldGenerationBytes(bothBytes: number, workerMib: number | undefined): number {
  const oldMib = flag('max-old-space-size') ?? workerMib
  const semiMib = flag('max-semi-space-size')
  const hasPercentage = flag('max-old-space-size-percentage') !== undefined
  if (oldMib && !hasPercentage && oldMib * MIB < bothBytes) return oldMib * MIB
  // V8 rounds a semi-space up to a power of two.
  const youngBytes = semiMib ? SEMI_SPACES * 2 ** Math.ceil(Math.log2(semiMib)) * MIB : DEFAULT_YOUNG.bytes
  const isSplitByFlag = (semiMib !== undefined || hasPercentage) && youngBytes < bothBytes
  return bothBytes - (isSplitByFlag ? youngBytes : Math.min(youngBytes, Math.ceil(DEFAULT_YOUNG.part * bothBytes)))
}

/** Returns about the most that V8 takes for the old generation without a flag. It spares a start the module node:v8. */
export function defaultOldSpaceBytes(): number {
  const seenBytes = Math.min(process.constrainedMemory() || Infinity, totalmem() || Infinity)
  return Math.min(Math.max(seenBytes / 2, DEFAULT_OLD.least), DEFAULT_OLD.most)
}

export const hasSemiSpaceFlag = (): boolean => flag('max-semi-space-size') !== undefined

/** Returns the size of the old generation if the user has set it. */
export function chosenOldSpaceBytes(): number | undefined {
  const isSet = flag('max-old-space-size') ?? flag('max-old-space-size-percentage')
  return isSet ? heapLimitBytes() : undefined
}

/** Returns the last value of a numeric flag of Node. The command line overrides NODE_OPTIONS. */
function flag(name: string): number | undefined {
  const flags = [process.env.NODE_OPTIONS, ...process.execArgv].join(' ').replaceAll('_', '-')
  return Number([...flags.matchAll(new RegExp(`-${name}[= ]"?([\\d.]+)`, 'g'))].at(-1)?.[1]) || undefined
}
