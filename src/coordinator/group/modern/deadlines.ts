import { ErrorCode } from '../../../../protocol/errors.ts'
import { type Decision, NOTHING } from '../environment.ts'
import type { RebalanceReason } from '../group-event.ts'
import type { GroupShard } from '../group-shard.ts'
import { OVERTIME_CHECK_MS, type Silence } from '../silent-members.ts'
import type { ModernChange } from './change.ts'
import { type GroupTypes, MEMBER_STATE, type MemberOf } from './group-types.ts'
import type { ModernGroup } from './modern-group.ts'

/** How long to wait before trying again to remove a member, if the removal could not be written to the log. */
const RETRY_MS = 500

/**
 * A member that misses a deadline is removed from its group. This table maps each deadline to the reason that is
 * reported for the removal. The JoinGroup and SyncGroup deadlines apply only to classic members.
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
  remove(shard: GroupShard, group: G, member: MemberOf<T>, reason: RebalanceReason): Decision
}

/** Removes group members when they time out. There is one instance for each group type. */
export class Deadlines<T extends GroupTypes, G extends ModernGroup<T>> {
  readonly #kind: Kind<T, G>

  constructor(kind: Kind<T, G>) {
    this.#kind = kind
  }

  timerName(deadline: Deadline, groupId: string, memberId: string): string {
    // Group and member ids may contain slashes. Including the length of the group id keeps the timer's name
    // unambiguous.
    return `${this.#kind.type} ${deadline}/${groupId.length}/${groupId}/${memberId}`
  }

  /**
   * Starts or restarts the timer for one of a member's deadlines. A member that misses the deadline is removed from the
   * group. Once the member reaches a new member epoch, every deadline except the session timeout counts as met.
   */
  set(shard: GroupShard, deadline: Deadline, groupId: string, member: MemberOf<T>, timeoutMs: number): void {
    const { memberId } = member
    const { epoch } = member.current
    const name = this.timerName(deadline, groupId, memberId)
    // Returns a decision that does not remove the member. This decision is used when the timer fires but the member has
    // already met its deadline or left the group.
    const spare = (): Decision => ({
      ...NOTHING,
      settled: (code) => {
        // The member seemed to have left the group or met its deadline. But if the log write failed, the member's state
        // may have been rolled back, so check again later.
        if (code !== ErrorCode.NONE && !shard.env.timers.has(name)) shard.env.timers.schedule(name, RETRY_MS, expire)
        return undefined
      },
    })
    let silence: Silence = { heardMs: shard.env.nowMs() }
    const expire = (): Decision => {
      const group = this.#kind.groupOf(shard, groupId)
      const late = group?.members.get(memberId)
      if (!group || !late || (deadline !== 'session' && late.current.epoch !== epoch)) return spare()
      if (deadline === 'revocation' && late.current.state !== MEMBER_STATE.UNREVOKED) return spare()
      const isSilent = deadline === 'session'
      const kept = isSilent && shard.env.silent.keep(groupId, memberId, silence)
      if (kept) {
        silence = kept
        shard.env.timers.schedule(name, OVERTIME_CHECK_MS, expire)
        return NOTHING
      }
      shard.env.timers.schedule(name, RETRY_MS, expire)
      const reason = `${DEADLINES[deadline]} ${timeoutMs} ms`
      shard.env.expelled({ groupId, memberId, clientId: late.metadata.clientId, reason, isSilent })
      return this.#kind.remove(shard, group, late, { late: `member ${memberId} ${reason}` })
    }
    shard.env.timers.schedule(name, timeoutMs, expire)
  }

  /**
   * Returns the records to write for a group change, with a callback that runs after the write. The callback cancels
   * timers that are no longer needed, such as the session timeout of a removed member.
   */
  decisionOf(shard: GroupShard, { records, group, members }: ModernChange<T, G>): Decision {
    const { groupId } = group
    const removed = records.flatMap((record) =>
      'part' in record && record.part === 'member' && 'value' in record && record.value === null ? record.memberId : [],
    )
    // If the write is refused, the timers of new members are cancelled. A member whose removal is not committed yet
    // does not count as new: the removal may be rolled back, and the member would then need its timers.
    const isNew = (memberId: string) => !group.members.has(memberId) && !group.members.getCommitted(memberId)
    const added = [...members.changes].flatMap(([memberId, member]) => (member && isNew(memberId) ? memberId : []))
    if (removed.length + added.length === 0) return { records, response: undefined }
    // After a successful write, cancel the timers of the members that this change has removed.
    const settled = (code: ErrorCode) => {
      // If the group is full or the write is too large, the joining members are rejected. Cancel their timers.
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
