import { availableParallelism } from 'node:os'
import { MIB } from '../../base/byte-size.ts'
import { cgroupQuotaCores } from '../../base/system/cgroup.ts'

const LEAST_MEMORY_BYTES = 512 * MIB
const MOST_THREADS = 4

/** Node 20 does not know the quota of a container. */
const usableCores = (): number => Math.min(availableParallelism(), cgroupQuotaCores())

/** Returns the default of odradek.codec.threads for a node that has the machine to itself. */
export function defaultCodecThreads(memoryBytes: number, cores: number = usableCores()): number {
  return cores < 2 || memoryBytes < LEAST_MEMORY_BYTES ? 0 : Math.min(Math.floor(cores), MOST_THREADS)
}
