import type { Scrubber } from '../../../src/node/scrub/scrubber.ts'
import type { SimNode } from '../sim-node.ts'

/** Returns a function that starts one round in each life of a node, and tells whether that round has ended. */
export function scrubOnce(): (node: SimNode) => boolean {
  const hasEnded = new Map<Scrubber, boolean>()
  return ({ components }) => {
    const { scrubber } = components!
    if (hasEnded.has(scrubber)) return hasEnded.get(scrubber)!
    hasEnded.set(scrubber, false)
    void scrubber.runNow().then(() => hasEnded.set(scrubber, true))
    return false
  }
}
