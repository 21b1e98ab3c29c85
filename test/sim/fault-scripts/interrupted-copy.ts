import { COMPACTED_TOPIC } from '../cleanup.ts'
import { AIMS, crashAtDiskOperation } from '../disk-crashes.ts'
import { type SimNode, STOP_LIMIT_MS } from '../sim-node.ts'
import { compactedReplicaOf, type FaultScript } from './script-context.ts'

/** The script waits until compaction has advanced this many offsets beyond the log end of the absent replica. */
const OFFSETS_MISSED = 10

/**
 * This script tests that a follower with missing records does not join the ISR. The leader of a compacted partition
 * tells a follower to empty its log and to fetch the whole log again. The follower crashes while it is emptying its
 * log, and then gets a new leader. The new leader tells the follower to start over only if the new leader has itself
 * removed tombstones or transaction markers. So the follower cannot rely on the new leader to repair the half-emptied
 * log.
 */
export const interruptedCopy: FaultScript = function* (context) {
  const { world, random } = context
  const leader = world.nodes.find((node) => compactedReplicaOf(node)?.isLeader)
  const followers = world.nodes.filter((node) => node !== leader && compactedReplicaOf(node) !== undefined)
  if (leader === undefined || followers.length !== 2) return
  const [absent, restarted] = (random.below(2) === 0 ? followers : followers.toReversed()) as [SimNode, SimNode]
  const isInSync = ({ id, state }: SimNode) =>
    state === 'up' && world.newestImage!.topics.byName.get(COMPACTED_TOPIC)!.partitions.get(0)!.isr.includes(id)
  // Waits until the follower's log has at least three segments, so that a crash during their deletion can leave a gap
  // in the middle.
  yield () => (compactedReplicaOf(absent)?.log.segments.length ?? 0) > 2
  const end = compactedReplicaOf(absent)!.log.logEndOffset
  absent.kill('written')
  yield () => (compactedReplicaOf(restarted)?.log.compactedTo ?? 0) > end + OFFSETS_MISSED
  // A restarted leader does not know which tombstones it has removed, so it makes the follower fetch the whole log
  // again.
  restarted.kill('written')
  restarted.boot()
  yield () => restarted.state === 'starting'
  yield () => isInSync(restarted)
  let hasCrashed = false
  const onCrash = () => {
    hasCrashed = true
  }
  // The original leader must lose its leadership, and is paused for that purpose. It is not restarted, because after a
  // restart it too would make the follower fetch the whole log again when it leads later in this script.
  leader.pause()
  crashAtDiskOperation(world, absent, { aim: AIMS.truncation, random, onCrash })
  absent.boot()
  yield () => compactedReplicaOf(restarted)?.isLeader === true
  leader.resume()
  yield () => hasCrashed || isInSync(absent)
  if (!hasCrashed) return
  yield () => isInSync(leader)
  restarted.stop(STOP_LIMIT_MS)
  yield () => compactedReplicaOf(leader)?.isLeader === true
  absent.boot()
}
