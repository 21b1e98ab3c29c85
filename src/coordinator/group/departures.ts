import type { Logger } from '../../base/logger.ts'
import type { Clock, Timer, Timers } from '../../base/time.ts'
import { SHORTCUT, type Shortcuts } from '../../clients/shortcuts.ts'
import type { CoordinatorRuntime } from '../runtime/runtime.ts'
import { type AnyMember, anyMember } from './any-member.ts'
import type { GroupConfig } from './config.ts'
import { NOTHING } from './environment.ts'
import type { GroupShard } from './group-shard.ts'
import type { Clients, MemberConnection } from './ports.ts'
import type { GroupRecord } from './records.ts'

const GRACE_KEY = SHORTCUT.EARLY_REMOVAL
const CHECK_MS = 50
/** With a longer grace, a joining member does not wait for it. librdkafka allows 5 s when it joins again. */
const MAX_HELD_GRACE_MS = 2000
/** A connection usually carries one member. Earlier ones beyond this number keep their sessions. */
const MAX_MEMBERS_OF_CONNECTION = 16
const MAX_EXPLAINED_GROUPS = 100
/** Limits the removed members that are remembered, and the groups in which one has returned. */
const MAX_REMEMBERED = 1000
const HOW_TO_LEAVE =
  'To leave at once, close the consumer on SIGTERM and SIGINT (kafkajs: disconnect(); NestJS: enableShutdownHooks(); ' +
  'Kafka Streams: close() with the option to leave the group)'

interface Options {
  readonly config: GroupConfig
  readonly runtime: CoordinatorRuntime<GroupShard, GroupRecord>
  readonly shortcuts: Shortcuts
  readonly clients: Clients
  readonly clock: Clock
  readonly timers: Timers
  readonly logger: Logger
  readonly onDropped?: ((groupId: string) => void) | undefined
  partitionFor(groupId: string): number
}

interface Member {
  readonly groupId: string
  readonly memberId: string
}

interface Disconnected extends Member {
  readonly connection: MemberConnection
  readonly sinceMs: number
}

const keyOf = (groupId: string, memberId: string): string => `${groupId.length}/${groupId}/${memberId}`

/**
 * Removes members that are gone without leaving their groups, before their sessions end (ADR 29). A member counts as
 * gone when its client has ended the last connection that carried its requests, and shows no other sign of life. It goes
 * when a rebalance needs it.
 */
export class Departures {
  readonly #options: Options
  readonly #open = new Map<MemberConnection, Map<string, Member>>()
  readonly #disconnected = new Map<string, Disconnected>()
  readonly #removed = new Set<string>()
  /** The groups in which a removed member has returned. They wait for sessions. */
  readonly #misjudged = new Set<string>()
  /** The joins that wait for `makeWay`, by group. */
  readonly #heldJoins = new Map<string, (() => void)[]>()
  readonly #explained = new Set<string>()
  #timer: Timer | undefined

  constructor(options: Options) {
    this.#options = options
  }

