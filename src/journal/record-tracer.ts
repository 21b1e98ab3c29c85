// Tells from the events of a cluster who has written a record, and what each group has done with it.
import type { OfPartition } from '../../protocol/journal.ts'
import { clientKey, isDefaultClientId } from '../clients/identity.ts'
import { type ClusterEvent, groupIdsOf, topicsOf } from './events.ts'
import { connectionKey } from './readers.ts'
import { type GroupState, isAbout, type OfRecords, type PlacedRecord, RecordHistory } from './record-history.ts'
import { SharedIds } from './shared-ids.ts'

/** What its coordinator knows of a group. */
export interface GroupStanding {
  readonly groupId: string
  /** The topics that its members read now. */
  readonly topics: readonly string[]
  readonly members?: readonly { readonly memberId: string; readonly clientId: string }[]
  /** Whether it has members, and they are in no rebalance. */
  readonly isStable?: boolean
  /** Its commits, or the start offsets of a share group. */
  readonly offsets: readonly (OfPartition & { readonly offset: number })[]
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
  /** Whether the journals have everything that has happened since the record was written. */
  readonly isWhole: boolean
}

/** The time from which on the journals of all brokers together lack nothing. */
export interface Coverage {
  /** Infinity if something is still missing. */
  readonly sinceMs: number
  /** Says what is missing, and so why a record may have no writer. */
  readonly lack: string
}

type Write = ClusterEvent<'wrote'>
type Read = ClusterEvent<'received'>

function entryOf<Key, Value>(map: Map<Key, Value>, key: Key, create: () => Value): Value {
  if (!map.has(key)) map.set(key, create())
  return map.get(key)!
}

interface TopicHistory {
  readonly partitions: Map<number, OfRecords[]>
  readonly groupIds: Set<string>
  /** The last assignment, by partition and group. */
  readonly owners: Map<string, ClusterEvent<'assigned'>>
  /** The commits by group and partition. A group without any may still read the topic. */
  readonly commits: Map<string, Map<number, number>>
}

interface KnownMember {
  readonly groupId: string
  readonly clientId: string
  /** From this time on, the journals have its assignments. */
  knownMs: number
  goneMs: number
}

export class RecordTracer {
  readonly #coverage: Coverage
  readonly #topics = new Map<string, TopicHistory>()
  readonly #standings: ReadonlyMap<string, GroupStanding>
  /** The members of each group by their ids. */
  readonly #members = new Map<string, Map<string, KnownMember>>()
  /** The members that had joined before the journals begin. */
  readonly #older: readonly KnownMember[]
  /** When each connection first began a partition. */
  readonly #beganMs = new Map<string, number>()
  readonly #sharedIds = new SharedIds()
  readonly #producers = new Map<number, Write>()
  /** The times at which each client has closed all its connections. */
  readonly #leftMs = new Map<string, number[]>()

