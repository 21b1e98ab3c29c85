import { append } from '../consumer/assignors/assignor.ts'
import { type OwnedPartitions, owns, type Partitions } from '../modern/partitions.ts'
import { type ByRole, byKey, byRole, ROLES, type Role } from './member.ts'
import type { TaskOffsets } from './task-offsets.ts'

/**
 * The `sticky` task assignor. Its rules:
 * - A task preferably goes to a member that already has its local state, up to that member's fair share.
 * - Active tasks are spread evenly: the counts per member differ by at most one.
 * - A process never runs two copies of a task, active or standby. With too few processes, a task gets fewer standbys
 *   than configured.
 */

export interface Candidate {
  readonly processId: string
  readonly assigned: ByRole<OwnedPartitions>
  /** For each task whose state the member has on disk, the changelog offset that this state has reached. */
  readonly taskOffsets: TaskOffsets
}

export interface TaskRange {
  readonly subtopologyId: string
  readonly count: number
  /** Whether the tasks of this subtopology have a changelog topic. Only such tasks get standby copies. */
  readonly isStateful: boolean
}

/** A shared empty list. There may be 100,000 tasks, so giving each task its own empty list would waste memory. */
const NONE: readonly never[] = []

interface Task {
  readonly subtopologyId: string
  readonly partition: number
  readonly isStateful: boolean
  /** The member that runs the task now. */
  runner: Worker | undefined
  /**
   * The members that hold a local copy of the task's state, each with the changelog offset that its copy has reached.
   */
  copies: readonly { readonly worker: Worker; readonly isStandby: boolean; readonly offset: bigint }[]
  /** The processes that get the task. The first process gets the active task, and the others get standbys. */
  processes: readonly Process[]
}

/** One running instance of the Kafka Streams application. Each of its threads is a member of the group. */
interface Process {
  readonly workers: Worker[]
  /**
   * An array that contains only this process. To save allocations, every task that runs only on this process uses this
   * same array as its list of processes.
   */
  readonly alone: Process[]
  load: number
}

interface Worker {
  readonly instance: Process
  readonly target: ByRole<Map<string, number[]>>
  load: number
}

/** Computes the target assignment of each member, and returns the assignments in the order of the members. */
export function assignSticky(
  members: readonly Candidate[],
  ranges: readonly TaskRange[],
  standbyCount: number,
): ByRole<Partitions>[] {
  if (members.length === 0) return []
  const processes = new Map<string, Process>()
  const workers = members.map(({ processId }): Worker => {
    const instance = processes.get(processId) ?? { workers: [], alone: [], load: 0 }
    const worker = { instance, target: byRole(() => new Map()), load: 0 }
    processes.set(processId, instance)
    instance.alone[0] = instance
    instance.workers.push(worker)
    return worker
  })
  const tasks = tasksOf(ranges, members, workers)
  const standbys = Math.min(standbyCount, processes.size - 1)
  const stateful = standbys === 0 ? [] : tasks.filter(({ isStateful }) => isStateful).reverse()

  const active = new Placement('activeTasks', workers, tasks.length)
  // Go through the tasks in partition order, and let each member keep its current tasks until it has its fair share.
  // This order leaves each member with a mix of subtopologies.
  const byPartition = inPartitionOrder(tasks)
  for (const task of byPartition) if (task.runner) active.keep(task, 1, [task.runner])
  for (const task of byPartition) if (task.copies !== NONE) active.keep(task, 1, holdersOf(task))
  active.spread(tasks, 1, [...processes.values()])

  const standby = new Placement('standbyTasks', workers, tasks.length + stateful.length * standbys)
  for (const task of stateful.toSorted((one, other) => other.partition - one.partition)) {
    standby.keep(task, 1 + standbys, [...(task.runner ? [task.runner] : []), ...holdersOf(task)])
  }
  standby.spread(stateful, 1 + standbys, [...processes.values()])

  for (const { target } of workers) {
    for (const role of ROLES) for (const partitions of target[role].values()) partitions.sort((a, b) => a - b)
  }
  return workers.map(({ target }) => target)
}

/** Sorts tasks by partition number. Tasks with the same partition number stay in the order of their subtopologies. */
function inPartitionOrder(tasks: readonly Task[]): Task[] {
  const counts: number[] = []
  for (const { partition } of tasks) counts[partition] = (counts[partition] ?? 0) + 1
  let total = 0
  const next = counts.map((count) => {
    total += count
    return total - count
  })
  const sorted = new Array<Task>(total)
  for (const task of tasks) sorted[next[task.partition]!++] = task
  return sorted
}

/**
 * Lists all tasks, sorted by subtopology and then by partition. Each entry tells which member runs the task now, and
 * which members hold a copy of its state.
 */
