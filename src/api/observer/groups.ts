import {
  CRASH_PAUSE_MS,
  type GroupEvidence,
  type ObservedGroupEvent,
  RECENT_MS,
  STALL_MS,
} from '../../../protocol/observations.ts'
import { BoundedMap, MAX_TEXT, pushBounded, shortened } from '../../base/bounded.ts'
import type { ClientConnection } from '../../base/request.ts'
import { clientText } from '../../clients/identity.ts'
import type { GroupEvent } from '../../coordinator/group/group-event.ts'
import type { Right } from '../authorize.ts'
import type { ClientHistory } from './clients.ts'
import { PastOffsets } from './past-offsets.ts'

const MAX_GROUPS = 2000
const MAX_EVENTS = 40
const MAX_DROPOUTS = 10
/** The maximum number of committed offsets that are tracked for diagnostics, over all groups together. */
const MAX_OFFSETS = 20_000
const MINUTE_MS = 60_000
/** A group is considered to be in a crash loop once a consumer has left and quickly rejoined this many times. */
const CRASH_LOOP_RETURNS = 2
/**
 * One crash can make several members drop out of a group. Dropouts are therefore counted as one incident for this long
 * after the first dropout.
 */
const SAME_DROPOUT_MS = 5000
/** One seek can set back many partitions. Setbacks within this time count once. */
const SAME_SETBACK_MS = 6000
/** A consumer that shuts down closes its connections within this time after its last heartbeat. */
const SHUTDOWN_MS = 30_000
/** A deserted group is not reported for ever, because another application on its host may have the same client id. */
const DESERTED_MS = 24 * 60 * MINUTE_MS

interface GroupHistory {
  readonly groupId: string
  /**
   * The time at which the group first became active, or resumed after more than CRASH_PAUSE_MS of inactivity. For ten minutes
   * after this time, the group is not reported as stalled.
   */
  activeSinceMs: number
  /** The last time at which a member of the group sent a heartbeat, joined or left. */
  activeMs: number
  changedMs: number
  /** The time at which a member last left the group. The next join resets this field to undefined. */
  leftMs?: number | undefined
  /** The member that was heard last, for SHUTDOWN_MS. A later look would be too late: idle connections get closed. */
  lastHeard?: { readonly connection: ClientConnection; readonly client: ClientHistory } | undefined
  /** The client of that member, if the connection was still open then. */
  deserter?: ClientHistory | undefined
  /**
   * How often a member's departure was followed by a join within a minute. A high count suggests a consumer in a crash
   * loop.
   */
  returns: number
  setbacks?: GroupEvidence['setbacks']
  readonly events: ObservedGroupEvent[]
  readonly dropouts: GroupEvidence['dropouts'][number][]
  /** The times of the group's most recent rebalances, each as whole minutes since 1970. */
  readonly minutes: number[]
}

type OffsetHistory = GroupEvidence['stalled'][number] & {
  readonly group: GroupHistory
  readonly samples: PastOffsets
  setBackTo?: number
}

/** Keeps a recent history, for diagnostics, of each active group that this broker coordinates. */
export class GroupHistories {
  readonly #groups = new BoundedMap<string, GroupHistory>(MAX_GROUPS)
  readonly #offsets = new BoundedMap<string, OffsetHistory>(() => this.#maxOffsets)
  readonly #scale: () => number
  /** Maps a connection to the group that its client has left, in order to detect a rejoin on the same connection. */
  readonly #left = new WeakMap<ClientConnection, GroupHistory>()

  /** @param scale returns at most 1; a broker with a small heap follows fewer offsets */
  constructor(scale = () => 1) {
    this.#scale = scale
  }

  get #maxOffsets(): number {
    return Math.ceil(this.#scale() * MAX_OFFSETS)
  }

