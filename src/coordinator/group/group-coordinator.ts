import { uuidFromRandom, ZERO_UUID } from '../../../protocol/wire/uuid.ts'
import { coordinatorPartition } from '../../base/hash.ts'
import type { Logger } from '../../base/logger.ts'
import type { Random } from '../../base/random.ts'
import type { Clock, Timers } from '../../base/time.ts'
import type { Breakpoints } from '../../clients/breakpoints.ts'
import type { Shortcuts } from '../../clients/shortcuts.ts'
import { MemoryBudget } from '../runtime/memory-budget.ts'
import type { CoordinatorLog, Leadership } from '../runtime/ports.ts'
import { CoordinatorRuntime } from '../runtime/runtime.ts'
import { rebalanceForNewPartitions } from './classic/new-partitions.ts'
import type { GroupConfig } from './config.ts'
import { assignorName, offeredAssignors } from './consumer/assignors/names.ts'
import { LargeSearches } from './consumer/large-searches.ts'
import { Departures } from './departures.ts'
import type { GroupEnvironment } from './environment.ts'
import type { GroupType } from './group.ts'
import type { Expulsion, GroupEvent } from './group-event.ts'
import { GroupShard } from './group-shard.ts'
import { javaUuid } from './java-uuid.ts'
import type { CommittedOffset } from './offsets/committed-offset.ts'
import { dropTopics } from './offsets/removal.ts'
import type { Clients, TopicDirectory } from './ports.ts'
import { groupRecordCodec } from './record-codec.ts'
import type { GroupRecord } from './records.ts'
import { AdminRequests } from './requests/admin.ts'
import { ConsumerRequests } from './requests/consumer.ts'
import { MembershipRequests } from './requests/membership.ts'
import { OffsetRequests } from './requests/offsets.ts'
import { StreamsRequests } from './requests/streams.ts'
import { TransactionRequests } from './requests/transactions.ts'
import type { SharePorts } from './share/ports.ts'
import { ShareRequests } from './share/requests.ts'
import { dropShareTopics } from './share/state-partitions.ts'
import { SilentMembers } from './silent-members.ts'

export type { GroupRequestContext, TopicDirectory } from './ports.ts'

export interface GroupCoordinatorOptions {
  readonly config: GroupConfig
  readonly log: CoordinatorLog
  readonly topics: TopicDirectory
  readonly shares: SharePorts
  readonly shortcuts: Shortcuts
  readonly clients: Clients
  readonly breakpoints?: Breakpoints
  readonly clock: Clock
  readonly timers: Timers
  readonly random: Random
  readonly logger: Logger
  /** Returns the number of partitions of `__consumer_offsets`, or undefined if that topic does not exist yet. */
  readonly partitionCount?: () => number | undefined
  /** Returns the memory limit of all groups of this broker. */
  readonly limitBytes: () => number
  readonly inheritableBytes?: () => number
  /** Called whenever a member joins a group or a group rebalances. */
  readonly onEvent?: ((event: GroupEvent) => void) | undefined
  readonly onExpelled?: ((expulsion: Expulsion) => void) | undefined
}

interface GroupCounts {
  /** Number of groups by type, then by state. */
  readonly groups: ReadonlyMap<GroupType, ReadonlyMap<string, number>>
  readonly offsets: number
  readonly consumerRebalances: number
  readonly shareRebalances: number
  readonly streamsRebalances: number
}

export interface GroupPosition {
  readonly groupId: string
  readonly members: number
  /** Negative offsets are left out: clients commit -1 for a partition in which they have no position. */
  readonly offsets: readonly CommittedOffset[]
  /** Returns whether the group has consumers, of which none subscribes to the topic. */
  hasLeft(topic: string): boolean
}

/**
 * The group coordinator, for the partitions of `__consumer_offsets` that this node leads. Its methods respond only
 * after the group's changes are committed. Kafka errors are returned in the response, not thrown.
 */
