import { type Timeline, TimelineMaps } from '../../runtime/timeline.ts'

/** Index of the groups that have offsets of a topic, so that deleting a topic does not visit the other groups. */
export class GroupsByTopic {
  /** Number of offsets by topic, then by group. */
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
