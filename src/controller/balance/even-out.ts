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
   * Returns whether one unit of load, such as a replica or a leadership, can move from broker `from` to broker `to`.
   */
  canMove(from: PlannedBroker, to: PlannedBroker): boolean
  /**
   * Moves one unit of load, such as a replica, from broker `step.from` to broker `step.to`. Returns false if earlier
   * moves have made this move impossible.
   */
  take(step: Step): boolean
  undo(): void
  /**
   * Finalizes the moves made so far, so that `undo` no longer reverts them. Called when a whole chain of moves has
   * succeeded.
   */
  commit(): void
}

/**
 * Evens out the brokers' loads (such as replica counts), ideally until they differ by at most one. Each step moves one
 * unit of load to a broker that has at least two units fewer. The move may be indirect: A gives one to B, and B gives
 * one to C. Shorter chains are preferred, and ties go to the least loaded destination.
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
 * Finds the shortest chain of moves that shifts one unit of load from `source` to a less loaded broker, such as A to B
 * and then B to C. Ties go to the least loaded destination.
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
