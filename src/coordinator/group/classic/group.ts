import { ErrorCode } from '../../../../protocol/errors.ts'
import { nextInt32 } from '../../../../protocol/records/integers.ts'
import { assert } from '../../../base/assert.ts'
import { type Group, isAnonymous } from '../group.ts'
import { bytesOfClassicMember, bytesOfProtocols } from '../memory/estimates.ts'
import { Meter } from '../memory/meter.ts'
import type { CommitCommand } from '../offsets/commit.ts'
import type { CommittedOffset } from '../offsets/committed-offset.ts'
import type { GroupRecord } from '../records.ts'
import {
  type ClassicMember,
  type JoinAnswer,
  joinFailed,
  type MemberProtocol,
  metadataOf,
  type Reply,
  type SyncAnswer,
  syncFailed,
} from './member.ts'
import { type ClassicState, mayEnter } from './states.ts'
import { subscribedTopics } from './subscription.ts'

/**
 * The protocol type that consumers use. The metadata of such members follows the consumer protocol, so the coordinator
 * can read their subscriptions.
 */
const CONSUMER_PROTOCOL_TYPE = 'consumer'

/**
 * The members, generation and state of a classic group, and its requests that are waiting for a response. This object
 * exists only in the coordinator's memory. The state that must survive a restart is written to GroupMetadata records
 * (see stored.ts).
 *
 * The class maintains these invariants:
 * - If the group has members, `leaderId` names one of them.
 * - All members support the chosen protocol, except in PreparingRebalance, at the end of which it is chosen anew.
 * - `awaitingJoin` is the number of members with a waiting JoinGroup.
 * - Each instance id belongs to only one member.
 * - A pending member id is not in `members`.
 */
export class ClassicGroup implements Group {
  readonly type = 'classic'
  readonly groupId: string
  /** The protocol type, such as `consumer`. It is null until the first member joins. */
  protocolType: string | null = null
  protocolName: string | null = null
  generationId = 0
  leaderId: string | null = null
  /** Members by id, in the order of joining. */
  readonly members = new Map<string, ClassicMember>()
  /**
   * The member ids handed out in MEMBER_ID_REQUIRED responses (KIP-394). Each is pending until its client joins again
   * with that id.
   */
  readonly #pendingJoin = new Set<string>()
  /** Measures the memory used by the group's members and pending member ids. */
  readonly meter = new Meter()
  /** The ids of the members that have not yet sent SyncGroup in this generation. */
  readonly pendingSync = new Set<string>()
  /** Whether a member has joined since the timer for group.initial.rebalance.delay.ms was last started. */
  joinedInWindow = false
  /** The wall-clock time of the last change of state, or -1 if it is unknown. */
  stateSinceMs: number
  /** Topics that the members of this generation subscribe to; undefined if unknown. */
  subscriptions: ReadonlySet<string> | undefined
  #state: ClassicState = 'Empty'
  #previousState: ClassicState = 'Empty'
  #awaitingJoin = 0
  readonly #instances = new Map<string, string>()
  /** Number of members that support each protocol. */
  readonly #support = new Map<string, number>()

  constructor(groupId: string, nowMs: number) {
    this.groupId = groupId
    this.stateSinceMs = nowMs
  }

  get pendingJoin(): ReadonlySet<string> {
    return this.#pendingJoin
  }

  get state(): ClassicState {
    return this.#state
  }

  get previousState(): ClassicState {
    return this.#previousState
  }

  /** The number of members whose JoinGroup is waiting for the rebalance to complete. */
  get awaitingJoin(): number {
    return this.#awaitingJoin
  }

