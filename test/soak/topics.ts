import { API_KEY } from '../../protocol/api/index.ts'
import { ErrorCode, errorName } from '../../protocol/errors.ts'
import { ZERO_UUID } from '../../protocol/wire/uuid.ts'
import { type Peer, PeerError } from '../../src/net/peer.ts'
import type { SeededRandom } from '../../src/testing/seeded-random.ts'
import { expect } from './content.ts'

const MAX_TOPICS = 20
const TIMEOUT_MS = 30_000

interface Known {
  partitions: number
  topicId: string
}

/** Creates and deletes topics. An acknowledged creation or deletion must survive restarts. */
export class SoakTopics {
  readonly #random: SeededRandom
  readonly #existing = new Map<string, Known>()
  readonly #deleted = new Set<string>()
  /** The topics that may or may not exist, because the last request about them got no response. */
  readonly #unsure = new Set<string>()
  #next = 0

  constructor(random: SeededRandom) {
    this.#random = random
  }

  /**
   * Creates and deletes topics until the connection closes, which happens when the soak test kills or stops the broker.
   * Throws a Violation if a response is wrong, or if the connection fails in any other way.
   */
  async run(peer: Peer): Promise<void> {
    try {
      for (;;) {
        if (this.#existing.size < MAX_TOPICS && this.#random.below(3) > 0) await this.#create(peer)
        else if (this.#existing.size > 0) await this.#delete(peer)
      }
    } catch (error) {
      if (!(error instanceof PeerError)) throw error
      expect(error.code === 'ECLOSED', () => `topics: ${error.message}`)
    }
  }

  async verify(peer: Peer): Promise<void> {
    const { topics } = await peer.send(API_KEY.METADATA, { topics: null })
    const found = new Map(topics.map((topic) => [topic.name, topic]))
    for (const [name, { partitions, topicId }] of this.#existing) {
      const topic = found.get(name)
      expect(topic !== undefined, () => `topic ${name} was created, but does not exist`)
      const right = topic.topicId === topicId && topic.partitions.length === partitions
      expect(right, () => `topic ${name} has changed: id ${topic.topicId}, ${topic.partitions.length} partitions`)
    }
    for (const name of this.#deleted) expect(!found.has(name), () => `topic ${name} was deleted, but exists`)
    for (const name of this.#unsure) {
      this.#unsure.delete(name)
      const topic = found.get(name)
      if (topic === undefined) this.#deleted.add(name)
      else this.#existing.set(name, { partitions: topic.partitions.length, topicId: topic.topicId })
    }
    for (const { name, partitions } of topics) {
      const leaders = partitions.every(({ errorCode, leaderId }) => errorCode === 0 && leaderId >= 0)
      expect(leaders, () => `topic ${name}: not every partition has a leader`)
    }
  }

  async #create(peer: Peer): Promise<void> {
    const name = `temporary-${this.#next++}`
    const partitions = 1 + this.#random.below(3)
    this.#unsure.add(name)
    const { topics } = await peer.send(API_KEY.CREATE_TOPICS, {
      topics: [{ name, numPartitions: partitions, replicationFactor: 1, assignments: [], configs: [] }],
      timeoutMs: TIMEOUT_MS,
    })
    const { errorCode, topicId } = topics[0]!
    expect(errorCode === ErrorCode.NONE, () => `topic ${name}: CreateTopics failed with ${errorName(errorCode)}`)
    this.#unsure.delete(name)
    this.#existing.set(name, { partitions, topicId })
  }

  async #delete(peer: Peer): Promise<void> {
    const name = [...this.#existing.keys()][this.#random.below(this.#existing.size)]!
    this.#existing.delete(name)
    this.#unsure.add(name)
    const topics = [{ name, topicId: ZERO_UUID }]
    const { responses } = await peer.send(API_KEY.DELETE_TOPICS, { topics, timeoutMs: TIMEOUT_MS }, { version: 6 })
    const { errorCode } = responses[0]!
    expect(errorCode === ErrorCode.NONE, () => `topic ${name}: DeleteTopics failed with ${errorName(errorCode)}`)
    this.#unsure.delete(name)
    this.#deleted.add(name)
  }
}
