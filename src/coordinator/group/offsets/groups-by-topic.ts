import { type Timeline, TimelineMaps } from '../../runtime/timeline.ts'

/**
 * An index from each topic to the groups that have committed offsets for it. When a topic is deleted, only those groups
 * need to be visited.
 */
export class GroupsByTopic {
  /**
   * Maps a topic name and a group id to the number of offsets that the group has for that topic, including offsets in
   * open transactions.
   */
  readonly #counts: TimelineMaps<string, string, number>

  constructor(timeline: Timeline) {
    this.#counts = new TimelineMaps(timeline)
  }

  count(topic: string, groupId: string, change: 1 | -1): void {
    const groups = this.#counts.create(topic)
    const count = (groups.get(groupId) ?? 0) + change
    if (count > 0) groups.set(groupId, count)
    else groups.delete(groupId)
  }

  groupIds(topic: string): Iterable<string> {
    return this.#counts.get(topic)?.keys() ?? []
  }

  prune(): void {
    this.#counts.prune()
  }
}
