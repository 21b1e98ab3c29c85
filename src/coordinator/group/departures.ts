import { dropOldest } from '../../base/bounded.ts'
import type { Logger } from '../../base/logger.ts'
import type { Clock, Timer, Timers } from '../../base/time.ts'
import { Presence } from '../../clients/presence.ts'
import { SHORTCUT, type Shortcuts } from '../../clients/shortcuts.ts'
import type { CoordinatorRuntime } from '../runtime/runtime.ts'
import { type AnyMember, anyMember } from './any-member.ts'
import type { GroupConfig } from './config.ts'
import { type Decision, NOTHING } from './environment.ts'
import type { GroupShard } from './group-shard.ts'
import type { Clients, MemberConnection } from './ports.ts'
import type { GroupRecord } from './records.ts'

const GRACE_KEY = SHORTCUT.EARLY_REMOVAL
const CHECK_MS = 50
/** With a longer grace, no request waits for it. librdkafka allows 5 s when it joins again. */
const MAX_HELD_GRACE_MS = 2000
/** The grace if nothing is blocked. A living client is back by then: classic heartbeats come every 3 s by default. */
const STABLE_GRACE_MS = 4000
/** Limits the removed and the ended members that are remembered, the groups in which one has returned, and those that got advice. */
const MAX_REMEMBERED = 1000
const DISCONNECTED = 'disconnected without leaving'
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
  partitionFor(groupId: string): number
}

/** A request that a member that has gone would get in the way of. */
export type Need =
  | { readonly kind: 'join'; readonly instanceId: string | null }
  /** Tools describe a group before they reset it. */
  | { readonly kind: 'description' }
  /** A reset or a deletion, which needs an empty group. */
  | { readonly kind: 'change' }

interface Disconnected {
  readonly connection: MemberConnection
  readonly sinceMs: number
}

/** A group with members whose clients have ended their connections. */
interface Watched {
  readonly members: Map<string, Disconnected>
  /** The requests that wait for the end of these members' grace. */
  readonly held: { readonly need: Need; resume(): void }[]
}

const keyOf = (groupId: string, memberId: string): string => JSON.stringify([groupId, memberId])

/**
 * Knows which members are connected, and removes those that are gone without leaving their groups, before their sessions
 * end (ADR 29). A member counts as gone when its client has ended the last connection that carried its requests, and
 * shows no other sign of life. It goes only when it is in the way, because a living client can pass for a dead one.
 */
export class Departures {
  readonly #options: Options
  readonly #presence = new Presence<MemberConnection>()
  readonly #watched = new Map<string, Watched>()
  readonly #removed = new Set<string>()
  /** The holders of instance ids whose clients have ended their connections. */
  readonly #endedHolders = new Set<string>()
  /** The groups in which a removed member has returned. They wait for sessions. */
  readonly #misjudged = new Set<string>()
  readonly #advised = new Set<string>()
  #timer: Timer | undefined

  constructor(options: Options) {
    this.#options = options
    this.#presence.onAbsent((key, last) => this.#lost(key, last))
  }

  /** Notes that a request of a member came on a connection, which may have closed since. */
  heard(groupId: string, memberId: string, connection: MemberConnection | undefined): void {
    if (memberId === '' || connection === undefined) return
    const key = keyOf(groupId, memberId)
    if (connection.isOpen) {
      this.#watched.get(groupId)?.members.delete(memberId)
      this.#endedHolders.delete(key)
      if (this.#removed.delete(key)) this.#returned(groupId, memberId)
    }
    if (this.#presence.has(key) || this.find(groupId, memberId)) this.#presence.heard(key, connection)
  }

  /** Returns undefined unless this node coordinates the group, and the group has that member. */
  find(groupId: string, memberId: string): AnyMember | undefined {
    return this.#read(groupId, (shard) => anyMember(shard, groupId, memberId))
  }

  isConnected(groupId: string, memberId: string): boolean {
    return this.#presence.has(keyOf(groupId, memberId))
  }

  /**
   * Removes the members that are gone and in the way of a request. If the group has disconnected members, it returns a
   * promise that resolves at the end of their grace.
   */
  makeWay(groupId: string, need: Need): Promise<void> | undefined {
    const watched = this.#watched.get(groupId)
    if (watched === undefined) return undefined
    return new Promise((resume) => {
      watched.held.push({ need, resume })
      this.#check(groupId, watched)
    })
  }

  /** Logs why a static member was refused, if the holder of its instance id has ended its connection. */
  explainUnreleased(groupId: string, instanceId: string | null): void {
    const holder = this.#read(groupId, (shard) =>
      (shard.consumer(groupId) ?? shard.streams(groupId))?.staticMember(instanceId),
    )
    if (holder === undefined || !this.#endedHolders.has(keyOf(groupId, holder.memberId))) return
    const seconds = this.find(groupId, holder.memberId)!.sessionTimeoutMs! / 1000
    this.#options.logger.warn(
      'refused a static member, although the holder of its instance id is no longer connected. ' +
        `The id is free ${seconds} s after the holder's last heartbeat`,
      { group: groupId, instance: instanceId },
    )
  }

  /** Removes a member of a group of any type, if this node is its coordinator. */
  remove(groupId: string, memberId: string, reason: string, rebalanceReason: string): Promise<void> {
    return this.#expel(groupId, memberId, { reason }, (member) => member.remove(rebalanceReason))
  }

  close(): void {
    this.#timer?.cancel()
    for (const { held } of this.#watched.values()) for (const { resume } of held) resume()
    this.#watched.clear()
  }

  #lost(key: string, connection: MemberConnection): void {
    const { config, shortcuts, clock } = this.#options
    const [groupId, memberId] = JSON.parse(key) as [string, string]
    const member = connection.isEndedByClient ? this.find(groupId, memberId) : undefined
    if (member?.release) remember(this.#endedHolders, key)
    if (member === undefined || config[GRACE_KEY] < 0 || !shortcuts(GRACE_KEY, connection.library)) return
    const watched: Watched = this.#watched.get(groupId) ?? { members: new Map(), held: [] }
    if (watched.members.has(memberId)) return
    watched.members.set(memberId, { connection, sinceMs: clock.monotonicMs() })
    this.#watched.set(groupId, watched)
    this.#checkLater()
  }

  #read<T>(groupId: string, look: (shard: GroupShard) => T): T | undefined {
    const { runtime, partitionFor } = this.#options
    return runtime.read(partitionFor(groupId), look, () => undefined)
  }

  /** Polls, for one session at most, so that the four types of groups need not report each change of their state. */
  #checkLater(): void {
    this.#timer ??= this.#options.timers.after(CHECK_MS, () => {
      this.#timer = undefined
      for (const [groupId, watched] of this.#watched) this.#check(groupId, watched)
      if (this.#watched.size > 0) this.#checkLater()
    })
  }