export class GroupCoordinator {
  /** Handles JoinGroup, SyncGroup, Heartbeat and LeaveGroup. */
  readonly membership: MembershipRequests
  /** Handles ConsumerGroupHeartbeat and ConsumerGroupDescribe. */
  readonly consumers: ConsumerRequests
  /** Handles ShareGroupHeartbeat, ShareGroupDescribe, and the requests for the offsets of share groups. */
  readonly shares: ShareRequests
  /** Handles StreamsGroupHeartbeat and StreamsGroupDescribe. */
  readonly streams: StreamsRequests
  /** Handles OffsetCommit, OffsetFetch and OffsetDelete. */
  readonly offsets: OffsetRequests
  /** Handles TxnOffsetCommit and WriteTxnMarkers. */
  readonly transactions: TransactionRequests
  /** Handles DescribeGroups, ListGroups and DeleteGroups. */
  readonly admin: AdminRequests
  readonly departures: Departures
  readonly budget: MemoryBudget
  readonly #runtime: CoordinatorRuntime<GroupShard, GroupRecord>
  readonly #partitionCount: () => number
  readonly #counters: GroupEnvironment['counters']

  constructor(options: GroupCoordinatorOptions) {
    const { config, clock, timers, log, logger, topics } = options
    this.budget = new MemoryBudget({
      budget: 'groups',
      limitBytes: options.limitBytes,
      inheritableBytes: options.inheritableBytes,
      holdings: (report) => {
        for (const shard of this.#runtime.states()) shard.holdings(report)
      },
      heldBytes: () => this.heldBytes,
      clock,
      logger,
    })
    const silent = new SilentMembers({
      breakpoints: options.breakpoints ?? 'off',
      clock,
      logger,
      isConnected: (groupId, memberId) => this.departures.isConnected(groupId, memberId),
      find: (groupId, memberId) => this.departures.find(groupId, memberId),
    })
    const env = environmentOf(options, this.budget, silent)
    this.#counters = env.counters
    this.#partitionCount = () => options.partitionCount?.() ?? config['offsets.topic.num.partitions']
    this.#runtime = new CoordinatorRuntime<GroupShard, GroupRecord>({
      log,
      codec: groupRecordCodec,
      createState: (context) => new GroupShard(context, env),
      clock,
      timers,
      logger,
      lingerMs: config['group.coordinator.append.linger.ms'],
      compression: config['offsets.topic.compression.codec'],
      writeTimeoutMs: config['offsets.commit.timeout.ms'],
    })
    const partitionFor = (groupId: string) => this.partitionFor(groupId)
    const runtime = this.#runtime
    const departures = new Departures({ ...options, runtime, partitionFor })
    this.departures = departures
    const deps = { config, runtime, env, departures, log, topics, nowMs: env.nowMs, partitionFor }
    this.membership = new MembershipRequests(deps)
    this.consumers = new ConsumerRequests(deps)
    this.shares = new ShareRequests(deps, options.shares)
    this.streams = new StreamsRequests(deps)
    this.offsets = new OffsetRequests(deps)
    this.transactions = new TransactionRequests(deps)
    this.admin = new AdminRequests(deps, this.shares.offsets)
  }

  /** Returns the partition of `__consumer_offsets` whose leader coordinates the group. */
  partitionFor(groupId: string): number {
    return coordinatorPartition(groupId, this.#partitionCount())
  }

  get leadership(): Leadership {
    return this.#runtime
  }

  /** Makes groups that subscribe by regular expression look for new topics. */
  onTopicsCreated(): void {
    this.#counters.topicCreations++
  }

  onPartitionsAdded(topics: readonly string[]): void {
    for (const shard of this.#runtime.states()) rebalanceForNewPartitions(shard, topics)
  }

  /** Removes every group's offsets for the deleted topics. A topic given without an id is matched by name. */
  async onTopicsDeleted(deleted: readonly { name: string; topicId?: string }[]): Promise<void> {
    const topics = new Map(deleted.map(({ name, topicId }) => [name, topicId ?? ZERO_UUID]))
    const writes = [...this.#runtime.shards()].map(({ partition }) =>
      this.#runtime.write(
        partition,
        (shard) => ({
          records: [...dropTopics(shard, topics), ...dropShareTopics(shard, new Set(topics.values()))],
          response: undefined,
          isDivisible: true,
        }),
        () => undefined,
      ),
    )
    await Promise.all(writes)
  }

  /**
   * The estimated memory used by groups and offsets, across all `__consumer_offsets` partitions that this node serves.
   */
  get heldBytes(): number {
    let bytes = 0
    for (const shard of this.#runtime.states()) bytes += shard.heldBytes
    return bytes
  }

  /**
   * Returns the coordinator's statistics, such as the number of groups, summed over all partitions of
   * `__consumer_offsets` that this node serves.
   */
  counts(): GroupCounts {
    const groups = new Map<GroupType, Map<string, number>>()
    let offsets = 0
    for (const shard of this.#runtime.states()) {
      offsets += shard.offsets.count
      for (const [, group] of shard.committedGroups()) {
        const { groupState } = group.listed()
        const states = groups.get(group.type) ?? new Map<string, number>()
        groups.set(group.type, states.set(groupState, (states.get(groupState) ?? 0) + 1))
      }
    }
    return {
      groups,
      offsets,
      consumerRebalances: this.#counters.consumerRebalances,
      shareRebalances: this.#counters.shareRebalances,
      streamsRebalances: this.#counters.streamsRebalances,
    }
  }

  /** Yields the committed offsets of all groups that this node coordinates. */
  *allOffsets(): Iterable<{ groupId: string; topic: string; partition: number; offset: number }> {
    for (const { offsets } of this.#runtime.states())
      for (const groupId of offsets.groupIds())
        for (const { topic, partition, offset } of offsets.committedOf(groupId))
          yield { groupId, topic, partition, offset: Number(offset) }
  }

  /** Yields the committed offsets of one group, if this node coordinates it. */
  *offsetsOf(groupId: string): Iterable<{ topic: string; partition: number; offset: number }> {
    for (const { offsets } of this.#runtime.states())
      for (const { topic, partition, offset } of offsets.committedOf(groupId))
        yield { topic, partition, offset: Number(offset) }
  }

  /** Yields the groups that this node coordinates, except share groups, which commit no offsets. */
  *positions(): Iterable<GroupPosition> {
    for (const shard of this.#runtime.states())
      for (const [groupId, group] of shard.committedGroups()) {
        const offsets = [...shard.offsets.committedOf(groupId)].filter(({ offset }) => offset >= 0)
        const members = group.members?.size ?? 0
        const hasConsumers = members > 0 && ['consumer', 'streams'].includes(group.listed().protocolType)
        const hasLeft = (topic: string) => hasConsumers && !group.isSubscribedTo(topic)
        if (group.type !== 'share') yield { groupId, members, offsets, hasLeft }
      }
  }

  /** Fails pending requests with NOT_COORDINATOR and stops all timers. */
  shutdown(): void {
    this.departures.close()
    this.#runtime.close()
  }
}

function environmentOf(
  options: GroupCoordinatorOptions,
  budget: MemoryBudget,
  silent: SilentMembers,
): Omit<GroupEnvironment, 'timers'> {
  const { config, clock, logger, random, topics, shortcuts } = options
  const configured = config['group.consumer.assignors']
  const assignors = offeredAssignors(configured)
  for (const entry of configured.filter((one) => !assignors.includes(assignorName(one)))) {
    logger.warn(`group.consumer.assignors: ${entry} is ignored; the assignors of this broker are uniform and range`)
  }
  return {
    config,
    topics,
    shortcuts,
    budget,
    assignors,
    counters: { consumerRebalances: 0, shareRebalances: 0, streamsRebalances: 0, topicCreations: 0 },
    largeSearches: new LargeSearches(),
    setting: (groupId, name) => topics.configsOfGroup(groupId).values[name],
    nowMs: () => clock.wallMs(),
    uuid: () => javaUuid(random),
    memberId: () => uuidFromRandom(random.bytes(16)),
    note(event) {
      if (event.event === 'rebalance')
        logger.debug('a group rebalances', { group: event.groupId, reason: event.reason })
      options.onEvent?.(event)
    },
    expelled(expulsion) {
      silent.logExpulsion(expulsion)
      options.onExpelled?.(expulsion)
    },
    silent,
  }
}
