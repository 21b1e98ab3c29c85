import type { PlannedBroker } from './layout.ts'

export interface Step {
  readonly from: PlannedBroker
  readonly to: PlannedBroker
}

export interface EvenOutOptions {
  readonly members: readonly PlannedBroker[]
  /** Returns the load of a broker, such as its number of replicas. */
  load(member: PlannedBroker): number
  /**
   * Returns whether broker `from` can hand one replica or one leadership, whichever is being balanced, to broker `to`.
   */
  canMove(from: PlannedBroker, to: PlannedBroker): boolean
  /**
   * Moves one unit of load, such as a replica, from broker `step.from` to broker `step.to`. Returns false if earlier
   * moves have made this move impossible.
   */
  take(step: Step): boolean
  undo(): void
  /**
   * Makes the moves so far final, so that `undo` no longer reverts them. It is called when a whole chain of moves has
   * succeeded.
   */
  commit(): void
}

/**
 * Evens out the loads of the brokers, until they differ by at most one or cannot be improved. Each step moves one unit
 * of load, such as a replica, between two brokers. If no direct step is possible, the load is passed along a path of
 * intermediate brokers. A path is used only if its last broker has at least two units less than its first. Shorter
 * paths are tried first. Among paths of equal length, the one that ends at the least loaded broker is preferred.
 */
export function evenOut(work: EvenOutOptions): void {
  const blocked = new Set<string>()
  for (;;) {
    const path = findPath(work, blocked)
    if (path === undefined) return
    const failed = follow(work, path)
    if (failed === undefined) blocked.clear()
    else blocked.add(nameOf(failed))
  }
}

/**
 * Moves load along a chain of brokers, for example from A to B and from B to C. If one move fails, all moves are undone
 * and the failed move is returned.
 */
function follow(work: EvenOutOptions, path: readonly Step[]): Step | undefined {
  // Start with the last move, so that each broker in the middle of the chain gives up load before it receives any.
  for (const step of path.toReversed()) {
    if (work.take(step)) continue
    work.undo()
    return step
  }
  work.commit()
  return undefined
}

function findPath(work: EvenOutOptions, blocked: ReadonlySet<string>): Step[] | undefined {
  const { members, load } = work
  const least = Math.min(...members.map(load))
  for (const source of members.toSorted((one, other) => load(other) - load(one))) {
    if (load(source) - least < 2) return undefined
    const path = pathFrom(work, source, blocked)
    if (path !== undefined) return path
  }
  return undefined
}

/**
 * Searches breadth first for a chain of brokers along which one unit of load can pass from `source` to a less loaded
 * broker. Among chains of equal length, the one that ends at the least loaded broker is found first.
 */
function pathFrom(work: EvenOutOptions, source: PlannedBroker, blocked: ReadonlySet<string>): Step[] | undefined {
  const { members, load } = work
  const reached = new Map<PlannedBroker, Step[]>([[source, []]])
  let edge: PlannedBroker[] = [source]
  const ordered = members.toSorted((one, other) => load(one) - load(other) || one.bytes - other.bytes)
  while (edge.length > 0) {
    const next: PlannedBroker[] = []
    for (const to of ordered) {
      if (reached.has(to)) continue
      const from = edge.find((broker) => !blocked.has(nameOf({ from: broker, to })) && work.canMove(broker, to))
      if (from === undefined) continue
      const path = [...reached.get(from)!, { from, to }]
      if (load(to) <= load(source) - 2) return path
      reached.set(to, path)
      next.push(to)
    }
    edge = next
  }
  return undefined
}

const nameOf = ({ from, to }: Step): string => `${from.id}>${to.id}`
