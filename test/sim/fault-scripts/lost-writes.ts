import type { PartitionImage } from '../../../src/metadata/image.ts'
import type { SimNode } from '../sim-node.ts'
import type { FaultScript, ScriptContext } from './script-context.ts'

/**
 * Tests that a replica which has lost committed records is not elected leader (KIP-966). With leader L and followers A
 * and B:
 * 1. A is killed.
 * 2. B loses its unsynced records in a power failure, and restarts.
 * 3. L is killed before B can fetch again.
 * B was recently in the ISR, but only L has all committed records.
 */
export const lostWrites: FaultScript = function* (context) {
  const roles = pickReplicas(context)
  if (roles === undefined) return
  const { leader, restarted, third, partition } = roles
  third.kill('written')
  const both = [leader.id, restarted.id].toSorted().join()
  yield () => isrOf(partition()) === both && hasOtherCopies(context, restarted, third)
  const before = epochOf(context, restarted)
  context.cut(leader, restarted)
  restarted.kill('synced')
  yield context.after(1 + context.random.below(50))
  restarted.boot()
  yield () => isrOf(partition()) === `${leader.id}` && epochOf(context, restarted) !== before
  leader.kill('written')
  third.boot()
  yield () => partition()?.leader !== leader.id
  yield () => restarted.state === 'up'
  leader.boot()
  context.heal(leader, restarted)
  yield () => (partition()?.leader ?? -1) >= 0
}

interface Roles {
  readonly leader: SimNode
  readonly restarted: SimNode
  readonly third: SimNode
  partition(): PartitionImage | undefined
}

/**
 * Picks a partition that has no replica on the active controller's node. The script kills the nodes of all replicas,
 * and the controller must keep running.
 */
function pickReplicas(context: ScriptContext): Roles | undefined {
  const { world, random, controller } = context
  const candidates: Roles[] = []
  for (const { id: topicId, partitions } of controller?.components?.loader.image.topics.byId.values() ?? []) {
    for (const [index, { leader: leaderId, replicas }] of partitions) {
      const [leader, ...others] = [leaderId, ...replicas.filter((id) => id !== leaderId)].map(
        (id) => world.nodes.find((node) => node.id === id)!,
      )
      if (others.length !== 2 || leader === controller || others.includes(controller!)) continue
      const [restarted, third] = random.below(2) === 0 ? others : others.toReversed()
      const partition = () =>
        context.controller?.components?.loader.image.topics.byId.get(topicId)?.partitions.get(index)
      candidates.push({ leader: leader!, restarted: restarted!, third: third!, partition })
    }
  }
  return candidates.length === 0 ? undefined : candidates[random.below(candidates.length)]
}

/**
 * Returns whether both nodes can be killed without losing data. For that, each partition on `restarted` needs an
 * in-sync replica on a node that stays up. Otherwise the partition could be left with no eligible leader replica. The
 * controller would then elect the last known leader, which may have lost records.
 */
function hasOtherCopies({ controller }: ScriptContext, restarted: SimNode, third: SimNode): boolean {
  const topics = controller?.components?.loader.image.topics.byId
  if (topics === undefined) return false
  return [...topics.values()]
    .flatMap(({ partitions }) => [...partitions.values()])
    .filter(({ replicas }) => replicas.includes(restarted.id))
    .every(({ isr }) => isr.some((id) => id !== restarted.id && id !== third.id))
}

const isrOf = (partition: PartitionImage | undefined): string => partition?.isr.toSorted().join() ?? ''

const epochOf = ({ controller }: ScriptContext, { id }: SimNode): number | undefined =>
  controller?.components?.loader.image.cluster.brokers.get(id)?.epoch
