import type { MetadataImage, PartitionImage } from '../../src/metadata/image.ts'
import { USUAL_JITTER_MS, type World } from './world.ts'

/**
 * Describes what is still wrong with the cluster, such as a node that is down. The list is empty if the cluster is
 * healthy.
 */
export function findUnhealthy(world: World): string[] {
  const missing: string[] = []
  for (const node of world.nodes) if (node.state !== 'up') missing.push(`${node.host} is ${node.state}`)
  if (missing.length > 0) return missing
  const active = world.nodes.filter((node) => node.components!.controller?.role.isActive)
  if (active.length !== 1) return [`${active.length} active controllers`]
  const { image } = active[0]!.components!.loader
  for (const node of world.nodes) {
    const { leader } = node.components!.quorum
    if (leader.id !== active[0]!.id) missing.push(`${node.host} follows ${leader.id} in the quorum`)
  }
  missing.push(...partitionsMissing(image))
  return missing
}

/** Returns whether no fault is in effect, and the cluster is healthy. */
export function isCalm(world: World): boolean {
  const { nodes, network, extraLatencyMs, jitterMs, stalledUntilMs, time } = world
  const isSlow = extraLatencyMs.size > 0 || jitterMs > USUAL_JITTER_MS || stalledUntilMs > time.monotonicMs()
  const hasSickNode = nodes.some(({ isPaused, hasBrokenDir }) => isPaused || hasBrokenDir)
  return network.isWhole && !isSlow && !hasSickNode && findUnhealthy(world).length === 0
}

function partitionsMissing(image: MetadataImage): string[] {
  const missing: string[] = []
  for (const { name, partitions } of image.topics.byId.values()) {
    for (const partition of partitions.values()) {
      if (!isFullyReplicated(partition)) missing.push(`${name}-${partition.index} ${describe(partition)}`)
    }
  }
  return missing
}

function isFullyReplicated({ leader, isr, replicas, adding, removing }: PartitionImage): boolean {
  return leader >= 0 && isr.length === replicas.length && adding.length === 0 && removing.length === 0
}

function describe({ leader, leaderEpoch, isr, replicas, elr }: PartitionImage): string {
  return `leader ${leader} (epoch ${leaderEpoch}) isr ${isr} elr ${elr} replicas ${replicas}`
}
