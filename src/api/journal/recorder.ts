import { denialKey } from '../../../protocol/denial.ts'
import type { Entry, JournalPage } from '../../../protocol/journal.ts'
import { LOGIN, type LoginRefusal } from '../../../protocol/observations.ts'
import type { Offsets } from '../../../protocol/offsets.ts'
import { BoundedMap } from '../../base/bounded.ts'
import { OWN_CLIENT_ID } from '../../clients/identity.ts'
import { Link } from '../../clients/link.ts'
import type { OpenEntry } from '../../journal/journal.ts'
import { RUN } from '../../journal/merge.ts'
import { metadataFacts } from '../../journal/metadata-facts.ts'
import type { MetadataDelta } from '../../metadata/delta.ts'
import type { TopicImage } from '../../metadata/image.ts'
import type { AppendListener } from '../../replica/types.ts'
import { IN_PROCESS } from '../handler.ts'
import { isInternalTopic } from '../internal-topics.ts'
import type { Exchange, Facts, Place } from '../witness/facts.ts'
import { apiName, type Failure, INJECTED, isVisible, type Rights, withVisibleMessage } from '../witness/failure.ts'
import { GroupNotes, type Membership } from './groups.ts'
import { clientOf, Notebook, type NotebookOptions } from './notebook.ts'
import { RecordNotes } from './records.ts'

const MAX_REFUSALS = 1000
/** Writes from the broker's own process, as of a test's `produce`. */
const OWN_LINK = new Link(IN_PROCESS, 0, OWN_CLIENT_ID)

export interface RecorderOptions extends NotebookOptions, Membership {
  readonly nodeId: number
}

/** Keeps a broker's journal: what the witness, the coordinators and the metadata tell. It holds no keys or values. */
export class JournalRecorder implements Facts {
  readonly listeners: readonly Facts[]
  readonly groups: GroupNotes
  readonly #nodeId: number
  readonly #notebook: Notebook
  readonly #records: RecordNotes
  readonly #refusals = new BoundedMap<string, OpenEntry<'refused'>>(MAX_REFUSALS)
  #hasMetadata = false

  constructor(options: RecorderOptions) {
    this.#nodeId = options.nodeId
    this.#notebook = new Notebook(options)
    this.#records = new RecordNotes(this.#notebook, (place, id) => this.groups.jumped(place, id))
    this.groups = new GroupNotes(this.#notebook, options)
    this.listeners = [this.#records, this.groups, this]
  }

  get heldBytes(): number {
    return this.#notebook.journal.heldBytes
  }

  /** Returns the listener for the appends of one Produce request, if writes are noted. */
  appendsOf(link: Link | undefined, transactionalId: string | undefined): AppendListener | undefined {
    return this.#notebook.hasTraffic ? this.#records.appendsOf(link ?? OWN_LINK, transactionalId) : undefined
  }

  connected(link: Link): void {
    if (this.#notebook.hasTraffic) this.#notebook.note('traffic', { kind: 'connected', ...clientOf(link) })
  }

  /** The end of a reader must be known for as long as its start, or its successor would seem to be of another group. */
  disconnected(link: Link): void {
    const notebook = this.#notebook
    const wasUsed = notebook.used.delete(link.number)
    const shelf = this.#records.hasRead(link) ? 'starts' : 'traffic'
    if (notebook.hasTraffic || wasUsed) notebook.note(shelf, { kind: 'disconnected', ...clientOf(link), wasUsed })
  }

  turnedAway(link: Link, refusal: LoginRefusal): void {
    this.#refused(link, LOGIN, refusal)
  }

  answered(link: Link, { incoming, failure }: Exchange): void {
    if (failure !== undefined) this.#refused(link, apiName(incoming.header.apiKey), failure)
  }

  /** The first change is the state at the start, and no event. */
  metadataChanged(delta: MetadataDelta): void {
    for (const fact of this.#hasMetadata ? metadataFacts(delta, this.#nodeId) : [])
      if (!isInternalTopic(fact.topic)) this.#notebook.note('rare', fact)
    for (const { id } of delta.topics.deleted.values()) this.#records.topicDeleted(id)
    this.#hasMetadata = true
  }

  autoCreated({ clientId }: Link, { name: topic, id: topicId, partitions }: TopicImage): void {
    const fact = { topic, topicId, partitions: partitions.size, clientId }
    if (!isInternalTopic(topic)) this.#notebook.note('rare', { kind: 'topic-created', ...fact })
  }

  /** Kafka Streams deletes records all the time, so this is no rare event. */
  removed({ topic, index: partition }: Place, offsets: Offsets): void {
    if (!isInternalTopic(topic)) this.#notebook.note('traffic', { kind: 'removed', topic, partition, ...offsets })
  }

  transactionTimedOut(transactionalId: string): void {
    this.#notebook.note('rare', { kind: 'transaction', transactionalId, outcome: 'timed out' })
  }

  /** @param cursor the journal's id and the last revision that the caller has. A cursor of another journal gets all. */
  page(cursor: { readonly journalId: string; readonly revision: number }, may: Rights): JournalPage {
    const { journal, hasTraffic } = this.#notebook
    const after = cursor.journalId === journal.id ? cursor.revision : 0
    return { ...journal.page(after, (entry) => visiblePart(entry, may)), hasTraffic }
  }

  /** Tells `listener`, in place of an earlier one, the kind of each fact that is not of a tool. */
  listen(listener: (kind: Entry['kind']) => void): void {
    this.#notebook.onFact = listener
  }

  noteCleared(): void {
    this.#notebook.noteCleared()
  }

  clear(): void {
    for (const part of [this.#notebook, this.#records, this.groups]) part.clear()
  }

  #refused(link: Link, api: string, failure: Failure): void {
    const { error, topic, groupId, transactionalId, denial } = failure
    const message = failure.isInjected ? INJECTED : failure.message
    const notebook = this.#notebook
    // Several users can share a client. The message of a login names its user.
    const ofUser = api === LOGIN ? message : denialKey(denial)
    const key = JSON.stringify([link.client, api, error, topic, groupId, transactionalId, ofUser])
    const last = this.#refusals.get(key)
    if (last !== undefined && notebook.extends(last, RUN.ageMs)) last.count++
    else {
      const fields = { api, error, message, topic, groupId, transactionalId, count: 1, lastMs: notebook.nowMs }
      this.#refusals.set(
        key,
        notebook.note('rare', { kind: 'refused', ...clientOf(link), ...fields, ...(denial && { denial }) }),
      )
    }
  }
}

function visiblePart(entry: Entry, may: Rights): Entry | undefined {
  if (entry.kind === 'wrote' && entry.transactionalId !== undefined && !may.transactionalId(entry.transactionalId))
    return visiblePart({ ...entry, transactionalId: undefined }, may)
  if (!isVisible(entry as object, may)) return undefined
  if (entry.kind === 'assigned') {
    const maySee = ({ topic }: { topic: string }) => may.topic(topic)
    const subscription = entry.subscription?.topics.every(maySee) ? entry.subscription : undefined
    return { ...entry, assignment: entry.assignment.filter(maySee), subscription }
  }
  return entry.kind === 'refused' ? withVisibleMessage(entry, may) : entry
}
