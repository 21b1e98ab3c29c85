import type { TopicImage } from '../../../src/metadata/image.ts'
import type { ClusterClient, Leader } from '../cluster-client.ts'
import type { History, PartitionHistory } from '../history.ts'
import type { World } from '../world.ts'

/** DeleteRecords moves the start of this topic. */
export const TRIMMED = 'trimmed'
/** This topic gets more partitions, and is deleted and created again. */
export const REUSED = 'reused'

export interface Written {
  readonly offset: number
  readonly timestamp: number
  /** Each leader from this epoch on has the record. */
  readonly epoch: number
}

/** What the clients know of a partition of one topic id. */
export interface MixedPartition {
  readonly topic: string
  readonly topicId: string
  readonly index: number
  readonly history: PartitionHistory
  /** The records that were acknowledged with acks=all. */
  readonly written: Written[]
  /** The highest offset of a DeleteRecords request, whatever its answer was. */
  deletedBelow: number
}

export interface LedPartition {
  readonly partition: MixedPartition
  readonly leader: Leader
}

/** The model of the topics of the mixed clients. */
export class MixedTopics {
  readonly #world: World
  readonly #history: History
  readonly #partitions = new Map<PartitionHistory, MixedPartition>()

  constructor(world: World, history: History) {
    this.#world = world
    this.#history = history
  }

  /** Returns the partitions whose topic still exists. */
  existing(): MixedPartition[] {
    return [...this.#partitions.values()].filter((partition) => this.imageOf(partition) !== undefined)
  }

  imageOf({ topicId }: MixedPartition): TopicImage | undefined {
    return this.#world.newestImage?.topics.byId.get(topicId)
  }

  /** Returns the partitions whose leader the client knows. */
  ledFor(client: ClusterClient): LedPartition[] {
    return [TRIMMED, REUSED].flatMap((topic) =>
      (client.topics.find(({ name }) => name === topic)?.partitions ?? []).flatMap(({ partitionIndex }) => {
        const leader = client.leader(topic, partitionIndex)
        return leader ? { leader, partition: this.#partitionOf(topic, leader.topicId, partitionIndex) } : []
      }),
    )
  }

  /**
   * Call this before a request, and the result after its response. A request by name is about this partition only if
   * the broker's own Metadata had the topic id before, and the topic still exists afterwards.
   */
  watchName({ partition, leader }: LedPartition): () => boolean {
    const shown = this.#world.nodes[leader.id - 1]!.components?.loader.image.topics.byId.has(partition.topicId)
    return () => shown === true && this.imageOf(partition) !== undefined
  }

  #partitionOf(topic: string, topicId: string, index: number): MixedPartition {
    const history = this.#history.of(topicId, topic, index)
    if (!this.#partitions.has(history))
      this.#partitions.set(history, { topic, topicId, index, history, written: [], deletedBelow: 0 })
    return this.#partitions.get(history)!
  }
}
