import { COMPACTED_TOPIC } from '../cleanup.ts'
import { AIMS, crashAtDiskOperation } from '../disk-crashes.ts'
import { type SimNode, STOP_LIMIT_MS } from '../sim-node.ts'
import { compactedReplicaOf, type FaultScript } from './script-context.ts'

/** The script waits until compaction has advanced this many offsets beyond the log end of the absent replica. */
const OFFSETS_MISSED = 10

/**
 * Tests that a follower does not join the ISR with a half-deleted log. A follower that has missed tombstones of a
 * compacted partition must delete its log and refetch it (ADR 14). This script crashes the follower during that
 * deletion.
 */
export const interruptedCopy: FaultScript = function* (context) {
  const { world, random } = context
  const leader = world.nodes.find((node) => compactedReplicaOf(node)?.isLeader)
  const followers = world.nodes.filter((node) => node !== leader && compactedReplicaOf(node) !== undefined)
  if (leader === undefined || followers.length !== 2) return
  const [absent, restarted] = (random.below(2) === 0 ? followers : followers.toReversed()) as [SimNode, SimNode]
  const isInSync = ({ id, state }: SimNode) =>
    state === 'up' && world.newestImage!.topics.byName.get(COMPACTED_TOPIC)!.partitions.get(0)!.isr.includes(id)
  // Later, this script crashes the follower while the follower is deleting its segments. Wait for at least three
  // segments, so that the crash can leave a gap in the middle of the log.
  yield () => (compactedReplicaOf(absent)?.log.segments.length ?? 0) > 2
  const end = compactedReplicaOf(absent)!.log.logEndOffset
  absent.kill('written')
  yield () => (compactedReplicaOf(restarted)?.log.compactedTo ?? 0) > end + OFFSETS_MISSED
  // Restart the next leader, so that it forgets which tombstones compaction has removed. Without that knowledge, it
  // must make the node `absent` refetch the whole log (ADR 14).
  restarted.kill('written')
  restarted.boot()
  yield () => restarted.state === 'starting'
  yield () => isInSync(restarted)
  let hasCrashed = false
  const onCrash = () => {
    hasCrashed = true
  }
  // Force an election by pausing the leader. Do not restart it: it will lead again later, and must still know which
  // tombstones compaction has removed.
  leader.pause()
  crashAtDiskOperation(world, absent, { aim: AIMS.truncation, random, onCrash })
  absent.boot()
  yield () => compactedReplicaOf(restarted)?.isLeader === true
  leader.resume()
  yield () => hasCrashed || isInSync(absent)
  if (!hasCrashed) return
  yield () => isInSync(leader)
  // The node `absent` now has a half-deleted log. The node `restarted` would make it refetch everything, leaving
  // nothing to test. So stop `restarted`, to let another node lead.
  restarted.stop(STOP_LIMIT_MS)
  yield () => compactedReplicaOf(leader)?.isLeader === true
  absent.boot()
}
