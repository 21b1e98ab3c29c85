import type { SimNode } from '../sim-node.ts'
import { compactedReplicaOf, type FaultScript } from './script-context.ts'

/**
 * How long the replica stays offline. The leader needs this time to remove tombstones, which takes two compactions at
 * least delete.retention.ms apart.
 */
const ABSENCE_MS = 18_000

/**
 * This script keeps one replica of a compacted partition offline while the other replicas remove tombstones and
 * transaction markers. Once that replica has caught up and become leader, it must serve the same keys and committed
 * records as the others.
 */
export const longAbsence: FaultScript = function* (context) {
  const { world, random } = context
  const holders = world.nodes.filter((node) => compactedReplicaOf(node) !== undefined)
  if (holders.length < 3) return
  const absent = holders[random.below(holders.length)]!
  const leader = () => world.nodes.find((node) => compactedReplicaOf(node)?.isLeader)
  if (random.below(2) === 0) absent.kill('written')
  else context.cut(absent, ...world.nodes.filter((node) => node !== absent))
  yield context.after(ABSENCE_MS)
  // Half of the time, force a leader change before the absent replica returns. This is the harder case, because the new
  // leader does not know which tombstones and transaction markers the old leader has compacted away.
  const former = leader()
  if (former !== undefined && former !== absent && random.below(2) === 0) yield* restart(former)
  world.network.healAll()
  absent.boot()
  yield () => compactedReplicaOf(leader())?.isr.includes(absent.id) === true && leader() !== absent
  yield* restart(leader()!)

  function* restart(node: SimNode): ReturnType<FaultScript> {
    node.kill('written')
    yield context.after(10)
    node.boot()
  }
}
