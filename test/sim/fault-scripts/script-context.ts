import type { MetadataQuorum } from '../../../src/quorum/metadata-quorum.ts'
import type { Partition } from '../../../src/replica/partition.ts'
import type { SeededRandom } from '../../../src/testing/seeded-random.ts'
import { COMPACTED_TOPIC } from '../cleanup.ts'
import type { SimNode } from '../sim-node.ts'
import type { World } from '../world.ts'

/**
 * A condition that a fault script waits for. The script continues once this function returns true. If that takes too
 * long, the script is aborted.
 */
export type Condition = () => boolean

/** A sequence of faults that is unlikely to occur at random. Each fault waits for the effect of the previous fault. */
export type FaultScript = (context: ScriptContext) => Generator<Condition, void>

/** The fault scripts assume a controller quorum of this size, in which any two voters form a majority. */
const VOTERS = 3

export class ScriptContext {
  readonly world: World
  readonly random: SeededRandom

  constructor(world: World, random: SeededRandom) {
    this.world = world
    this.random = random
  }

  /**
   * Returns the leader of the metadata quorum and the two other voters. Returns undefined unless the quorum has exactly
   * three voters and one of them is the leader.
   */
  pickQuorum(): [leader: SimNode, one: SimNode, other: SimNode] | undefined {
    const leader = this.world.nodes.find(leads)
    const voters = quorumOf(leader)?.voters.map(({ id }) => this.world.nodes.find((node) => node.id === id)!) ?? []
    const [one, other] = voters.filter((voter) => voter !== leader)
    if (voters.length !== VOTERS || !leader || !voters.includes(leader)) return undefined
    return this.random.below(2) === 0 ? [leader, one!, other!] : [leader, other!, one!]
  }

  /** The active controller. */
  get controller(): SimNode | undefined {
    return this.world.nodes.find(({ components }) => components?.controller?.role.isActive)
  }

  after(ms: number): Condition {
    const { time } = this.world
    const atMs = time.monotonicMs() + ms
    return () => time.monotonicMs() >= atMs
  }

  cut(node: SimNode, ...others: readonly SimNode[]): void {
    this.note(`cuts ${node.host} -- ${others.map(({ host }) => host).join(' ')}`)
    for (const { host } of others) this.world.network.cut(node.host, host)
  }

  /**
   * Restores the network link between two nodes, and resets the connections between them. Bytes that were held back
   * while the link was cut are lost.
   */
  heal(node: SimNode, other: SimNode): void {
    this.note(`heals ${node.host} -- ${other.host}`)
    this.world.network.reset(node.host, other.host)
    this.world.network.heal(node.host, other.host)
  }

  note(what: string): void {
    this.world.trace.note('script', what)
  }
}

export const quorumOf = (node: SimNode | undefined): MetadataQuorum | undefined => node?.components?.quorum

export const compactedReplicaOf = (node: SimNode | undefined): Partition | undefined =>
  node?.components?.broker?.replicas.partition(COMPACTED_TOPIC, 0)

/** Returns whether the node considers itself the leader of the metadata quorum. */
export const leads = (node: SimNode): boolean => quorumOf(node)?.leader.id === node.id
