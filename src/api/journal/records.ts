import type { Offsets } from '../../../protocol/offsets.ts'
import { BATCH_OVERHEAD, BatchView } from '../../../protocol/records/batch.ts'
import { type BoundedMap, MAX_TEXT } from '../../base/bounded.ts'
import type { FileRange } from '../../base/chunks.ts'
import type { OpenEntry } from '../../journal/journal.ts'
import type { TopicImage } from '../../metadata/image.ts'
import type { Partition } from '../../replica/partition.ts'
import type { AppendListener } from '../../replica/types.ts'
import type { Cursor, Facts, Link, Listing, Member, Place } from '../witness/facts.ts'
import { clientOf, type Notebook, softwareOf } from './notebook.ts'
import { sentOffsets } from './sent-offsets.ts'
import { ToldEnds } from './told-ends.ts'

/** Of one reading. They matter only before its first commit, and a handler may ask for the end with each record. */
const MAX_LISTINGS = 16
const MAX_PARTITIONS = 10_000
/** By the type of an acknowledgement. The others mark a gap, or renew a lock. */
const OUTCOMES = [undefined, 'accepted', 'released', 'rejected'] as const

/** A Fetch from `from` up to `to` continues a reading. `position` is exact only if traffic is noted. */
interface Reading {
  from: number
  to: number
  position: number
  readsCommitted: boolean | undefined
  /** Set when the connection has begun the partition anew. */
  isOver: boolean
  /** The offset of the last Fetch that got records, the end of those, and how often they were sent before. */
  sentStart: number
  sentEnd: number
  repeats: number
  /** The value of `#endsTold` at that time. */
  endsTold: number
  listings: number
  entry: OpenEntry<'received'> | undefined
  repeated: OpenEntry<'repeated'> | undefined
}

const whileOpen = (reading: Reading, open: ReadonlySet<number>, connection: number) => (): boolean =>
  !reading.isOver && open.has(connection)

const startOf = (
  link: Link,
  { topic, index: partition, replica: { log } }: Cursor,
  offset: number,
  was: number | undefined,
  isEnd: boolean,
) => ({
  ...clientOf(link),
  topic,
  partition,
  offset,
  was,
  logStart: log.logStartOffset,
  logEnd: log.logEndOffset,
  isEnd,
  software: softwareOf(link),
})

/** Notes who writes records, where readers begin, and what they receive. */
export class RecordNotes implements Facts {
  readonly #notebook: Notebook
  readonly #onJump: (place: Place, entryId: number) => void
  /** Whether each connection that fetches does so with read_committed. */
  readonly #isolations = new WeakMap<Link, boolean>()
  readonly #writes = new WeakMap<Partition, OpenEntry<'wrote'>>()
  #readings = new WeakMap<Cursor, Reading>()
  /** The end offsets that clients have asked for, by topic id. The log may grow before their Fetch arrives. */
  readonly #toldEnds = new Map<string, ToldEnds>()
  #endsTold = 0
  readonly #ofShareGroups: BoundedMap<string, OpenEntry<'received'> | OpenEntry<'acknowledged'>>

  /** @param onJump is called when a reader passes over offsets */
  constructor(notebook: Notebook, onJump: (place: Place, entryId: number) => void) {
    this.#notebook = notebook
    this.#onJump = onJump
    this.#ofShareGroups = notebook.table(MAX_PARTITIONS)
  }

  clear(): void {
    this.#readings = new WeakMap()
  }

  hasRead(link: Link): boolean {
    return this.#isolations.has(link)
  }

