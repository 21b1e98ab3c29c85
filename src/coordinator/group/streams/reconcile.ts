import { isReconciled, MEMBER_STATE } from '../modern/group-types.ts'
import { filterOwned, mergeOwned, type OwnedPartitions, owns, withEpoch } from '../modern/partitions.ts'
import type { StreamsChange } from './change.ts'
import {
  type ByRole,
  byRole,
  type CurrentAssignment,
  type Member,
  NO_TASKS,
  ROLES,
  type Role,
  sameTasks,
  type TaskList,
} from './member.ts'
import type { TaskIndex } from './task-index.ts'

const { STABLE, UNREVOKED, UNRELEASED } = MEMBER_STATE

/** The tasks that a client says it owns, or null if they have not changed since its last heartbeat. */
export type Report = ByRole<TaskList> | null

type Tasks = ByRole<OwnedPartitions>

/**
 * Moves a member one step towards its target assignment:
 * 1. The member gives up the tasks that it should no longer run, and keeps its old epoch until it confirms their
 * release.
 * 2. The member moves to the target epoch, and gets each new task once the task's previous owner has released it.
 */
export function reconcile(change: StreamsChange, memberId: string, report: Report): void {
  const member = change.member(memberId)
  const { current } = member
  if (isReconciled(member, change.header.assignmentEpoch)) return
  if (current.state === UNREVOKED && ownsAny(report, current.revoking)) return
  const next = towardsTarget(change, member, report)
  const isSame =
    next.epoch === current.epoch &&
    next.previousEpoch === current.previousEpoch &&
    next.state === current.state &&
    sameTasks(next.assigned, current.assigned) &&
    sameTasks(next.revoking, current.revoking)
  if (!isSame) change.setCurrent(memberId, next)
}

/**
 * Returns the member's assignment after one more step towards the target assignment. When a task only changes role, say
 * from active to standby, the member keeps the task throughout, so the task's local state is preserved.
 */
function towardsTarget(change: StreamsChange, member: Member, report: Report): CurrentAssignment {
  const { assigned: had, epoch: previousEpoch, state } = member.current
  const epoch = change.header.assignmentEpoch
  const target = change.targets.get(member.memberId) ?? NO_TASKS
  const wanted = byRole((role) => withEpoch(target[role], epoch))
  const missing = filterTasks(wanted, (role, id, partition) => !owns(had[role], id, partition))
  const free = filterTasks(missing, (role, id, partition) => isFree(change.group.index, member, role, id, partition))
  const becomesReplica = (id: string, partition: number) =>
    owns(free.standbyTasks, id, partition) || owns(free.warmupTasks, id, partition)

  // A member keeps the tasks in its target assignment. It also keeps a standby task that is due to become active, so
  // that the standby goes on running while the previous owner releases the active task.
  const stays = (role: Role, id: string, partition: number) =>
    owns(wanted[role], id, partition) || owns(wanted.activeTasks, id, partition)
  const kept = filterTasks(had, stays)
  const revoking = filterTasks(
    had,
    (role, id, partition) => !stays(role, id, partition) && (role === 'activeTasks' || !becomesReplica(id, partition)),
  )
  if (ownsAny(report, revoking)) {
    const demoted = filterTasks(
      free,
      (role, id, partition) => role !== 'activeTasks' && ROLES.some((former) => owns(had[former], id, partition)),
    )
    // Bump the member epoch between two consecutive task revocations. Otherwise a heartbeat that confirms the first
    // could be mistaken for a confirmation of the second.
    const nextEpoch = state === UNREVOKED ? previousEpoch + 1 : previousEpoch
    return { epoch: nextEpoch, previousEpoch, state: UNREVOKED, assigned: mergeTasks(kept, demoted), revoking }
  }
  const unpromoted = filterTasks(kept, (_role, id, partition) => !owns(free.activeTasks, id, partition))
  return {
    epoch,
    previousEpoch,
    state: ROLES.every((role) => free[role] === missing[role]) ? STABLE : UNRELEASED,
    assigned: mergeTasks(unpromoted, free),
    revoking: NO_TASKS,
  }
}

/**
 * Returns whether a member may take a task. Members that run in the same Kafka Streams process cannot hold the same
 * task, because they would share its state directory.
 */
function isFree(index: TaskIndex, { metadata, current }: Member, role: Role, id: string, partition: number): boolean {
  if (role === 'activeTasks' && index.isActive(id, partition)) return false
  return ROLES.every(
    (held) =>
      !index.isOnProcess(metadata.processId, held, id, partition) || owns(current.assigned[held], id, partition),
  )
}

const filterTasks = (tasks: Tasks, keep: (role: Role, subtopologyId: string, partition: number) => boolean): Tasks =>
  byRole((role) => filterOwned(tasks[role], (id, partition) => keep(role, id, partition)))

const mergeTasks = (one: Tasks, other: Tasks): Tasks => byRole((role) => mergeOwned(one[role], other[role]))

/** Returns whether the client may still own any of these tasks, judging by its heartbeat. */
const ownsAny = (report: Report, tasks: Tasks): boolean =>
  ROLES.some(
    (role) =>
      report?.[role].some((one) =>
        one.partitions.some((partition) => owns(tasks[role], one.subtopologyId, partition)),
      ) ?? tasks[role].size > 0,
  )

/** Returns whether `tasks` includes every task that the member reports owning. */
export const ownsOnly = (report: ByRole<TaskList>, tasks: Tasks): boolean =>
  ROLES.every((role) =>
    report[role].every((one) => one.partitions.every((partition) => owns(tasks[role], one.subtopologyId, partition))),
  )
