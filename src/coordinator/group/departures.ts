import type { Logger } from '../../base/logger.ts'
import type { Clock, Timer, Timers } from '../../base/time.ts'
import type { CoordinatorRuntime } from '../runtime/runtime.ts'
import { type AnyMember, anyMember } from './any-member.ts'
import type { GroupConfig } from './config.ts'
import { NOTHING } from './environment.ts'
import type { GroupShard } from './group-shard.ts'
import type { MemberConnection } from './ports.ts'
import type { GroupRecord } from './records.ts'

const GRACE_KEY = 'odradek.group.disconnect.grace.ms'
const CHECK_MS = 50
/** A connection usually carries one member. Earlier ones beyond this number keep their sessions. */
const MAX_MEMBERS_OF_CONNECTION = 16
const MAX_EXPLAINED_GROUPS = 100
const HOW_TO_LEAVE =
  'To leave at once, close the consumer on SIGTERM and SIGINT (kafkajs: disconnect(); NestJS: enableShutdownHooks(); ' +
  'Kafka Streams: close() with the option to leave the group)'

interface Options {
  readonly config: GroupConfig
  readonly runtime: CoordinatorRuntime<GroupShard, GroupRecord>
  readonly clock: Clock
  readonly timers: Timers
  readonly logger: Logger
  readonly onDropped: ((groupId: string) => void) | undefined
  partitionFor(groupId: string): number
}

interface Member {
  readonly groupId: string
  readonly memberId: string
}

const keyOf = (groupId: string, memberId: string): string => `${groupId.length}/${groupId}/${memberId}`

/**
 * Removes members that are gone without leaving their groups, before their sessions end (ADR 29). A member counts as
 * gone when its client has ended the last connection that carried its requests, and it goes when a rebalance needs it.
 */
export class Departures {
  readonly #options: Options
  readonly #open = new Map<MemberConnection, Map<string, Member>>()
  readonly #gone = new Map<string, Member & { readonly sinceMs: number }>()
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
    this.#gone.delete(key)
    const members = this.#open.get(connection) ?? this.#watch(connection)
    members.set(key, { groupId, memberId })
    if (members.size > MAX_MEMBERS_OF_CONNECTION) members.delete(members.keys().next().value!)
  }

  /** Removes a member of a group of any type, if this node is its coordinator. */
  remove(groupId: string, memberId: string, reason: string): Promise<void> {
    const { runtime, partitionFor } = this.#options
    return runtime.write(
      partitionFor(groupId),
      (shard) => anyMember(shard, groupId, memberId)?.remove(reason) ?? NOTHING,
      () => undefined,
    )
  }

  close(): void {
    this.#timer?.cancel()
    this.#open.clear()
    this.#gone.clear()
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
    if (!connection.isEndedByClient || this.#gone.has(key) || this.#find(member)?.isStatic !== false) return
    for (const members of this.#open.values()) if (members.has(key)) return
    this.#gone.set(key, { ...member, sinceMs: this.#options.clock.monotonicMs() })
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
      if (this.#gone.size > 0) this.#checkLater()
    })
  }

  #check(): void {
    const { clock, config } = this.#options
    for (const [key, gone] of this.#gone) {
      const member = this.#find(gone)
      if (member === undefined) this.#gone.delete(key)
      else if (member.isAwaited && clock.monotonicMs() - gone.sinceMs >= config[GRACE_KEY]) {
        this.#gone.delete(key)
        this.#explain(gone, member)
        this.#options.onDropped?.(gone.groupId)
        void this.remove(gone.groupId, gone.memberId, `member ${gone.memberId} disconnected without leaving`)
      }
    }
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
