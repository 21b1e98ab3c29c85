import { basename } from 'node:path'
import { DeferringDisk } from '../deferring-disk.ts'
import type { Disk } from '../disk.ts'
import type { System } from '../ports.ts'
import { createSystemDisk } from './disk.ts'
import { systemNetwork } from './network.ts'
import { systemRandom } from './random.ts'
import { isTemporary } from './temporary-directory.ts'
import { systemClock, systemTimers } from './time.ts'

/**
 * Matches the name of a partition directory of the coordinators' internal topics. These partitions usually stay empty
 * in a short test.
 */
const COORDINATOR_PARTITION = /^__(consumer_offsets|transaction_state|share_group_state)-\d+$/

const mayDefer = (dir: string): boolean => isTemporary(dir) && COORDINATOR_PARTITION.test(basename(dir))

/**
 * Returns a `Disk` for the real file system that delays creating the partition directories of internal topics such as
 * __consumer_offsets (ADR 20). Each one is created when its partition gets records, or after `DEFER_MS` at the latest.
 * The delay applies only if the broker's data is temporary, as in a test.
 */
const deferringDisk = (): Disk =>
  new DeferringDisk(createSystemDisk(), { clock: systemClock, timers: systemTimers, mayDefer })

/** Returns the clock, timers, random source, network and disk of the real operating system. */
export function createSystem(): System {
  return {
    clock: systemClock,
    timers: systemTimers,
    random: systemRandom,
    disk: deferringDisk(),
    network: systemNetwork,
  }
}