  /** Notes that a request of a member came on a connection, which may have closed since. */
  heard(groupId: string, memberId: string, connection: MemberConnection | undefined): void {
    if (this.#options.config[GRACE_KEY] < 0 || memberId === '' || connection?.whenClosed === undefined) return
    const key = keyOf(groupId, memberId)
    if (!connection.isOpen) {
      this.#lost(key, { groupId, memberId }, connection)
      return
    }
    this.#disconnected.delete(key)
    if (this.#removed.delete(key)) this.#returned(groupId, memberId)
    const members = this.#open.get(connection) ?? this.#watch(connection)
    members.set(key, { groupId, memberId })
    if (members.size > MAX_MEMBERS_OF_CONNECTION) members.delete(members.keys().next().value!)
  }

  /**
   * Removes the members that are gone from a group that another is about to join. If the group has disconnected
   * members, it returns a promise that resolves at the end of their grace.
   */
  makeWay(groupId: string): Promise<void> | undefined {
    if (this.#options.config[GRACE_KEY] > MAX_HELD_GRACE_MS) return undefined
    if (![...this.#disconnected.values()].some((member) => member.groupId === groupId)) return undefined
    return new Promise((resume) => {
      this.#heldJoins.set(groupId, [...(this.#heldJoins.get(groupId) ?? []), resume])
      this.#check()
    })
  }

  /** Removes a member of a group of any type, if this node is its coordinator. */
  remove(
    groupId: string,
    memberId: string,
    reason: string,
    rebalanceReason = `member ${memberId} ${reason}`,
  ): Promise<void> {
    const { runtime, partitionFor } = this.#options
    return runtime.write(
      partitionFor(groupId),
      (shard) => {
        const member = anyMember(shard, groupId, memberId)
        if (member?.sessionTimeoutMs !== undefined)
          shard.env.expelled({ groupId, memberId, clientId: member.clientId, reason })
        return member?.remove(rebalanceReason) ?? NOTHING
      },
      () => undefined,
    )
  }

  close(): void {
    this.#timer?.cancel()
    this.#open.clear()
    this.#disconnected.clear()
    this.#resumeJoins(new Set())
  }

  #watch(connection: MemberConnection): Map<string, Member> {
    const members = new Map<string, Member>()
    this.#open.set(connection, members)
    connection.whenClosed!(() => {
      if (this.#open.delete(connection)) for (const [key, member] of members) this.#lost(key, member, connection)
    })
    return members
  }

  #lost(key: string, member: Member, connection: MemberConnection): void {
    if (!connection.isEndedByClient || !this.#options.shortcuts(GRACE_KEY, connection.library)) return
    if (this.#disconnected.has(key) || this.#find(member)?.isStatic !== false) return
    for (const members of this.#open.values()) if (members.has(key)) return
    this.#disconnected.set(key, { ...member, connection, sinceMs: this.#options.clock.monotonicMs() })
    this.#checkLater()
  }

  #find({ groupId, memberId }: Member): AnyMember | undefined {
    const { runtime, partitionFor } = this.#options
    return runtime.read(
      partitionFor(groupId),
      (shard) => anyMember(shard, groupId, memberId),
      () => undefined,
    )
  }

  /** Polls, for one session at most, so that the four types of groups need not report each change of their state. */
  #checkLater(): void {
    this.#timer ??= this.#options.timers.after(CHECK_MS, () => {
      this.#timer = undefined
      this.#check()
      if (this.#disconnected.size > 0) this.#checkLater()
    })
  }

  #check(): void {
    const { clock, config, clients } = this.#options
    const groupsInGrace = new Set<string>()
    for (const [key, disconnected] of this.#disconnected) {
      const { groupId, connection, sinceMs } = disconnected
      const member = this.#find(disconnected)
      if (member === undefined || this.#misjudged.has(groupId)) this.#disconnected.delete(key)
      else if (clock.monotonicMs() - sinceMs < config[GRACE_KEY]) groupsInGrace.add(groupId)
      else if (
        (member.isAwaited || this.#heldJoins.has(groupId)) &&
        clients.hasGone(connection, member.partitions().length > 0)
      )
        this.#drop(key, disconnected, member)
    }
    this.#resumeJoins(groupsInGrace)
  }

  #drop(key: string, gone: Member, member: AnyMember): void {
    this.#disconnected.delete(key)
    remember(this.#removed, key)
    this.#explain(gone, member)
    this.#options.onDropped?.(gone.groupId)
    void this.remove(gone.groupId, gone.memberId, 'disconnected without leaving')
  }

  #resumeJoins(exceptOf: ReadonlySet<string>): void {
    for (const [groupId, joins] of this.#heldJoins) {
      if (exceptOf.has(groupId)) continue
      this.#heldJoins.delete(groupId)
      for (const resume of joins) resume()
    }
  }

  #returned(groupId: string, memberId: string): void {
    if (this.#misjudged.has(groupId)) return
    remember(this.#misjudged, groupId)
    this.#options.logger.warn(
      'a member that was removed for ending its connection has returned, and has lost its partitions. From now on its ' +
        `group waits for the sessions of its members, as on Apache Kafka. With ${GRACE_KEY}=-1 all groups do`,
      { group: groupId, member: memberId },
    )
  }

  #explain({ groupId, memberId }: Member, { sessionTimeoutMs }: AnyMember): void {
    if (sessionTimeoutMs === undefined || this.#explained.has(groupId)) return
    if (this.#explained.size === MAX_EXPLAINED_GROUPS) return
    this.#explained.add(groupId)
    this.#options.logger.info(
      'removed a member whose client has disconnected without leaving its group. ' +
        `Apache Kafka would have waited up to ${sessionTimeoutMs / 1000} s for it. ${HOW_TO_LEAVE}`,
      { group: groupId, member: memberId },
    )
  }
}

function remember(keys: Set<string>, key: string): void {
  keys.add(key)
  if (keys.size > MAX_REMEMBERED) keys.delete(keys.values().next().value!)
}
