import { API_KEY } from '../../../protocol/api/index.ts'
import { ErrorCode } from '../../../protocol/errors.ts'
import { ExpectedError } from '../../../protocol/expected-error.ts'
import type { Timer } from '../../base/time.ts'
import { assignRanges, encodeSubscription } from './assignor.ts'
import { type Client, type Connection, type Coordinator, check } from './client.ts'
import { ClientError } from './client-error.ts'
import { partitionsOf } from './consumer-protocol.ts'
import { type CommittedOffset, commitOffsets, offsetsOfGroup } from './group-offsets.ts'
import { describeGroup, removeMembers } from './groups.ts'
import { isPassing, retrying } from './retry.ts'

const PROTOCOL_TYPE = 'consumer'
/** This member gives up all its partitions before each join, which the cooperative protocol allows. */
const COOPERATIVE = 'cooperative-sticky'
/**
 * The assignor names that this client offers in JoinGroup. The client offers several, because it must have a name in
 * common with the other members (kafkajs knows only `RoundRobinAssigner`). As group leader, the client ignores the
 * chosen name and always assigns by range, which the protocol allows.
 */
const ASSIGNORS = ['range', 'roundrobin', 'RoundRobinAssigner', 'sticky', COOPERATIVE]
const SESSION_TIMEOUT_MS = 30_000
const REBALANCE_TIMEOUT_MS = 60_000
const HEARTBEAT_MS = 3_000

/**
 * The errors after which the member must join again. They mean that the member's generation has ended, or that
 * the member has been removed from the group.
 */
const REJOIN: ReadonlySet<number> = new Set([
  ErrorCode.REBALANCE_IN_PROGRESS,
  ErrorCode.ILLEGAL_GENERATION,
  ErrorCode.UNKNOWN_MEMBER_ID,
])

/** Member of a classic consumer group. */
export class GroupConsumer {
  readonly #client: Client
  readonly #groupId: string
  readonly #topics: string[]
  #coordinator: Coordinator | undefined
  #memberId = ''
  #generationId = -1
  #heartbeat: Timer | undefined
  #mustRejoin = false
  /** When this member has joined, if the group is cooperative. */
  #cooperativeSinceMs: number | undefined
  /** The number of partitions that this member's topics had when it assigned them as the group's leader. */
  #assignedCount: number | undefined

  constructor(client: Client, groupId: string, topics: string[]) {
    this.#client = client
    this.#groupId = groupId
    this.#topics = topics
  }

  /** True if this member must call `join` again, because its partitions may have been assigned to another member. */
  get mustRejoin(): boolean {
    return this.#mustRejoin
  }

