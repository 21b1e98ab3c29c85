import { basename } from 'node:path'
import { DeferringDisk } from '../deferring-disk.ts'
import type { Disk } from '../disk.ts'
import type { System } from '../ports.ts'
import { RunningTime } from '../running-time.ts'
import { createSystemDisk } from './disk.ts'
import { socketCharge } from './memory.ts'
import { systemResolver } from './names.ts'
import { systemNetwork } from './network.ts'
import { systemRandom } from './random.ts'
import { isTemporary } from './temporary-directory.ts'
import { Thread } from './thread.ts'
import { systemClock, systemTimers } from './time.ts'

/**
 * Matches partition directories such as `__consumer_offsets-7`. Most of them stay empty in a short test, so it pays to
 * create them lazily.
 */
const COORDINATOR_PARTITION = /^__(consumer_offsets|transaction_state|share_group_state)-\d+$/

const mayDefer = (dir: string): boolean => isTemporary(dir) && COORDINATOR_PARTITION.test(basename(dir))

/**
 * Returns the real disk, with one optimization for temporary data directories, as in tests (ADR 20). Partitions of
 * internal topics such as __consumer_offsets do not get their directories right away. Each directory is created when
 * its first record arrives, or after DEFER_MS at the latest.
 */
const deferringDisk = (): Disk =>
  new DeferringDisk(createSystemDisk(), { clock: systemClock, timers: systemTimers, mayDefer })

/**
 * Returns the clock, timers, random source, network and disk of the real operating system.
 * @param config of the nodes that will run on it
 */
export function createSystem(config?: {
  readonly 'odradek.clock.skip.standstill.enable': boolean
  readonly 'odradek.dns.last.address.enable'?: boolean
}): System {
  if (config !== undefined) systemResolver.keepsAddresses = config['odradek.dns.last.address.enable'] ?? true
  const real = { clock: systemClock, timers: systemTimers }
  const running = config?.['odradek.clock.skip.standstill.enable'] && new RunningTime(real)
  return {
    ...(running ? { clock: running, timers: running } : real),
    random: systemRandom,
    disk: deferringDisk(),
    network: systemNetwork,
    socketCharge,
    openThread: (program) => new Thread(program),
    openObjectStore: async (location) => (await import('./object-stores/open.ts')).openObjectStore(location),
  }
}
