import { ErrorCode } from '../../../../protocol/errors.ts'
import { type Decision, NOTHING } from '../environment.ts'
import type { GroupShard } from '../group-shard.ts'
import type { ModernChange } from './change.ts'
import { type GroupTypes, MEMBER_STATE, type MemberOf } from './group-types.ts'
import type { ModernGroup } from './modern-group.ts'

/** The delay before the removal of a member is retried, if the records of the removal could not be written. */
const RETRY_MS = 500

/**
 * The kinds of deadline that a member can miss, each with the text that is given as the reason for its removal. Only
 * classic members have deadlines for JoinGroup and SyncGroup.
 */
const DEADLINES = {
  session: 'sent no heartbeat for',
  revocation: 'did not give up partitions within',
  join: 'did not join again within',
  sync: 'did not ask for its partitions within',
} as const
type Deadline = keyof typeof DEADLINES

interface Kind<T extends GroupTypes, G extends ModernGroup<T>> {
  readonly type: G['type']
  groupOf(shard: GroupShard, groupId: string): G | undefined
  remove(shard: GroupShard, group: G, member: MemberOf<T>, reason: string): Decision
}

/** The timers that remove members which miss a deadline, for all groups of one type. */
export class Deadlines<T extends GroupTypes, G extends ModernGroup<T>> {
  readonly #kind: Kind<T, G>

  constructor(kind: Kind<T, G>) {
    this.#kind = kind
  }

  timerName(deadline: Deadline, groupId: string, memberId: string): string {
    // Group and member ids may contain slashes, so the timer's name includes the group id's length to be unambiguous.
    return `${this.#kind.type} ${deadline}/${groupId.length}/${groupId}/${memberId}`
  }

  /**
   * Starts a timer that removes the member after `timeoutMs`, unless the timer is restarted or cancelled first. For
   * every deadline except 'session', the timer also does nothing if the member's epoch has changed by then.
   */
  set(shard: GroupShard, deadline: Deadline, groupId: string, member: MemberOf<T>, timeoutMs: number): void {
    const { memberId } = member
    const { epoch } = member.current
    const name = this.timerName(deadline, groupId, memberId)
    // Used when the deadline's timer fires but the member need not be removed, because it has left or has acted in
    // time. The records that say so may still be uncommitted. If they are rolled back, the timer is started again.
    const spare = (): Decision => ({
      ...NOTHING,
      settled: (code) => {
        if (code !== ErrorCode.NONE && !shard.env.timers.has(name)) shard.env.timers.schedule(name, RETRY_MS, expire)
        return undefined
      },
    })
    const expire = (): Decision => {
      const group = this.#kind.groupOf(shard, groupId)
      const late = group?.members.get(memberId)
      if (!group || !late || (deadline !== 'session' && late.current.epoch !== epoch)) return spare()
      if (deadline === 'revocation' && late.current.state !== MEMBER_STATE.UNREVOKED) return spare()
      shard.env.timers.schedule(name, RETRY_MS, expire)
      return this.#kind.remove(shard, group, late, `member ${memberId} ${DEADLINES[deadline]} ${timeoutMs} ms`)
    }
    shard.env.timers.schedule(name, timeoutMs, expire)
  }

  /**
   * Returns a Decision that writes the records of a change to a group, and then cancels deadline timers that are no
   * longer needed. If the write is committed, it cancels the timers of removed members. If the write is refused for
   * exceeding a size limit, it cancels the timers of the members that tried to join.
   */
  decisionOf(shard: GroupShard, { records, group, members }: ModernChange<T, G>): Decision {
    const { groupId } = group
    const removed = records.flatMap((record) =>
      'part' in record && record.part === 'member' && 'value' in record && record.value === null ? record.memberId : [],
    )
    // If the write is refused, the timers of new members are cancelled. A member that rejoins while its removal is
    // still uncommitted does not count as new: the removal may be rolled back, and the member then needs its timers.
    const isNew = (memberId: string) => !group.members.has(memberId) && !group.members.getCommitted(memberId)
    const added = [...members.changes].flatMap(([memberId, member]) => (member && isNew(memberId) ? memberId : []))
    if (removed.length + added.length === 0) return { records, response: undefined }
    const settled = (code: ErrorCode) => {
      const isRefused = code === ErrorCode.GROUP_MAX_SIZE_REACHED || code === ErrorCode.MESSAGE_TOO_LARGE
      for (const memberId of code === ErrorCode.NONE ? removed : isRefused ? added : []) {
        if (this.#kind.groupOf(shard, groupId)?.members.has(memberId)) continue
        for (const deadline of Object.keys(DEADLINES) as Deadline[]) {
          shard.env.timers.cancel(this.timerName(deadline, groupId, memberId))
        }
      }
      return undefined
    }
    return { records, response: undefined, settled }
  }
}
