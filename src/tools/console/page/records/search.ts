// Runs a record search as a series of short requests. Each request continues at the cursor from the previous response.
// This lets the page show the progress of the search, and stop it.
import { useEffect, useRef, useState } from 'preact/hooks'
import type { Found, Latest, ShownRecord, Topic } from '../../answers.ts'
import { sum } from '../../sum.ts'
import { type ApiError, call, reloadAll, topicPath } from '../api.ts'

const PAGE_RECORDS = 50
/** The live view, which shows records as they are written, keeps this many records and drops older ones. */
const LIVE_RECORDS = 200
/** The live view looks for earlier matches in at least this many offsets, however few one request has time for. */
const LIVE_EARLIER_OFFSETS = 10_000
const LIVE_POLL_MS = 500
const RETRY_MS = 1500
const MAX_HEADER_NAMES = 200

/** A topic as the page has shown it. Another topic may have its name later. */
export type TopicRef = Pick<Topic, 'name' | 'id'>

export interface Criteria {
  /** Whether only the latest record of each key is searched. */
  readonly isLatest?: boolean
  readonly from: string
  readonly at?: number | undefined
  readonly partition?: number | undefined
  readonly key?: string | undefined
  readonly text?: string | undefined
  readonly where?: string | undefined
  /** The fields that are shown as columns, with commas between them. */
  readonly columns?: string | undefined
  readonly keyFormat?: string | undefined
  readonly valueFormat?: string | undefined
  /** The first offset in each partition, such as 0:42,1:7. */
  readonly after?: string | undefined
  /** The names of the headers that are shown as columns. */
  readonly headers: readonly string[]
}

export interface Progress {
  readonly records: readonly ShownRecord[]
  /**
   * The state of the search. `paused` means that it has found a full page of records and has more offsets to search.
   */
  readonly state: 'searching' | 'paused' | 'stopped' | 'done' | 'live' | 'failed'
  readonly searched: number
  readonly remaining: number
  /** How many offsets the page has skipped while tailing the topic, because records arrived too fast to be shown. */
  readonly skipped: number
  readonly problems: readonly string[]
  readonly leftOut: readonly number[]
  readonly undecoded: Found['undecoded']
  /** Tells, for each field named in the search filter, whether any record seen so far had that field. */
  readonly fields: ReadonlyMap<string, boolean>
  readonly headerNames: readonly string[]
  readonly columns: readonly string[]
  /** How far the topic has been read for the latest record of each key. */
  readonly latest: Latest | undefined
  readonly error: ApiError | undefined
}

const START: Progress = {
  records: [],
  state: 'searching',
  searched: 0,
  remaining: 0,
  skipped: 0,
  problems: [],
  leftOut: [],
  undecoded: { count: 0, example: null },
  fields: new Map(),
  headerNames: [],
  columns: [],
  latest: undefined,
  error: undefined,
}

export const placeOf = ({ partition, offset }: ShownRecord): string => `${partition}:${offset}`

export const inLogOrder = (records: readonly ShownRecord[]): ShownRecord[] =>
  records.toSorted((one, other) => one.partition - other.partition || one.offset - other.offset)

/** Returns whether a record is hidden from read_committed consumers, because of an aborted or open transaction. */
export const isUncommitted = ({ transaction }: ShownRecord): boolean =>
  transaction === 'aborted' || transaction === 'unstable'

/**
 * Updates a search's running totals with one more response: how many records could not be decoded, and which fields and
 * headers were seen.
 */
function accumulated({ undecoded, fields, headerNames }: Progress, found: Found): Partial<Progress> {
  const seen = found.fields.map(({ name, isFound }) => [name, isFound || fields.get(name) === true] as const)
  return {
    undecoded: {
      count: undecoded.count + found.undecoded.count,
      example: undecoded.example ?? found.undecoded.example,
    },
    columns: found.columns,
    fields: new Map([...fields, ...seen]),
    headerNames: [...new Set([...headerNames, ...found.headerNames])].slice(0, MAX_HEADER_NAMES),
  }
}

const pause = (ms: number) => new Promise((resolve) => setTimeout(resolve, ms))

class Search {
  progress = START
  readonly #topic: TopicRef
  readonly #criteria: Criteria
  readonly #onChange: () => void
  #running = new AbortController()
  #cursor: string | undefined
  #ends: string | undefined

  constructor(topic: TopicRef, criteria: Criteria, onChange: () => void) {
    this.#topic = topic
    this.#criteria = criteria
    this.#onChange = onChange
  }

  /** The fields that choose the matches, for all routes that search. */
  get scope(): object {
    const { isLatest, headers, columns, ...criteria } = this.#criteria
    return { ...criteria, topicId: this.#topic.id, latest: this.progress.latest?.id }
  }

  /** Continues the search until it has found another page of records. */
  more(): void {
    void this.#run('searching', async (signal) => {
      if (this.#criteria.isLatest && this.progress.latest?.remaining !== 0) await this.#readLatest(signal)
      const [before, matches] = [this.progress.records, [] as ShownRecord[]]
      for (let requests = 1; ; requests++) {
        const found = await this.#ask({ cursor: this.#cursor, limit: PAGE_RECORDS - matches.length }, signal)
        this.#cursor = found.cursor ?? undefined
        this.#ends ??= found.ends ?? undefined
        matches.push(...found.records)
        const { searched, problems, leftOut } = this.progress
        this.#set({
          records: [...before, ...(requests > 1 ? this.#inOrder(matches) : matches)],
          searched: searched + found.searched,
          remaining: found.remaining,
          problems: [...new Set([...problems, ...found.problems])],
          leftOut: [...leftOut, ...found.leftOut],
        })
        if (found.cursor === null) return this.#set({ state: 'done' })
        if (matches.length >= PAGE_RECORDS) return this.#set({ state: 'paused' })
      }
    })
  }