  appendsOf(link: Link, transactionalId: string | undefined): AppendListener {
    return (leader, records, { firstOffset: start, lastOffset, duplicate }) => {
      const notebook = this.#notebook
      const last = this.#writes.get(leader)
      const id = records.length < BATCH_OVERHEAD ? -1 : new BatchView(records, 0, records.length).producerId
      const producerId = id < 0 ? undefined : id
      const follows = last?.connection === link.number && last.end === start && last.producerId === producerId
      if (follows && !duplicate && last.leaderEpoch === leader.leaderEpoch && notebook.extends(last)) {
        last.end = lastOffset + 1
        return
      }
      const { clientId, connection, number } = link
      notebook.use(link)
      const entry = notebook.note('traffic', {
        kind: 'wrote',
        clientId,
        host: connection.remote.host,
        connection: number,
        topic: leader.topic,
        partition: leader.index,
        start,
        end: lastOffset + 1,
        lastMs: notebook.nowMs,
        leaderEpoch: duplicate ? undefined : leader.leaderEpoch,
        producerId,
        transactionalId,
        isDuplicate: duplicate || undefined,
      })
      this.#writes.set(leader, entry)
    }
  }

  listed(link: Link, { id }: TopicImage, listings: readonly Listing[]): void {
    if (link.isTool) return
    const ends = this.#toldEnds.get(id) ?? this.#toldEnds.set(id, new ToldEnds()).get(id)!
    for (const { index, offset, isEnd, cursor } of listings) {
      const reading = cursor && this.#readings.get(cursor)
      if (reading !== undefined && this.#notebook.hasTraffic && reading.listings++ < MAX_LISTINGS)
        this.#notebook.note('traffic', { kind: 'listed', ...startOf(link, cursor!, offset, reading.position, isEnd) })
      if (!isEnd) continue
      this.#endsTold++
      ends.add(index, offset, link.clientId)
    }
  }

  topicDeleted(topicId: string): void {
    this.#toldEnds.delete(topicId)
  }

  /** A follower may serve a consumer or send it away, so there a reading begins only with its first records. */
  fetching(link: Link, cursor: Cursor, { isCommitted }: { readonly isCommitted: boolean }): void {
    const { offset, replica } = cursor
    const known = this.#readings.get(cursor)
    if (known !== undefined && known.from <= offset && (offset <= known.to || offset === cursor.clearedOffset))
      known.from = known.position = offset
    else {
      this.#isolations.set(link, isCommitted)
      if (replica.isLeader || known !== undefined) this.#begin(link, cursor)
    }
  }

  #begin(link: Link, cursor: Cursor): void {
    const { offset, replica } = cursor
    const known = this.#readings.get(cursor)
    const { logStartOffset: logStart, logEndOffset: logEnd } = replica.log
    if (offset < logStart || offset > logEnd) return
    if (known !== undefined) known.isOver = true
    const reading: Reading = {
      from: offset,
      to: offset,
      position: offset,
      readsCommitted: this.#isolations.get(link),
      isOver: false,
      sentStart: -1,
      sentEnd: -1,
      repeats: 0,
      endsTold: 0,
      listings: 0,
      entry: undefined,
      repeated: undefined,
    }
    this.#readings.set(cursor, reading)
    // What is written from now on must not seem to precede this start.
    if (!link.isTool) this.#writes.delete(replica)
    const notebook = this.#notebook
    notebook.use(link)
    const isEnd = this.#wasToldEnd(link, cursor) || offset >= replica.highWatermark
    const start = startOf(link, cursor, offset, known?.position, isEnd)
    const holds = link.isTool ? undefined : whileOpen(reading, notebook.used, link.number)
    const { id } = notebook.note('starts', { kind: 'began', ...start }, holds)
    if (known !== undefined && offset > known.to && !link.isTool) this.#onJump(cursor, id)
  }

