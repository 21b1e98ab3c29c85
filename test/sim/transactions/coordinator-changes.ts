import type { HostPort } from '../../../src/base/network.ts'
import type { TopicImage } from '../../../src/metadata/image.ts'
import type { SimNode } from '../sim-node.ts'
import type { Checker, World } from '../world.ts'

/** For this long after a change of coordinators, responses from a former coordinator may still arrive. */
const SETTLED_AFTER_MS = 5000

/**
 * Tracks each node's view of which brokers are the coordinators, that is, the partition leaders of an internal topic. A
 * node that was cut off may have a stale view. Requests can then reach a former coordinator, which may reject a valid
 * producer because it does not know the producer's new epoch.
 */
export class CoordinatorChanges implements Checker {
  readonly #world: World
  readonly #name: string
  /** The metadata of the coordinator's internal topic, as each node last saw it. */
  readonly #known = new Map<SimNode, TopicImage | undefined>()
  /** For each partition of the coordinator's internal topic, the highest leader epoch that any node has seen. */
  readonly #newest = new Map<number, number>()
  #changedMs = 0

  constructor(world: World, topic: string) {
    this.#world = world
    this.#name = topic
  }

  check(touched: ReadonlySet<SimNode>): void {
    for (const node of touched) {
      const topic = this.#topicOn(node)
      const before = this.#known.get(node)
      if (topic === before) continue
      this.#known.set(node, topic)
      if (leaderEpochs(topic) !== leaderEpochs(before)) this.#changedMs = this.#world.time.monotonicMs()
      for (const [partition, { leaderEpoch }] of topic?.partitions ?? [])
        this.#newest.set(partition, Math.max(leaderEpoch, this.#newest.get(partition) ?? 0))
    }
  }

  /** Whether all running nodes agree on which brokers are the coordinators, and no coordinator has changed recently. */
  get isSettled(): boolean {
    if (this.#world.time.monotonicMs() - this.#changedMs < SETTLED_AFTER_MS) return false
    const running = this.#world.nodes.filter(({ state }) => state !== 'down')
    return new Set(running.map((node) => leaderEpochs(this.#topicOn(node)))).size === 1
  }

  /**
   * Returns whether the node has not yet learned that a coordinator has moved. Such a node may wrongly believe that it
   * is still the coordinator.
   */
  isOutdated({ host }: HostPort): boolean {
    const partitions = this.#topicOn(this.#world.nodes.find((node) => node.host === host)!)?.partitions
    return [...this.#newest].some(([partition, epoch]) => partitions?.get(partition)?.leaderEpoch !== epoch)
  }

  #topicOn({ components }: SimNode): TopicImage | undefined {
    return components?.loader.image.topics.byName.get(this.#name)
  }
}

const leaderEpochs = (topic: TopicImage | undefined): string =>
  [...(topic?.partitions.values() ?? [])].map(({ leaderEpoch }) => leaderEpoch).join()
