import type { OfPartition } from '../../protocol/journal.ts'
import type { Offsets } from '../../protocol/offsets.ts'
import { count, listed } from '../base/words.ts'
import { clientKey, clientText } from '../clients/identity.ts'
import type { ClusterEvent } from './events.ts'

export interface PlacedRecord extends OfPartition {
  readonly offset: number
  readonly timestamp: number
  /** The producer id of the record's batch, if it has one. */
  readonly producerId?: number | undefined
  readonly leaderEpoch?: number | undefined
  readonly transaction?: 'committed' | 'aborted' | 'unstable' | null
}

export interface GroupState {
  readonly groupId: string
  /** `received` means that a broker has sent the record to a client of the group. */
  readonly state: 'waiting' | 'received' | 'committed' | 'skipped'
  /** Gives the cause of the state, or a doubt about it. */
  readonly note: string | null
  /** Set if the brokers cannot know the state: for the reason in the note, or because a journal lacks something. */
  readonly isUncertain?: true
}

/** An event of one partition. A departure has the offsets that its member has left uncommitted there. */
export type OfRecords =
  | ClusterEvent<'wrote' | 'began' | 'received' | 'repeated' | 'committed' | 'acknowledged'>
  | (Pick<ClusterEvent<'departed'>, 'kind' | 'groupId'> & OfPartition & Offsets)

type Read = ClusterEvent<'received'>
type Began = ClusterEvent<'began'>
type Commit = ClusterEvent<'committed'>
type Verdict = Omit<GroupState, 'groupId'>

/** What the events of all partitions say about clients. */
interface Clients {
  /** Whether a client has closed all its connections between two times. */
  hasLeft(client: string, fromMs: number, toMs: number): boolean
  /** Whether a read may be of a group that it does not name. */
  mayBeOf(read: Read, groupId: string): boolean
  /** Says why it is only inferred which of these events are of a group, if it is. */
  doubtOf(groupId: string, events: readonly (Read | Began)[]): string | undefined
}

/** The last time that the record was certainly sent to a group. */
interface Delivery {
  lastMs: number
  /** Whether its reader has read_committed. There are several if the reader is one of several connections. */
  readonly isolations: readonly (boolean | undefined)[]
  /** Set from a delivery after a commit past the record until the next commit. */
  isAfterCommit: boolean
  hasMemberGone?: boolean
  readonly isShareFetch: boolean
  isOfFormerOwner: boolean
  repeats?: { readonly offset: number; readonly count: number }
}

/** What one group has done with one record. */
interface Progress {
  delivery?: Delivery
  /** Set once the member that got the record has committed past it. */
  isDone?: boolean
  /** Says why the delivery no longer counts: the group has gone past the record in another way, or back to it. */
  voided?: Verdict | undefined
  /** Set if the group has begun past the record, or may have. */
  skip?: Verdict | undefined
  /** Set if a client has received the record that may be of this group. */
  doubt?: string | undefined
  /** The commit that has moved past the record. */
  passedBy?: Commit | undefined
  /** What a share group has last done with the record. */
  outcome?: ClusterEvent<'acknowledged'>['outcome'] | undefined
  /** The end of the last records that the group may have received. */
  reached?: number
}

const sure = (state: Verdict['state'], note: string | null = null): Verdict => ({ state, note })
const unsure = (state: Verdict['state'], note: string | null): Verdict => ({ state, note, isUncertain: true })

const SET_BACK = sure('waiting', 'it was set back')
const abandoned = (cause: string): Verdict =>
  unsure('skipped', `${cause}, after it had received the record and not committed it; a handler may have seen it`)
const soughtPast = (offset: number): Verdict =>
  unsure('received', `it moved on to ${offset} before it committed the record, so its handler may not have seen it`)

const NOT_ACKNOWLEDGED = unsure(
  'skipped',
  'the group has passed it unacknowledged, as at the delivery limit or by a reset; a handler may have seen it',
)
const OF_FORMER_OWNER = 'it was sent to a member that had lost the partition'

const holds = (range: Offsets | undefined, offset: number): boolean =>
  range !== undefined && range.start <= offset && offset < range.end

/** Brokers of earlier releases note no epochs, and old record formats have none. */
export const isAbout = (
  event: Offsets & { readonly leaderEpoch?: number | undefined },
  record: PlacedRecord,
): boolean =>
  holds(event, record.offset) && (event.leaderEpoch ?? record.leaderEpoch) === (record.leaderEpoch ?? event.leaderEpoch)

