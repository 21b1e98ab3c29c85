import { INTERNAL_TOPICS } from '../../api/internal-topics.ts'
import type { Logger } from '../../base/logger.ts'
import type { MetadataImage } from '../../metadata/image.ts'

/**
 * Keeps the number of partitions that the topic of each coordinator had when this broker first saw it, as Apache Kafka
 * does. With another number, groups and transactional ids would belong to partitions that lack their state.
 */
export class CoordinatorPartitions {
  readonly #image: () => MetadataImage
  readonly #logger: Logger
  readonly #known = new Map<string, { readonly topicId: string; readonly count: number; latest: number }>()

  constructor(image: () => MetadataImage, logger: Logger) {
    this.#image = image
    this.#logger = logger
  }

  /** Returns undefined if the topic does not exist. */
  countOf(name: string): number | undefined {
    const [topic, known] = [this.#image().topics.byName.get(name), this.#known.get(name)]
    return known !== undefined && known.topicId === topic?.id ? known.count : topic?.partitions.size
  }

  /** Call this with each image, once the broker has caught up. */
  apply({ topics }: MetadataImage): void {
    for (const { name } of INTERNAL_TOPICS) {
      const [topic, known] = [topics.byName.get(name), this.#known.get(name)]
      if (topic === undefined) continue
      const count = topic.partitions.size
      if (known?.topicId !== topic.id) this.#known.set(name, { topicId: topic.id, count, latest: count })
      else if (count > known.latest) {
        known.latest = count
        this.#logger.warn(
          `${name} has grown to ${count} partitions. This broker uses the first ${known.count} until it restarts, and then no longer finds what is stored there. Save the offsets of all groups before any broker restarts, and then restart all brokers together`,
        )
      }
    }
  }
}
