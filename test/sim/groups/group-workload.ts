import { API_KEY } from '../../../protocol/api/index.ts'
import { ErrorCode } from '../../../protocol/errors.ts'
import { RESOURCE } from '../../../src/metadata/image.ts'
import { OwnerChecker } from '../checkers/owner-checker.ts'
import { ClientProcess } from '../client-process.ts'
import { attempt, type ClusterClient } from '../cluster-client.ts'
import type { History } from '../history.ts'
import type { World } from '../world.ts'
import { Deliveries } from './deliveries.ts'
import { SimulatedGroup } from './group.ts'
import { Member } from './member.ts'
import { MIGRATING_GROUP, migratingGroup } from './migrating-group.ts'
import { GROUP_TOPICS } from './plan.ts'
import { CONSUMER_GROUP, consumerProtocol, SHARE_PROTOCOL, STREAMS_PROTOCOL } from './protocols.ts'
import { ShareConsumer } from './share-consumer.ts'

const POLL_MS = 250

export interface GroupWorkloadOptions {
  readonly history: History
  partitionsOf(topic: string): number
  newClient(name: string): ClusterClient
}

/** The workload that tests groups. It runs a consumer group, a share group and a streams group. */
export class GroupWorkload {
  readonly #world: World
  readonly #options: GroupWorkloadOptions
  readonly #deliveries = new Deliveries()
  readonly #groups: SimulatedGroup[]

  constructor(world: World, options: GroupWorkloadOptions) {
    this.#world = world
    this.#options = options
    const assignor = world.random.below(3) === 0 ? 'range' : 'uniform'
    this.#groups = [consumerProtocol(assignor), SHARE_PROTOCOL, STREAMS_PROTOCOL].map(
      (protocol) =>
        new SimulatedGroup(world, {
          protocol,
          items: protocol.topics.reduce((sum, topic) => sum + options.partitionsOf(topic), 0),
          newClient: options.newClient,
          newMember: (seat) => new Member(world, { ...seat, protocol }),
          ...(protocol === SHARE_PROTOCOL && {
            work: (member) => new ShareConsumer(world, member, this.#deliveries).run(),
          }),
        }),
    )
    if (world.traits.settings['group.consumer.migration.policy'])
      this.#groups.push(migratingGroup(world, options.partitionsOf(GROUP_TOPICS[1]), options.newClient))
    world.checkers.push(new OwnerChecker(world, [CONSUMER_GROUP, MIGRATING_GROUP]))
  }

  /** Configures the share group to begin at the earliest offset, and starts the members of all groups. */
  async start(admin: ClusterClient): Promise<void> {
    const { groupId } = SHARE_PROTOCOL
    const configs = [{ name: 'share.auto.offset.reset', value: 'earliest' }]
    const request = {
      resources: [{ resourceType: RESOURCE.GROUP, resourceName: groupId, configs }],
      validateOnly: false,
    }
    const isKnown = () =>
      this.#world.nodes.every(({ components }) => components?.loader.image.configs.of(RESOURCE.GROUP, groupId).size)
    for (; !isKnown(); await admin.sleep(POLL_MS))
      await attempt(() => admin.request(admin.anyBroker(), API_KEY.ALTER_CONFIGS, request))
    for (const group of this.#groups) group.start()
  }

  calm(): void {
    for (const group of this.#groups) group.calm()
  }

  unsettled(): string[] {
    return this.#groups.flatMap((group) => group.unsettled())
  }

  /**
   * Waits until the share group's stored state shows that no records are left to deliver. Then checks that the group
   * has not skipped any record.
   */
  async verify(): Promise<void> {
    const { history, partitionsOf, newClient } = this.#options
    const process = new ClientProcess(newClient('verify-share'), this.#world.trace)
    const topic = SHARE_PROTOCOL.topics[0]!
    const { topicId } = (await process.client.findLeader(topic, 0, () => true))!
    for (let partition = 0; partition < partitionsOf(topic); partition++) {
      const offsets = [...history.of(topicId, topic, partition).acknowledged.keys()]
      while (offsets.length > 0 && (await lagOf(process, topic, partition)) !== 0) await process.sleep(2 * POLL_MS)
      for (const offset of offsets) this.#deliveries.checkFinished(partition, offset)
    }
  }
}

async function lagOf(process: ClientProcess, topicName: string, partition: number): Promise<number> {
  const { groupId } = SHARE_PROTOCOL
  const request = { groups: [{ groupId, topics: [{ topicName, partitions: [partition] }] }] }
  const { topics } = await process.askCoordinator('group', groupId, async (address) => {
    const { groups } = await process.client.request(address, API_KEY.DESCRIBE_SHARE_GROUP_OFFSETS, request)
    return groups[0]!
  })
  const found = topics[0]?.partitions[0]
  process.note(`${topicName}-${partition} starts at ${found?.startOffset} with a lag of ${found?.lag}`)
  return found?.errorCode === ErrorCode.NONE ? found.lag : -1
}