/** Follows one record through the events of its partition. */
export class RecordHistory {
  /** Each time that the record was sent. */
  readonly reads: Read[] = []
  readonly #record: PlacedRecord
  readonly #write: ClusterEvent<'wrote'> | undefined
  readonly #clients: Clients
  readonly #groups = new Map<string, Progress>()
  readonly #writes: Offsets[] = []
  readonly #startsPast: Began[] = []
  /** The events that are each of one of several groups. */
  readonly #shared = { reads: new Map<string, Read>(), skips: new Map<string, Began>() }

  constructor(record: PlacedRecord, write: ClusterEvent<'wrote'> | undefined, clients: Clients) {
    this.#record = record
    this.#write = write
    this.#clients = clients
  }

  take(event: OfRecords): void {
    if (event.kind === 'wrote') this.#writes.push(event)
    else if (event.kind === 'began') this.#began(event)
    else if (event.kind === 'committed') this.#committed(event)
    else if (event.kind === 'received') this.#received(event)
    else if (!holds(event, this.#record.offset)) return
    else if (event.kind === 'repeated') this.#repeated(event)
    else if (event.kind === 'acknowledged') this.#acknowledged(event)
    else {
      const { delivery } = this.#progressOf(event.groupId)
      if (delivery !== undefined) delivery.hasMemberGone = true
    }
  }

  /** @param isWhole whether the events have everything that has happened since the record was written */
  stateOf(groupId: string, commit: number, isWhole: boolean): GroupState {
    const progress = this.#progressOf(groupId)
    const isPassed = commit > this.#record.offset
    const verdict = this.#ofDelivery(progress, isPassed) ?? this.#withoutDelivery(groupId, commit, isWhole)
    // After a commit past the record, it no longer matters who has begun past it.
    const evidence = isPassed ? this.reads : [...this.reads, ...this.#startsPast]
    const doubt = verdict.isUncertain ? undefined : this.#clients.doubtOf(groupId, evidence)
    const stated = doubt ? unsure(verdict.state, verdict.note ? `${verdict.note}; ${doubt}` : doubt) : verdict
    return { groupId, ...stated, ...(!isWhole && { isUncertain: true }) }
  }

  #ofDelivery({ delivery, isDone, voided, passedBy, outcome }: Progress, isPassed: boolean): Verdict | undefined {
    if (outcome === 'accepted' || outcome === 'rejected')
      return sure('committed', outcome === 'accepted' ? null : outcome)
    if (isPassed && (outcome || delivery?.isShareFetch)) return NOT_ACKNOWLEDGED
    if (outcome === 'released') return sure('waiting', outcome)
    // The journals may lack the commit.
    const isCommitted = isPassed && (isDone || !(passedBy || voided))
    if (delivery === undefined || (voided && !isCommitted)) return undefined
    const verdict = isCommitted ? sure('committed') : sure('received', noteOf(delivery))
    return this.#record.transaction === 'aborted' ? ofAborted(verdict, delivery) : verdict
  }

  #withoutDelivery(groupId: string, commit: number, isWhole: boolean): Verdict {
    const { voided, skip, doubt, passedBy } = this.#progressOf(groupId)
    const isPassed = commit > this.#record.offset
    const read = this.reads.find(
      (one) => !one.groupIds.includes(groupId) && (this.#clients.mayBeOf(one, groupId) || this.#isOf(one, passedBy)),
    )
    const question = doubt ?? (read && `${clientText(read.clientId)} has received it, perhaps for this group`)
    if (question !== undefined) return unsure(isPassed ? 'committed' : 'waiting', question)
    if (voided) return isPassed && voided.state === 'received' ? { ...voided, state: 'committed' } : voided
    if (skip?.state === 'skipped')
      return isWhole ? skip : unsure('skipped', `${skip.note}, but may have received it before`)
    if (!isPassed) return skip ?? sure('waiting')
    if (!isWhole) return unsure('committed', null)
    if (passedBy === undefined) return sure('skipped', `it stands at ${commit}`)
    const when = passedBy.atMs < this.#write!.atMs ? ' before the record was written' : ''
    return sure('skipped', `${clientText(passedBy.clientId)} committed ${passedBy.offset}${when}`)
  }

  /** A reader whose group was not found may belong to the client that commits, which in a transaction is a producer. */
  #isOf(read: Read, commit: Commit | undefined): boolean {
    if (read.groupIds.length > 0 || commit === undefined || commit.atMs < read.atMs) return false
    if (commit.transactionalId !== undefined) return true
    const client = clientKey(commit)
    return clientKey(read) === client && !this.#clients.hasLeft(client, read.lastMs, commit.atMs)
  }

  /** What precedes the write is of another record. The clocks of two brokers may differ, so there the epoch decides. */
  #isOfRecord(event: Read | ClusterEvent<'acknowledged'>): boolean {
    const write = this.#write
    if (!isAbout(event, this.#record)) return false
    if (write === undefined || event.lastMs >= write.atMs) return true
    return event.nodeId !== write.nodeId && 'leaderEpoch' in event && event.leaderEpoch !== undefined
  }

  #began(event: Began): void {
    const { offset } = this.#record
    if (holds(event.skipped, offset) || holds(event.abandoned, offset)) this.#beganPast(event)
    else if (event.skipped && offset < event.offset) this.#jumped(event)
    else if (event.offset <= offset)
      for (const groupId of event.groupIds) {
        const progress = this.#progressOf(groupId)
        if (progress.skip)
          progress.skip = isPlain(event) ? undefined : unsure('waiting', `${whoOf(event)} has gone back to it`)
      }
  }

  #beganPast(event: Began): void {
    this.#startsPast.push(event)
    const certain = certainOf(event, this.#shared.skips).flatMap(({ groupIds }) => groupIds)
    const cause = `it began at ${event.offset}${event.reason === 'deleted topic' ? ', its position in a deleted topic' : ''}`
    const isSeek = event.was !== undefined && !holds(event.abandoned, this.#record.offset)
    for (const groupId of new Set([...event.groupIds, ...certain])) {
      const progress = this.#progressOf(groupId)
      if (!certain.includes(groupId)) progress.skip ??= unsure('waiting', `${whoOf(event)} has skipped it`)
      else if (progress.delivery === undefined) progress.skip = sure('skipped', cause)
      else if (!progress.isDone) progress.voided = isSeek ? soughtPast(event.offset) : abandoned(cause)
    }
  }

  /** A client that seeks drops what it has fetched ahead. */
  #jumped({ groupIds, offset }: Began): void {
    for (const groupId of groupIds) {
      const progress = this.#progressOf(groupId)
      if (progress.delivery && !progress.isDone) progress.voided ??= soughtPast(offset)
    }
  }

  #received(event: Read): void {
    for (const groupId of event.groupIds) this.#progressOf(groupId).reached = event.end
    if (!this.#isOfRecord(event)) return
    this.reads.push(event)
    if (event.isOfFormerOwner && isPlain(event)) {
      this.#receivedLate(event)
      return
    }
    for (const groupId of event.groupIds) this.#progressOf(groupId).doubt = `${whoOf(event)} has received it`
    const reads = certainOf(event, this.#shared.reads)
    const isolations = [...new Set(reads.map(({ readsCommitted }) => readsCommitted))]
    const lastMs = Math.min(...reads.map((one) => one.lastMs))
    for (const groupId of new Set(reads.flatMap(({ groupIds }) => groupIds))) {
      const progress = this.#progressOf(groupId)
      const { passedBy } = progress
      progress.delivery = { ...deliveryOf(event), lastMs, isolations, isAfterCommit: passedBy !== undefined }
      progress.voided = progress.skip = progress.doubt = progress.outcome = undefined
      // One group may have committed before the read of the other has shown that both have the record.
      if (passedBy && reads.some(({ atMs }) => atMs <= passedBy.atMs)) this.#settle(progress, passedBy)
    }
  }

  /** A former owner may drop the record, so its read undoes nothing that the group has done since. */
  #receivedLate(event: Read): void {
    const progress = this.#progressOf(event.groupIds[0]!)
    const { delivery, skip, passedBy } = progress
    if (delivery !== undefined) return
    progress.delivery = deliveryOf(event)
    const cause =
      skip?.state === 'skipped'
        ? skip.note
        : passedBy && `${clientText(passedBy.clientId)} committed ${passedBy.offset}`
    if (cause) progress.voided = unsure('skipped', `${cause}; then ${OF_FORMER_OWNER}, so a handler may have seen it`)
  }

  #repeated(event: ClusterEvent<'repeated'>): void {
    const progress = isPlain(event) ? this.#progressOf(event.groupIds[0]!) : {}
    const { delivery } = progress
    if (delivery === undefined) return
    const before = delivery.repeats?.offset === event.start ? delivery.repeats.count : 0
    delivery.repeats = { offset: event.start, count: before + event.count }
    if (event.isOfFormerOwner) return
    delivery.lastMs = event.lastMs
    delivery.hasMemberGone = delivery.isOfFormerOwner = false
    progress.voided = undefined
  }

