import { INTERNAL_TOPICS } from '../../api/internal-topics.ts'
import type { GroupCoordinator } from '../../coordinator/group/group-coordinator.ts'
import type { Leadership } from '../../coordinator/runtime/ports.ts'
import type { MetadataDelta } from '../../metadata/delta.ts'
import type { LocalChanges } from '../../metadata/topics-delta.ts'

/**
 * Starts and stops coordinators as this broker gains and loses leadership of partitions in their internal topics, such
 * as `__consumer_offsets`. Also tells the group coordinator when topics are created or deleted.
 */
export class CoordinatorElections {
  readonly #groups: GroupCoordinator
  /** The coordinators, by the name of their internal topic. */
  readonly #coordinators: ReadonlyMap<string, Leadership>
  readonly #loading = new Set<Promise<void>>()

  constructor(groups: GroupCoordinator, transactions: Leadership, shareCoordinator: Leadership) {
    this.#groups = groups
    const coordinators = { groups: groups.leadership, transactions, shareCoordinator }
    this.#coordinators = new Map(INTERNAL_TOPICS.map(({ name, coordinator }) => [name, coordinators[coordinator]]))
  }

  /**
   * Starts and stops coordinators according to the leadership changes that the replica manager has applied, and tells
   * the group coordinator of created, grown and deleted topics.
   */
  apply(delta: MetadataDelta, changes: LocalChanges): void {
    const changed = [...delta.topics.changed.values()]
    if (changed.some(({ created }) => created)) this.#groups.onTopicsCreated()
    const grown = changed.filter(
      ({ created, before, partitions }) => !created && partitions.has(before.partitions.size),
    )
    if (grown.length > 0) this.#groups.onPartitionsAdded(grown.map(({ name }) => name))
    const deleted = [...delta.topics.deleted.values()].map(({ name, id }) => ({ name, topicId: id }))
    if (deleted.length > 0) this.#track(this.#groups.onTopicsDeleted(deleted))
    for (const { topic, index } of changes.deletes) this.#coordinators.get(topic)?.onResignation(index)
    for (const { topic, partition } of changes.followers) {
      this.#coordinators.get(topic)?.onResignation(partition.index, partition.leaderEpoch)
    }
    for (const { topic, partition } of changes.electedLeaders) {
      const coordinator = this.#coordinators.get(topic)
      if (coordinator) this.#track(coordinator.onElection(partition.index, partition.leaderEpoch))
    }
  }

  /**
   * Resolves when the coordinators have loaded the state of all partitions that this broker has become the leader of.
   */
  async settled(): Promise<void> {
    while (this.#loading.size > 0) await Promise.allSettled(this.#loading)
  }

  get isLoading(): boolean {
    return this.#loading.size > 0
  }

  #track(work: Promise<void>): void {
    this.#loading.add(work)
    work.finally(() => this.#loading.delete(work)).catch(() => {})
  }
}
