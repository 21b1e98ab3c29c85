import { ExpectedError } from '../../../protocol/expected-error.ts'
import type { Clock } from '../../base/time.ts'
import { EventBuilder } from '../../journal/event-builder.ts'
import type { ClusterEvent } from '../../journal/events.ts'
import { JournalMerge } from '../../journal/merge.ts'
import type { Client, TopicMetadata } from './client.ts'
import { observationsOf } from './observations.ts'

/** A journal has about 8 pages. The limit ends a look at a broker that writes faster than it is read. */
const MAX_PAGES = 16

/** Returns the live brokers, and those that are down but have a replica of one of the topics, and so may have led it. */
export function journalHolders(client: Client, topics: readonly TopicMetadata[]): Set<number> {
  const replicas = topics.flatMap(({ partitions }) => partitions.flatMap(({ replicaNodes }) => replicaNodes))
  return new Set([...client.brokers.keys(), ...replicas])
}

/** Reads the journals of all brokers, and follows them. A broker that does not answer gives an event `gap`. */
export class JournalReader {
  /** When the journal of each broker that has answered begins. Nothing is known of the time before. */
  readonly sinceMs = new Map<number, number>()
  readonly #client: Client
  readonly #clock: Clock
  readonly #merge = new JournalMerge()
  readonly #builder = new EventBuilder()

  constructor(client: Client, clock: Clock) {
    this.#client = client
    this.#clock = clock
  }

  /**
   * Returns the events since the last call, or at first all that the brokers have. It asks the brokers that the client
   * knows, so the caller keeps its metadata fresh.
   * @param isLast whether no call follows, for which the newest events could wait
   */
  async read(isLast = false, nodeIds: Iterable<number> = this.#client.brokers.keys()): Promise<ClusterEvent[]> {
    await Promise.all(Array.from(nodeIds, (nodeId) => this.#readBroker(nodeId)))
    return this.#builder.tell(this.#merge.take(isLast))
  }

  async #readBroker(nodeId: number): Promise<void> {
    try {
      for (let pages = 0, hasMore = true; hasMore && pages < MAX_PAGES; pages++) {
        const { journalId, revision } = this.#merge.cursorOf(nodeId)
        const page = await observationsOf(this.#client, nodeId, 'journal', journalId && `${journalId}/${revision}`)
        this.#merge.add(nodeId, page)
        this.sinceMs.set(nodeId, page.sinceMs)
        hasMore = page.hasMore
      }
    } catch (error) {
      if (!(error instanceof ExpectedError)) throw error
      this.#merge.failed(nodeId, error.message, this.#clock.wallMs())
    }
  }
}