  #acknowledged(event: ClusterEvent<'acknowledged'>): void {
    if (this.#isOfRecord(event)) this.#progressOf(event.groupId).outcome = event.outcome
  }

  /** A member commits offsets below those that it has fetched. Any other commit below the record is a rewind. */
  #committed(event: Commit): void {
    const progress = this.#progressOf(event.groupId)
    const { delivery, voided } = progress
    if (event.offset > this.#record.offset) {
      progress.passedBy ??= event
      if (delivery && !progress.isDone) this.#settle(progress, event)
    } else if (progress.passedBy || (event.memberId === '' && (progress.skip || voided))) {
      if (delivery && (voided || !delivery.isAfterCommit)) progress.voided = SET_BACK
      progress.passedBy = progress.skip = undefined
    }
    if (delivery) delivery.isAfterCommit = false
  }

  /** A commit past the record shows that a handler is done with it only if it comes from the member that got it. */
  #settle(progress: Progress, commit: Commit): void {
    const { clientId, memberId, transactionalId, offset, previous = -1, ownedSinceMs = 0 } = commit
    const { delivery, voided, reached = 0 } = progress
    if (voided && voided !== SET_BACK) return
    // kafkajs seeks by a commit, which then passes records that the group was never sent.
    const isSeek =
      previous <= this.#record.offset &&
      reached < offset &&
      this.#writes.some(({ start, end }) => start < offset && end > reached)
    // An administrator may have the client id and host of a member that has gone.
    const isReset = memberId === '' && transactionalId === undefined && delivery!.hasMemberGone
    if (voided || isReset || delivery!.lastMs < ownedSinceMs)
      progress.voided = abandoned(`${clientText(clientId)} committed ${offset}`)
    else if (delivery!.isOfFormerOwner)
      progress.voided = unsure('received', `${OF_FORMER_OWNER}, so its handler may not have seen it`)
    else if (isSeek) progress.voided = soughtPast(offset)
    else progress.isDone = true
  }

  #progressOf(groupId: string): Progress {
    return this.#groups.get(groupId) ?? this.#groups.set(groupId, {}).get(groupId)!
  }
}

