import type { GroupEnvironment } from '../environment.ts'
import type { GroupRecord } from '../records.ts'
import { type CommonPart, EPOCH, type GroupTypes, type MemberOf } from './group-types.ts'
import type { ModernGroup } from './modern-group.ts'
import type { TopicList, TopicLists } from './topic-lists.ts'

/** A view of a map with pending changes applied. The map itself is not modified. A null change deletes its key. */
export class Overlay<V> {
  readonly changes = new Map<string, V | null>()
  readonly #base: Pick<ReadonlyMap<string, V>, 'get'> & { entries(): Iterable<[string, V]> }

  constructor(base: Pick<ReadonlyMap<string, V>, 'get'> & { entries(): Iterable<[string, V]> }) {
    this.#base = base
  }

  get(key: string): V | undefined {
    return this.changes.has(key) ? (this.changes.get(key) ?? undefined) : this.#base.get(key)
  }

  /** Returns a copy of the underlying map with the pending changes applied. */
  toMap(): Map<string, V> {
    const map = new Map(this.#base.entries())
    for (const [key, value] of this.changes) {
      if (value === null) map.delete(key)
      else map.set(key, value)
    }
    return map
  }
}

/**
 * A pending change to a group. This object collects the `__consumer_offsets` records that one operation will write. The
 * group itself is not modified, but values read through this object already reflect the change.
 */
export abstract class ModernChange<T extends GroupTypes, G extends ModernGroup<T>> {
  readonly env: GroupEnvironment
  readonly group: G
  readonly records: GroupRecord[]
  readonly members: Overlay<MemberOf<T>>
  readonly targets: Overlay<T['target']>
  #header: T['header']

  /**
   * Starts a change to `group`. The `records` argument holds any records that must be written first, such as those that
   * create the group.
   */
  constructor(env: GroupEnvironment, group: G, records: GroupRecord[] = []) {
    this.env = env
    this.group = group
    this.records = records
    this.members = new Overlay(group.members)
    this.targets = new Overlay(group.targets)
    this.#header = group.header.get()
  }

  /** Adds a coordinator record to the pending update of the group. */
  protected abstract write(part: CommonPart<T>): void

  get header(): T['header'] {
    return this.#header
  }

  protected updateHeader(fields: Partial<T['header']>): void {
    this.#header = { ...this.#header, ...fields }
  }

  /**
   * Returns the member with this id. If there is none, returns a member in its initial state without adding it to the
   * group.
   */
  member(memberId: string): MemberOf<T> {
    return this.members.get(memberId) ?? { ...this.group.newMember, memberId }
  }

  /**
   * Returns the group's distinct subscriptions after this change, each as a list of topics. Returns undefined if the
   * set of subscriptions stays the same, for example if a new member subscribes to the same topics as an existing
   * member.
   * @param lists the subscriptions before the change
   */
  protected changedTopicLists(
    lists: TopicLists,
    listOf: (metadata: T['metadata']) => TopicList,
  ): TopicList[] | undefined {
    const listsOf = (members: readonly (MemberOf<T> | null | undefined)[]) =>
      members.flatMap((member) => (member ? [listOf(member.metadata)] : []))
    const { changes } = this.members
    const before = [...changes.keys()].map((memberId) => this.group.members.get(memberId))
    return lists.after(listsOf(before), listsOf([...changes.values()]))
  }

  setMetadata(memberId: string, metadata: T['metadata']): void {
    this.members.changes.set(memberId, { ...this.member(memberId), metadata })
    this.write({ part: 'member', memberId, value: metadata })
  }

  setCurrent(memberId: string, current: T['current']): void {
    this.members.changes.set(memberId, { ...this.member(memberId), current })
    this.write({ part: 'member assignment', memberId, value: current })
  }

  setTarget(memberId: string, target: T['target']): void {
    this.targets.changes.set(memberId, target)
    this.write({ part: 'member target', memberId, value: target })
  }

  removeMember(memberId: string): void {
    this.members.changes.set(memberId, null)
    this.targets.changes.set(memberId, null)
    for (const part of ['member assignment', 'member target', 'member'] as const) {
      this.write({ part, memberId, value: null })
    }
  }

  /**
   * Transfers the current and the target assignment of a static member to the member that replaces it. This causes no
   * rebalance.
   */
  replaceMember(old: MemberOf<T>, memberId: string, noTarget: T['target']): void {
    const target = this.targets.get(old.memberId) ?? noTarget
    this.removeMember(old.memberId)
    this.setMetadata(memberId, old.metadata)
    this.setTarget(memberId, target)
    this.setCurrent(memberId, { ...old.current, epoch: EPOCH.JOIN, previousEpoch: EPOCH.JOIN })
  }

  /** Whether a new target assignment is needed, because the existing one was computed for an older group epoch. */
  get needsAssignment(): boolean {
    return this.#header.assignmentEpoch < this.#header.epoch
  }

  /**
   * Returns whether the last target assignment was computed less than `intervalMs` ago. Waiting for this interval
   * avoids computing a new assignment for each member when many members join at once (KIP-1263).
   */
  isTooEarlyToAssign(intervalMs: number): boolean {
    const { assignmentTimestamp } = this.#header
    const sinceMs = this.env.nowMs() - assignmentTimestamp
    // The last assignment's timestamp may be in the future, if the previous coordinator's clock was ahead of this
    // node's clock. In that case, do not delay the next assignment.
    return assignmentTimestamp !== 0 && sinceMs >= 0 && sinceMs < intervalMs
  }

  /** Marks the target assignment as up to date, by setting the assignment epoch to the group epoch. */
  endAssignment(assignmentTimestamp: number): void {
    const value = { assignmentEpoch: this.#header.epoch, assignmentTimestamp }
    this.#header = { ...this.#header, ...value }
    this.write({ part: 'assignment', value })
  }
}
