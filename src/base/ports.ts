import type { Disk } from './disk.ts'
import type { Network } from './network.ts'
import type { Random } from './random.ts'
import type { Clock, Timers } from './time.ts'

/**
 * Bundles the interfaces through which the broker reaches the outside world, such as the disk, the network and the
 * clock. It is passed as a parameter, so that a simulator can replace them.
 */
export interface System {
  clock: Clock
  timers: Timers
  random: Random
  disk: Disk
  network: Network
}