function tasksOf(ranges: readonly TaskRange[], members: readonly Candidate[], workers: readonly Worker[]): Task[] {
  const all: Task[] = []
  const bySubtopology = new Map<string, Task[]>()
  for (const [subtopologyId, { count, isStateful }] of ranges
    .map((one) => [one.subtopologyId, one] as const)
    .sort(byKey)) {
    for (let partition = 0; partition < count; partition++) {
      all.push({ subtopologyId, partition, isStateful, runner: undefined, copies: NONE, processes: NONE })
    }
    bySubtopology.set(subtopologyId, all.slice(all.length - count))
  }
  const known = (owned: ReadonlyMap<string, ReadonlyMap<number, unknown>>): Task[] => {
    const found: Task[] = []
    for (const [id, partitions] of owned) {
      const tasks = bySubtopology.get(id) ?? NONE
      for (const partition of partitions.keys()) if (tasks[partition]) found.push(tasks[partition])
    }
    return found
  }
  for (const [place, { assigned, taskOffsets }] of members.entries()) {
    const worker = workers[place]!
    for (const [id, partitions] of assigned.activeTasks) {
      const tasks = bySubtopology.get(id) ?? NONE
      for (const partition of partitions.keys()) if (tasks[partition]) tasks[partition].runner = worker
    }
    for (const task of new Set([...known(assigned.standbyTasks), ...known(taskOffsets)])) {
      const { subtopologyId, partition } = task
      const offset = taskOffsets.get(subtopologyId)?.get(partition) ?? 0n
      const isStandby = owns(assigned.standbyTasks, subtopologyId, partition)
      task.copies = [...task.copies, { worker, isStandby, offset }]
    }
  }
  return all
}

/**
 * Returns the members that have a copy of a task's state, best candidate first. Standbys come first, and then the other
 * members, starting with the most up-to-date copy.
 */
const holdersOf = ({ copies }: Task): Worker[] =>
  copies
    .toSorted((one, other) => Number(other.isStandby) - Number(one.isStandby) || Number(other.offset - one.offset))
    .map(({ worker }) => worker)

/** Distributes the tasks of one role, active or standby, among the members. */
class Placement {
  readonly #role: Role
  /**
   * The number of tasks per member, rounded down. If the tasks do not divide evenly, some members get one extra task.
   */
  readonly #share: number
  #spare: number

  /**
   * Computes the limit of tasks per member. Active and standby tasks both count toward the limit.
   * @param total the number of tasks, including those that are already assigned
   */
  constructor(role: Role, workers: readonly Worker[], total: number) {
    this.#role = role
    this.#share = Math.floor(total / workers.length)
    this.#spare = (total % workers.length) - workers.filter(({ load }) => load > this.#share).length
  }

  /**
   * Tries to assign a task to the `preferred` group members, in order, until `copies` members have it. No member gets
   * more than its fair share of tasks, and no Kafka Streams process gets the same task twice.
   */
  keep(task: Task, copies: number, preferred: readonly Worker[]): void {
    for (const worker of preferred) {
      if (task.processes.length >= copies) return
      const hasRoom = worker.load < this.#share + (this.#spare > 0 ? 1 : 0)
      if (hasRoom && !task.processes.includes(worker.instance)) this.#give(task, worker)
    }
  }

  /**
   * Assigns each task to `copies` members in total, choosing the least loaded ones first. No two copies of a task go to
   * the same Kafka Streams process.
   */
  spread(tasks: readonly Task[], copies: number, processes: Process[]): void {
    const workerOrder = (one: Worker, other: Worker) => one.load - other.load
    const processOrder = (one: Process, other: Process) =>
      workerOrder(one.workers[0]!, other.workers[0]!) ||
      one.load / one.workers.length - other.load / other.workers.length
    for (const { workers } of processes) workers.sort(workerOrder)
    processes.sort(processOrder)
    for (const task of tasks) {
      while (task.processes.length < copies) {
        const place = processes.findIndex((instance) => !task.processes.includes(instance))
        const { workers } = processes[place]!
        this.#give(task, workers[0]!)
        moveBack(workers, 0, workerOrder)
        moveBack(processes, place, processOrder)
      }
    }
  }

  #give(task: Task, worker: Worker): void {
    append(worker.target[this.#role], task.subtopologyId, task.partition)
    task.processes = task.processes === NONE ? worker.instance.alone : [...task.processes, worker.instance]
    worker.instance.load++
    if (worker.load++ === this.#share) this.#spare--
  }
}

/** Re-sorts a list after the sort key of `items[place]` has increased. The item ends up after any equal items. */
function moveBack<T>(items: T[], place: number, order: (one: T, other: T) => number): void {
  const item = items[place]!
  let low = place + 1
  for (let high = items.length; low < high;) {
    const middle = (low + high) >>> 1
    if (order(items[middle]!, item) <= 0) low = middle + 1
    else high = middle
  }
  for (let at = place + 1; at < low; at++) items[at - 1] = items[at]!
  items[low - 1] = item
}
