import { ExpectedError } from '../../../protocol/expected-error.ts'
import type { Faults } from '../../api/faults/fault.ts'
import { Scheduler } from '../../base/scheduling/scheduler.ts'
import { type MetadataImage, RESOURCE } from '../../metadata/image.ts'
import type { RunningNode } from '../controls/controls.ts'
import { brokersOf, memberOf } from '../controls/members.ts'
import type { ObservedCluster } from '../controls/observed-cluster.ts'
import { applied } from '../local-cluster/cluster-admin.ts'
import { ClusterView } from '../local-cluster/cluster-view.ts'
import { Waits } from '../local-cluster/waits.ts'

const LOOK_AGAIN_MS = 50
/** The time limit for the cluster to elect a leader, or to have all replicas in sync again. */
const RECOVERY_MS = 120_000
/**
 * The longest time to wait for followers to catch up with their leaders. A limit is needed because the followers may
 * never fully catch up while a producer keeps writing.
 */
const REPLICATION_MS = 2000
const MIN_ISR = 'min.insync.replicas'

/**
 * The error that is thrown if a chaos run cannot be carried out. It does not indicate a fault in the application under
 * test.
 */
export class ChaosError extends ExpectedError {
  override name = 'ChaosError'
}

/** The interface through which a chaos run injects failures into an in-process cluster. */
export interface ChaosTarget {
  readonly observed: ObservedCluster
  readonly faults: Faults
  readonly nodes: readonly RunningNode[]
  /** Whether the user's configuration sets min.insync.replicas. */
  readonly hasOwnMinIsr: boolean
}

/**
 * Wraps the cluster into which a chaos run injects failures. It gives access to the nodes and to fault injection, waits
 * for the cluster to reach a given state, and restores the cluster after a failure.
 */
export class DisruptedCluster {
  readonly view: ClusterView
  readonly faults: Faults
  readonly nodes: readonly RunningNode[]
  readonly #target: ChaosTarget
  readonly #scheduler: Scheduler

  constructor(target: ChaosTarget) {
    const { length } = brokersOf(target.nodes)
    if (length < 3) throw new RangeError(`chaos needs at least 3 brokers to survive the loss of a node, got ${length}`)
    this.#target = target
    const { view, system } = target.observed
    this.#scheduler = new Scheduler(system.timers, () => new ChaosError('the cluster was stopped during the chaos run'))
    // The waits of a test are too short for elections on a busy machine, and would log a warning in each outage.
    this.view = new ClusterView(view.nodes, new Waits(system.timers, () => {}, RECOVERY_MS), undefined, view.formats)
    this.faults = target.faults
    this.nodes = target.nodes
  }

  node(id: number): RunningNode {
    return memberOf(this.nodes, id)
  }

  /** Returns the id of the leader of a partition, or undefined if it has no leader or does not exist. */
  leaderOf(topic: string, partition: number): number | undefined {
    const { leader = -1 } = this.view.findTopic(topic)?.partitions.get(partition) ?? {}
    return leader < 0 ? undefined : leader
  }

  /**
   * Aborts the chaos run when the cluster stops. All pending and future waits in the run then reject with a ChaosError.
   */
  close(): void {
    this.#scheduler.stop()
    this.view.waits.abort()
  }

  pause(ms: number): Promise<void> {
    return this.#scheduler.pause(ms)
  }

  /**
   * Polls the condition `holds`. Resolves with true as soon as the condition is met, or with false after `limitMs`.
   * Time is measured by counting polls instead of reading a clock, so a stalled machine does not cause a timeout.
   */
  async holdsWithin(limitMs: number, holds: () => boolean | Promise<boolean>): Promise<boolean> {
    for (let waitedMs = 0; !(await holds()); waitedMs += LOOK_AGAIN_MS) {
      if (waitedMs >= limitMs) return false
      await this.pause(LOOK_AGAIN_MS)
    }
    return true
  }

  /**
   * Waits until the cluster has reached the state that `holds` tests for. Throws a ChaosError if that takes longer than
   * RECOVERY_MS.
   */
  async until(what: string, holds: () => boolean): Promise<void> {
    if (!(await this.holdsWithin(RECOVERY_MS, holds)))
      throw new ChaosError(`the cluster did not ${what} within ${RECOVERY_MS / 1000} s, so there is no verdict`)
  }

  /**
   * Restores the network connections between the nodes, starts the stopped nodes, and resolves when each partition has
   * all its replicas in sync.
   */
  async recover(): Promise<void> {
    await this.pause(0)
    for (const node of this.nodes) node.heal()
    await Promise.all(this.nodes.map((node) => (node.isRunning ? undefined : node.start())))
    await Promise.all(this.nodes.map((node) => node.release()))
    await this.until('elect a controller', () => this.view.findController() !== undefined)
    await this.until('get all replicas in sync again', () => isHealthy(this.view.image))
  }

  /**
   * Waits until the followers have copied all records, including those that were acknowledged with acks=1. Gives up
   * without an error after REPLICATION_MS.
   */
  async replicated(): Promise<void> {
    const isReplicated = (topic: string, index: number) => {
      const log = this.view.findLeader(topic, index)?.partition.log
      return log !== undefined && log.highWatermark === log.logEndOffset
    }
    await this.holdsWithin(REPLICATION_MS, () =>
      this.view.topics.every(({ name, partitions }) => [...partitions.keys()].every((at) => isReplicated(name, at))),
    )
  }

  /**
   * Sets the cluster-wide default of min.insync.replicas to 2, unless the user has chosen a value. With Kafka's default
   * of 1, acks=all would promise no more than acks=1 while the followers lag.
   */
  async requireTwoInSync(): Promise<void> {
    const minIsrOf = ({ configs }: MetadataImage) => Number(configs.of(RESOURCE.BROKER, '').get(MIN_ISR) ?? 1)
    if (this.#target.hasOwnMinIsr || minIsrOf(this.view.image) > 1) return
    await (await this.view.controller()).client.setDefaultConfigs({ [MIN_ISR]: '2' })
    await applied(this.view, (image) => minIsrOf(image) > 1)
  }
}

function isHealthy({ cluster, topics }: MetadataImage): boolean {
  if ([...cluster.brokers.values()].some(({ fenced }) => fenced)) return false
  return [...topics.byName.values()].every(({ partitions }) =>
    [...partitions.values()].every(({ leader, isr, replicas }) => leader >= 0 && isr.length === replicas.length),
  )
}
