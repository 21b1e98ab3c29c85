import { LEADER_RECOVERY } from '../../../src/metadata/image.ts'
import { must } from '../violation.ts'
import type { Checker, World } from '../world.ts'

/** Checks that a partition is RECOVERING only while its ISR has at most one member (KIP-704). */
export class RecoveryChecker implements Checker {
  readonly #world: World
  #seen: unknown

  constructor(world: World) {
    this.#world = world
  }

  check(): void {
    const topics = this.#world.newestImage?.topics
    if (topics === undefined || topics === this.#seen) return
    this.#seen = topics
    for (const { name, partitions } of topics.byName.values())
      for (const { index, isr, leaderRecoveryState } of partitions.values())
        must(
          isr.length <= 1 || leaderRecoveryState === LEADER_RECOVERY.RECOVERED,
          'a partition with a follower in sync is RECOVERING',
          () => `${name}-${index} has the ISR ${isr}`,
        )
  }
}
