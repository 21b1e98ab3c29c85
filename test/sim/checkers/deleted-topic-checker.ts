import type { Partition } from '../../../src/replica/partition.ts'
import type { SimNode } from '../sim-node.ts'
import { must } from '../violation.ts'
import type { Checker, World } from '../world.ts'

/** Checks that a leader stores no record once its node's own Metadata says that the topic is deleted. */
export class DeletedTopicChecker implements Checker {
  readonly #world: World
  readonly #ends = new WeakMap<Partition, number>()

  constructor(world: World) {
    this.#world = world
  }

  check(touched: ReadonlySet<SimNode>): void {
    for (const { host, components } of touched) {
      if (components?.broker === undefined) continue
      const { broker, loader } = components
      if (broker.publisher.appliedOffset === loader.image.offset) continue
      for (const partition of broker.replicas.partitions())
        if (partition.isLeader && !loader.image.topics.byId.has(partition.topicId)) this.#checkEnd(host, partition)
    }
  }

  #checkEnd(host: string, partition: Partition): void {
    const { topic, index, log } = partition
    if (!this.#ends.has(partition)) {
      this.#world.count('leaders that outlast their topic')
      this.#ends.set(partition, log.logEndOffset)
    }
    must(
      log.logEndOffset <= this.#ends.get(partition)!,
      'a record goes into a deleted topic',
      () => `${topic}-${index} on ${host} has grown to ${log.logEndOffset}`,
    )
  }
}
