import type { OfPartition } from '../../protocol/journal.ts'
import { Connections } from './connections.ts'
import type { ClusterEvent, StartReason } from './events.ts'
import { fieldsOf, type Seen } from './merge.ts'
import { type Assignment, isPresumed, type Reader, rivalsOf } from './reader-matching.ts'
import { connectionKey, Readers, trackedMap } from './readers.ts'

/** Where a group is in a partition. */
interface Progress {
  commit?: number
  /** The reader that began last. */
  reader?: Reader
  /** Where the reading began that this reader continues, or a later commit, even if that was deleted since. */
  start?: number
}

type Began = ClusterEvent<'began'>

/** Turns the facts of all brokers, in their order, into the events of the cluster. It judges nothing. */
export class EventBuilder {
  readonly #readers = new Readers()
  readonly #connections = new Connections()
  /** By topic id, so that a topic that is created again begins without progress. */
  readonly #topicIds = trackedMap<string>()
  readonly #progress = trackedMap<Progress>()
  /** The commits of each open transaction, by group and partition. */
  readonly #pending = trackedMap<Map<string, Seen<'committed'>>>()
  /** The changes of the metadata, which several brokers report. */
  readonly #changes = trackedMap<ClusterEvent>()
  readonly #newLeaders = trackedMap<number>()
  /** When a topic of each name was last deleted. */
  readonly #deletions = trackedMap<number>()
  /** The events of the current call, each with its reader if it has one. */
  #untold = new Map<ClusterEvent, Reader | undefined>()

  /** The more facts one call gets, the more of its readers have a single group. */
  tell(facts: readonly (Seen | ClusterEvent<'gap'>)[]): ClusterEvent[] {
    for (const fact of facts) this.#take(fact)
    const untold = this.#untold
    this.#untold = new Map()
    return Array.from(untold, ([event, reader]) => (reader ? { ...event, ...groupsOf(reader) } : event))
  }

  #take(fact: Seen | ClusterEvent<'gap'>): unknown {
    switch (fact.kind) {
      case 'gap':
        if (fact.cause === 'restarted') this.#readers.restarted(fact.nodeId)
        if (fact.cause === 'restarted') this.#connections.lost(fact.nodeId)
        return this.#add(fact)
      case 'connected':
      case 'disconnected':
        if (fact.kind === 'disconnected') this.#readers.closed(connectionKey(fact), fact.atMs)
        return fact.hasTraffic && this.#add(this.#connections.changed(fact, this.#untold))
      case 'wrote':
        return this.#add({ ...fieldsOf(fact), ...(this.#connections.wrote(fact) && { isNewConnection: true }) })
      case 'topic-created':
      case 'topic-grown':
      case 'topic-deleted':
      case 'replicas':
        return this.#changed(fact)
      case 'assigned':
        this.#readers.assigned(fact)
        return this.#add(fieldsOf(fact))
      case 'departed':
        return this.#add({ ...fieldsOf(fact), uncommitted: this.#readers.departed(fact).flatMap(this.#uncommitted) })
      case 'looked-up':
        this.#progressOf(fact).commit = fact.offset
        return this.#readers.lookedUp(fact)
      case 'listed':
        return this.#readers.beginsAnew(fact) && this.#began({ ...fact, kind: 'began' })
      case 'began':
        return this.#began(fact)
      case 'received': {
        const { groupId, ...fields } = fieldsOf(fact)
        if (groupId !== undefined) return this.#add({ ...fields, groupIds: [groupId], isShareFetch: true })
        return this.#delivered({ ...fields, groupIds: [] }, this.#readers.received(fact))
      }
      case 'repeated':
        return this.#delivered({ ...fieldsOf(fact), groupIds: [] }, this.#readers.received(fact))
      case 'committed':
        return fact.transactionalId === undefined ? this.#committed(fact) : this.#hold(fact, fact.transactionalId)
      case 'transaction':
        this.#add(fieldsOf(fact))
        for (const commit of fact.outcome === 'committed' ? this.#pendingOf(fact.transactionalId).values() : [])
          this.#committed({ ...commit, atMs: fact.atMs })
        return this.#pending.delete(fact.transactionalId)
      case 'cleared':
        this.#connections.endEvents()
        return this.#add(fieldsOf(fact))
      case 'refused':
      case 'removed':
      case 'acknowledged':
        return this.#add(fieldsOf(fact) as ClusterEvent)
      default:
        // A later release may note other kinds.
        return fact satisfies never
    }
  }

