import { NO_LEADER, type TopicPartition } from '../../client/topic-partitions.ts'

export interface PartitionState extends TopicPartition {
  readonly leaderId: number
  readonly replicas: readonly number[]
  /** The members of the ISR that run and keep up. */
  readonly inSync: readonly number[]
  readonly minInsyncReplicas: number
  /** The replicas that would refuse producers as leaders, because their disk is full. */
  readonly onFullDisk: readonly number[]
}

/** What was seen of a cluster. */
export interface StopFacts {
  readonly voters: readonly number[]
  /** The voters that have the whole metadata log, and can vote. */
  readonly caughtUp: readonly number[]
  readonly partitions: readonly PartitionState[]
  /** Sentences that say what could not be seen. */
  readonly unchecked: readonly string[]
}

export interface StoppedPartition extends TopicPartition {
  readonly replicas: readonly number[]
  /** The in-sync replicas that would remain. */
  readonly remaining: readonly number[]
  readonly needed: number
}

export interface StopAnswer {
  readonly ok: boolean
  readonly nodes: readonly number[]
  /** Null unless too few voters would remain. */
  readonly quorum: {
    readonly voters: readonly number[]
    readonly remaining: readonly number[]
    readonly needed: number
  } | null
  /** The partitions that would stop because replicas are down or behind. */
  readonly partitions: readonly StoppedPartition[]
  /** The partitions that would stop even with all their replicas in sync. */
  readonly unavoidable: readonly StoppedPartition[]
  /** The partitions that take writes now, and whose leadership could pass to a broker with a full disk. */
  readonly fullDisks: readonly (TopicPartition & { readonly nodeId: number })[]
  readonly unchecked: readonly string[]
}

export const majorityOf = (voters: number): number => Math.floor(voters / 2) + 1

/** Says whether the quorum and all partitions go on without these nodes. */
export function judgeStop(facts: StopFacts, nodes: readonly number[], acceptsUnavoidable: boolean): StopAnswer {
  const others = (ids: readonly number[]) => ids.filter((id) => !nodes.includes(id))
  const { voters, unchecked } = facts
  const votes = { voters, remaining: others(facts.caughtUp), needed: majorityOf(voters.length) }
  const quorum = voters.length > 0 && votes.remaining.length < votes.needed ? votes : null
  const partitions: StoppedPartition[] = []
  const unavoidable: StoppedPartition[] = []
  for (const { topic, partition, leaderId, replicas, inSync, minInsyncReplicas } of facts.partitions) {
    // A leader demands no more in-sync replicas than its partition has replicas.
    const needed = Math.min(minInsyncReplicas, replicas.length)
    const remaining = leaderId === NO_LEADER ? [] : others(inSync)
    if (remaining.length >= needed) continue
    const list = remaining.length < others(replicas).length ? partitions : unavoidable
    list.push({ topic, partition, replicas, remaining, needed })
  }
  const fullDisks = facts.partitions.flatMap(({ topic, partition, leaderId, inSync, onFullDisk }) =>
    nodes.includes(leaderId) && !onFullDisk.includes(leaderId)
      ? others(inSync).flatMap((nodeId) => (onFullDisk.includes(nodeId) ? { topic, partition, nodeId } : []))
      : [],
  )
  const obstacles =
    partitions.length + fullDisks.length + unchecked.length + (acceptsUnavoidable ? 0 : unavoidable.length)
  return { ok: quorum === null && obstacles === 0, nodes, quorum, partitions, unavoidable, fullDisks, unchecked }
}

/** Returns whether the quorum would lack its majority even if all other voters were caught up. */
export const hasTooFewVoters = ({ quorum, nodes }: StopAnswer): boolean =>
  quorum !== null && quorum.voters.filter((id) => !nodes.includes(id)).length < quorum.needed
