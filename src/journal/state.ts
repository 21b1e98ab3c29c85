// Tells from the events of a cluster who has written a record, and what each group has done with it.
import type { OfPartition } from '../../protocol/journal.ts'
import type { Offsets } from '../../protocol/offsets.ts'
import { listed } from '../base/words.ts'
import { clientKey } from '../clients/identity.ts'
import { type ClusterEvent, groupIdsOf, topicsOf } from './events.ts'

export interface PlacedRecord extends OfPartition {
  readonly offset: number
  readonly timestamp: number
  /** The producer id of the record's batch, if it has one. */
  readonly producerId?: number | undefined
}

/** What its coordinator knows of a group. */
export interface GroupStanding {
  readonly groupId: string
  /** The topics that its members read now. */
  readonly topics: readonly string[]
  /** Its commits, or the start offsets of a share group. */
  readonly offsets: readonly (OfPartition & { readonly offset: number })[]
}

interface GroupState {
  readonly groupId: string
  /** `received` means that a broker has sent the record to a client of the group. */
  readonly state: 'waiting' | 'received' | 'committed' | 'skipped'
  /** Gives the cause of the state, or a doubt about it. */
  readonly note: string | null
}

export interface Fate {
  /** The record's timestamp, corrected into the time of its write if that is known. */
  readonly atMs: number
  readonly writer: { readonly clientId: string; readonly host: string } | null
  /** Why the writer is unknown. */
  readonly writerNote: string | null
  readonly groups: readonly GroupState[]
  /** The clients that have received the record outside of any group. */
  readonly readers: readonly string[]
}

/** The time from which on the journals of all brokers together lack nothing. */
export interface Coverage {
  /** Infinity if something is still missing. */
  readonly sinceMs: number
  /** Says what is missing, and so why a record may have no writer. */
  readonly lack: string
}

type Write = ClusterEvent<'wrote'>
type OfRecords = ClusterEvent<'wrote' | 'began' | 'received' | 'committed' | 'acknowledged'>

const holds = (range: Offsets | undefined, offset: number): boolean =>
  range !== undefined && range.start <= offset && offset < range.end

function entryOf<Key, Value>(map: Map<Key, Value>, key: Key, create: () => Value): Value {
  if (!map.has(key)) map.set(key, create())
  return map.get(key)!
}

interface TopicHistory {
  readonly partitions: Map<number, OfRecords[]>
  readonly groupIds: Set<string>
  /** The commits by group and partition. A group without any may still read the topic. */
  readonly commits: Map<string, Map<number, number>>
}

export class Ledger {
  readonly #coverage: Coverage
  readonly #topics = new Map<string, TopicHistory>()
  readonly #producers = new Map<number, Write>()
  /** The times at which each client has closed all its connections. */
  readonly #leftMs = new Map<string, number[]>()

