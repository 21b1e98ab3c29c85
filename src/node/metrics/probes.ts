import { effectiveMinIsr } from '../../controller/topic-configs.ts'
import { type MetadataImage, NO_LEADER } from '../../metadata/image.ts'
import { QUORUM_REMEDY } from '../cluster-events.ts'
import { countedPartitions } from '../counted-partitions.ts'
import { healthOf, problemsOf } from '../health/evidence.ts'
import type { NodeComponents } from '../node-components.ts'
import type { AdminOptions } from './admin-server.ts'

export interface Health {
  readonly status: 'ok' | 'starting' | 'stopping' | 'stuck'
  /** The active controller, or -1 if none answers this node. */
  readonly controllerId: number
  readonly problems?: readonly string[]
}

export interface Readiness {
  readonly status: 'ready' | 'starting' | 'stopping' | 'stuck' | 'no-quorum' | 'fenced' | 'catching-up'
  readonly reason?: string
}

type ProbedNode = Pick<AdminOptions, 'components' | 'status'>

/** One broker that is not ready keeps a disruption budget from evicting the others. Two keep it from evicting any. */
const MAX_HOLDING_BACK = 2

const NO_QUORUM = `no controller answers this node: ${QUORUM_REMEDY}`

/** Decides what `GET /health` and `GET /ready` say about a node. */
export class Probes {
  readonly #nodeId: number
  readonly #node: ProbedNode
  /** Holds the running node while its last answer was "ready". A test cluster restarts nodes behind the same probes. */
  readonly #ready = new WeakSet<NodeComponents>()

  constructor(nodeId: number, node: ProbedNode) {
    this.#nodeId = nodeId
    this.#node = node
  }

  health(): Health {
    const open = this.#node.components()
    const status = this.#node.status()
    if (open === undefined) return { status, controllerId: NO_LEADER }
    const evidence = healthOf(open)
    const problems = [...problemsOf(this.#nodeId, evidence), ...(open.quorum.contact.isLost ? [NO_QUORUM] : [])]
    // A node with any other problem still serves, and a restart by its supervisor would not help it.
    const isStuck = evidence.steppedBack?.brokerId === this.#nodeId && evidence.disks.some((disk) => disk.isStuck)
    return {
      status: status === 'ok' && isStuck ? 'stuck' : status,
      controllerId: open.quorum.answeringLeaderId,
      ...(problems.length > 0 && { problems }),
    }
  }

  /**
   * A node must be in sync to become ready, so that a rolling update waits for it. It need not stay in sync: under
   * overload all nodes have followers that lag, and a load balancer would be left without any node. The exceptions are a
   * broker that has stepped back, one that is in no ISR, and one that holds evictions back. None of this can be true of
   * all brokers at once.
   */
  readiness(): Readiness {
    const open = this.#node.components()
    const wasReady = open !== undefined && this.#ready.delete(open)
    const { status } = this.health()
    if (status === 'stopping') return { status, reason: 'the node is shutting down' }
    if (open === undefined) return { status: 'starting', reason: 'the node is loading its logs' }
    if (open.quorum.contact.isLost) return { status: 'no-quorum', reason: NO_QUORUM }
    if (status === 'starting') return { status, reason: 'the node does not serve clients yet' }
    if (status === 'stuck') return { status, reason: 'a disk of the node does not answer' }
    if (open.broker && isFenced(this.#nodeId, open.loader.image))
      return { status: 'fenced', reason: 'the controller has fenced this broker' }
    const hasSteppedBack = open.broker?.health.steppedBack?.brokerId === this.#nodeId
    const staysReady = wasReady && !hasSteppedBack && !isInNoIsr(this.#nodeId, open.loader.image)
    const reason = staysReady ? undefined : backlogOf(this.#nodeId, open)
    if (reason !== undefined) return { status: 'catching-up', reason }
    this.#ready.add(open)
    const fragile = holdsBackFor(this.#nodeId, open.loader.image, open.live)
    if (fragile === undefined) return { status: 'ready' }
    return {
      status: 'catching-up',
      reason: `this broker is not in the ISR of ${countedPartitions(fragile)}, which can spare no other replica`,
    }
  }
}

export const isFenced = (nodeId: number, { cluster }: MetadataImage): boolean =>
  cluster.brokers.get(nodeId)?.fenced !== false

/**
 * Returns the partitions that lack this broker and would fall below min.insync.replicas if another one stopped. Only the
 * lagging brokers with the lowest ids get a result, so that some broker always stays ready.
 */
function holdsBackFor(nodeId: number, image: MetadataImage, config: NodeComponents['live']): Set<string> | undefined {
  const lagging = new Set<number>()
  const own = new Set<string>()
  for (const { name, partitions } of image.topics.byId.values()) {
    for (const { index, leader, replicas, adding, isr } of partitions.values()) {
      if (leader === NO_LEADER || isr.length === replicas.length || isr.length > effectiveMinIsr(image, name, config))
        continue
      const missing = replicas.filter((id) => !isr.includes(id) && !adding.includes(id) && !isFenced(id, image))
      for (const id of missing) lagging.add(id)
      if (missing.includes(nodeId)) own.add(`${name}-${index}`)
    }
  }
  if (own.size === 0) return undefined
  const live = [...image.cluster.brokers.values()].filter(({ fenced }) => !fenced).length
  const before = [...lagging].filter((id) => id < nodeId).length
  return before < Math.min(MAX_HOLDING_BACK, live - 1) ? own : undefined
}

/** False for a node without replicas. */
function isInNoIsr(nodeId: number, image: MetadataImage): boolean {
  for (const { partitions } of image.topics.byId.values())
    for (const { isr } of partitions.values()) if (isr.includes(nodeId)) return false
  return !partitionsBehind(nodeId, image).next().done
}

/** Returns why this node could not yet stand in for another one that stops, or undefined if it could. */
function backlogOf(nodeId: number, { quorum, loader }: NodeComponents): string | undefined {
  if (!quorum.isCurrent) return 'the metadata log is not copied yet'
  if (quorum.voters.some(({ id }) => id === nodeId)) {
    if (quorum.state === 'observer')
      return `the quorum's voter ${nodeId} has another directory id: remove that voter, and add this controller`
    if (quorum.mayHaveForgotten !== undefined) return `this controller does not vote yet: ${quorum.mayHaveForgotten}`
  }
  const behind = new Set(partitionsBehind(nodeId, loader.image))
  return behind.size === 0 ? undefined : `this broker is not in the ISR of ${countedPartitions(behind)}`
}

/** A partition without a leader does not count: it may wait for the very node that a rolling update would start next. */
function* partitionsBehind(nodeId: number, { topics }: MetadataImage): Generator<string> {
  for (const { name, partitions } of topics.byId.values())
    for (const { index, leader, replicas, adding, isr } of partitions.values())
      if (leader !== NO_LEADER && replicas.includes(nodeId) && !adding.includes(nodeId) && !isr.includes(nodeId))
        yield `${name}-${index}`
}
