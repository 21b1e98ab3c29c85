import type { Entry, JournalPage } from '../../protocol/journal.ts'
import type { ClusterEvent } from './events.ts'

/** An entry stops growing after this pause, or at this age. */
export const RUN = { pauseMs: 1000, ageMs: 60_000 }

export type Seen<Kind extends Entry['kind'] = Entry['kind']> = Entry<Kind> & {
  readonly nodeId: number
  readonly hasTraffic: boolean
}
type Item = Seen | ClusterEvent<'gap'>

/** Orders the facts of different brokers within one millisecond by cause and effect. */
const ORDER: readonly Item['kind'][] = [
  'gap',
  'connected',
  'topic-created',
  'replicas',
  'assigned',
  'looked-up',
  'listed',
  'began',
  'wrote',
  'received',
  'committed',
  'transaction',
]
const rankOf = ({ kind }: Item): number => (ORDER.includes(kind) ? ORDER.indexOf(kind) : ORDER.length)

interface Source {
  journalId: string | undefined
  revision: number
  isReachable: boolean
  /** The entries that may still grow, as they were last seen. */
  readonly runs: Map<number, Entry & { readonly lastMs: number }>
  /** The first `held` items have waited for one round. */
  items: Item[]
  held: number
  nowMs: number
}

/** Puts the pages of several journals into one order, and turns an entry that has grown into its growth. */
export class JournalMerge {
  readonly #sources = new Map<number, Source>()
  #hasToldOfTraffic = false

  /** Returns how far a broker's journal has been read. */
  cursorOf(nodeId: number): Pick<JournalPage, 'journalId' | 'revision'> {
    const { journalId = '', revision } = this.#sourceOf(nodeId)
    return { journalId, revision }
  }

  add(nodeId: number, page: JournalPage): void {
    const source = this.#sourceOf(nodeId)
    const { journalId, forgotten, nowMs, hasTraffic } = page
    const gap = (cause: ClusterEvent<'gap'>['cause'], atMs: number) =>
      source.items.push({ kind: 'gap', atMs, nodeId, cause })
    if (source.journalId !== journalId) {
      if (source.journalId !== undefined) gap('restarted', page.sinceMs)
      if (!hasTraffic && !this.#hasToldOfTraffic) gap('no traffic', page.sinceMs)
      this.#hasToldOfTraffic ||= !hasTraffic
      source.revision = 0
      source.runs.clear()
    }
    // The later pages of one look would repeat the gap.
    if (forgotten.revision > source.revision && source.items.slice(source.held).every(({ kind }) => kind === 'gap'))
      gap('forgotten', forgotten.untilMs)
    Object.assign(source, { journalId, revision: page.revision, isReachable: true, nowMs })
    for (const entry of page.entries) {
      const before = source.runs.get(entry.id)
      if ('lastMs' in entry) source.runs.set(entry.id, entry)
      source.items.push({
        ...entry,
        ...(before && growthOf(before, entry as typeof before)),
        nodeId,
        hasTraffic,
      } as Seen)
    }
    if (page.hasMore) return
    for (const { id, atMs } of source.runs.values()) if (nowMs - atMs > RUN.ageMs) source.runs.delete(id)
  }

  failed(nodeId: number, message: string, atMs: number): void {
    const source = this.#sourceOf(nodeId)
    if (source.isReachable) source.items.push({ kind: 'gap', atMs, nodeId, cause: 'unreachable', message })
    source.isReachable = false
  }

  /**
   * Returns the new facts in order. The brokers answer at different times, so what is newer than the earliest answer
   * may still lack its cause. It waits for the next call, unless this is the last one.
   */
  take(isLast: boolean): Item[] {
    const sources = [...this.#sources.values()]
    const times = sources.filter(({ isReachable }) => isReachable).map(({ nowMs }) => nowMs)
    const limitMs = isLast || times.length < 2 ? Number.POSITIVE_INFINITY : Math.min(...times)
    const lists = sources.map((source) => {
      const isOld = (item: Item, at: number) => at < source.held || item.atMs < limitMs
      const isRead = readBy(
        source.items.filter((item, at) => isOld(item, at) && 'lastMs' in item && item.lastMs >= limitMs),
      )
      const isDue = (item: Item, at: number) => isOld(item, at) || isRead(item)
      const due = source.items.filter(isDue)
      source.items = source.items.filter((item, at) => !isDue(item, at))
      source.held = source.items.length
      return due.sort((one, other) => one.atMs - other.atMs || placeOf(one) - placeOf(other)).reverse()
    })
    const merged: Item[] = []
    for (;;) {
      let next: Item[] | undefined
      for (const list of lists) if (list.length > 0 && (!next || isBefore(list.at(-1)!, next.at(-1)!))) next = list
      if (next === undefined) return merged
      merged.push(next.pop()!)
    }
  }

  #sourceOf(nodeId: number): Source {
    if (!this.#sources.has(nodeId)) {
      const source = { journalId: undefined, revision: 0, isReachable: true, held: 0, nowMs: 0 }
      this.#sources.set(nodeId, { ...source, runs: new Map(), items: [] })
    }
    return this.#sources.get(nodeId)!
  }
}

/** Returns a test for the writes whose records one of `runs` has read. They must not wait while that read goes ahead. */
function readBy(runs: readonly Item[]): (item: Item) => boolean {
  const reads = Map.groupBy(
    runs.filter((run) => run.kind === 'received'),
    ({ topic, partition }) => `${topic} ${partition}`,
  )
  return (item) =>
    item.kind === 'wrote' && (reads.get(`${item.topic} ${item.partition}`) ?? []).some(({ end }) => item.start < end)
}

/** A run counts from its beginning, and a commit from its last change. */
const placeOf = (item: Item): number => (item.kind === 'gap' ? 0 : item.kind === 'committed' ? item.revision : item.id)

const isBefore = (one: Item, other: Item): boolean => (one.atMs - other.atMs || rankOf(one) - rankOf(other)) < 0

/** The growth gets the earliest time at which it can have begun, so that it precedes its effects. */
function growthOf<Run extends Entry & { lastMs: number }>(before: Run, now: Run): object {
  if ('end' in before && !('count' in before)) return { atMs: before.lastMs, start: before.end }
  return { atMs: now.lastMs, count: (now as Entry<'refused'>).count - (before as Entry<'refused'>).count }
}

/** Returns what an event takes over from a fact. */
export const fieldsOf = <Fact extends Seen>({ id, revision, hasTraffic, ...fields }: Fact) => fields