  /** @param groups as they were before the last of the events, so that no commit is known without its reads */
  constructor(events: readonly ClusterEvent[], groups: readonly GroupStanding[], coverage: Coverage) {
    this.#coverage = coverage
    for (const event of events) this.#take(event)
    const existing = new Set(groups.map(({ groupId }) => groupId))
    // A consumer that chooses its partitions has no group until it commits. Any other missing group was deleted.
    const deleted = new Set(
      events.flatMap((one) =>
        (one.kind === 'committed' || one.kind === 'assigned') && !existing.has(one.groupId) ? one.groupId : [],
      ),
    )
    for (const { groupIds, commits } of this.#topics.values())
      for (const groupId of groupIds) if (!deleted.has(groupId)) commits.set(groupId, new Map())
    for (const { groupId, topics, offsets } of groups) {
      const commitsIn = (topic: string) => entryOf(this.#historyOf(topic).commits, groupId, () => new Map())
      for (const topic of topics) commitsIn(topic)
      for (const { topic, partition, offset } of offsets) commitsIn(topic).set(partition, offset)
    }
  }

  fateOf(record: PlacedRecord): Fate {
    const { topic, partition, offset, timestamp, producerId } = record
    const { partitions, commits } = this.#historyOf(topic)
    const events = partitions.get(partition) ?? []
    // After a change of leader, another record may have taken the offset of one that was not replicated.
    const write = events.findLast(
      (one): one is Write =>
        one.kind === 'wrote' && holds(one, offset) && (producerId === undefined || producerId === one.producerId),
    )
    const writer = write ?? this.#producers.get(producerId ?? -1)
    const isTimed = write !== undefined && !write.isDuplicate
    const story = new Story(offset, (client, fromMs, toMs) => this.#hasLeft(client, fromMs, toMs))
    for (const event of events) story.take(event)
    const isWhole = isTimed && write.atMs >= this.#coverage.sinceMs
    return {
      atMs: isTimed ? Math.min(Math.max(timestamp, write.atMs), write.lastMs) : timestamp,
      writer: writer ? { clientId: writer.clientId, host: writer.host } : null,
      writerNote: writer ? null : this.#coverage.lack,
      groups: [...commits.keys()].sort().map((id) => story.stateOf(id, commits.get(id)!.get(partition) ?? -1, isWhole)),
      readers: [...new Set(story.outsideGroups.map(({ clientId }) => clientId))].sort(),
    }
  }

  #take(event: ClusterEvent): void {
    if ('isTool' in event && event.isTool) return
    if (event.kind === 'topic-deleted') this.#topics.delete(event.topic)
    if (event.kind === 'wrote' && event.producerId !== undefined) this.#producers.set(event.producerId, event)
    if (event.kind === 'disconnected' && event.open === 0)
      entryOf(this.#leftMs, clientKey(event), () => []).push(event.atMs)
    if (event.kind === 'assigned' || event.kind === 'began' || event.kind === 'received')
      for (const topic of topicsOf(event)) for (const id of groupIdsOf(event)) this.#historyOf(topic).groupIds.add(id)
    if ('partition' in event && event.kind !== 'replicas')
      entryOf(this.#historyOf(event.topic).partitions, event.partition, () => []).push(event)
  }

  #hasLeft(client: string, fromMs: number, toMs: number): boolean {
    return this.#leftMs.get(client)?.some((atMs) => fromMs <= atMs && atMs < toMs) ?? false
  }

  #historyOf(topic: string): TopicHistory {
    return entryOf(this.#topics, topic, () => ({ partitions: new Map(), groupIds: new Set(), commits: new Map() }))
  }
}

/** What one group has done with one record. */
interface Progress {
  state: GroupState['state']
  note: string | null
  wasReceived: boolean
  /** Set if a client has received the record that may be of this group. */
  doubt: string | null
  /** The commit that has moved past the record. */
  passedBy: ClusterEvent<'committed'> | undefined
}

/** Follows one offset through the events of its partition. */
class Story {
  readonly outsideGroups: ClusterEvent<'received'>[] = []
  readonly #offset: number
  readonly #hasLeft: (client: string, fromMs: number, toMs: number) => boolean
  readonly #groups = new Map<string, Progress>()
  /** The connections to one broker that have done the same, each for one of the same groups. */
  readonly #connections = new Map<string, Set<number>>()

  constructor(offset: number, hasLeft: (client: string, fromMs: number, toMs: number) => boolean) {
    this.#offset = offset
    this.#hasLeft = hasLeft
  }

  take(event: OfRecords): void {
    if (event.kind === 'began') this.#began(event)
    else if (event.kind === 'committed') this.#committed(event)
    else if (!holds(event, this.#offset)) return
    else if (event.kind === 'received') this.#received(event)
    else if (event.kind === 'acknowledged') {
      const { groupId, outcome } = event
      const state = outcome === 'released' ? 'waiting' : 'committed'
      this.#set(groupId, { state, note: outcome === 'accepted' ? null : outcome, wasReceived: true })
    }
  }

  /** @param isWhole whether the events have everything that has happened since the record was written */
  stateOf(groupId: string, commit: number, isWhole: boolean): GroupState {
    const { state, note, wasReceived, doubt, passedBy } = this.#progressOf(groupId)
    if (wasReceived && commit > this.#offset) return { groupId, state: 'committed', note }
    if (state === 'skipped' && !isWhole) return { groupId, state, note: `${note}, but may have received it before` }
    if (state !== 'waiting') return { groupId, state, note }
    if (commit <= this.#offset) return { groupId, state, note: doubt ?? note }
    if (doubt !== null || !isWhole || (passedBy && this.#mayHaveRead(passedBy)))
      return { groupId, state: 'committed', note: null }
    const cause = passedBy ? `client ${passedBy.clientId} committed ${passedBy.offset}` : `it stands at ${commit}`
    return { groupId, state: 'skipped', note: cause }
  }

  /** A reader whose group was not found may belong to the client that commits, which in a transaction is a producer. */
  #mayHaveRead(commit: ClusterEvent<'committed'>): boolean {
    const client = clientKey(commit)
    return this.outsideGroups.some(
      (read) =>
        commit.transactionalId !== undefined ||
        (clientKey(read) === client && !this.#hasLeft(client, read.lastMs, commit.atMs)),
    )
  }

  #began(event: ClusterEvent<'began'>): void {
    const { groupIds, offset, skipped } = event
    if (holds(skipped, this.#offset)) {
      const unreached = groupIds.filter((id) => !this.#progressOf(id).wasReceived && !this.#progressOf(id).doubt)
      const change = this.#isOfAll(event)
        ? ({ state: 'skipped', note: `it began at ${offset}` } as const)
        : { note: `one of ${listed(groupIds)} has skipped it` }
      for (const groupId of unreached) this.#set(groupId, change)
    } else if (offset <= this.#offset) {
      const skipping = groupIds.filter((id) => this.#progressOf(id).state === 'skipped')
      const note = this.#isOfAll(event) ? null : `one of ${listed(groupIds)} has gone back to it`
      for (const groupId of skipping) this.#set(groupId, { state: 'waiting', note })
    }
  }

  #received(event: ClusterEvent<'received'>): void {
    const { groupIds } = event
    if (groupIds.length === 0) this.outsideGroups.push(event)
    const isOfAll = this.#isOfAll(event)
    for (const groupId of groupIds) {
      if (isOfAll) this.#set(groupId, { state: 'received', note: null, wasReceived: true, doubt: null })
      else if (!this.#progressOf(groupId).wasReceived)
        this.#set(groupId, { state: 'waiting', doubt: `one of ${listed(groupIds)} has received it` })
    }
  }

  /** A member commits offsets below those that it has fetched. Any other commit below the record is a rewind. */
  #committed(event: ClusterEvent<'committed'>): void {
    const progress = this.#progressOf(event.groupId)
    const isReset = event.memberId === '' && progress.state === 'skipped'
    if (event.offset > this.#offset) progress.passedBy ??= event
    else if (progress.passedBy || isReset)
      this.#set(event.groupId, { state: 'waiting', note: null, passedBy: undefined })
  }

  /** Counts the event, and returns whether as many connections have done it as it names groups. */
  #isOfAll({ kind, nodeId, connection, groupIds, ...event }: ClusterEvent<'began' | 'received'>): boolean {
    if (groupIds.length < 2) return true
    const isAfter = 'offset' in event && event.offset > this.#offset
    const key = JSON.stringify([kind, isAfter, nodeId, groupIds])
    return entryOf(this.#connections, key, () => new Set()).add(connection).size >= groupIds.length
  }

  #set(groupId: string, change: Partial<Progress>): void {
    Object.assign(this.#progressOf(groupId), change)
  }

  #progressOf(groupId: string): Progress {
    const fresh = (): Progress => ({
      state: 'waiting',
      note: null,
      wasReceived: false,
      doubt: null,
      passedBy: undefined,
    })
    return entryOf(this.#groups, groupId, fresh)
  }
}
