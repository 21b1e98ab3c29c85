import { compactedReplicaOf } from './fault-scripts/script-context.ts'
import type { World } from './world.ts'

/**
 * Lets each replica of the compacted topic remove tombstones without a look at the others, as nodes of Apache Kafka and
 * earlier releases do. Only then can a follower miss a tombstone (ADR 14), or a repair lose one (ADR 45).
 */
export function compactAlone(world: World): void {
  const alone = () => undefined
  world.count('runs whose cleaners wait for no replica')
  world.checkers.push({
    check() {
      for (const node of world.nodes) {
        const compaction = compactedReplicaOf(node)?.log.compaction
        if (compaction) compaction.compactedElsewhere = alone
      }
    },
  })
}

/** Removes the values whose tombstones another replica may have removed. */
export async function compactAll(world: World): Promise<void> {
  for (const { components } of world.nodes) components?.logs.cleaner.compactNow().catch((error) => world.fail(error))
  await world.run(500)
}
