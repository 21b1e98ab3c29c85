import { ErrorCode } from '../../protocol/errors.ts'
import { INTERNAL_REPLICAS, MEMORY_KEY } from '../base/budgets/node-memory.ts'
import type { Random } from '../base/random.ts'
import type { MetadataImage } from '../metadata/image.ts'
import { replicaCountsOf } from '../metadata/replica-counts.ts'
import { REMOTE_METADATA_TOPIC } from '../metadata/topic-names.ts'
import { Refusal } from './refusal.ts'
import { type Placement, type PlacementProblem, placeReplicas } from './replica-placement.ts'

const INTERNAL_TOPICS = [
  '__consumer_offsets',
  '__transaction_state',
  '__share_group_state',
  '_schemas',
  REMOTE_METADATA_TOPIC,
]

/** The replicas that the brokers have memory for, while one request is decided. */
export class ReplicaRoom {
  readonly #image: MetadataImage
  /** What the accepted parts of the request have added. */
  readonly #added = new Map<number, number>()

  constructor(image: MetadataImage) {
    this.#image = image
  }

  /** Counts new replicas of a topic on these brokers. It refuses all of them if one broker has no room. */
  take(topic: string, brokerIds: Iterable<number>): Refusal | undefined {
    const wanted = new Map<number, number>()
    for (const id of brokerIds) wanted.set(id, (wanted.get(id) ?? 0) + 1)
    for (const [id, count] of wanted) if (count > this.#free(id, topic)) return this.#refusal(id, count)
    for (const [id, count] of wanted) this.#added.set(id, (this.#added.get(id) ?? 0) + count)
    return undefined
  }

  /** Like `placeReplicas`, but passes over full brokers while the others have room. The caller must still `take`. */
  place(topic: string, count: number, factor: number, random: Random): Placement[] | PlacementProblem {
    const { cluster } = this.#image
    const usual = placeReplicas(cluster, count, factor, random)
    const free = new Map(Array.from(cluster.brokers.keys(), (id) => [id, this.#free(id, topic)]))
    const fitting: Placement[] = []
    for (let next = usual; !('reason' in next);) {
      for (const replicas of next) {
        if (replicas.some((id) => free.get(id)! <= 0)) break
        for (const id of replicas) free.set(id, free.get(id)! - 1)
        fitting.push(replicas)
      }
      if (fitting.length === count) return fitting
      const brokers = new Map([...cluster.brokers].filter(([id]) => free.get(id)! > 0))
      next = placeReplicas({ ...cluster, brokers }, count - fitting.length, factor, random)
    }
    return usual
  }

  #held(id: number): number {
    return (replicaCountsOf(this.#image.topics).get(id) ?? 0) + (this.#added.get(id) ?? 0)
  }

  #free(id: number, topic: string): number {
    const max = this.#image.cluster.brokers.get(id)?.maxReplicas
    if (max === undefined) return Number.POSITIVE_INFINITY
    const free = max - this.#held(id)
    if (!INTERNAL_TOPICS.includes(topic)) return free
    // A broker that was started above its limit still needs its coordinators.
    const own = (this.#image.topics.byName.get(topic)?.partitions.size ?? 0) + (this.#added.get(id) ?? 0)
    return INTERNAL_REPLICAS + Math.max(free, -own)
  }

  #refusal(id: number, count: number): Refusal {
    const [held, max] = [this.#held(id), this.#image.cluster.brokers.get(id)!.maxReplicas!]
    return new Refusal(
      ErrorCode.POLICY_VIOLATION,
      `broker ${id} has memory for ${max} replicas; it holds ${held}, and would get ${count} more. Use fewer ` +
        `partitions, delete topics or unused groups, add a broker, or give this one more memory (its container's limit, and ` +
        `${MEMORY_KEY} or --max-old-space-size if they are set). A console, a schema registry and metrics take memory too.`,
    )
  }
}
