import type { SimNode } from './sim-node.ts'
import type { World } from './world.ts'

/**
 * Returns whether every node is up, has all its log directories, and is in the ISR of all its partitions. In that case,
 * any data lost in a power failure has been refetched, so this also clears each node's `unclean` flag.
 */
export function isFullyReplicated({ nodes }: World): boolean {
  if (!areInSync(nodes, nodes)) return false
  for (const node of nodes) node.unclean = false
  return true
}

/** Returns whether all other nodes are healthy and in sync, so that `node` can lose power without data loss. */
export function areOthersFullyReplicated({ nodes }: World, node: SimNode): boolean {
  const others = nodes.filter((other) => other !== node)
  return others.every(({ unclean }) => !unclean) && areInSync(nodes, others)
}

function areInSync(all: readonly SimNode[], nodes: readonly SimNode[]): boolean {
  if (all.length < 3 || nodes.some(({ state, isPaused, hasBrokenDir }) => state !== 'up' || isPaused || hasBrokenDir))
    return false
  const image = all.find(({ components }) => components?.controller?.role.isActive)?.components?.loader.image
  if (image === undefined) return false
  for (const { partitions } of image.topics.byId.values()) {
    for (const { isr, replicas } of partitions.values()) {
      if (nodes.some(({ id }) => replicas.includes(id) && !isr.includes(id))) return false
    }
  }
  return true
}
