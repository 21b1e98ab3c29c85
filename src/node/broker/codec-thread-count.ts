import { availableParallelism } from 'node:os'
import { MIB } from '../../base/byte-size.ts'
import { cgroupQuotaCores, readOrNothing } from '../../base/system/cgroup.ts'

const LEAST_MEMORY_BYTES = 512 * MIB
const MOST_THREADS = 4

/** `availableParallelism` overlooks a quota of cgroup v1. */
const usableCores = (): number => Math.min(availableParallelism(), cgroupQuotaCores())

/** V8 aborts the process if it cannot reserve the addresses for a thread, as under `ulimit -v`. */
const limitsAddresses = (): boolean => /^Max address space\s+\d/m.test(readOrNothing('/proc/self/limits'))

/** Returns the default of odradek.codec.threads for a node that has the machine to itself. */
export function defaultCodecThreads(
  memoryBytes: number,
  cores: number = usableCores(),
  isLimited: boolean = limitsAddresses(),
): number {
  return cores < 2 || memoryBytes < LEAST_MEMORY_BYTES || isLimited ? 0 : Math.min(Math.floor(cores), MOST_THREADS)
}
