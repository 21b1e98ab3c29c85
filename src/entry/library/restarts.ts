import type { Logger } from '../../base/logger.ts'
import { endOfTurn, type Timers } from '../../base/time.ts'
import type { ClusterView, FaultyNodes } from '../../tools/local-cluster/cluster-view.ts'
import {
  anyPartition,
  backlogOf,
  CAUGHT_UP_WITHIN_MS,
  isUnthrottled,
  lateBroker,
  lateForReplacement,
  type PartitionFilter,
} from '../../tools/local-cluster/readiness.ts'
import type { ClusterMember } from './cluster-member.ts'
import type { NodeLinks } from './node-links.ts'

/** Leaves time for the recovery of large logs. */
const STARTED_WITHIN_MS = 60_000
/** A test that slows replication on purpose must go on within the 5 seconds that its runner gives it. */
const HINDERED_WITHIN_MS = 1000

interface RestartsOptions {
  readonly links: NodeLinks
  readonly timers: Timers
  readonly warnings: Logger
  nodes(): readonly ClusterMember[]
  view(): ClusterView
  hasNodeFaults(): boolean
}

/** Knows which nodes a test has taken down or cut off, and brings them back. */
export class Restarts implements FaultyNodes {
  readonly #options: RestartsOptions
  /** The starts that have not ended, with the ids of their nodes. */
  readonly #pending = new Map<Promise<void>, number>()

  constructor(options: RestartsOptions) {
    this.#options = options
  }

  isIsolated(nodeId: number): boolean {
    return this.#options.links.isIsolated(nodeId)
  }

  hasQuorum(): boolean {
    return this.#isMajority(({ id, isRunning }) => isRunning && !this.isIsolated(id))
  }

  describe(): string | undefined {
    const faulty = this.#options.nodes().filter(({ id, isRunning }) => !isRunning || this.isIsolated(id))
    return faulty.map(({ id, isRunning }) => `node ${id} is ${isRunning ? 'isolated' : 'down'}`).join(', ') || undefined
  }

  /**
   * Starts a node, and waits until it is in sync. No node can serve before a majority of the controllers runs, which
   * the test may start next. So the start that completes the majority waits for the earlier ones.
   */
  async start(node: ClusterMember): Promise<void> {
    const starting = this.#begin(node)
    // The test may start other nodes in the same turn.
    await Promise.race([starting, endOfTurn(this.#options.timers)])
    if (!this.#isMajority(({ isRunning }) => isRunning)) {
      starting.catch((error) => this.#options.warnings.warn(`node ${node.id} has not started: ${error.message}`))
      return
    }
    const others = [...this.#pending].flatMap(([start, id]) => (this.isIsolated(id) ? [] : start))
    await this.#started(Promise.all([starting, Promise.allSettled(others)]))
    await this.#caughtUp(node, (counts) => lateBroker(this.#options.view(), counts))
  }

  /** Waits until a node that was healed or released is in sync. It never rejects, since a test need not await it. */
  async rejoined(node: ClusterMember): Promise<void> {
    const view = this.#options.view()
    const backlog = backlogOf(view, node.id)
    await this.#caughtUp(node, (counts) => {
      if (this.isIsolated(node.id)) return undefined
      if ([...this.#pending.values()].includes(node.id)) return 'it is starting'
      return lateBroker(view, counts) ?? backlog(counts)
    })
  }

  /** Waits until `obstacle` is gone, or warns. What the test hinders on purpose gets the shorter time limit. */
  async #caughtUp(node: ClusterMember, obstacle: (counts: PartitionFilter) => string | undefined): Promise<void> {
    const { hasNodeFaults, warnings } = this.#options
    const { waits } = this.#options.view()
    const look = (counts: PartitionFilter) => (node.isRunning ? obstacle(counts) : undefined)
    if ((await waits.obstacleAfter(HINDERED_WITHIN_MS, () => look(anyPartition))) === undefined) return
    const unhindered = () => (hasNodeFaults() || !this.hasQuorum() ? undefined : look(isUnthrottled))
    const stuck = await waits.obstacleAfter(CAUGHT_UP_WITHIN_MS - HINDERED_WITHIN_MS, unhindered)
    const [left, limitMs] = stuck ? [stuck, CAUGHT_UP_WITHIN_MS] : [look(anyPartition), HINDERED_WITHIN_MS]
    if (left !== undefined) warnings.warn(`node ${node.id} has not caught up after ${limitMs} ms: ${left}`)
  }

  async repair(): Promise<void> {
    const { links, nodes, view } = this.#options
    for (const { id } of nodes()) links.heal(id)
    await Promise.all(nodes().map(({ stopping }) => stopping))
    for (const node of nodes()) if (!node.isRunning) void this.#begin(node)
    await this.#started(Promise.all(this.#pending.keys()))
    await view().waits.untilNo(() => lateForReplacement(view()), 'the nodes are not in sync', {}, STARTED_WITHIN_MS)
  }

  #begin(node: ClusterMember): Promise<void> {
    const starting: Promise<void> = node.start().finally(() => this.#pending.delete(starting))
    this.#pending.set(starting, node.id)
    return starting
  }

  #started(starts: Promise<unknown>): Promise<unknown> {
    const progress = () => [`node ${[...this.#pending.values()].join(', ')} has not started`, this.describe()] as const
    return this.#options.view().waits.for(starts, progress, {}, STARTED_WITHIN_MS)
  }

  #isMajority(counts: (node: ClusterMember) => boolean): boolean {
    const voters = this.#options.nodes().filter(({ roles }) => roles.includes('controller'))
    return 2 * voters.filter(counts).length > voters.length
  }
}
