import { BoundedMap } from '../../../base/bounded.ts'
import type { ClusterEvent } from '../../../journal/events.ts'
import { isTraffic, type Traffic } from '../../../journal/traffic.ts'
import { actorOf, lastMsOf, Summary } from './summary.ts'

/** Traffic is steady from the third like event within this time, and until none has followed for as long. */
const STEADY_MS = 10_000
const SUMMARY_MS = 5000
/** With many busy topics, each gets its line less often. */
const SUMMARIES_AT_ONCE = 2
const MAX_TRACKED = 50_000

export type Entry = ClusterEvent | Summary

/** Turns steady traffic into a summary for each topic, and passes all other events on. */
export class TrafficFold {
  /** The times of the last two events of each series. */
  readonly #times = new BoundedMap<string, readonly number[]>(MAX_TRACKED)
  readonly #steadyUntilMs = new BoundedMap<string, number>(MAX_TRACKED)
  /** By subject, the oldest first. */
  readonly #open = new Map<string, { readonly summary: Summary; readonly dueMs: number }>()
  /** The repeats of each reader that are not yet told. */
  readonly #repeats = new BoundedMap<string, ClusterEvent<'repeated'>>(MAX_TRACKED)
  #repeatsDueMs = 0

  /** Folds each stretch of steady traffic into a single summary, which stands at the end of the stretch. */
  past(events: readonly ClusterEvent[]): Entry[] {
    const entries = events.flatMap((event) => this.#take(event, 0))
    const summaries = [...this.#open.keys()].flatMap((subject) => this.#close(subject))
    return [...entries, ...summaries, ...this.#takeRepeats()].sort((one, other) => one.atMs - other.atMs)
  }

  /** @param nowMs on any monotonic clock, since that of the brokers may differ or jump */
  next(events: readonly ClusterEvent[], nowMs: number): Entry[] {
    const entries = events.flatMap((event) => this.#take(event, nowMs))
    const due = [...this.#open].filter(([, { dueMs }]) => dueMs <= nowMs).slice(0, SUMMARIES_AT_ONCE)
    const repeats = this.#repeatsDueMs <= nowMs ? this.#takeRepeats() : []
    if (repeats.length > 0) this.#repeatsDueMs = nowMs + SUMMARY_MS
    return [...entries, ...repeats, ...due.flatMap(([subject]) => this.#close(subject))]
  }

  #take(event: ClusterEvent, nowMs: number): Entry[] {
    if (event.kind === 'repeated') {
      const key = `${event.nodeId} ${event.connection} ${event.topic} ${event.partition} ${event.start}`
      this.#repeats.set(key, { ...event, count: event.count + (this.#repeats.get(key)?.count ?? 0) })
      return []
    }
    if (event.kind === 'departed') return [...this.#takeRepeats(), event]
    if (event.kind === 'topic-deleted') {
      this.#steadyUntilMs.delete(event.topic)
      return [...this.#close(event.topic), event]
    }
    if (!isTraffic(event) || (event.kind === 'transaction' && event.outcome !== 'committed')) return [event]
    const subject = 'topic' in event ? event.topic : ''
    if (this.#isRepeat(event)) this.#steadyUntilMs.set(subject, lastMsOf(event) + STEADY_MS)
    else if (isReset(event) || event.atMs > (this.#steadyUntilMs.get(subject) ?? -1))
      return [...this.#close(subject), event]
    const open = this.#open.get(subject)
    if (open) open.summary.add(event)
    else this.#open.set(subject, { summary: new Summary(event), dueMs: nowMs + SUMMARY_MS })
    return []
  }

  #takeRepeats(): Entry[] {
    const all = [...this.#repeats.values()]
    this.#repeats.clear()
    return all
  }

  #isRepeat(event: Traffic): boolean {
    const series = seriesOf(event)
    const times = this.#times.get(series) ?? []
    this.#times.set(series, [...times.slice(-1), lastMsOf(event)])
    return (times.length === 2 && event.atMs - times[0]! <= STEADY_MS) || lastMsOf(event) - event.atMs >= SUMMARY_MS
  }

  #close(subject: string): Summary[] {
    const open = this.#open.get(subject)
    this.#open.delete(subject)
    return open ? [open.summary] : []
  }
}

/** A commit from outside of the group is news also in a busy topic, unless it recurs as with `assign()`. */
const isReset = (event: Traffic): boolean =>
  event.kind === 'committed' && event.memberId === '' && event.transactionalId === undefined

/** One record causes at most one event of each series, however many groups read it. */
function seriesOf(event: Traffic): string {
  if (event.kind === 'transaction') return ` ${event.clientId}`
  if (event.kind === 'wrote') return event.topic
  return `${event.topic} ${event.partition} ${event.kind} ${event.connection} ${actorOf(event)}`
}
