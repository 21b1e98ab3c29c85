import type { Offsets } from '../../../protocol/offsets.ts'
import { BATCH_OVERHEAD, BatchView } from '../../../protocol/records/batch.ts'
import { type BoundedMap, MAX_TEXT, pushBounded } from '../../base/bounded.ts'
import type { FileRange } from '../../base/chunks.ts'
import type { OpenEntry } from '../../journal/journal.ts'
import type { Partition } from '../../replica/partition.ts'
import type { AppendListener } from '../../replica/types.ts'
import type { Cursor, Facts, Link, Member, Place } from '../witness/facts.ts'
import { clientOf, type Notebook } from './notebook.ts'
import { sentOffsets } from './sent-offsets.ts'

const MAX_TOLD_ENDS = 8
const MAX_PARTITIONS = 10_000
/** By the type of an acknowledgement. The others mark a gap, or renew a lock. */
const OUTCOMES = [undefined, 'accepted', 'released', 'rejected'] as const

/** A Fetch from `from` up to `to` continues a reading. `position` is exact only if traffic is noted. */
interface Reading {
  from: number
  to: number
  position: number
  entry?: OpenEntry<'received'>
}

/** Notes who writes records, where readers begin, and what they receive. */
export class RecordNotes implements Facts {
  readonly #notebook: Notebook
  readonly #onUse: (link: Link) => void
  readonly #writes = new WeakMap<Partition, OpenEntry<'wrote'>>()
  #readings = new WeakMap<Cursor, Reading>()
  /** The end offsets that clients have asked for. The log may grow before their Fetch arrives. */
  readonly #toldEnds: BoundedMap<string, string[]>
  readonly #ofShareGroups: BoundedMap<string, OpenEntry<'received'> | OpenEntry<'acknowledged'>>

  constructor(notebook: Notebook, onUse: (link: Link) => void) {
    this.#notebook = notebook
    this.#onUse = onUse
    this.#toldEnds = notebook.table(MAX_PARTITIONS)
    this.#ofShareGroups = notebook.table(MAX_PARTITIONS)
  }

  clear(): void {
    this.#readings = new WeakMap()
  }

  appendsOf(link: Link, transactionalId: string | undefined): AppendListener {
    return (leader, records, { firstOffset: start, lastOffset, duplicate }) => {
      const notebook = this.#notebook
      const last = this.#writes.get(leader)
      const id = records.length < BATCH_OVERHEAD ? -1 : new BatchView(records, 0, records.length).producerId
      const producerId = id < 0 ? undefined : id
      const follows = last?.connection === link.number && last.end === start && last.producerId === producerId
      if (follows && !duplicate && !last.isDuplicate && notebook.extends(last)) {
        last.end = lastOffset + 1
        return
      }
      const { clientId, connection, number } = link
      this.#onUse(link)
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
        producerId,
        transactionalId,
        isDuplicate: duplicate || undefined,
      })
      this.#writes.set(leader, entry)
    }
  }

  listed({ clientId }: Link, { topicId, index }: Place, offset: number, isEnd: boolean): void {
    if (!isEnd) return
    const ends = this.#toldEnds.get(`${topicId} ${index}`) ?? []
    pushBounded(ends, `${offset} ${clientId}`, MAX_TOLD_ENDS)
    this.#toldEnds.set(`${topicId} ${index}`, ends)
  }

  /** A follower may serve a consumer or send it away, so there a reading begins only with its first records. */
  fetching(link: Link, cursor: Cursor): void {
    const { offset, replica } = cursor
    const known = this.#readings.get(cursor)
    if (known !== undefined && known.from <= offset && offset <= known.to) known.from = known.position = offset
    else if (replica.isLeader || known !== undefined) this.#begin(link, cursor)
  }

  #begin(link: Link, cursor: Cursor): void {
    const { offset, replica, topic, topicId, index: partition } = cursor
    const known = this.#readings.get(cursor)
    const { logStartOffset: logStart, logEndOffset: logEnd } = replica.log
    if (offset < logStart || offset > logEnd) return
    this.#readings.set(cursor, { from: offset, to: offset, position: offset })
    // What is written from now on must not seem to precede this start.
    if (!link.isTool) this.#writes.delete(replica)
    this.#onUse(link)
    const wasTold = this.#toldEnds.get(`${topicId} ${partition}`)?.includes(`${offset} ${link.clientId}`)
    const isEnd = wasTold || offset >= replica.highWatermark
    const start = { offset, was: known?.position, logStart, logEnd, isEnd }
    this.#notebook.note('starts', { kind: 'began', ...clientOf(link), topic, partition, ...start })
  }

  overlooked(): void {
    this.#notebook.journal.missed()
  }

  /** A broker that does not serve the partition sees no reading, and may later see it at any offset. */
  fetchFailed(_: Link, cursor: Cursor): void {
    if (!cursor.replica.isLeader) this.#readings.delete(cursor)
  }

  delivered(link: Link, cursor: Cursor, records: readonly (Buffer | FileRange)[]): void {
    const { offset: start, replica, topic, index: partition } = cursor
    if (!this.#readings.has(cursor)) this.#begin(link, cursor)
    const reading = this.#readings.get(cursor)
    if (reading === undefined) return
    const notebook = this.#notebook
    const sent = notebook.hasTraffic ? sentOffsets(records) : undefined
    reading.to = Math.max(reading.to, sent?.next ?? replica.log.logEndOffset)
    reading.position = sent?.next ?? start
    if (sent === undefined || sent.end <= start) return
    const { entry } = reading
    // A client that is stuck on a record asks for it again and again, which must not displace the other traffic.
    if (entry?.start === start && entry.end === sent.end && notebook.isOpen(entry)) return
    if (entry?.end === start && notebook.extends(entry)) entry.end = sent.end
    else {
      const range = { start, end: sent.end, lastMs: notebook.nowMs }
      reading.entry = notebook.note('traffic', { kind: 'received', ...clientOf(link), topic, partition, ...range })
    }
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
    this.#onUse(link)
    const { topic, index: partition } = place
    const fields = { ...clientOf(link), groupId, topic, partition, ...offsets, lastMs: notebook.nowMs }
    const entry =
      outcome === undefined
        ? notebook.note('traffic', { kind: 'received', ...fields })
        : notebook.note('traffic', { kind: 'acknowledged', ...fields, outcome })
    if (groupId.length <= MAX_TEXT) this.#ofShareGroups.set(key, entry)
  }
}
