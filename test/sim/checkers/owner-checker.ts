import type { SimNode } from '../sim-node.ts'
import { must } from '../violation.ts'
import type { Checker, World } from '../world.ts'

const LOOK_EVERY_MS = 100

/**
 * Checks that each subscribed partition of a consumer group has an owner whenever its coordinator calls the group
 * stable. `SimulatedGroup.unsettled` checks it for all kinds of groups from the members' side, once the faults have ended.
 */
export class OwnerChecker implements Checker {
  readonly #world: World
  readonly #groupIds: readonly string[]
  #nextLookMs = 0

  /** The topics of these groups must not change. */
  constructor(world: World, groupIds: readonly string[]) {
    this.#world = world
    this.#groupIds = groupIds
  }

  check(): void {
    const nowMs = this.#world.time.monotonicMs()
    if (nowMs < this.#nextLookMs) return
    this.#nextLookMs = nowMs + LOOK_EVERY_MS
    for (const node of this.#world.nodes) for (const groupId of this.#groupIds) this.#checkGroup(node, groupId)
  }

  #checkGroup({ host, components }: SimNode, groupId: string): void {
    const group = components?.broker?.groups.consumers.describe(groupId)
    if (group?.groupState !== 'Stable') return
    if (new Set(group.members.map(({ memberType }) => memberType)).size > 1)
      this.#world.count('looks at a stable group with both protocols')
    const assigned = group.members.flatMap(({ assignment }) => assignment.topicPartitions)
    for (const topic of new Set(group.members.flatMap(({ subscribedTopicNames }) => subscribedTopicNames))) {
      const owned = assigned.flatMap(({ topicName, partitions }) => (topicName === topic ? partitions : []))
      must(
        owned.length === components!.loader.image.topics.byName.get(topic)?.partitions.size,
        'a partition of a stable group has no owner',
        () => `${groupId} on ${host} at epoch ${group.groupEpoch} has [${owned}] of ${topic}`,
      )
    }
  }
}
