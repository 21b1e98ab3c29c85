import { COMPACTED_TOPIC } from '../cleanup.ts'
import { type Aim, crashAtDiskOperation } from '../disk-crashes.ts'
import { type SimNode, STOP_LIMIT_MS } from '../sim-node.ts'
import { compactedReplicaOf, type FaultScript } from './script-context.ts'

/**
 * The follower stays offline until compaction on another replica is more than this many offsets past the follower's log
 * end.
 */
const OFFSETS_MISSED = 10

/** The segments are renamed if they are set aside, and otherwise removed. */
const EMPTYING: Aim = { begins: new RegExp(`^(rename|remove) .*/${COMPACTED_TOPIC}-0/.*\\.log$`), span: 6 }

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
  // Restart the node that will lead next, so that it forgets which tombstones were removed by compaction. When the
  // offline follower returns, this node will then make the follower refetch the whole log as a precaution (ADR 14).
  restarted.kill('written')
  restarted.boot()
  yield () => restarted.state === 'starting'
  yield () => isInSync(restarted)
  let hasCrashed = false
  const onCrash = () => {
    hasCrashed = true
  }
  // Force an election by pausing the leader rather than restarting it. This node leads again later in the script, and
  // must then still remember which tombstones it has removed. A restart would erase that memory.
  leader.pause()
  crashAtDiskOperation(world, absent, { aim: EMPTYING, random, onCrash })
  absent.boot()
  yield () => compactedReplicaOf(restarted)?.isLeader === true
  leader.resume()
  yield () => hasCrashed || isInSync(absent)
  if (!hasCrashed) return
  yield () => isInSync(leader)
  // The follower has crashed with its log half deleted. The current leader would make the follower refetch the whole
  // log, which would hide any recovery bug. So stop the current leader and let the original leader take over.
  restarted.stop(STOP_LIMIT_MS)
  yield () => compactedReplicaOf(leader)?.isLeader === true
  absent.boot()
}
