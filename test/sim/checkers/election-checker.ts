import { lacksCleanReplica } from '../../../src/controller/partition-change.ts'
import { LEADER_RECOVERY, type MetadataImage, NO_LEADER, type PartitionImage } from '../../../src/metadata/image.ts'
import { UNCLEAN_ELECTION } from '../settings.ts'
import type { SimNode } from '../sim-node.ts'
import { must } from '../violation.ts'
import type { Checker, World } from '../world.ts'

/**
 * Checks the active controller's changes of partitions. No unclean election happens for a topic that the controller's
 * node describes with `false`, and no reassignment waits for a replica that it does not touch.
 */
export class ElectionChecker implements Checker {
  readonly #world: World
  /** The last image of each node, for as long as that node is the active controller. */
  readonly #seen = new Map<SimNode, MetadataImage>()

  constructor(world: World) {
    this.#world = world
  }

  check(touched: ReadonlySet<SimNode>): void {
    for (const node of touched) {
      const before = this.#seen.get(node)
      const image = node.components?.controller?.role.isActive ? node.components.loader.image : undefined
      if (image === undefined) this.#seen.delete(node)
      else this.#seen.set(node, image)
      if (before && image && before.topics !== image.topics) this.#compare(node, before, image)
    }
  }

  #compare(node: SimNode, before: MetadataImage, image: MetadataImage): void {
    for (const { id, name, partitions } of image.topics.byId.values()) {
      for (const now of partitions.values()) {
        const old = before.topics.byId.get(id)?.partitions.get(now.index)
        if (old === undefined || old === now) continue
        const describe = () => `${name}-${now.index} on ${node.host}: ${JSON.stringify(old)} -> ${JSON.stringify(now)}`
        this.#checkMove(old, now, describe)
        if (!isUncleanElection(old, now)) continue
        this.#world.count('unclean elections')
        const isAllowed = [before, image].some((one) => described(node, one, name) !== 'false')
        must(isAllowed, 'an unclean election that the config forbids', describe)
      }
    }
  }

  #checkMove(old: PartitionImage, now: PartitionImage, describe: () => string): void {
    const { adding, removing, isr, replicas, lastKnownElr } = now
    const isArrived = adding.length > 0 && adding.every((id) => isr.includes(id))
    const mayHaveMore = (id: number) => lastKnownElr.includes(id) || isr.every((member) => adding.includes(member))
    const waitsForAll = adding.length < removing.length || removing.some(mayHaveMore)
    const keepsOne = isr.some((id) => !removing.includes(id))
    must(!isArrived || waitsForAll || !keepsOne, 'a move waits for a replica that it does not touch', describe)
    const hasEnded = old.adding.length > 0 && adding.length === 0 && old.adding.every((id) => isr.includes(id))
    if (hasEnded && isr.length < replicas.length) this.#world.count('moves that end while a replica is down')
  }
}

/** Without a clean replica, the most complete one leads whatever the config says (ADR 25). */
const isUncleanElection = (old: PartitionImage, { leader, leaderRecoveryState }: PartitionImage): boolean =>
  leader !== NO_LEADER &&
  leaderRecoveryState === LEADER_RECOVERY.RECOVERING &&
  ![...old.isr, ...old.elr].includes(leader) &&
  !lacksCleanReplica(old)

const described = ({ components }: SimNode, image: MetadataImage, topic: string) =>
  components!.live.effective.describeTopic(image, topic).find(({ name }) => name === UNCLEAN_ELECTION)!.value