  /** @param groups as they were before the last of the events, so that no commit is known without its reads */
  constructor(events: readonly ClusterEvent[], groups: readonly GroupStanding[], coverage: Coverage) {
    this.#coverage = coverage
    for (const event of events) this.#take(event)
    this.#standings = new Map(groups.map((group) => [group.groupId, group]))
    // A consumer that chooses its partitions has no group until it commits. Any other missing group was deleted.
    const deleted = new Set(
      events.flatMap((one) =>
        (one.kind === 'committed' || one.kind === 'assigned') && !this.#standings.has(one.groupId) ? one.groupId : [],
      ),
    )
    for (const { groupIds, commits } of this.#topics.values())
      for (const groupId of groupIds) if (!deleted.has(groupId)) commits.set(groupId, new Map())
    for (const { groupId, topics, offsets, members = [] } of groups) {
      for (const member of members) this.#memberOf({ groupId, ...member })
      const commitsIn = (topic: string) => entryOf(this.#historyOf(topic).commits, groupId, () => new Map())
      for (const topic of topics) commitsIn(topic)
      for (const { topic, partition, offset } of offsets) commitsIn(topic).set(partition, offset)
    }
    this.#older = [...this.#members.values()].flatMap((members) =>
      [...members.values()].filter(({ knownMs }) => knownMs > 0),
    )
  }

  fateOf(record: PlacedRecord): Fate {
    const { topic, partition, timestamp, producerId } = record
    const { partitions, commits } = this.#historyOf(topic)
    const events = partitions.get(partition) ?? []
    const write = events.findLast((one): one is Write => one.kind === 'wrote' && isWriteOf(record, one))
    const writer = write ?? this.#producers.get(producerId ?? -1)
    const isTimed = write !== undefined && !write.isDuplicate
    const history = new RecordHistory(record, isTimed ? write : undefined, {
      hasLeft: (...args) => this.#hasLeft(...args),
      mayBeOf: (read, groupId) => this.#mayBeOf(read, groupId),
      doubtOf: (groupId, ofReaders) => this.#sharedIds.doubtOf(groupId, ofReaders),
    })
    for (const event of events)
      history.take(
        event.kind === 'received' && isAbout(event, record) && this.#isContested(event)
          ? { ...event, isPresumed: true }
          : event,
      )
    const isWhole = isTimed && write.atMs >= this.#coverage.sinceMs
    const stateIn = (groupId: string): GroupState => {
      const found = history.stateOf(groupId, commits.get(groupId)!.get(partition) ?? -1, isWhole)
      const { isStable, topics } = this.#standings.get(groupId) ?? {}
      const isDropped = found.state === 'waiting' && isStable && !topics?.includes(topic)
      return isDropped
        ? { ...found, note: [found.note, 'it no longer subscribes to this topic'].filter(Boolean).join('; ') }
        : found
    }
    const groupIds = [...new Set([...commits.keys(), ...this.#members.keys(), ...this.#standings.keys()])]
    const outside = history.reads.filter(
      (read) => read.groupIds.length === 0 && !groupIds.some((id) => this.#mayBeOf(read, id)),
    )
    return {
      atMs: isTimed ? Math.min(Math.max(timestamp, write.atMs), write.lastMs) : timestamp,
      writer: writer ? { clientId: writer.clientId, host: writer.host } : null,
      writerNote: writer ? null : this.#coverage.lack,
      groups: [...commits.keys()].sort().map(stateIn),
      readers: [...new Set(outside.map(({ clientId }) => clientId))].sort(),
      isWhole,
    }
  }

  #hasLeft(client: string, fromMs: number, toMs: number): boolean {
    return this.#leftMs.get(client)?.some((atMs) => fromMs <= atMs && atMs < toMs) ?? false
  }

  /** A read may lack its group if a journal has lost the assignment. Then only its client id can rule a group out. */
  #mayBeOf(read: Read, groupId: string): boolean {
    const hasNoGroup = read.groupIds.length === 0
    const alike = [...(this.#members.get(groupId)?.values() ?? [])].filter(({ clientId }) => clientId === read.clientId)
    const beganMs = this.#beganMs.get(connectionKey(read)) ?? 0
    if (beganMs < this.#coverage.sinceMs) return alike.length > 0 || (hasNoGroup && !this.#members.has(groupId))
    const isOfService =
      hasNoGroup && !isDefaultClientId(read.clientId) && this.#historyOf(read.topic).commits.has(groupId)
    return alike.some(({ knownMs, goneMs }) => isOfService || beganMs < Math.min(knownMs, goneMs))
  }

  /** Whether another group of the topic had a member with this client id, whose assignment was unknown. */
  #isContested(read: Read): boolean {
    const { commits } = this.#historyOf(read.topic)
    return this.#older.some(
      ({ groupId, clientId, knownMs, goneMs }) =>
        read.atMs < Math.min(knownMs, goneMs) &&
        clientId === read.clientId &&
        commits.has(groupId) &&
        !read.groupIds.includes(groupId),
    )
  }

  #memberOf({ groupId, memberId, clientId }: { groupId: string; memberId: string; clientId: string }) {
    const members = entryOf(this.#members, groupId, () => new Map())
    return entryOf(members, memberId, () => ({
      groupId,
      clientId,
      knownMs: Number.POSITIVE_INFINITY,
      goneMs: Number.POSITIVE_INFINITY,
    }))
  }

  #takeClient(event: ClusterEvent): void {
    if (event.kind === 'wrote' && event.producerId !== undefined) this.#producers.set(event.producerId, event)
    if (event.kind === 'disconnected' && event.open === 0)
      entryOf(this.#leftMs, clientKey(event), () => []).push(event.atMs)
    if (event.kind === 'began') entryOf(this.#beganMs, connectionKey(event), () => event.atMs)
    if (!('memberId' in event) || event.memberId === '') return
    // The commit of a transaction has the client id of its producer.
    if (event.kind === 'committed' && event.transactionalId !== undefined) return
    const member = this.#memberOf(event)
    if (event.kind === 'departed' && event.how !== 'disconnected') member.goneMs = event.atMs
    if (event.kind === 'assigned') member.knownMs = Math.min(member.knownMs, event.cause === 'joined' ? 0 : event.atMs)
  }

  #take(event: ClusterEvent): void {
    if ('isTool' in event && event.isTool) return
    this.#takeClient(event)
    if (event.kind === 'topic-deleted') this.#topics.delete(event.topic)
    if (event.kind === 'assigned' || event.kind === 'began' || event.kind === 'received') {
      this.#sharedIds.take(event)
      for (const topic of topicsOf(event)) for (const id of groupIdsOf(event)) this.#historyOf(topic).groupIds.add(id)
    }
    if (event.kind === 'departed') for (const range of event.uncommitted) this.#add({ ...event, ...range })
    else if ('partition' in event && event.kind !== 'replicas' && event.kind !== 'removed') this.#add(event)
    if (event.kind === 'assigned') this.#takeOwner(event)
    if (event.kind === 'received' && !event.isShareFetch) this.#takeLateRead(event)
  }

  #takeOwner(event: ClusterEvent<'assigned'>): void {
    for (const { topic, partitions } of event.assignment)
      for (const partition of partitions) this.#historyOf(topic).owners.set(`${partition} ${event.groupId}`, event)
  }

  /** A removed member fetches until a heartbeat tells it so. It cannot commit those records, and may drop them. */
  #takeLateRead(read: Read): void {
    const { topic, partition, start, end, atMs } = read
    for (const groupId of read.groupIds) {
      const owner = this.#historyOf(topic).owners.get(`${partition} ${groupId}`)
      if (owner === undefined || clientKey(owner) !== clientKey(read)) continue
      const { goneMs } = this.#memberOf(owner)
      if (owner.atMs <= goneMs && goneMs <= atMs && !this.#hasLeft(clientKey(read), owner.atMs, atMs))
        this.#add({ kind: 'departed', groupId, topic, partition, start, end })
    }
  }

  #add(event: OfRecords): void {
    entryOf(this.#historyOf(event.topic).partitions, event.partition, () => []).push(event)
  }

  #historyOf(topic: string): TopicHistory {
    return entryOf(this.#topics, topic, () => ({
      partitions: new Map(),
      groupIds: new Set(),
      owners: new Map(),
      commits: new Map(),
    }))
  }
}

const isWriteOf = (record: PlacedRecord, write: Write): boolean =>
  isAbout(write, record) && (record.producerId === undefined || record.producerId === write.producerId)