  /** Starts the live view, which keeps adding newly written records to the results until `stop` is called. */
  follow(): void {
    void this.#run('live', async (signal) => {
      for (;;) {
        let found = await this.#ask({ after: this.#ends, limit: PAGE_RECORDS }, signal)
        const { ends } = found
        const arrived = [...found.records]
        const [most, offsets] =
          this.#ends === undefined ? [PAGE_RECORDS, LIVE_EARLIER_OFFSETS] : [LIVE_RECORDS, Infinity]
        for (let { searched } = found; found.cursor !== null && arrived.length < most && searched < offsets;) {
          found = await this.#ask({ cursor: found.cursor, limit: most - arrived.length }, signal)
          arrived.push(...found.records)
          searched += found.searched
        }
        const { records, skipped } = this.progress
        const places = new Set(arrived.map(placeOf))
        this.#set({
          records: [...arrived, ...records.filter((record) => !places.has(placeOf(record)))].slice(0, LIVE_RECORDS),
          skipped: skipped + (this.#ends === undefined ? 0 : found.remaining),
          problems: found.problems,
          leftOut: found.leftOut,
        })
        this.#ends = ends!
        do await pause(LIVE_POLL_MS)
        while (document.hidden && !signal.aborted)
      }
    })
  }

  stop(): void {
    this.#running.abort()
    this.#set({ state: 'stopped', error: undefined })
  }

  async #run(state: Progress['state'], work: (signal: AbortSignal) => Promise<void>): Promise<void> {
    this.#running.abort()
    this.#running = new AbortController()
    const { signal } = this.#running
    this.#set({ state })
    await work(signal).catch((error: ApiError) => {
      if (signal.aborted) return
      this.#set({ state: 'failed', error })
      // The page begins a new search when it learns that the topic has been replaced.
      if (error.isConflict) reloadAll()
    })
  }

  async #readLatest(signal: AbortSignal): Promise<void> {
    let latest: Latest | undefined
    do {
      latest = await call<Latest>(
        'POST',
        topicPath(this.#topic.name, '/latest'),
        { id: latest?.id, topicId: this.#topic.id },
        signal,
      )
      this.#set({ latest })
    } while (latest.remaining > 0)
  }

  /** Sends one request of the search, and retries it while the console's server or the broker does not answer. */
  async #ask(step: object, signal: AbortSignal): Promise<Found> {
    for (;;) {
      try {
        const { headers, columns } = this.#criteria
        const body = { ...this.scope, headers, columns, ...step }
        const found = await call<Found>('POST', topicPath(this.#topic.name, '/search'), body, signal)
        this.#set({ ...accumulated(this.progress, found), error: undefined })
        return found
      } catch (error) {
        if (signal.aborted || !(error as ApiError).isOutage) throw error
        this.#set({ error: error as ApiError })
        await pause(RETRY_MS)
      }
    }
  }

  #inOrder(records: readonly ShownRecord[]): ShownRecord[] {
    const sign = this.#criteria.from === 'newest' ? -1 : 1
    return records.toSorted((one, other) => sign * (one.timestamp - other.timestamp))
  }

  #set(changes: Partial<Progress>): void {
    this.progress = { ...this.progress, ...changes }
    this.#onChange()
  }
}

/** Leaves out the records that have been deleted from the start of their partitions. */
export function stillIn({ partitions }: Topic, records: readonly ShownRecord[]): ShownRecord[] {
  const starts = new Map(partitions.map(({ partition, logStart }) => [partition, logStart ?? 0]))
  return records.filter(({ partition, offset }) => offset >= (starts.get(partition) ?? 0))
}

const startsOf = (topic: Topic | undefined): Map<number, number> =>
  new Map(topic?.partitions.flatMap(({ partition, logStart }) => (logStart === null ? [] : [[partition, logStart]])))

/**
 * A Preact hook that runs a search for records, once the topic is loaded, and again if `round` changes.
 *
 * The list, its count, its open record and its download belong to one `state` of the topic, which changes when records
 * are removed. The search begins anew if it has lost something, or if one of the others calls `renew`.
 */
export function useSearch(topic: Topic | undefined, criteria: Criteria, isLive: boolean, round: number) {
  const [search, setSearch] = useState<Search | undefined>(undefined)
  const [, setChanges] = useState(0)
  const [renewals, setRenewals] = useState(0)
  const renew = () => setRenewals((last) => last + 1)
  // A leader that does not answer has not moved its log start.
  const starts = useRef(new Map<number, number>()).current
  for (const [partition, start] of startsOf(topic)) starts.set(partition, start)
  const deleted = sum([...starts.values()])
  // Each key counts in the latest view, also one that is not listed.
  const basis = criteria.isLatest ? deleted : 0
  useEffect(() => {
    if (topic === undefined) return
    const begun = new Search(topic, criteria, () => setChanges((changes) => changes + 1))
    setSearch(begun)
    if (isLive) begun.follow()
    else begun.more()
    return () => begun.stop()
  }, [topic?.name, topic?.id, JSON.stringify(criteria), isLive, round, renewals, basis])
  const progress = search?.progress ?? START
  const records = topic ? stillIn(topic, progress.records) : []
  const hasLost = isLive ? records.length === 0 : records.length < progress.records.length || progress.error?.isConflict
  const isGone = progress.records.length > 0 && hasLost
  useEffect(() => {
    if (isGone) renew()
  }, [isGone])
  return {
    progress: { ...progress, records },
    scope: search?.scope,
    state: `${renewals} ${deleted}`,
    renew,
    more: () => search?.more(),
    stop: () => search?.stop(),
  }
}
