import type { OfPartition } from '../../../protocol/journal.ts'
import type { Offsets } from '../../../protocol/offsets.ts'
import { BoundedMap, pushBounded } from '../../base/bounded.ts'
import { fitCache } from '../../base/system/memory.ts'
import { clientKey, isLookingClient, isLookingGroup } from '../../clients/identity.ts'
import { TOGETHER_MS } from '../../journal/connections.ts'
import type { ClusterEvent } from '../../journal/events.ts'
import { connectionKey } from '../../journal/readers.ts'
import type { Client } from '../client/client.ts'
import { JournalReader } from '../client/journal.ts'
import { partitionKey } from '../client/topic-partitions.ts'

const MAX_READINGS = 20_000
const MAX_GROUPS = 2000
const MAX_MEMBERS = 1000
const MAX_DEPARTURES = 10
/** With these errors a coordinator refuses the commit of a client that is no longer a member. */
const NO_MEMBER = ['UNKNOWN_MEMBER_ID', 'ILLEGAL_GENERATION', 'FENCED_MEMBER_EPOCH']
const COMMITS = ['OffsetCommit', 'TxnOffsetCommit']

/** What one connection has read of a partition, from one start on. */
export interface Reading {
  readonly began: ClusterEvent<'began'>
  /** Several mean "one of them". A reader outside of groups has none. */
  groupIds: readonly string[]
  /** Set while the connection may be of another program with the client id of a member. */
  isPresumed: boolean
  /** The offset after the last record that it is known to have received. */
  position: number
  firstReceivedMs?: number
  /** Set once a test has called `clear()`. What the connection receives afterwards is another reading. */
  isCleared?: true
  /** The last offset that it has fetched again and again. */
  repeats?: { readonly offset: number; readonly count: number }
}

export interface Member {
  readonly memberId: string
  readonly clientId: string
  readonly host: string
  /** Undefined if the journals do not reach back so far, or if it joined before a test's `clear()`. */
  joinedMs: number | undefined
  /** When its client id had last opened connections from its host, before it joined. */
  readonly connectedMs: number
  /** The partitions in which its commit is the offset of the last record that its group had received. */
  readonly shortCommits: Set<string>
  /** The number of the cluster's last move of a commit, when it joined. */
  readonly firstMove: number
}

export interface Uncommitted extends OfPartition, Offsets {
  /** Marks a single record whose own offset the member has committed. */
  readonly isShort: boolean
}

export interface Departure extends Pick<ClusterEvent<'departed'>, 'atMs' | 'memberId' | 'clientId' | 'how'> {
  readonly host: string
  /** By `partitionKey`. */
  readonly uncommitted: ReadonlyMap<string, Uncommitted>
  /** That of its `Member`. */
  readonly firstMove: number
  /** Whether it was working through a backlog: a commit has moved in one of the `uncommitted` partitions since it joined. */
  readonly wasBusy: boolean
}

export interface GroupMembership {
  /** The broker that has last been its coordinator. */
  nodeId: number
  /** Those that are connected, in the order in which they joined. */
  readonly members: Map<string, Member>
  /** The last ones, oldest first. */
  departures: Departure[]
  /** The last commit that came from a former member. Its handler had finished, but too late. */
  lateCommit?: ClusterEvent<'refused'>
  /** The number of the last move of one of its commits. Moves are numbered, since times can be equal. */
  lastMove?: number
}

const readerKey = (event: ClusterEvent<'began' | 'received' | 'repeated'>): string =>
  `${connectionKey(event)} ${partitionKey(event)}`

const placeKey = (partition: OfPartition, groupId: string): string => `${partitionKey(partition)} ${groupId}`

const isLook = ({ groupIds, began }: Reading): boolean =>
  groupIds.length === 0 ? isLookingClient(began.clientId) : groupIds.every(isLookingGroup)

/** What the events of a cluster's journals say about its groups, in bounded memory. Looks at the records are left out. */
export class ConsumerHistory {
  readonly groups = new BoundedMap<string, GroupMembership>(MAX_GROUPS)
  /** From this time on, the journals have every read. */
  readsSinceMs = 0
  hasForgotten = false
  readonly #reader: JournalReader
  readonly #follower: ((events: readonly ClusterEvent[]) => void) | undefined
  readonly #readings = new BoundedMap<Reading, true>(fitCache(MAX_READINGS))
  readonly #latest = new BoundedMap<string, Reading>(fitCache(MAX_READINGS))
  /** By partition and group. */
  readonly #lastReceived = new BoundedMap<string, ClusterEvent<'received'>>(fitCache(MAX_READINGS))
  /** By partition and group. */
  readonly #commits = new BoundedMap<string, { offset: number; move: number }>(fitCache(MAX_READINGS))
  #moves = 0
  /** By `partitionKey`. */
  readonly #writtenMs = new BoundedMap<string, number>(fitCache(MAX_READINGS))
  readonly #connectedMs = new BoundedMap<string, number>(MAX_MEMBERS)
  readonly #disconnectedMs = new BoundedMap<string, number>(MAX_MEMBERS)
  #byPartition: Map<string, Reading[]> | undefined
  #byPlace: Map<string, Reading[]> | undefined