const deliveryOf = ({ lastMs, readsCommitted, isShareFetch, isOfFormerOwner }: Read): Delivery => ({
  lastMs,
  isolations: [readsCommitted],
  isAfterCommit: false,
  isShareFetch: isShareFetch === true,
  isOfFormerOwner: isOfFormerOwner === true,
})

const isPlain = ({ groupIds, isPresumed }: Pick<Read, 'groupIds' | 'isPresumed'>): boolean =>
  groupIds.length === 1 && !isPresumed

const whoOf = ({ groupIds, isPresumed, clientId }: Read | Began): string =>
  isPresumed ? `its member or another client with the id ${clientId}` : `one of ${listed(groupIds)}`

/**
 * Returns events that have happened to each of their groups: this one alone if its group is known, or those of as many
 * rival connections as they name groups.
 * @param earlier the like events by connection, to which this one is added
 */
function certainOf<Event extends Read | Began>(event: Event, earlier: Map<string, Event>): Event[] {
  const { groupIds, nodeId, connection, rivals = [] } = event
  if (event.isPresumed) return []
  if (groupIds.length < 2) return [event]
  earlier.set(`${nodeId} ${connection}`, event)
  const all = [event, ...rivals.flatMap((rival) => earlier.get(`${nodeId} ${rival}`) ?? [])]
  const alike = all.filter((one) => one.groupIds.every((id) => groupIds.includes(id)))
  return [all, alike].find((events) => new Set(events.flatMap((one) => one.groupIds)).size <= events.length) ?? []
}

function noteOf({ repeats, hasMemberGone }: Delivery): string | null {
  if (hasMemberGone) return 'its member has gone without committing it'
  return repeats ? `it received offset ${repeats.offset} again, ${count(repeats.count, 'time')}` : null
}

/** A client with read_committed is sent an aborted record, and drops it. */
function ofAborted(verdict: Verdict, { isolations }: Delivery): Verdict {
  const [readsCommitted] = isolations
  if (isolations.length > 1 || readsCommitted === undefined)
    return unsure(verdict.state, 'its handler has seen it only if it reads with read_uncommitted')
  return readsCommitted
    ? sure('skipped', 'it reads with read_committed')
    : sure(verdict.state, 'it reads with read_uncommitted')
}