  #check(groupId: string, { members, held }: Watched): void {
    const { clock, config, clients } = this.#options
    const needs = held.map(({ need }) => need)
    const memberIds = this.#read(groupId, (shard) => shard.group(groupId)?.members?.keys()) ?? []
    const hasSurvivor = [...memberIds].some((memberId) => this.isConnected(groupId, memberId))
    const writes: Promise<void>[] = []
    let [isAnyInGrace, isAnyInDoubt] = [false, false]
    for (const [memberId, { connection, sinceMs }] of members) {
      const member = this.find(groupId, memberId)
      const silentMs = clock.monotonicMs() - sinceMs
      if (member === undefined || this.#misjudged.has(groupId)) members.delete(memberId)
      else if (silentMs < config[GRACE_KEY]) isAnyInGrace = true
      else {
        const waitMs = waitBeforeRemoval(member, needs, hasSurvivor)
        if (waitMs === undefined || !clients.hasGone(connection, member.partitions().length > 0)) continue
        if (silentMs >= waitMs) writes.push(this.#drop(groupId, memberId, member, needs))
        else isAnyInDoubt = true
      }
    }
    if (members.size === 0) this.#watched.delete(groupId)
    if (isAnyInGrace && config[GRACE_KEY] <= MAX_HELD_GRACE_MS) return
    resumeAfter(Promise.all(writes), held, isAnyInDoubt)
  }

  /** A static member with a successor only gives up its instance id, so that the successor gets its partitions. */
  #drop(groupId: string, memberId: string, gone: AnyMember, needs: readonly Need[]): Promise<void> {
    const { sessionTimeoutMs = 0 } = gone
    const isSucceeded = hasSuccessor(gone, needs)
    this.#watched.get(groupId)!.members.delete(memberId)
    remember(this.#removed, keyOf(groupId, memberId))
    const instead = isSucceeded ? 'refused its successor with UNRELEASED_INSTANCE_ID for' : 'waited for it for'
    let note = `Apache Kafka would have ${instead} up to ${sessionTimeoutMs / 1000} s`
    if (sessionTimeoutMs > 0 && !this.#advised.has(groupId)) {
      remember(this.#advised, groupId)
      note += `. ${HOW_TO_LEAVE}`
    }
    return this.#expel(groupId, memberId, { reason: DISCONNECTED, note }, (member) =>
      isSucceeded ? member.release!() : member.remove(`member ${memberId} ${DISCONNECTED}`),
    )
  }

  #expel(
    groupId: string,
    memberId: string,
    why: { reason: string; note?: string },
    decide: (member: AnyMember) => Decision,
  ): Promise<void> {
    const { runtime, partitionFor } = this.#options
    return runtime.write(
      partitionFor(groupId),
      (shard) => {
        const member = anyMember(shard, groupId, memberId)
        if (member?.sessionTimeoutMs !== undefined)
          shard.env.expelled({ groupId, memberId, clientId: member.clientId, ...why })
        return member ? decide(member) : NOTHING
      },
      () => undefined,
    )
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
}

const hasSuccessor = ({ instanceId, release }: AnyMember, needs: readonly Need[]): boolean =>
  release !== undefined && needs.some((need) => need.kind === 'join' && need.instanceId === instanceId)

/** Returns how long a member must have been gone, apart from its grace, or undefined if it is in nobody's way. */
function waitBeforeRemoval(member: AnyMember, needs: readonly Need[], hasSurvivor: boolean): number | undefined {
  const has = (wanted: Need['kind']) => needs.some(({ kind }) => kind === wanted)
  if (member.isAwaited) return 0
  // A static member has asked to keep its partitions through a restart.
  if (member.instanceId !== null) return hasSuccessor(member, needs) || (has('change') && !hasSurvivor) ? 0 : undefined
  if (has('join') || has('change')) return 0
  return has('description') || (hasSurvivor && member.partitions().length > 0) ? STABLE_GRACE_MS : undefined
}

/** Resumes held requests after the removals, since a description shows only what is committed. */
function resumeAfter(written: Promise<unknown>, held: Watched['held'], keepsDescriptions: boolean): void {
  for (const request of held.splice(0)) {
    if (keepsDescriptions && request.need.kind === 'description') held.push(request)
    else void written.then(request.resume)
  }
}

function remember(keys: Set<string>, key: string): void {
  keys.add(key)
  dropOldest(keys, MAX_REMEMBERED)
}