  #add(event: ClusterEvent | undefined, reader?: Reader): void {
    if (event === undefined) return
    if (reader !== undefined && reader.groupIds.length > 1) Object.assign(event, { rivals: rivalsOf(reader) })
    this.#untold.set(event, reader)
  }

  #delivered(event: ClusterEvent<'received' | 'repeated'>, reader: Reader): void {
    this.#add(reader.formerOwner ? { ...event, isOfFormerOwner: true } : event, reader)
  }

  #changed(fact: Seen<'topic-created' | 'topic-grown' | 'topic-deleted' | 'replicas'>): void {
    const { kind, topic, topicId } = fact
    const version =
      fact.kind === 'replicas' ? [fact.partition, fact.partitionEpoch] : 'partitions' in fact && fact.partitions
    const key = `${kind} ${topicId} ${version}`
    const known = this.#changes.get(key)
    if (fact.kind === 'replicas' && fact.leader !== fact.formerLeader)
      this.#newLeaders.set(`${topic} ${fact.partition}`, fact.atMs)
    // The broker that has created a topic for a client says so a moment after the creation.
    const isNews = 'clientId' in fact && known !== undefined && !('clientId' in known)
    if (isNews && this.#untold.has(known)) Object.assign(known, { clientId: fact.clientId })
    else if (isNews || known === undefined) {
      const event = fieldsOf(fact) as ClusterEvent
      this.#changes.set(key, event)
      this.#add(event)
      if (kind === 'topic-created') this.#topicIds.set(topic, topicId)
      if (kind === 'topic-deleted') this.#deletions.set(topic, fact.atMs)
    }
  }

  #began(fact: Seen<'began'>): void {
    const newLeaderMs = this.#newLeaders.get(`${fact.topic} ${fact.partition}`) ?? 0
    const { reader, assignments } = this.#readers.began(fact, newLeaderMs)
    // After a change of leader, the first start in the new topic may be lost.
    const isRecreated = newLeaderMs < (this.#deletions.get(fact.topic) ?? 0)
    const starts = assignments.map((assignment) => {
      const progress = this.#progressOf(assignment)
      const start = startOf(fact, assignment, progress, newLeaderMs)
      return isRecreated && start.reason === 'continued' && !progress.reader
        ? startAfterDeletion(fact, assignment)
        : start
    })
    for (const [at, assignment] of assignments.entries()) {
      const progress = this.#progressOf(assignment)
      progress.reader = reader
      if (starts[at]!.reason !== 'continued') progress.start = fact.offset
    }
    const isAgreed = starts.every((start) => JSON.stringify(start) === JSON.stringify(starts[0]))
    const start = (isAgreed && starts[0]) || { reason: fact.was === undefined ? placeOf(fact) : 'seek' }
    this.#add({ ...fieldsOf(fact), was: fact.hasTraffic ? fact.was : undefined, groupIds: [], ...start }, reader)
  }

  #committed(fact: Seen<'committed'>): void {
    const progress = this.#progressOf(fact)
    progress.commit = fact.offset
    if (fact.offset >= 0) progress.start = fact.offset
    this.#readers.committed(fact)
    this.#add({ ...fieldsOf(fact), ownedSinceMs: this.#readers.ownedSinceMs(fact) })
  }

  #hold(commit: Seen<'committed'>, transactionalId: string): void {
    this.#pendingOf(transactionalId).set(`${commit.topic} ${commit.partition} ${commit.groupId}`, commit)
  }

  #pendingOf(id: string): Map<string, Seen<'committed'>> {
    return this.#pending.get(id) ?? this.#pending.set(id, trackedMap()).get(id)!
  }

  readonly #uncommitted = (assignment: Assignment): ClusterEvent<'departed'>['uncommitted'] => {
    const { topic, partition, groupId, readers } = assignment
    const reader = readers.findLast(
      (one) => one.groupIds.length === 1 && one.groupIds[0] === groupId && !isPresumed(one),
    )
    const { commit = -1 } = this.#progressOf(assignment)
    const start = commit < 0 ? reader?.start : commit
    const hasReceived = reader !== undefined && reader.position > Math.max(start!, reader.start)
    return hasReceived ? [{ topic, partition, start: start!, end: reader.position }] : []
  }

  #progressOf({ groupId, topic, partition }: OfPartition & { groupId: string }): Progress {
    const key = `${this.#topicIds.get(topic) ?? topic} ${partition} ${groupId}`
    return this.#progress.get(key) ?? this.#progress.set(key, {}).get(key)!
  }
}