  /** Joins the group and returns the assigned partitions with their committed offsets. */
  async join(): Promise<{ topic: string; partition: number; committed: number | undefined }[]> {
    this.#heartbeat?.cancel()
    for (;;) {
      const assignment = await this.#withCoordinator((coordinator) => this.#joinOnce(coordinator))
      if (assignment === undefined) continue
      this.#mustRejoin = false
      this.#scheduleHeartbeat()
      const group = { groupId: this.#groupId, type: 'classic' } as const
      const committed = await this.#withCoordinator((coordinator) => offsetsOfGroup(coordinator, group))
      return partitionsOf({ memberAssignment: assignment })
        .filter(({ topic }) => this.#topics.includes(topic))
        .map(({ topic, partition }) => ({
          topic,
          partition,
          committed: committed.find((one) => one.topic === topic && one.partition === partition)?.offset,
        }))
    }
  }

  /** Returns whether partitions are on their way from other members, which takes a cooperative group a second round. */
  async mayGetMore(): Promise<boolean> {
    const sinceMs = this.#cooperativeSinceMs
    if (sinceMs === undefined || this.#client.system.clock.monotonicMs() - sinceMs > REBALANCE_TIMEOUT_MS) return false
    return this.#withCoordinator(async (coordinator) => {
      const { state, members } = await describeGroup(coordinator, this.#groupId)
      const assigned = members.flatMap((one) => one.partitions).filter(({ topic }) => this.#topics.includes(topic))
      if (state !== 'Stable' || assigned.length < this.#countOf(await this.#partitions(this.#topics))) return true
      // The second round may have ended without this member.
      await this.#sendHeartbeat(coordinator)
      return this.#mustRejoin
    })
  }

  /** Runs `step`, and follows the coordinator if it moves. The new coordinator knows the member and its generation. */
  #withCoordinator<T>(step: (coordinator: Connection, nodeId: number) => Promise<T>): Promise<T> {
    const attempt = async () => {
      try {
        this.#coordinator ??= await this.#client.findCoordinator('group', this.#groupId)
        return await step(this.#coordinator.connection, this.#coordinator.nodeId)
      } catch (error) {
        this.#coordinator = undefined
        throw error
      }
    }
    return retrying(this.#client, attempt)
  }

  /**
   * Tries once to join the group. Returns the member's assignment, or undefined if the member must send JoinGroup
   * again.
   */
  async #joinOnce(coordinator: Connection): Promise<Buffer | undefined> {
    const metadata = encodeSubscription(this.#topics)
    const joined = await coordinator.send(
      API_KEY.JOIN_GROUP,
      {
        groupId: this.#groupId,
        sessionTimeoutMs: SESSION_TIMEOUT_MS,
        rebalanceTimeoutMs: REBALANCE_TIMEOUT_MS,
        memberId: this.#memberId,
        protocolType: PROTOCOL_TYPE,
        protocols: ASSIGNORS.map((name) => ({ name, metadata })),
      },
      { timeoutMs: REBALANCE_TIMEOUT_MS + this.#client.timeoutMs },
    )
    if (joined.errorCode === ErrorCode.INCONSISTENT_GROUP_PROTOCOL)
      throw new ClientError(
        `Cannot join group ${this.#groupId}: its members use none of ${ASSIGNORS.join(', ')}. A share or streams group takes no consumers.`,
      )
    if (joined.errorCode === ErrorCode.MEMBER_ID_REQUIRED) {
      this.#memberId = joined.memberId
      return undefined
    }
    if (this.#needsRejoin(joined.errorCode)) return undefined
    this.#memberId = joined.memberId
    this.#generationId = joined.generationId
    const isCooperative = joined.protocolName === COOPERATIVE
    this.#cooperativeSinceMs = isCooperative ? this.#client.system.clock.monotonicMs() : undefined
    const isLeader = joined.leader === joined.memberId && !joined.skipAssignment
    const partitions = isLeader ? await this.#partitions(null) : undefined
    this.#assignedCount = partitions && this.#countOf(partitions)
    const synced = await coordinator.send(API_KEY.SYNC_GROUP, {
      ...this.#identity(),
      protocolType: PROTOCOL_TYPE,
      protocolName: joined.protocolName,
      assignments: partitions ? assignRanges(joined.members, partitions, isCooperative) : [],
    })
    return this.#needsRejoin(synced.errorCode) ? undefined : synced.assignment
  }

  async commit(offsets: readonly CommittedOffset[]): Promise<void> {
    if (offsets.length === 0) return
    await this.#withCoordinator(async (coordinator) => {
      for (const { errorCode } of await commitOffsets(coordinator, this.#groupId, offsets, this.#identity()))
        if (this.#needsRejoin(errorCode)) this.#mustRejoin = true
    })
  }

  /**
   * Leaves the group, so that the other members can take over the partitions without waiting for the session timeout.
   */
  async leave(): Promise<void> {
    this.#heartbeat?.cancel()
    this.#mustRejoin = true
    if (this.#coordinator === undefined || this.#memberId === '') return
    try {
      await removeMembers(this.#coordinator.connection, this.#groupId, [this.#memberId])
    } catch (error) {
      // A passing error can be ignored: if LeaveGroup is not delivered, the coordinator removes the member after the
      // session timeout.
      if (!isPassing(error)) throw error
    }
  }

  #scheduleHeartbeat(): void {
    this.#heartbeat?.cancel()
    this.#heartbeat = this.#client.system.timers.after(HEARTBEAT_MS, async () => {
      try {
        // On the usual connection a long Fetch response, or its throttle, could outlast the session.
        await this.#withCoordinator(async (_, id) => this.#sendHeartbeat(await this.#client.secondConnection(id)))
        void this.#lookForNewPartitions()
      } catch {
        // The heartbeat failed, so rejoin: `join` either finds the new coordinator or reports why it cannot.
        this.#mustRejoin = true
      }
      if (!this.#mustRejoin) this.#scheduleHeartbeat()
    })
  }

  async #sendHeartbeat(coordinator: Connection): Promise<void> {
    const identity = this.#identity()
    const { errorCode } = await coordinator.send(API_KEY.HEARTBEAT, identity)
    // A join may have overtaken this request.
    if (identity.generationId === this.#generationId && this.#needsRejoin(errorCode)) this.#mustRejoin = true
  }

  /**
   * Returns true if the error code means that the member must rejoin the group, and false if there is no error. Throws
   * ClientError for every other error code.
   */
  #needsRejoin(errorCode: number): boolean {
    if (errorCode === ErrorCode.UNKNOWN_MEMBER_ID) this.#memberId = ''
    if (REJOIN.has(errorCode)) return true
    check(errorCode, `Group ${this.#groupId}`)
    return false
  }

  #identity() {
    return { groupId: this.#groupId, generationId: this.#generationId, memberId: this.#memberId }
  }

  /** In a classic group only the leader starts a rebalance for them. No heartbeat waits for this, and a failure passes. */
  async #lookForNewPartitions(): Promise<void> {
    if (this.#assignedCount === undefined) return
    try {
      if (this.#countOf(await this.#partitions(this.#topics)) > (this.#assignedCount ?? Infinity))
        this.#mustRejoin = true
    } catch (error) {
      if (!(error instanceof ExpectedError)) throw error
    }
  }

  #countOf(partitions: ReadonlyMap<string, readonly number[]>): number {
    return this.#topics.reduce((sum, topic) => sum + (partitions.get(topic)?.length ?? 0), 0)
  }

  async #partitions(names: readonly string[] | null): Promise<Map<string, number[]>> {
    const topics = await this.#client.topics(names)
    return new Map(
      topics.map(({ name, partitions }) => [
        name,
        partitions.map(({ partitionIndex }) => partitionIndex).sort((one, other) => one - other),
      ]),
    )
  }
}