  /** @param follower gets the new events of each update. Without one, there is only one update. */
  constructor(client: Client, follower?: (events: readonly ClusterEvent[]) => void) {
    this.#reader = new JournalReader(client, client.system.clock)
    this.#follower = follower
  }

  /** Takes in what has happened since the last call, and returns these events. */
  async update(nodeIds?: Iterable<number>): Promise<ClusterEvent[]> {
    const events = await this.#reader.read(this.#follower === undefined, nodeIds)
    for (const event of events) {
      if (event.kind === 'wrote') this.#wrote(event)
      else if (!('isTool' in event && event.isTool)) this.#take(event)
    }
    this.#follower?.(events)
    this.#byPartition = undefined
    this.#byPlace = undefined
    return events
  }

  /** The readings of applications, by `partitionKey`, oldest first. */
  get readings(): ReadonlyMap<string, readonly Reading[]> {
    this.#byPartition ??= Map.groupBy(
      [...this.#readings.keys()].filter((one) => !isLook(one)),
      ({ began }) => partitionKey(began),
    )
    return this.#byPartition
  }

  /** Returns the readings that are certain to be of a group, oldest first. */
  readingsOf(place: OfPartition & { readonly groupId: string }): readonly Reading[] {
    this.#byPlace ??= Map.groupBy(
      [...this.readings.values()].flat().filter(({ groupIds }) => groupIds.length === 1),
      ({ began, groupIds }) => placeKey(began, groupIds[0]!),
    )
    return this.#byPlace.get(placeKey(place, place.groupId)) ?? []
  }

  /** Returns whether a member's client has closed a connection since. One that is only slow leaves, and stays connected. */
  hasEnded(departure: Departure): boolean {
    return (this.#disconnectedMs.get(clientKey(departure)) ?? 0) >= departure.atMs - TOGETHER_MS
  }

  isWrittenSince(partition: OfPartition, sinceMs: number): boolean {
    return (this.#writtenMs.get(partitionKey(partition)) ?? 0) >= sinceMs
  }

  #wrote(event: ClusterEvent<'wrote'>): void {
    if (!this.isWrittenSince(event, event.lastMs)) this.#writtenMs.set(partitionKey(event), event.lastMs)
  }

  #take(event: ClusterEvent): unknown {
    switch (event.kind) {
      case 'began':
        return this.#began(event)
      case 'cleared':
        return this.#cleared(event.nodeId)
      case 'received':
        return this.#received(event)
      case 'repeated':
        return this.#repeated(event)
      case 'refused':
        return this.#refused(event)
      case 'disconnected':
        return event.wasUsed && this.#disconnectedMs.set(clientKey(event), event.atMs)
      case 'connected':
        return this.#connectedMs.set(clientKey(event), event.atMs)
      case 'assigned':
        return this.#assigned(event)
      case 'committed':
        return this.#committed(event)
      case 'departed':
        return this.#departed(event)
      case 'topic-deleted':
        return this.#deleted(event.topic)
      case 'gap':
        return this.#gap(event)
      default:
        return undefined
    }
  }

  #began(event: ClusterEvent<'began'>): Reading {
    const reading = {
      began: event,
      groupIds: event.groupIds,
      isPresumed: event.isPresumed === true,
      position: event.offset,
    }
    this.#readings.set(reading, true)
    this.#latest.set(readerKey(event), reading)
    return reading
  }

  #readingOf(event: ClusterEvent<'received' | 'repeated'>): Reading | undefined {
    const reading = this.#latest.get(readerKey(event))
    if (!reading?.isCleared) return reading
    const { was, commit, skipped, abandoned, ...reader } = reading.began
    const { atMs, groupIds, start: offset } = event
    return this.#began({ ...reader, atMs, groupIds, offset, reason: 'continued' })
  }

  /** The mistakes of one test are no findings of the next. Members and readers stay. */
  #cleared(nodeId: number): void {
    for (const reading of this.#readings.keys()) if (reading.began.nodeId === nodeId) reading.isCleared = true
    this.#forget((began) => began.nodeId === nodeId)
    for (const [groupId, { members, nodeId: coordinatorId }] of [...this.groups]) {
      if (coordinatorId !== nodeId) continue
      for (const member of members.values()) member.joinedMs = undefined
      this.groups.set(groupId, { nodeId, members, departures: [] })
    }
  }

  #received(event: ClusterEvent<'received'>): void {
    const reading = this.#readingOf(event)
    if (reading === undefined) return
    reading.groupIds = event.groupIds
    reading.isPresumed = event.isPresumed === true
    reading.position = Math.max(reading.position, event.end)
    reading.firstReceivedMs ??= event.atMs
    for (const groupId of event.groupIds) this.#lastReceived.set(placeKey(event, groupId), event)
  }

  #repeated(event: ClusterEvent<'repeated'>): void {
    const reading = this.#readingOf(event)
    const before = reading?.repeats?.offset === event.start ? reading.repeats.count : 0
    if (reading !== undefined) reading.repeats = { offset: event.start, count: before + event.count }
  }

  #refused(event: ClusterEvent<'refused'>): void {
    const group = this.groups.get(event.groupId ?? '')
    if (group === undefined || !COMMITS.includes(event.api) || !NO_MEMBER.includes(event.error)) return
    // An administrator gets the same error for a group that has members.
    const wasMember = group.departures.some((one) => clientKey(one) === clientKey(event))
    if (wasMember && event.lastMs >= (group.lateCommit?.lastMs ?? 0)) group.lateCommit = event
  }

  #assigned(event: ClusterEvent<'assigned'>): void {
    const { groupId, memberId, clientId, host, cause, atMs, nodeId } = event
    if (isLookingGroup(groupId)) return
    const group = this.groups.get(groupId) ?? { nodeId, members: new BoundedMap(MAX_MEMBERS), departures: [] }
    group.nodeId = nodeId
    this.groups.set(groupId, group)
    if (group.members.has(memberId)) return
    if (cause !== 'joined')
      group.departures = group.departures.filter((one) => one.memberId !== memberId || one.how !== 'disconnected')
    const times = {
      joinedMs: cause === 'joined' ? atMs : undefined,
      connectedMs: this.#connectedMs.get(clientKey(event)) ?? 0,
    }
    group.members.set(memberId, { memberId, clientId, host, ...times, shortCommits: new Set(), firstMove: this.#moves })
  }

  #committed(event: ClusterEvent<'committed'>): void {
    const { groupId, memberId, offset, atMs } = event
    const key = partitionKey(event)
    const last = this.#lastReceived.get(placeKey(event, groupId))
    const isShort = last?.end === offset + 1 && last.lastMs <= atMs
    const group = this.groups.get(groupId)
    group?.members.get(memberId)?.shortCommits[isShort ? 'add' : 'delete'](key)
    if (group === undefined || this.#commits.get(placeKey(event, groupId))?.offset === offset) return
    group.lastMove = ++this.#moves
    this.#commits.set(placeKey(event, groupId), { offset, move: this.#moves })
  }

  /** A member that disconnects and is expelled later has gone only once. */
  #departed({ groupId, memberId, clientId, how, atMs, ...event }: ClusterEvent<'departed'>): void {
    const group = this.groups.get(groupId)
    const member = group?.members.get(memberId)
    if (group === undefined || member === undefined) return
    group.members.delete(memberId)
    const uncommitted = new Map<string, Uncommitted>()
    for (const one of event.uncommitted) {
      const key = partitionKey(one)
      uncommitted.set(key, { ...one, isShort: one.end === one.start + 1 && member.shortCommits.has(key) })
    }
    const { host, firstMove } = member
    const wasBusy = event.uncommitted.some((one) => (this.#commits.get(placeKey(one, groupId))?.move ?? 0) > firstMove)
    const departure = { atMs, memberId, clientId, host, how, uncommitted, firstMove, wasBusy }
    pushBounded(group.departures, departure, MAX_DEPARTURES)
  }

  #deleted(topic: string): void {
    this.#forget((began) => began.topic === topic)
    for (const group of this.groups.values())
      group.departures = group.departures.filter(({ uncommitted }) =>
        [...uncommitted.values()].every((one) => one.topic !== topic),
      )
  }

  #gap({ cause, atMs, nodeId }: ClusterEvent<'gap'>): void {
    if (cause === 'no traffic') this.readsSinceMs = Number.POSITIVE_INFINITY
    if (cause === 'forgotten') {
      this.readsSinceMs = Math.max(this.readsSinceMs, atMs)
      this.hasForgotten = true
    }
    if (cause !== 'restarted') return
    this.#forget((began) => began.nodeId === nodeId)
    for (const [groupId, group] of this.groups) if (group.nodeId === nodeId) this.groups.delete(groupId)
  }

  #forget(isGone: (began: Reading['began']) => boolean): void {
    for (const reading of this.#readings.keys()) if (isGone(reading.began)) this.#readings.delete(reading)
  }
}
