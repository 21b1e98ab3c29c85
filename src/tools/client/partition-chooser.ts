import type { Random } from '../../base/random.ts'
import type { TopicMetadata } from './client.ts'
import { NO_LEADER } from './topic-partitions.ts'

/** Spreads the records without a key over the partitions of one topic that have a leader. */
export class PartitionChooser {
  readonly #stickyBytes: number
  #topic: TopicMetadata | undefined
  #choices: number[] = []
  #turn: number
  #bytes = 0

  /** @param stickyBytes how much a partition gets before the next has its turn (KIP-794) */
  constructor(random: Random, stickyBytes: number) {
    this.#stickyBytes = stickyBytes
    // Otherwise every short-lived producer would write only to the first partition.
    this.#turn = random.below(2 ** 16)
  }

  choose(topic: TopicMetadata, bytes: number): number {
    if (topic !== this.#topic) this.#learn(topic)
    const partition = this.#choices[this.#turn % this.#choices.length]!
    this.#bytes += bytes
    if (this.#bytes < this.#stickyBytes) return partition
    this.#bytes = 0
    this.#turn++
    return partition
  }

  #learn(topic: TopicMetadata): void {
    const current = this.#choices[this.#turn % this.#choices.length]
    const led = topic.partitions.filter(({ leaderId }) => leaderId !== NO_LEADER)
    this.#topic = topic
    this.#choices = (led.length > 0 ? led : topic.partitions).map((one) => one.partitionIndex).sort((a, b) => a - b)
    if (this.#choices.includes(current!)) this.#turn = this.#choices.indexOf(current!)
  }
}
