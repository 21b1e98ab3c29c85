import { PartitionTally } from '../modern/tally.ts'
import { type ByRole, byRole, type Member, ROLES, type Role } from './member.ts'

/**
 * Counts the owners of each task, so that the coordinator can tell whether a task is free without scanning all members
 * on a heartbeat. A member still counts as an owner of a task that it is giving up.
 */
export class TaskIndex {
  /** Member ids by instance id. */
  readonly instances = new Map<string, string>()
  readonly #active = new PartitionTally()
  readonly #processes = new Map<string, ByRole<PartitionTally>>()

  constructor(members: Iterable<Member>) {
    for (const member of members) this.#count(member, 1)
  }

  replace(old: Member | undefined, member: Member | undefined): void {
    if (old) this.#count(old, -1)
    if (member) this.#count(member, 1)
  }

  isActive(subtopologyId: string, partition: number): boolean {
    return this.#active.has(subtopologyId, partition)
  }

  isOnProcess(processId: string, role: Role, subtopologyId: string, partition: number): boolean {
    return this.#processes.get(processId)?.[role].has(subtopologyId, partition) === true
  }

  #count({ memberId, metadata: { instanceId, processId }, current }: Member, change: 1 | -1): void {
    if (instanceId !== null && change > 0) this.instances.set(instanceId, memberId)
    else if (instanceId !== null) this.instances.delete(instanceId)
    const ofProcess = this.#processes.get(processId) ?? byRole(() => new PartitionTally())
    for (const tasks of [current.assigned, current.revoking]) {
      this.#active.count(tasks.activeTasks, change)
      for (const role of ROLES) ofProcess[role].count(tasks[role], change)
    }
    if (ROLES.every((role) => ofProcess[role].isEmpty)) this.#processes.delete(processId)
    else this.#processes.set(processId, ofProcess)
  }
}
