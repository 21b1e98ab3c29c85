import { PartitionTally, Tally } from '../modern/tally.ts'
import { TopicLists } from '../modern/topic-lists.ts'
import type { CurrentAssignment, Member, MemberMetadata } from './member.ts'

/**
 * A MemberIndex counts how many group members use each regex, assignor and classic protocol. These functions read those
 * values from a member's metadata.
 */
export const KEYS_OF = {
  regexes: ({ topicRegex }) => (topicRegex === '' ? [] : [topicRegex]),
  assignors: ({ assignor }) => (assignor === null ? [] : [assignor]),
  classicProtocols: ({ classic }) => new Set(classic?.protocols.map(({ name }) => name)),
} satisfies Record<string, (metadata: MemberMetadata) => Iterable<string>>

export type TallyName = keyof typeof KEYS_OF

/**
 * Tracks what the members of a group subscribe to and which partitions are in use, so that handling a heartbeat does
 * not need a loop over the members.
 */
export class MemberIndex {
  readonly topicLists = new TopicLists()
  readonly regexes = new Tally<string>()
  readonly assignors = new Tally<string>()
  readonly classicProtocols = new Tally<string>()
  /** Member ids by instance id. */
  readonly instances = new Map<string, string>()
  classicMembers = 0
  /**
   * Caches the hash of the subscribed topics. `revision` says which revision of the topic metadata was hashed. The
   * cache is reset to undefined when the subscriptions change.
   */
  hash: { readonly revision: number; readonly value: bigint } | undefined
  /** Counts the owners of each partition. A member that is still giving up a partition counts as an owner. */
  readonly #owned = new PartitionTally()

  constructor(members: Iterable<Member>) {
    for (const member of members) this.replace(undefined, member)
  }

  replace(old: Member | undefined, member: Member | undefined): void {
    if (old?.metadata !== member?.metadata) {
      if (old) this.#countMetadata(old, -1)
      if (member) this.#countMetadata(member, 1)
    }
    if (old?.current !== member?.current) {
      if (old) this.#countPartitions(old.current, -1)
      if (member) this.#countPartitions(member.current, 1)
    }
  }

  isOwned(topicId: string, partition: number): boolean {
    return this.#owned.has(topicId, partition)
  }

  #countMetadata({ memberId, metadata }: Member, change: 1 | -1): void {
    for (const name of Object.keys(KEYS_OF) as TallyName[]) this[name].count(KEYS_OF[name](metadata), change)
    if (this.topicLists.count(metadata.topicNames, change)) this.hash = undefined
    if (metadata.classic) this.classicMembers += change
    if (metadata.instanceId === null) return
    if (change > 0) this.instances.set(metadata.instanceId, memberId)
    else this.instances.delete(metadata.instanceId)
  }

  #countPartitions({ assigned, revoking }: CurrentAssignment, change: 1 | -1): void {
    this.#owned.count(assigned, change)
    this.#owned.count(revoking, change)
  }
}