const groupsOf = (reader: Reader) => ({
  groupIds: reader.groupIds,
  ...(isPresumed(reader) && { isPresumed: true as const }),
})

const placeOf = ({ offset, logStart, isEnd }: Seen<'began'>): StartReason =>
  offset === logStart ? 'start' : isEnd ? 'end' : 'seek'

const within = (field: 'skipped' | 'abandoned', start: number, end: number): Pick<Began, typeof field> =>
  start < end ? { [field]: { start, end } } : {}

/** A client that knows topics only by name keeps its position when its topic is deleted and created again. */
function startAfterDeletion(fact: Seen<'began'>, { readers }: Assignment): Pick<Began, 'reason' | 'skipped'> {
  const { offset, logStart } = fact
  const isKept = offset > logStart && readers.some(({ position }) => position === offset)
  return { reason: isKept ? 'deleted topic' : placeOf(fact), ...within('skipped', logStart, offset) }
}

/** Returns what a group without a commit passes over by a start. */
function lossesOf({ offset, logStart }: Seen<'began'>, groupId: string, { reader, start }: Progress) {
  if (!reader?.groupIds.includes(groupId) || isPresumed(reader)) return within('skipped', logStart, offset)
  const uncommitted = Math.max(start ?? reader.start, logStart)
  return {
    ...within('skipped', Math.max(reader.position, logStart), offset),
    ...within('abandoned', uncommitted, Math.min(reader.position, offset)),
  }
}

/**
 * @param progress has the last reader of the group, which may have been of another member
 * @param newLeaderMs when the partition's leader last changed
 */
function startOf(
  fact: Seen<'began'>,
  { lookUp, readers, groupId }: Assignment,
  progress: Progress,
  newLeaderMs: number,
): Pick<Began, 'reason' | 'commit' | 'skipped' | 'abandoned'> {
  const { offset, was, logStart, logEnd, hasTraffic } = fact
  const from = (start: number) => within('skipped', Math.max(start, logStart), offset)
  // Without traffic, nothing shows how far a reader has come since its start.
  if (!hasTraffic && readers.length > 0 && lookUp?.offset !== offset)
    return { reason: was === undefined ? 'continued' : 'seek' }
  if (lookUp === undefined && was !== undefined) return { reason: 'seek', ...from(was) }
  if (lookUp === undefined) return { reason: readers.length > 0 ? 'continued' : 'seek' }
  const commit = lookUp.offset
  if (commit === offset) return { reason: 'commit', commit }
  const hasMoved = ({ position, isOpen, nodeId }: Reader) => position === offset && !(isOpen && nodeId === fact.nodeId)
  // The former leader may have taken the first start with it.
  if (was === undefined && (readers.some(hasMoved) || lookUp.atMs <= newLeaderMs)) return { reason: 'continued' }
  if (commit < 0) return { reason: placeOf(fact), commit, ...lossesOf(fact, groupId, progress) }
  return { reason: commit < logStart || commit > logEnd ? 'out of range' : 'seek', commit, ...from(commit) }
}
