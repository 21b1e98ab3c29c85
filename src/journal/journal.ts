import type { Entry, Fact, JournalPage } from '../../protocol/journal.ts'
import type { Clock } from '../base/time.ts'

/** Each shelf forgets by itself, so that no traffic, start of a reader or look with a tool displaces a rare event. */
const SHELF_BYTES = { rare: 2 << 20, starts: 2 << 20, traffic: 7 << 19, tools: 1 << 19 }
export type ShelfName = keyof typeof SHELF_BYTES

/** A shelf holds this much in any heap. */
const MIN_SHELF_BYTES = 32 << 10
const MAX_PAGE_BYTES = 1 << 20
/** Old entries that still hold may take this part of a shelf. */
const KEPT_SHARE = 3 / 4
/** The memory of a `Standing`. */
const STANDING_BYTES = 160

/** An entry that its recorder may still change. A revision of 0 marks one that the journal has dropped. */
export type OpenEntry<Kind extends Fact['kind'] = Fact['kind']> = {
  -readonly [Field in keyof Entry<Kind>]: Entry<Kind>[Field]
}

/** Estimates the memory of a value from above: shared texts count each time, and each number as a boxed one. */
function bytesOf(value: unknown): number {
  if (typeof value === 'string') return 24 + 2 * value.length
  if (typeof value !== 'object' || value === null) return 12
  let bytes = 48
  for (const inner of Array.isArray(value) ? value : Object.values(value)) bytes += bytesOf(inner)
  return bytes
}

/** Belongs to an entry that is also state, such as the assignment of a living member. */
interface Standing {
  holds(): boolean
  /** Whether the entry has outlasted newer ones. */
  isKept: boolean
}

class Shelf {
  readonly entries: (OpenEntry | undefined)[] = []
  bytes = 0
  keptBytes = 0
  #first = 0

  shift(): OpenEntry {
    const { entries } = this
    const oldest = entries[this.#first]!
    entries[this.#first++] = undefined
    if (2 * this.#first >= entries.length) {
      entries.splice(0, this.#first)
      this.#first = 0
    }
    return oldest
  }
}

/**
 * The facts that one broker has seen, within a fixed budget of at most 8 MiB. It drops the oldest first, except for those
 * that still hold.
 */
export class Journal {
  readonly id: string
  readonly #clock: Clock
  readonly #scale: () => number
  readonly #sinceMs: number
  readonly #shelves = { rare: new Shelf(), starts: new Shelf(), traffic: new Shelf(), tools: new Shelf() }
  readonly #forgotten = { count: 0, untilMs: 0, revision: 0 }
  readonly #standings = new Map<OpenEntry, Standing>()
  #revision = 0

  /** @param scale returns at most 1; a broker with a small heap gets a smaller journal */
  constructor(clock: Clock, id: string, scale = () => 1) {
    this.#scale = scale
    this.#clock = clock
    this.id = id
    this.#sinceMs = clock.wallMs()
  }

  get heldBytes(): number {
    return Object.values(this.#shelves).reduce((sum, { bytes }) => sum + bytes, 0)
  }

  /**
   * Takes `fact` over as an entry.
   * @param holds tells whether the fact is still true. It must keep no large object in memory
   */
  add<Kind extends Fact['kind']>(
    name: ShelfName,
    fact: Fact<Kind> & { kind: Kind },
    holds?: () => boolean,
  ): OpenEntry<Kind> {
    const entry = fact as unknown as OpenEntry
    entry.id = entry.revision = ++this.#revision
    entry.atMs = this.#clock.wallMs()
    const shelf = this.#shelves[name]
    shelf.entries.push(entry)
    shelf.bytes += bytesOf(entry)
    if (holds !== undefined) {
      this.#standings.set(entry, { holds, isKept: false })
      shelf.bytes += STANDING_BYTES
    }
    while (shelf.bytes > MIN_SHELF_BYTES && shelf.bytes > this.#scale() * SHELF_BYTES[name])
      this.#retireOldest(shelf, name !== 'tools', KEPT_SHARE * this.#scale() * SHELF_BYTES[name])
    return entry as unknown as OpenEntry<Kind>
  }

  /** Makes readers get an entry again, whose numbers the caller has changed. */
  revise(entry: { revision: number }): void {
    entry.revision = ++this.#revision
  }

  /** Counts a fact as forgotten that was never noted. */
  missed(): void {
    const forgotten = this.#forgotten
    Object.assign(forgotten, { count: forgotten.count + 1, untilMs: this.#clock.wallMs(), revision: ++this.#revision })
  }

  /** Drops all entries, so that none of them is extended. */
  close(): void {
    for (const shelf of Object.values(this.#shelves)) while (shelf.bytes > 0) this.#retireOldest(shelf, true, 0)
  }

  /** @param shown returns what the reader may see of an entry */
  page(after: number, shown: (entry: Entry) => Entry | undefined): Omit<JournalPage, 'hasTraffic'> {
    const changed =
      after >= this.#revision
        ? []
        : Object.values(this.#shelves)
            .flatMap(({ entries }) => entries.filter((entry): entry is OpenEntry => (entry?.revision ?? 0) > after))
            .sort((one, other) => one.revision - other.revision)
    let taken = 0
    for (let bytes = 0; taken < changed.length && bytes < MAX_PAGE_BYTES; taken++) bytes += bytesOf(changed[taken])
    const hasMore = taken < changed.length
    return {
      journalId: this.id,
      sinceMs: this.#sinceMs,
      nowMs: this.#clock.wallMs(),
      forgotten: { ...this.#forgotten },
      entries: changed.slice(0, taken).flatMap((entry) => shown({ ...entry } as Entry) ?? []),
      revision: hasMore ? changed[taken - 1]!.revision : this.#revision,
      hasMore,
    }
  }

  /** Drops the first entry of a shelf, or moves it to the end if it still holds. */
  #retireOldest(shelf: Shelf, isMissed: boolean, maxKeptBytes: number): void {
    const oldest = shelf.shift()
    const standing = this.#standings.get(oldest)
    const bytes = bytesOf(oldest) + (standing ? STANDING_BYTES : 0)
    if (standing?.isKept) shelf.keptBytes -= bytes
    if (shelf.keptBytes + bytes <= maxKeptBytes && standing?.holds()) {
      standing.isKept = true
      shelf.keptBytes += bytes
      shelf.entries.push(oldest)
      return
    }
    if (standing) this.#standings.delete(oldest)
    shelf.bytes -= bytes
    if (isMissed) {
      const forgotten = this.#forgotten
      forgotten.count++
      forgotten.untilMs = Math.max(forgotten.untilMs, (oldest as { lastMs?: number }).lastMs ?? oldest.atMs)
      forgotten.revision = Math.max(forgotten.revision, oldest.revision)
    }
    oldest.revision = 0
  }
}