  isIn(...states: ClassicState[]): boolean {
    return states.includes(this.#state)
  }

  transitionTo(state: ClassicState, nowMs: number): void {
    assert(mayEnter(this.#state, state), `a classic group cannot go from ${this.#state} to ${state}`)
    this.#previousState = this.#state
    this.#state = state
    this.stateSinceMs = nowMs
  }

  /** Sets the state of a group that was loaded from the log. Such a group is always Empty or Stable. */
  restoreState(state: 'Empty' | 'Stable', sinceMs: number): void {
    this.#state = state
    this.#previousState = state
    this.stateSinceMs = sinceMs
  }

  get usesConsumerProtocol(): boolean {
    return this.protocolType === CONSUMER_PROTOCOL_TYPE
  }

  /** Longest rebalance timeout of all members. */
  get rebalanceTimeoutMs(): number {
    let longest = 0
    for (const { rebalanceTimeoutMs } of this.members.values()) longest = Math.max(longest, rebalanceTimeoutMs)
    return longest
  }

  get allJoined(): boolean {
    return this.members.size === this.#awaitingJoin && this.pendingJoin.size === 0
  }

  memberIdOf(instanceId: string): string | undefined {
    return this.#instances.get(instanceId)
  }

  /**
   * Checks that the member is in the group. If an instance id is given, also checks that the id belongs to this member.
   * Returns NONE if the checks pass.
   */
  checkMember(memberId: string, instanceId: string | null): ErrorCode {
    if (instanceId !== null) {
      const owner = this.#instances.get(instanceId)
      if (owner === undefined) return ErrorCode.UNKNOWN_MEMBER_ID
      if (owner !== memberId) return ErrorCode.FENCED_INSTANCE_ID
    }
    return this.members.has(memberId) ? ErrorCode.NONE : ErrorCode.UNKNOWN_MEMBER_ID
  }

  /**
   * Returns whether a joining member is compatible with the group. `protocolType` must be the group's protocol type,
   * and at least one of `protocols` must be supported by all current members. An Empty group accepts any non-empty
   * protocol type and protocol list.
   */
  supports(protocolType: string, protocols: readonly MemberProtocol[]): boolean {
    if (this.#state === 'Empty') return protocolType !== '' && protocols.length > 0
    return protocolType === this.protocolType && protocols.some(({ name }) => this.#commonToAll(name))
  }

  addPending(memberId: string): void {
    this.#pendingJoin.add(memberId)
    this.meter.add(bytesOfClassicMember(this.groupId, memberId))
  }

  #removePending(memberId: string): void {
    if (this.#pendingJoin.delete(memberId)) this.meter.add(-bytesOfClassicMember(this.groupId, memberId))
  }

  add(member: ClassicMember, protocolType: string): void {
    assert(!this.members.has(member.memberId), 'the member has already joined the group')
    if (this.members.size === 0) this.protocolType = protocolType
    assert(this.protocolType === protocolType, 'the members of the group have different protocol types')
    if (member.groupInstanceId !== null) this.#instances.set(member.groupInstanceId, member.memberId)
    this.leaderId ??= member.memberId
    this.members.set(member.memberId, member)
    this.#count(member, 1)
    if (member.join) this.#awaitingJoin++
    this.#removePending(member.memberId)
  }

  /**
   * Removes a member or a pending member id. The member's waiting JoinGroup or SyncGroup fails with UNKNOWN_MEMBER_ID.
   */
  remove(memberId: string): void {
    this.#removePending(memberId)
    this.pendingSync.delete(memberId)
    const member = this.members.get(memberId)
    if (!member) return
    this.answerJoin(member, joinFailed('', ErrorCode.UNKNOWN_MEMBER_ID))
    this.answerSync(member, syncFailed(ErrorCode.UNKNOWN_MEMBER_ID))
    this.members.delete(memberId)
    this.#count(member, -1)
    if (member.groupInstanceId !== null) this.#instances.delete(member.groupInstanceId)
    if (this.leaderId === memberId) this.leaderId = this.members.keys().next().value ?? null
  }

  /** Updates protocols and timeouts of a member. */
  update(
    member: ClassicMember,
    offer: Pick<ClassicMember, 'protocols' | 'rebalanceTimeoutMs' | 'sessionTimeoutMs' | 'library'>,
  ): void {
    this.#count(member, -1)
    member.protocols = offer.protocols
    this.#count(member, 1)
    member.rebalanceTimeoutMs = offer.rebalanceTimeoutMs
    member.sessionTimeoutMs = offer.sessionTimeoutMs
    member.library = offer.library
  }

  /**
   * Gives a static member a new member id. A waiting JoinGroup or SyncGroup of the old id fails with
   * FENCED_INSTANCE_ID.
   */
  replaceStatic(old: ClassicMember, newMemberId: string): ClassicMember {
    assert(old.groupInstanceId !== null, 'cannot replace a dynamic member')
    this.answerJoin(old, joinFailed(old.memberId, ErrorCode.FENCED_INSTANCE_ID))
    this.answerSync(old, syncFailed(ErrorCode.FENCED_INSTANCE_ID))
    const member: ClassicMember = { ...old, memberId: newMemberId, join: undefined, sync: undefined }
    this.members.delete(old.memberId)
    this.members.set(newMemberId, member)
    this.#count(old, -1)
    this.#count(member, 1)
    this.#instances.set(old.groupInstanceId, newMemberId)
    if (this.pendingSync.delete(old.memberId)) this.pendingSync.add(newMemberId)
    if (this.leaderId === old.memberId) this.leaderId = newMemberId
    return member
  }

  /**
   * Holds a JoinGroup until the rebalance completes. Any earlier JoinGroup from this member gets an error response,
   * because the client has given up on that request.
   */
  park(member: ClassicMember, reply: Reply<JoinAnswer>): void {
    this.answerJoin(member, joinFailed(member.memberId, ErrorCode.REBALANCE_IN_PROGRESS))
    member.join = reply
    this.#awaitingJoin++
  }

  answerJoin(member: ClassicMember, answer: JoinAnswer): void {
    const reply = member.join
    if (!reply) return
    member.join = undefined
    this.#awaitingJoin--
    reply(answer)
  }

  /** Answers the member's waiting SyncGroup request. Returns false if no such request was waiting. */
  answerSync(member: ClassicMember, answer: SyncAnswer): boolean {
    const reply = member.sync
    if (!reply) return false
    member.sync = undefined
    reply(answer)
    return true
  }

  /**
   * Chooses the protocol for the next generation by vote. Each member votes for the first protocol in its list that all
   * members support, and the protocol with the most votes wins.
   */
  selectProtocol(): string {
    const votes = new Map<string, number>()
    for (const { protocols } of this.members.values()) {
      const choice = protocols.find(({ name }) => this.#commonToAll(name))?.name
      assert(choice !== undefined, 'the members of the group have no protocol in common')
      votes.set(choice, (votes.get(choice) ?? 0) + 1)
    }
    let best: string | undefined
    for (const [name, count] of votes) {
      if (best === undefined || count > votes.get(best)!) best = name
    }
    assert(best !== undefined, 'a group without members cannot choose a protocol')
    return best
  }

  /**
   * Makes sure that the group's leader is a member that has rejoined in this rebalance, and chooses a new leader if
   * necessary. Returns false if no member has rejoined.
   */
  electJoinedLeader(): boolean {
    const leader = this.leaderId === null ? undefined : this.members.get(this.leaderId)
    if (!leader) return false
    if (leader.join) return true
    for (const member of this.members.values()) {
      if (!member.join) continue
      this.leaderId = member.memberId
      return true
    }
    return false
  }

  /** Starts the next generation with the current members. */
  startGeneration(nowMs: number): void {
    this.generationId = nextInt32(this.generationId)
    this.protocolName = this.members.size > 0 ? this.selectProtocol() : null
    this.refreshSubscriptions()
    this.transitionTo(this.members.size > 0 ? 'CompletingRebalance' : 'Empty', nowMs)
  }

  refreshSubscriptions(): void {
    const metadata = [...this.members.values()].map((member) => metadataOf(member, this.protocolName))
    this.subscriptions = this.usesConsumerProtocol ? subscribedTopics(metadata) : undefined
  }

  /**
   * Returns whether any member subscribes to a topic, in which case the topic's committed offsets are still needed.
   * Consumers with unknown subscriptions are assumed to subscribe to everything.
   */
  isSubscribedTo(topic: string): boolean {
    return this.subscriptions ? this.subscriptions.has(topic) : this.usesConsumerProtocol
  }

  /**
   * Whether the group can be removed. It must have no members and no pending members (clients that were given a member
   * id but have yet to join with it).
   */
  get isUnused(): boolean {
    return this.#state === 'Empty' && this.pendingJoin.size === 0
  }

  listed() {
    return { protocolType: this.protocolType ?? '', groupState: this.#state }
  }

  checkCommit(command: CommitCommand): ErrorCode {
    const { memberId, groupInstanceId, generationId, producer } = command
    if (generationId < 0 && this.#state === 'Empty') return ErrorCode.NONE
    if (isAnonymous(command)) return producer ? ErrorCode.NONE : ErrorCode.UNKNOWN_MEMBER_ID
    const code = this.checkMember(memberId, groupInstanceId)
    if (code !== ErrorCode.NONE) return code
    if (generationId !== this.generationId) return ErrorCode.ILLEGAL_GENERATION
    // Refuse a non-transactional commit during CompletingRebalance: the member has no new assignment yet, so its
    // offsets belong to the previous generation.
    return this.#state === 'CompletingRebalance' && !producer ? ErrorCode.REBALANCE_IN_PROGRESS : ErrorCode.NONE
  }

  checkOffsetDelete(): ErrorCode {
    return this.usesConsumerProtocol ? ErrorCode.NONE : this.checkDelete()
  }

  checkDelete(): ErrorCode {
    return this.#state === 'Empty' ? ErrorCode.NONE : ErrorCode.NON_EMPTY_GROUP
  }

  expiryBase({ commitTimestamp }: CommittedOffset): number | undefined {
    if (this.protocolType === null) return commitTimestamp
    if (this.#state === 'Empty') return this.stateSinceMs === -1 ? commitTimestamp : this.stateSinceMs
    return this.#state === 'Stable' && this.subscriptions ? commitTimestamp : undefined
  }

  tombstones(): GroupRecord[] {
    return [{ type: 'group', groupId: this.groupId, value: null }]
  }

  /** Returns the list of members that the group's leader receives in its JoinGroup response. */
  describeForLeader(): JoinAnswer['members'] {
    return [...this.members.values()].map((member) => ({
      memberId: member.memberId,
      groupInstanceId: member.groupInstanceId,
      metadata: metadataOf(member, this.protocolName),
    }))
  }

  #commonToAll(protocolName: string): boolean {
    return (this.#support.get(protocolName) ?? 0) === this.members.size
  }

  #count({ memberId, clientId, protocols }: ClassicMember, change: 1 | -1): void {
    this.meter.add(change * (bytesOfClassicMember(this.groupId, memberId + clientId) + bytesOfProtocols(protocols)))
    for (const name of new Set(protocols.map((protocol) => protocol.name))) {
      const count = (this.#support.get(name) ?? 0) + change
      if (count === 0) this.#support.delete(name)
      else this.#support.set(name, count)
    }
  }
}