  /**
   * Records that a member has sent a heartbeat, and returns the group's history. Returns undefined if the group id is
   * too long to be tracked.
   */
  active(groupId: string, nowMs: number): GroupHistory | undefined {
    const known = this.#groups.get(groupId)
    if (known !== undefined) {
      known.activeMs = nowMs
      return known
    }
    if (groupId.length > MAX_TEXT) return undefined
    const times = { activeSinceMs: nowMs, activeMs: nowMs, changedMs: nowMs }
    const group = { groupId, ...times, returns: 0, events: [], dropouts: [], minutes: [] }
    this.#groups.set(groupId, group)
    return group
  }

  /** Notes who keeps the group active. Some hanging consumers do not leave, and only stop their heartbeats. */
  heard(groupId: string, connection: ClientConnection, client: ClientHistory, nowMs: number): void {
    const group = this.active(groupId, nowMs)
    if (group === undefined) return
    group.lastHeard = { connection, client }
    group.deserter = undefined
  }

  addEvent({ groupId, event, reason, isLate }: GroupEvent, nowMs: number): void {
    const pauseMs = nowMs - (this.#groups.get(groupId)?.activeMs ?? nowMs)
    const group = this.active(groupId, nowMs)
    if (group === undefined) return
    this.#groups.set(groupId, group)
    if (event === 'join') noteJoin(group, pauseMs, nowMs)
    group.changedMs = nowMs
    pushBounded(group.events, { atMs: nowMs, event, reason: shortened(reason) }, MAX_EVENTS)
    if (event !== 'rebalance') return
    const minute = Math.floor(nowMs / MINUTE_MS)
    if (group.minutes.at(-1) !== minute) pushBounded(group.minutes, minute, RECENT_MS / MINUTE_MS)
    if (isLate) addDropout(group, shortened(reason), nowMs)
  }

  left(groupId: string, connection: ClientConnection, client: ClientHistory, nowMs: number): void {
    const group = this.#groups.get(groupId)
    if (group === undefined) return
    this.#left.set(connection, group)
    group.leftMs = nowMs
    this.heard(groupId, connection, client, nowMs)
  }

  /**
   * Called on each join, to detect consumers that dropped out of the group while still running, typically by exceeding
   * max.poll.interval.ms. Such a consumer leaves and rejoins on the same connection, whereas a restarted consumer has a
   * new connection.
   */
  joined(groupId: string, connection: ClientConnection, clientId: string, nowMs: number): void {
    const group = this.#left.get(connection)
    if (group?.groupId !== groupId) return
    this.#left.delete(connection)
    addDropout(group, `${clientText(clientId)} left and joined again without a restart`, nowMs)
  }

  /** Notes the committed offset of a partition, which is -1 if the group has not committed one. */
  sawOffset(
    groupId: string,
    { topic, partition, offset }: { topic: string; partition: number; offset: number },
    nowMs: number,
    isMemberCommit = false,
  ): void {
    const group = this.#groups.get(groupId)
    if (group === undefined) return
    const key = `${partition} ${topic} ${groupId}`
    const known = this.#offsets.get(key)
    if (isMemberCommit && known?.group === group && offset < known.offset) addSetback(known, offset, nowMs)
    // A monitor may ask for each group's offset in each partition, which must not displace real commits.
    if (offset < 0 && known === undefined && this.#offsets.size >= this.#maxOffsets / 2) return
    if (known?.group !== group)
      this.#offsets.set(key, { group, topic, partition, offset, sinceMs: nowMs, samples: new PastOffsets() })
    else if (known.offset !== offset) Object.assign(known, { offset, sinceMs: nowMs })
  }

  sample(atMs: number): void {
    for (const group of this.#groups.values()) {
      if (group.lastHeard === undefined || atMs - group.activeMs < SHUTDOWN_MS) continue
      group.deserter = group.lastHeard.connection.isOpen ? group.lastHeard.client : undefined
      group.lastHeard = undefined
    }
    const isCrowded = this.#offsets.size > 0 && this.#offsets.size >= this.#maxOffsets / 4
    for (const [key, { group, samples, offset }] of this.#offsets) {
      if (isCrowded && atMs - group.activeMs > RECENT_MS) this.#offsets.delete(key)
      else if (offset >= 0) samples.add(offset, atMs)
    }
  }

  events(groupId: string): readonly ObservedGroupEvent[] {
    return this.#groups.get(groupId)?.events ?? []
  }

  evidence(
    may: { readonly group: Right; readonly topic: Right },
    connections: ReadonlyMap<ClientHistory, number>,
    nowMs: number,
  ): GroupEvidence[] {
    const keptMs = ({ deserter }: GroupHistory) => (deserter && connections.get(deserter) ? DESERTED_MS : RECENT_MS)
    const recent = [...this.#groups.values()].filter(
      (one) => nowMs - one.activeMs <= keptMs(one) && may.group(one.groupId),
    )
    const stalled = new Map(recent.map((group) => [group, [] as GroupEvidence['stalled'][number][]]))
    const moving = new Map(recent.map((group) => [group, [] as GroupEvidence['moving'][number][]]))
    for (const { group, samples, topic, partition, offset, sinceMs } of this.#offsets.values()) {
      if (!may.topic(topic)) continue
      const isStalled = nowMs - sinceMs >= STALL_MS
      const past = isStalled ? undefined : samples.before(nowMs)
      if (isStalled) stalled.get(group)?.push({ topic, partition, offset, sinceMs })
      if (past) moving.get(group)?.push({ topic, partition, past })
    }
    return recent.map((group) => ({
      groupId: group.groupId,
      activeSinceMs: group.activeSinceMs,
      activeMs: group.activeMs,
      isDeserted: group.deserter !== undefined,
      changedMs: group.changedMs,
      dropouts: group.dropouts.filter(({ atMs }) => nowMs - atMs <= RECENT_MS),
      rebalanceMinutes: group.minutes.filter((minute) => nowMs - minute * MINUTE_MS <= RECENT_MS).length,
      lastReason: group.events.findLast(({ event }) => event === 'rebalance')?.reason ?? null,
      stalled: stalled.get(group)!,
      moving: moving.get(group)!,
      setbacks: group.setbacks && may.topic(group.setbacks.topic) ? recentSetbacks(group, nowMs) : undefined,
    }))
  }
}

/**
 * Updates a group's history when a member joins. `pauseMs` is the time since the group's last heartbeat, join or leave.
 */
function noteJoin(group: GroupHistory, pauseMs: number, nowMs: number): void {
  if (pauseMs > CRASH_PAUSE_MS) {
    // The group was inactive for a while, so give it time to make progress before reporting it as stalled. Give
    // no extra time if the group's consumers keep crashing and rejoining, because such a group would then never be
    // reported.
    if (group.returns < CRASH_LOOP_RETURNS) group.activeSinceMs = nowMs
    group.returns = 0
  } else if (nowMs - (group.leftMs ?? 0) <= MINUTE_MS) group.returns++
  group.leftMs = group.lastHeard = group.deserter = undefined
}

const recentSetbacks = ({ setbacks }: GroupHistory, nowMs: number): GroupEvidence['setbacks'] =>
  setbacks && nowMs - setbacks.lastMs <= STALL_MS ? setbacks : undefined

function addSetback(known: OffsetHistory, to: number, nowMs: number): void {
  const { group, topic, partition, offset: from, setBackTo = -1 } = known
  // A consumer that replays its topic again and again goes back to the same offset.
  if (to <= setBackTo) return
  known.setBackTo = to
  const { count = 0, lastMs = 0 } = recentSetbacks(group, nowMs) ?? {}
  if (nowMs - lastMs >= SAME_SETBACK_MS)
    group.setbacks = { count: count + 1, lastMs: nowMs, topic, partition, from, to }
}

function addDropout({ dropouts }: GroupHistory, reason: string, atMs: number): void {
  const last = dropouts.at(-1)
  if (last === undefined || atMs - last.atMs >= SAME_DROPOUT_MS) pushBounded(dropouts, { atMs, reason }, MAX_DROPOUTS)
}