  #wasToldEnd({ clientId }: Link, { topicId, index, offset }: Cursor): boolean {
    return this.#toldEnds.get(topicId)?.has(index, offset, clientId) ?? false
  }

  overlooked(): void {
    this.#notebook.journal.missed()
  }

  /** A broker that does not serve the partition sees no reading, and may later see it at any offset. */
  fetchFailed(_: Link, cursor: Cursor): void {
    const reading = this.#readings.get(cursor)
    if (reading === undefined || cursor.replica.isLeader) return
    reading.isOver = true
    this.#readings.delete(cursor)
  }

  delivered(link: Link, cursor: Cursor, records: readonly (Buffer | FileRange)[]): void {
    const { offset: start, replica } = cursor
    if (!this.#readings.has(cursor)) this.#begin(link, cursor)
    const reading = this.#readings.get(cursor)
    if (reading === undefined) return
    const notebook = this.#notebook
    const sent = notebook.hasTraffic ? sentOffsets(records) : undefined
    reading.to = Math.max(reading.to, sent?.next ?? replica.log.logEndOffset)
    reading.position = sent?.next ?? start
    if (sent === undefined || sent.end <= start) return
    // A client that has asked for this offset as the end may have begun anew, and dropped what it had.
    if (reading.endsTold !== this.#endsTold && this.#wasToldEnd(link, cursor)) reading.entry = undefined
    reading.endsTold = this.#endsTold
    reading.repeats = start === reading.sentStart ? reading.repeats + 1 : 0
    // One repeat is usual after a pause or a rebalance.
    const isLoop = reading.repeats > 1
    if (isLoop) this.#noteRepeated(link, cursor, reading, sent.end)
    this.#noteReceived(link, cursor, reading, isLoop ? reading.sentEnd : start, sent.end)
    reading.sentStart = start
    reading.sentEnd = sent.end
  }

  /** An entry holds the records of one leader epoch. */
  #noteReceived(link: Link, cursor: Cursor, reading: Reading, from: number, to: number): void {
    const { epochs } = cursor.replica.log
    for (let start = from, end = to; start < to; start = end) {
      const entry = reading.entry?.end === start ? reading.entry : undefined
      const { latest } = epochs
      const leaderEpoch = entry?.leaderEpoch === latest ? latest : epochs.epochAt(start)
      const isLast = leaderEpoch === latest || leaderEpoch === undefined
      end = isLast ? to : Math.min(to, epochs.endOffsetFor(leaderEpoch, to).endOffset)
      if (entry !== undefined && entry.leaderEpoch === leaderEpoch && this.#notebook.extends(entry)) entry.end = end
      else {
        const fields = this.#deliveryOf(link, cursor, reading)
        reading.entry = this.#notebook.note('traffic', { kind: 'received', ...fields, start, end, leaderEpoch })
      }
    }
  }

  #noteRepeated(link: Link, cursor: Cursor, reading: Reading, end: number): void {
    const { repeated, repeats } = reading
    if (repeated?.start === cursor.offset && this.#notebook.extends(repeated)) {
      repeated.count++
      repeated.end = end
      return
    }
    const fields = { ...this.#deliveryOf(link, cursor, reading), start: cursor.offset, end }
    reading.repeated = this.#notebook.note('traffic', { kind: 'repeated', ...fields, count: repeats === 2 ? 2 : 1 })
  }

  #deliveryOf(link: Link, { topic, index: partition }: Place, { readsCommitted }: Reading) {
    return { ...clientOf(link), topic, partition, readsCommitted, lastMs: this.#notebook.nowMs }
  }

  acquired(link: Link, member: Member, place: Place, offsets: Offsets): void {
    this.#noteShare(link, member, place, offsets, undefined)
  }

  acknowledged(link: Link, member: Member, place: Place, offsets: Offsets, type: number): void {
    if (OUTCOMES[type] !== undefined) this.#noteShare(link, member, place, offsets, OUTCOMES[type])
  }

  #noteShare(
    link: Link,
    { groupId }: Member,
    place: Place,
    offsets: Offsets,
    outcome: (typeof OUTCOMES)[number],
  ): void {
    const notebook = this.#notebook
    if (!notebook.hasTraffic) return
    const key = `${link.number} ${place.topicId} ${place.index} ${outcome}`
    const last = this.#ofShareGroups.get(key)
    if (last?.end === offsets.start && last.groupId === groupId && notebook.extends(last)) {
      last.end = offsets.end
      return
    }
    notebook.use(link)
    const { topic, index: partition } = place
    const fields = { ...clientOf(link), groupId, topic, partition, ...offsets, lastMs: notebook.nowMs }
    const entry =
      outcome === undefined
        ? notebook.note('traffic', { kind: 'received', ...fields })
        : notebook.note('traffic', { kind: 'acknowledged', ...fields, outcome })
    if (groupId.length <= MAX_TEXT) this.#ofShareGroups.set(key, entry)
  }
}
