import { ErrorCode } from '../../../protocol/errors.ts'
import { type Timeline, TimelineMap } from '../runtime/timeline.ts'
import { type Group, isAnonymous } from './group.ts'
import type { ForeignKind, ForeignPart, ForeignRecord } from './records.ts'

/**
 * Groups of types that this coordinator does not serve: share (KIP-932) and streams groups (KIP-1071). Their records
 * come from an Apache Kafka broker of the same cluster, or from one that used this data directory before.
 *
 * The records are kept. As in Apache Kafka, a streams group without members can be replaced by a classic group, be
 * deleted, and get offsets from admin clients.
 */
export class ForeignGroups {
  readonly #kinds: TimelineMap<string, ForeignKind>
  readonly #members: TimelineMap<string, { groupId: string; memberId: string }>
  readonly #memberCounts: TimelineMap<string, number>
  #areMembersGone = false

  constructor(timeline: Timeline) {
    this.#kinds = new TimelineMap(timeline)
    this.#members = new TimelineMap(timeline)
    this.#memberCounts = new TimelineMap(timeline)
  }

  get hasMembers(): boolean {
    return this.#members.size > 0
  }

  replay({ kind, part, groupId, memberId, exists }: ForeignRecord): void {
    if (part === 'group') {
      if (exists) this.#kinds.set(groupId, kind)
      else if (this.#kinds.get(groupId) === kind) this.#kinds.delete(groupId)
    } else if (part === 'member') {
      // Ids may contain slashes, so the length keeps keys unambiguous.
      const key = `${groupId.length}/${groupId}/${memberId}`
      if (this.#members.has(key) === exists) return
      const count = (this.#memberCounts.get(groupId) ?? 0) + (exists ? 1 : -1)
      if (exists) this.#members.set(key, { groupId, memberId })
      else this.#members.delete(key)
      if (count > 0) this.#memberCounts.set(groupId, count)
      else this.#memberCounts.delete(groupId)
    }
  }

  /**
   * Treats all members as gone. Called one session timeout after loading: this coordinator does not accept their
   * heartbeats.
   */
  endSessions(): void {
    this.#areMembersGone = true
  }

  get(groupId: string): Group | undefined {
    return this.#view(groupId, this.#kinds.get(groupId))
  }

  getCommitted(groupId: string): Group | undefined {
    return this.#view(groupId, this.#kinds.getCommitted(groupId))
  }

  groupIds(): Iterable<string> {
    return this.#kinds.keys()
  }

  #view(groupId: string, kind: ForeignKind | undefined): Group | undefined {
    if (kind === undefined) return undefined
    const isEmpty = this.#areMembersGone || !this.#memberCounts.has(groupId)
    // Another coordinator keeps the state of a share group, which has no offsets here.
    const isShare = kind === 'share'
    const isUnused = isEmpty && !isShare
    return {
      type: kind,
      isUnused,
      // Other states are not in records.
      listed: () => ({ protocolType: kind, groupState: isEmpty ? 'Empty' : 'Stable' }),
      // Members cannot be checked here, but admin clients may commit while the group has none.
      checkCommit(command) {
        if (isShare) return ErrorCode.GROUP_ID_NOT_FOUND
        const isAllowed = command.generationId < 0 && (isEmpty || (isAnonymous(command) && command.producer))
        return isAllowed ? ErrorCode.NONE : ErrorCode.UNKNOWN_MEMBER_ID
      },
      checkOffsetDelete: () => (isShare ? ErrorCode.GROUP_ID_NOT_FOUND : ErrorCode.NONE),
      checkDelete: () => (isUnused ? ErrorCode.NONE : ErrorCode.NON_EMPTY_GROUP),
      isSubscribedTo: () => !isUnused,
      expiryBase: ({ commitTimestamp }) => commitTimestamp,
      tombstones: () => this.#tombstones(groupId, kind),
    }
  }

  #tombstones(groupId: string, kind: ForeignKind): ForeignRecord[] {
    const memberIds = this.#memberCounts.has(groupId)
      ? [...this.#members.values()].flatMap((member) => (member.groupId === groupId ? member.memberId : []))
      : []
    const tombstone = (part: ForeignPart, memberId = ''): ForeignRecord => {
      return { type: 'foreign', kind, part, groupId, memberId, exists: false }
    }
    const ofMembers = (part: ForeignPart) => memberIds.map((memberId) => tombstone(part, memberId))
    return [
      ...ofMembers('member assignment'),
      ...ofMembers('member target'),
      tombstone('assignment'),
      ...ofMembers('member'),
      tombstone('group'),
      tombstone('topology'),
    ]
  }
}
