import { FRAGILE } from '../settings.ts'
import type { FaultScript } from './script-context.ts'

/** Leaves a partition with one live replica, which is out of sync. Only an unclean election could let it lead. */
export const outdatedSurvivor: FaultScript = function* (context) {
  const { world, controller } = context
  const image = () => context.controller?.components?.loader.image
  const partitions = () => image()?.topics.byName.get(FRAGILE)?.partitions
  const chosen = [...(partitions()?.values() ?? [])].find(
    ({ replicas }) => replicas.length === 2 && !replicas.includes(controller!.id),
  )
  if (chosen === undefined) return
  const leader = world.nodes[chosen.leader - 1]!
  const follower = world.nodes[chosen.replicas.find((id) => id !== leader.id)! - 1]!
  const partition = () => partitions()?.get(chosen.index)
  follower.kill('written')
  yield () => partition()?.isr.join() === `${leader.id}`
  context.cut(leader, follower)
  follower.boot()
  yield () => follower.state === 'up'
  leader.kill('written')
  yield () => ![undefined, leader.id].includes(partition()?.leader)
  if (!partition()?.isr.includes(follower.id)) world.count('unclean elections that are withheld')
  yield context.after(1000)
  context.heal(leader, follower)
  leader.boot()
}
