import { isCompacted } from '../../../src/log/topic-config.ts'
import type { Partition } from '../../../src/replica/partition.ts'
import type { SimNode } from '../sim-node.ts'
import { must } from '../violation.ts'
import type { Checker, World } from '../world.ts'
import { CommittedLog } from './committed-log.ts'
import { Leaders } from './leaders.ts'

/** A compacted log that never rolls keeps all its batches, and is compared batch by batch. */
const LONGEST_RUN_MS = 3_600_000

/** The state of a replica at its last check. The replica is checked again only when this state has changed. */
interface Seen {
  bootCount: number
  leaderEpoch: number
  isLeader: boolean
  highWatermark: number
  logStartOffset: number
  /** The ISR as the checker last saw it. An ISR change triggers a new check of the leader, but not of the followers. */
  isr: readonly number[]
}

const isUnchanged = (seen: Seen | undefined, now: Seen): boolean =>
  seen?.highWatermark === now.highWatermark &&
  seen.logStartOffset === now.logStartOffset &&
  seen.leaderEpoch === now.leaderEpoch &&
  seen.isLeader === now.isLeader &&
  seen.bootCount === now.bootCount &&
  (!now.isLeader || seen.isr === now.isr)

/**
 * Checks the invariants of partition replication. Each epoch has one leader, and a new leader has all committed
 * records. The members of the ISR have the same records as the leader up to its high watermark. No committed record is
 * lost or changed. All replicas of a compacted partition serve the same keys.
 */
export class PartitionChecker implements Checker {
  readonly #world: World
  readonly #leaders = new Leaders()
  readonly #logs = new Map<string, CommittedLog>()
  readonly #seen = new Map<string, Seen>()
  /** Maps each Partition object to its state at the last check, so that an unchanged replica can be skipped quickly. */
  readonly #latest = new WeakMap<Partition, Seen>()
  /** The last epoch in which a node led a partition, keyed by node and partition. */
  readonly #led = new Map<string, number>()
  /**
   * The leader epoch in which a node left a partition's ISR after a power loss. There is one entry for each combination
   * of node, power loss and partition.
   */
  readonly #left = new Map<string, number>()

  constructor(world: World) {
    this.#world = world
  }

  check(touched: ReadonlySet<SimNode>): void {
    for (const node of touched) {
      const replicas = node.components?.broker?.replicas
      if (replicas === undefined) continue
      for (const partition of replicas.partitions()) {
        if (partition.state === 'leader' || partition.state === 'follower') this.#checkReplica(node, partition)
      }
    }
  }

  #checkReplica(node: SimNode, partition: Partition): void {
    const { leaderEpoch, highWatermark, logStartOffset, isr, isLeader } = partition
    const now: Seen = { bootCount: node.bootCount, leaderEpoch, isLeader, highWatermark, logStartOffset, isr }
    if (isUnchanged(this.#latest.get(partition), now)) return
    this.#latest.set(partition, now)
    const key = `${node.host} ${partition.topicId}-${partition.index}`
    const seen = this.#seen.get(key)
    const same = seen?.bootCount === node.bootCount && seen.leaderEpoch === leaderEpoch && seen.isLeader === isLeader
    if (isUnchanged(seen, now)) return
    this.#seen.set(key, now)
    const log = this.#logOf(partition)
    if (isLeader && !same) this.#checkNewLeader(node, partition, log)
    log.verify(node.host, partition.log, highWatermark)
    if (!isLeader) return
    if (!same || seen.highWatermark < partition.epochStartOffset) log.compacted?.compare(node.host, partition.log)
    log.advance(leaderEpoch, highWatermark)
    this.#compareIsr(node, partition, log)
  }

  #checkNewLeader(
    node: SimNode,
    { topic, topicId, index, leaderEpoch, isr, log }: Partition,
    committed: CommittedLog,
  ): void {
    this.#world.trace.note(node.host, `leads ${topic}-${index} in epoch ${leaderEpoch}`, { isr, end: log.logEndOffset })
    this.#leaders.claim(`${topicId}-${index}`, leaderEpoch, node.id, node.host)
    const key = `${node.host} ${topicId}-${index}`
    // Skip epochs in which this node has been leader before, and any older epochs. While a restarted node replays
    // metadata, it briefly becomes leader again in its old epochs. The node serves no clients during the replay, so its
    // log need not be checked.
    if (leaderEpoch <= (this.#led.get(key) ?? -1)) return
    this.#led.set(key, leaderEpoch)
    const end = committed.endBefore(leaderEpoch)
    must(
      log.writtenEndOffset >= end,
      'a leader lacks committed records',
      () =>
        `${topic}-${index}: ${node.host} leads in epoch ${leaderEpoch} and ends at ${log.writtenEndOffset}, ` +
        `but records up to ${end} were committed before`,
    )
    must(
      log.damage.ranges.every(({ start, mayBeCompacted }) => start >= end || mayBeCompacted),
      'a leader lacks committed records',
      () => `${topic}-${index}: ${node.host} leads in epoch ${leaderEpoch} with a hole at ${log.repair.holeOffset}`,
    )
    committed.verify(node.host, log, end)
  }

  /**
   * Checks that every in-sync replica has all records below the leader's high watermark. The leader's view of the ISR
   * can be stale, so replicas that the controller has already removed are skipped.
   */
  #compareIsr(leader: SimNode, partition: Partition, committed: CommittedLog): void {
    const { topicId, index, isr, highWatermark } = partition
    const current = this.#world.newestImage?.topics.byId.get(topicId)?.partitions.get(index)
    for (const member of this.#world.nodes) {
      if (member === leader || this.#mayLack(member, partition) || !isr.includes(member.id)) continue
      if (current !== undefined && !current.isr.includes(member.id)) continue
      const replica = member.components && this.#replicaOf(member, topicId, index)
      if (replica) committed.verify(member.host, replica.log, highWatermark)
    }
  }

  /**
   * Returns whether a node may be missing records although it is in the ISR. That is allowed after a power failure,
   * until the controller notices and removes the node from the ISR.
   */
  #mayLack({ unclean, host, id, powerLosses }: SimNode, { topicId, index, isr, leaderEpoch }: Partition): boolean {
    if (!unclean) return false
    const key = `${host} ${powerLosses} ${topicId}-${index}`
    const leftIn = this.#left.get(key)
    if (leftIn === undefined && !isr.includes(id)) this.#left.set(key, leaderEpoch)
    return leftIn === undefined || leaderEpoch < leftIn
  }

  #replicaOf({ components }: SimNode, topicId: string, index: number): Partition | undefined {
    for (const partition of components!.broker!.replicas.partitions()) {
      if (partition.topicId !== topicId || partition.index !== index) continue
      return partition.state === 'leader' || partition.state === 'follower' ? partition : undefined
    }
    return undefined
  }

  #logOf({ topic, topicId, index, config }: Partition): CommittedLog {
    const key = `${topicId}-${index}`
    let log = this.#logs.get(key)
    if (log === undefined) {
      log = new CommittedLog(`${topic}-${index}`, isCompacted(config) && config['segment.ms'] < LONGEST_RUN_MS)
      this.#logs.set(key, log)
    }
    return log
  }
}
