import type { Partition } from '../../../src/replica/partition.ts'
import type { SimNode } from '../sim-node.ts'
import type { FaultScript, ScriptContext } from './script-context.ts'

/**
 * How long to wait for the follower's next Fetch. This must exceed the fetch's maximum wait time, since the previous
 * Fetch may still be long-polling at the leader.
 */
const FETCH_WAIT_MS = 700
/**
 * A restarted follower cannot register until its old broker session has expired. After that, the script gives it this
 * long to become eligible for the ISR.
 */
const RETURN_MS = 3000

/**
 * This script tests that a stale Fetch request cannot bring a follower into the ISR (KIP-903). It delays a follower's
 * fetch. Meanwhile the follower crashes, loses part of its log, registers again, and leaves the ISR. The delayed fetch
 * makes the follower look caught up, but carries an old broker epoch. That epoch must keep the follower out of the ISR.
 */
export const lateFetch: FaultScript = function* (context) {
  const roles = pickPartition(context)
  if (roles === undefined) return
  const { leader, follower, partition } = roles
  const { world } = context
  const sessionMs = Number(follower.flags['broker.session.timeout.ms'])
  const byMs = sessionMs + RETURN_MS
  world.producersPaused = true
  yield () => isInSync(follower, partition)
  const link = `${follower.host} ${leader.host}`
  context.note(`delays messages from ${follower.host} to ${leader.host} by ${byMs} ms`)
  world.extraLatencyMs.set(link, byMs)
  yield context.after(FETCH_WAIT_MS)
  follower.kill('synced')
  // Raise the latency before the follower restarts, so that the new process's messages reach the leader after those of
  // the killed process.
  world.extraLatencyMs.set(link, 2 * byMs)
  yield context.after(1 + context.random.below(100))
  follower.boot()
  yield context.after(byMs)
}

interface Roles {
  readonly leader: SimNode
  readonly follower: SimNode
  /** The leader's replica of the partition that the script has picked. */
  readonly partition: Partition
}

/**
 * Picks a partition, its leader and an in-sync follower. The script restarts the follower and delays its messages to
 * the leader. Neither of the two may be the active controller, or these faults would also hold up the follower's new
 * registration.
 */
function pickPartition({ world, random }: ScriptContext): Roles | undefined {
  const roles: Roles[] = []
  for (const leader of world.nodes.filter(isNoController)) {
    for (const partition of leader.components!.broker!.replicas.partitions()) {
      if (partition.state !== 'leader') continue
      for (const follower of world.nodes.filter(isNoController)) {
        if (follower !== leader && partition.isr.includes(follower.id)) roles.push({ leader, follower, partition })
      }
    }
  }
  return roles.length === 0 ? undefined : roles[random.below(roles.length)]
}

const isNoController = ({ components }: SimNode): boolean =>
  components !== undefined && components.controller?.role.isActive !== true

/** Returns whether the follower has all of its leader's records, and all of those records are committed. */
function isInSync({ components }: SimNode, { topicId, index, log, highWatermark }: Partition): boolean {
  for (const replica of components?.broker?.replicas.partitions() ?? []) {
    if (replica.topicId === topicId && replica.index === index)
      return replica.log.logEndOffset === log.logEndOffset && highWatermark === log.logEndOffset
  }
  return false
}
