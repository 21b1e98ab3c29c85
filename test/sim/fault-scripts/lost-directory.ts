import path from 'node:path'
import type { PartitionImage } from '../../../src/metadata/image.ts'
import { PROFILE_KEY } from '../../../src/node/config/profiles.ts'
import { DIR_FAULTS, isEmptying } from '../dir-fault.ts'
import type { SimNode } from '../sim-node.ts'
import { must } from '../violation.ts'
import type { Condition, FaultScript, ScriptContext } from './script-context.ts'

const OBSERVE_MS = 3000

/**
 * This script restarts a partition's last in-sync replica without its log directory. In production the replica must not
 * begin an empty log before another one leads. If it became leader with that, the others would truncate their logs.
 */
export const lostDirectory: FaultScript = function* (context) {
  const roles = pickReplicas(context)
  if (roles === undefined) return
  const { holder, others, partition, dir } = roles
  context.cut(holder, ...others)
  // Kill and restart the other replicas, so that they cannot be elected. A broker that shuts down uncleanly is no
  // longer an eligible leader replica (KIP-966).
  for (const other of others) {
    const before = epochOf(context, other)
    other.kill('written')
    yield context.after(10)
    other.boot()
    yield () => other.state === 'up' && epochOf(context, other) !== before && !partition()?.isr.includes(other.id)
  }
  holder.kill('written')
  const faults = DIR_FAULTS.filter((fault) => !isEmptying(fault) || holder.mayBeEmpty(dir))
  const fault = faults[context.random.below(faults.length)]!
  holder.breakDir(dir, fault)
  yield context.after(10)
  holder.boot()
  for (const other of others) context.heal(holder, other)
  // A directory that is only full may still have its logs loaded.
  let mayBegin = fault === 'ENOSPC' || holder.flags[PROFILE_KEY] === 'development'
  const watching = (isOver: Condition) => () => {
    mayBegin ||= others.some(({ id }) => id === roles.leaderOnHolder())
    must(mayBegin || !roles.hasLog(), 'a lost replica begins an empty log', () => `${holder.host}, without ${dir}`)
    return isOver()
  }
  yield watching(() => holder.state !== 'starting')
  yield watching(context.after(OBSERVE_MS))
  holder.repairDir()
  yield context.after(10)
  holder.boot()
  yield () => (partition()?.leader ?? -1) >= 0
}

interface Roles {
  /** The node that leads the partition. The script makes this node the partition's last in-sync replica. */
  readonly holder: SimNode
  readonly others: readonly SimNode[]
  /** The log directory in which the leader keeps its replica of the partition. */
  readonly dir: string
  partition(): PartitionImage | undefined
  /** The leader in the holder's own metadata. */
  leaderOnHolder(): number | undefined
  hasLog(): boolean
}

/**
 * Picks a partition that has no replica on the active controller's node, so that the controller stays reachable when
 * the script disconnects the replicas.
 */
function pickReplicas(context: ScriptContext): Roles | undefined {
  const { world, random, controller } = context
  const candidates: Roles[] = []
  for (const holder of world.nodes.filter((node) => node !== controller)) {
    for (const { state, topicId, index, log } of holder.components?.broker?.replicas.partitions() ?? []) {
      const partition = () =>
        context.controller?.components?.loader.image.topics.byId.get(topicId)?.partitions.get(index)
      const others = world.nodes.filter((node) => node !== holder && partition()?.replicas.includes(node.id))
      const isSuitable = state === 'leader' && log.logEndOffset > 0 && !others.includes(controller!)
      const leaderOnHolder = () =>
        holder.components?.loader.image.topics.byId.get(topicId)?.partitions.get(index)?.leader
      const hasLog = () => holder.components?.broker?.replicas.partition(log.topic, index)?.topicId === topicId
      if (isSuitable) candidates.push({ holder, others, partition, leaderOnHolder, hasLog, dir: path.dirname(log.dir) })
    }
  }
  return candidates.length === 0 ? undefined : candidates[random.below(candidates.length)]
}

const epochOf = ({ controller }: ScriptContext, { id }: SimNode): number | undefined =>
  controller?.components?.loader.image.cluster.brokers.get(id)?.epoch
