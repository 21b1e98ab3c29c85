import type { Move, PlanPartition, PlanRole, PlanView } from './view.ts'

export interface PlannedPartition {
  readonly topic: string
  readonly index: number
  readonly bytes: number
  readonly frozen: boolean
  readonly original: readonly number[]
  /** The ids of the brokers that hold the partition's replicas, with the preferred leader first. */
  replicas: number[]
}

export interface PlannedBroker {
  readonly id: number
  readonly rack: string | null
  readonly role: PlanRole
  readonly maxReplicas: number
  readonly held: Set<PlannedPartition>
  /** The partitions of which this broker is the preferred leader. */
  readonly leads: Set<PlannedPartition>
  readonly heldByTopic: Map<string, number>
  bytes: number
}

/**
 * The assignment of replicas to brokers. The planner modifies this assignment step by step. Brokers are sorted by id,
 * and partitions by topic and index, so that a plan does not depend on the order of the input.
 */
export class Layout {
  readonly partitions: readonly PlannedPartition[]
  /** The brokers among which replicas are balanced, sorted by id. */
  readonly members: readonly PlannedBroker[]
  readonly #brokers = new Map<number, PlannedBroker>()

  constructor({ brokers, partitions }: PlanView) {
    for (const { id, rack, role, maxReplicas } of [...brokers].sort((one, other) => one.id - other.id)) {
      this.#brokers.set(id, newBroker(id, rack, role, maxReplicas))
    }
    this.partitions = [...partitions].sort(byName).map(plannedPartition)
    for (const partition of this.partitions) {
      for (const id of partition.replicas) this.#add(partition, id)
      if (partition.replicas.length > 0) this.broker(partition.replicas[0]!).leads.add(partition)
    }
    this.members = [...this.#brokers.values()].filter(({ role }) => role === 'member')
  }

  broker(id: number): PlannedBroker {
    let broker = this.#brokers.get(id)
    if (broker === undefined) {
      broker = newBroker(id, null, 'kept')
      this.#brokers.set(id, broker)
    }
    return broker
  }

  /**
   * Returns how moving a replica would affect the partition's distribution over racks. The result is negative if the
   * distribution improves, 0 if it stays the same, and positive if it gets worse. Ideally, the racks' replica counts
   * differ by at most one, unless a rack has too few brokers.
   */
  spreadChange(partition: PlannedPartition, from: PlannedBroker, to: PlannedBroker): number {
    if (from.rack === to.rack) return 0
    return this.inRack(partition, to.rack) - this.inRack(partition, from.rack) + 1
  }

  canMove(partition: PlannedPartition, from: PlannedBroker, to: PlannedBroker): boolean {
    return (
      !partition.frozen && to.role === 'member' && canTake(to, partition) && this.spreadChange(partition, from, to) <= 0
    )
  }

  /**
   * Moves a replica to another broker. The new broker takes the old broker's position in the replica list. So if the
   * old broker was the preferred leader, the new broker becomes the preferred leader.
   */
  move(partition: PlannedPartition, from: PlannedBroker, to: PlannedBroker): void {
    partition.replicas[partition.replicas.indexOf(from.id)] = to.id
    this.#remove(partition, from)
    this.#add(partition, to.id)
    if (from.leads.delete(partition)) to.leads.add(partition)
  }

  /** Makes a replica the preferred leader. The others keep their order. */
  lead(partition: PlannedPartition, by: PlannedBroker): void {
    this.broker(partition.replicas[0]!).leads.delete(partition)
    partition.replicas = [by.id, ...partition.replicas.filter((id) => id !== by.id)]
    by.leads.add(partition)
  }

  add(partition: PlannedPartition, to: PlannedBroker): void {
    partition.replicas.push(to.id)
    this.#add(partition, to.id)
  }

  /** Removes a replica. If it was the preferred leader, the next replica becomes the preferred leader. */
  remove(partition: PlannedPartition, from: PlannedBroker): void {
    partition.replicas = partition.replicas.filter((id) => id !== from.id)
    this.#remove(partition, from)
    if (from.leads.delete(partition) && partition.replicas.length > 0)
      this.broker(partition.replicas[0]!).leads.add(partition)
  }

  /**
   * Returns how many replica copies a move adds to the plan. Only brokers that did not originally host the partition
   * need a copy. So a move from an original broker to a new one costs 1, the reverse costs -1, and any other move costs
   * 0.
   */
  cost(partition: PlannedPartition, from: PlannedBroker, to: PlannedBroker): number {
    const isNew = (id: number) => (partition.original.includes(id) ? 0 : 1)
    return isNew(to.id) - isNew(from.id)
  }

  /** Returns the partitions whose replicas have changed. */
  moves(): Move[] {
    return this.partitions
      .filter(({ original, replicas }) => replicas.join() !== original.join())
      .map(({ topic, index, original, replicas }) => ({ topic, index, from: original, to: replicas }))
  }

  inRack({ replicas }: PlannedPartition, rack: string | null): number {
    return replicas.reduce((count, id) => (this.broker(id).rack === rack ? count + 1 : count), 0)
  }

  #add(partition: PlannedPartition, id: number): void {
    const broker = this.broker(id)
    broker.held.add(partition)
    broker.bytes += partition.bytes
    broker.heldByTopic.set(partition.topic, (broker.heldByTopic.get(partition.topic) ?? 0) + 1)
  }

  #remove(partition: PlannedPartition, broker: PlannedBroker): void {
    broker.held.delete(partition)
    broker.bytes -= partition.bytes
    broker.heldByTopic.set(partition.topic, broker.heldByTopic.get(partition.topic)! - 1)
  }
}

/** Returns whether a broker lacks the partition, and has room for it. */
export const canTake = ({ held, maxReplicas }: PlannedBroker, partition: PlannedPartition): boolean =>
  !held.has(partition) && held.size < maxReplicas

function newBroker(
  id: number,
  rack: string | null,
  role: PlanRole,
  maxReplicas = Number.POSITIVE_INFINITY,
): PlannedBroker {
  return { id, rack, role, maxReplicas, held: new Set(), leads: new Set(), heldByTopic: new Map(), bytes: 0 }
}

function plannedPartition({ topic, index, bytes, frozen, replicas }: PlanPartition): PlannedPartition {
  return { topic, index, bytes, frozen, original: replicas, replicas: [...replicas] }
}

type Named = Pick<PlanPartition, 'topic' | 'index'>

export function byName(one: Named, other: Named): number {
  if (one.topic !== other.topic) return one.topic < other.topic ? -1 : 1
  return one.index - other.index
}

/**
 * Returns the item with the lowest score, or the first such item if there is a tie. A score is a list of numbers, and
 * scores are compared lexicographically. Items whose score is undefined are ignored.
 */
export function lowest<T>(items: Iterable<T>, score: (item: T) => readonly number[] | undefined): T | undefined {
  let best: T | undefined
  let bestScore: readonly number[] | undefined
  for (const item of items) {
    const itemScore = score(item)
    if (itemScore === undefined || (bestScore !== undefined && !isLower(itemScore, bestScore))) continue
    best = item
    bestScore = itemScore
  }
  return best
}

function isLower(one: readonly number[], other: readonly number[]): boolean {
  for (let i = 0; i < one.length; i++) if (one[i] !== other[i]) return one[i]! < other[i]!
  return false
}
