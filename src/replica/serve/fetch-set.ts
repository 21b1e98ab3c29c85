import { sortList } from '../../base/short-lists.ts'
import type { FetchPartition } from '../types.ts'
import { FetchEntry } from './fetch-entry.ts'

/** Values that the reads of all partitions depend on. They are compared by identity. */
type Premises = readonly unknown[]

const areSame = (one: Premises, other: Premises): boolean =>
  one.length === other.length && one.every((value, place) => value === other[place])

const isDue = ({ state }: FetchEntry): boolean => state === 'due'
const byTurn = (one: FetchEntry, other: FetchEntry): number => one.turn - other.turn

/**
 * The partitions of a fetch session, or of one Fetch without a session. The set knows which of them are due for a
 * read, so that the quiet ones cost nothing (ADR 33).
 */
export class FetchSet {
  /** Whether responses leave out the partitions that have nothing new. */
  readonly isIncremental: boolean
  /** When the latest Fetch arrived. */
  lastFetchMs = Number.NEGATIVE_INFINITY
  /** How many fetches have begun. A session may get the next one before the last has been answered. */
  begun = 0
  /** The Fetch that waits for records. */
  parked: { check(changed: FetchEntry): void; end(): void } | undefined
  readonly #all: { values(): Iterable<FetchEntry> }
  #listed: FetchEntry[] = []
  #size = 0
  #refused = 0
  #nextTurn = 0
  #running = 0
  #isClosed: boolean
  #accessPremises: Premises = []
  #readPremises: Premises = []

  /** Returns a set for one full Fetch. */
  static of(partitions: readonly FetchPartition[]): FetchSet {
    const entries: FetchEntry[] = []
    const set = new FetchSet(entries, false)
    for (const asked of partitions) entries.push(set.add(asked))
    return set
  }

  /** @param all the collection in which the owner keeps the entries that `add` returns */
  constructor(all: { values(): Iterable<FetchEntry> }, isIncremental: boolean) {
    this.#all = all
    this.isIncremental = isIncremental
    this.#isClosed = !isIncremental
  }

  /** The number of partitions that the client may read. */
  get allowed(): number {
    return this.#size - this.#refused
  }

  all(): Iterable<FetchEntry> {
    return this.#all.values()
  }

  add(asked: FetchPartition): FetchEntry {
    const entry = new FetchEntry(this, asked, this.#nextTurn++)
    this.#listed.push(entry)
    this.#size += 1
    return entry
  }

  remove(entry: FetchEntry): void {
    entry.remove()
    this.#size -= 1
  }

  /** Lets all other partitions go first, so that a busy one starves none of them. */
  moveToEnd(entry: FetchEntry): void {
    entry.turn = this.#nextTurn++
  }

  /** Called by an entry that has become due. */
  list(entry: FetchEntry): void {
    // A session whose client has gone must not slow down each write until it is evicted.
    if (this.#running === 0) entry.watch(undefined)
    if (!entry.isListed) this.#listed.push(entry)
    entry.isListed = true
  }

  /** Returns the entries that are due or refused, in their order. */
  unsettled(): readonly FetchEntry[] {
    const listed = this.#listed
    let length = 0
    let isSorted = true
    for (const entry of listed) {
      entry.isListed = entry.state === 'due' || entry.state === 'refused'
      if (!entry.isListed) continue
      if (length > 0 && entry.turn < listed[length - 1]!.turn) isSorted = false
      listed[length++] = entry
    }
    // Setting the length would free the array's room, which the next write needs again.
    while (listed.length > length) listed.pop()
    return isSorted ? listed : sortList(listed, byTurn)
  }

  /** Returns the entries to read. Earlier ones take priority when the size limit of the response is reached. */
  due(): FetchEntry[] {
    const unsettled = this.unsettled()
    return unsettled.every(isDue) ? unsettled.slice() : unsettled.filter(isDue)
  }

  /**
   * Returns the entries that the client may not read, and keeps them from being read. Quiet entries are asked about
   * only if the premises of `mayRead` have changed.
   */
  authorize(mayRead: (topic: string) => boolean, premises: Premises): FetchEntry[] {
    if (!areSame(premises, this.#accessPremises)) this.#makeAllDue()
    const refused: FetchEntry[] = []
    for (const entry of this.unsettled()) {
      entry.state = mayRead(entry.topic) ? 'due' : 'refused'
      if (entry.state === 'refused') refused.push(entry)
    }
    this.#accessPremises = premises
    this.#refused = refused.length
    return refused
  }

  /** Makes all entries due if the next pass has other premises than the last. */
  assume(premises: Premises): void {
    if (!areSame(premises, this.#readPremises)) this.#makeAllDue()
    this.#readPremises = premises
  }

  #makeAllDue(): void {
    if (this.begun > 0) for (const entry of this.all()) entry.makeDue()
  }

  /** Returns the number of this Fetch. */
  beginFetch(nowMs: number): number {
    this.lastFetchMs = nowMs
    this.#running += 1
    return ++this.begun
  }

  endFetch(): void {
    this.#running -= 1
    this.#release()
  }

  /** Ends the watching of partitions, as soon as no Fetch needs it. */
  close(): void {
    this.#isClosed = true
    this.#release()
  }

  #release(): void {
    if (this.#running > 0) return
    if (this.#isClosed) for (const entry of this.all()) entry.remove()
    else for (const entry of this.unsettled()) entry.watch(undefined)
  }
}
