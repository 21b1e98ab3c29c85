// Waits at the end of a test until its services have finished, and finds out how they have fared.
import type { ComingWrites } from '../../../api/activity/coming-writes.ts'
import type { ConsumerTraffic } from '../../../api/activity/consumer-traffic.ts'
import type { Positions } from '../../../api/activity/positions.ts'
import { type Clock, pause, type Timers } from '../../../base/time.ts'
import { remedyFor } from '../../../clients/settings.ts'
import type { ClusterView } from '../../local-cluster/cluster-view.ts'
import { findGroup } from '../../local-cluster/groups.ts'
import { behindText, GroupProgress, type GroupSources } from '../application/group-progress.ts'
import type { Unread } from '../application/unread.ts'
import { firstWriteWithin, hasPassed } from '../waits/idle-wait.ts'
import type { IdleWatch } from './idle-watch.ts'

/** The time for a handler and its commit, for a group that is not awaited. */
const COMMIT_MS = 1000
/** The time for the same after a record was delivered again. */
const RETRY_MS = 1500
/** The time for a service to come back. */
export const RECOVERY_MS = 3000
/** A commit that comes this long after the last write is due to an interval, or to a slow handler without output. */
const LATE_MS = 2000
/** The pause between two looks is this share of the time so far, since most services are about to commit. */
const PAUSE = { share: 0.1, leastMs: 1, mostMs: 20 }
/** Counting the deliveries reads the journals. */
const COUNT_EVERY_MS = 100
/** A service that writes without end, such as a heartbeat, is never quiet. It is given up after so many quiet times. */
const MAX_QUIET_TIMES = 3
const QUIET_STEP_MS = 10
/** The states in which a service may still finish what follows its commits. */
const AT_WORK: readonly (GroupHealth['state'] | undefined)[] = ['finished', 'behind', 'endless']

interface Time {
  readonly clock: Clock
  readonly timers: Timers
}

export interface HealthSources extends GroupSources {
  readonly positions: Positions
  readonly coming: ComingWrites
  readonly traffic: ConsumerTraffic
}

export interface WatchedGroup {
  readonly groupId: string
  /** How long it may take for its commits, or to get past a record that it fetches again and again. */
  readonly limitMs: number
  /** If false, it gets only the time in which a crash shows. */
  readonly awaitsCommits: boolean
}

export type GroupHealth =
  /** `advice` names the setting, if the commit was late. */
  | { readonly state: 'finished'; readonly hasCommitted: boolean; readonly advice?: string }
  /** It is behind, and was not awaited. */
  | { readonly state: 'behind' }
  /** It needs a new instance through no fault of its own. */
  | { readonly state: 'spent' }
  /** Its client is gone, or keeps fetching a record that it does not commit. */
  | { readonly state: 'crashed'; readonly cause?: string }
  | { readonly state: 'unfinished'; readonly cause: string }
  /** It works, but its commits will never show an end. */
  | { readonly state: 'endless'; readonly reason: string }

/** Returns a text that changes with each write to these topics. */
export const contentsOf = (view: ClusterView, topics = view.hasBroker ? view.topics : []): string =>
  topics
    .map(({ id, name, partitions }) => [
      id,
      Array.from(partitions.keys(), (index) => view.findLeader(name, index)?.partition.log.logEndOffset),
    ])
    .join()

export async function healthOf(
  sources: HealthSources,
  time: Time,
  groups: readonly WatchedGroup[],
  idle: IdleWatch,
  { hasFailed, quietMs, stopsAll }: Readonly<{ hasFailed: boolean; quietMs: number; stopsAll?: boolean }>,
): Promise<GroupHealth[]> {
  const { clock, timers } = time
  const watches = groups.map((group) => new GroupWatch(sources, group, hasFailed))
  let startMs = clock.monotonicMs()
  let leftMs = MAX_QUIET_TIMES * quietMs
  for (;;) {
    const atMs = clock.monotonicMs() - startMs
    const found: (GroupHealth | undefined)[] = []
    for (const watch of watches) found.push(await watch.look(atMs))
    const isDecided = found.every((health) => health !== undefined)
    const troubled = groups.flatMap(({ groupId }, at) => (AT_WORK.includes(found[at]?.state) ? [] : groupId))
    const isBusy = isDecided && !(await idle.areAllIdle(troubled)) && atMs < idle.limitMs
    // A service may have written to one that was asked before it.
    if (!isDecided || isBusy || watches.some((watch) => watch.hasNewInput(atMs)))
      await pause(timers, Math.min(PAUSE.mostMs, PAUSE.leastMs + PAUSE.share * atMs))
    else if (leftMs <= 0) return found
    else {
      // Before a stop, the time serves only to notice a late crash.
      if (stopsAll) await pause(timers, quietMs)
      leftMs -= stopsAll ? Infinity : await timeToWrite(sources, time, quietMs)
      // The quiet time does not count against the limits of the groups.
      startMs = clock.monotonicMs() - atMs
    }
  }
}

/**
 * Waits for `quietMs`, and for the first write of a client that has just connected. Returns how much of the quiet time had
 * passed at a write, or Infinity without one.
 */
async function timeToWrite({ view, coming }: HealthSources, { clock, timers }: Time, quietMs: number): Promise<number> {
  const before = contentsOf(view)
  const quiet = { lookedMs: clock.monotonicMs(), leftMs: quietMs }
  let [isOver, isWritten] = [false, false]
  while (!isOver && !isWritten) {
    await pause(timers, Math.min(quiet.leftMs, QUIET_STEP_MS))
    isOver = hasPassed(quiet, clock.monotonicMs())
    isWritten = contentsOf(view) !== before
  }
  const withinMs = firstWriteWithin(quietMs)
  const isStarting = (): boolean => coming.startingClient(withinMs) !== undefined
  if (!isStarting()) return isWritten ? quietMs - quiet.leftMs : Infinity
  await view.waits.atMost(withinMs, () => !isStarting())
  return quietMs
}

/** Remembers when a text has last changed. */
class Changes {
  text: string | undefined
  lastMs = -Infinity

  note(text: string, atMs: number): void {
    if (text !== (this.text ?? text)) this.lastMs = atMs
    this.text = text
  }
}

class GroupWatch {
  readonly #sources: HealthSources
  readonly #groupId: string
  readonly #limitMs: number
  readonly #awaitsCommits: boolean
  readonly #hasTestFailed: boolean
  readonly #input = new Changes()
  readonly #commits = new Changes()
  readonly #writes = new Changes()
  /** For each first uncommitted record, whether the group began after it. */
  readonly #skipped = new Map<string, boolean>()
  #counted: { readonly atMs: number; readonly repeats: number } | undefined
  /** When an uncommitted record was last delivered again. */
  #repeatedMs = -Infinity
  /** A record that was delivered more often than a pause or a rebalance explains. */
  #stuckAt: Unread | undefined
  #presentMs = 0
  #advice: string | undefined

  constructor(sources: HealthSources, { groupId, limitMs, awaitsCommits }: WatchedGroup, hasTestFailed: boolean) {
    this.#sources = sources
    this.#groupId = groupId
    this.#limitMs = limitMs
    this.#awaitsCommits = awaitsCommits
    this.#hasTestFailed = hasTestFailed
  }

  hasNewInput(atMs: number): boolean {
    return this.#awaitsCommits && atMs < this.#limitMs && this.#inputNow() !== this.#input.text
  }

  /** Returns undefined while it is too early to say. */
  async look(atMs: number): Promise<GroupHealth | undefined> {
    const { view, known } = this.#sources
    const groupId = this.#groupId
    this.#input.note(this.#inputNow(), atMs)
    if (known.isExcused(groupId)) return { state: 'spent' }
    const group = await findGroup(view, groupId)
    const progress = await GroupProgress.of(this.#sources, groupId, group)
    if (progress === undefined) return atMs < RECOVERY_MS ? undefined : { state: 'spent' }
    if (known.goneSince(groupId, group) !== undefined) return this.#whenGone(atMs)
    this.#presentMs = atMs
    const open = progress.readsNothing
      ? undefined
      : ((await progress.unknownTopics()) ?? (await progress.firstOpen((one) => this.#isOwed(progress, one, atMs))))
    if (open === undefined)
      return {
        state: 'finished',
        hasCommitted: this.#commits.text !== undefined && progress.offsets.length > 0,
        ...(this.#advice && { advice: this.#advice }),
      }
    this.#commits.note(JSON.stringify(progress.offsets), atMs)
    await this.#count(progress, open, atMs)
    return this.#whenBehind(progress, open, atMs)
  }

  async #whenGone(atMs: number): Promise<GroupHealth | undefined> {
    const { known, journals } = this.#sources
    const groupId = this.#groupId
    if (!known.isService(groupId)) return { state: 'finished', hasCommitted: false }
    const { wasExpelled } = await import('../application/deliveries.ts')
    // The coordinator has removed members whose clients run, as after `clock.advance` or `reset`.
    if (known.hasOpenLink(groupId) && (known.find(groupId)!.isEvicted || wasExpelled(journals, groupId)))
      return { state: 'spent' }
    return atMs < this.#presentMs + RECOVERY_MS && !this.#hasTestFailed ? undefined : { state: 'crashed' }
  }

  async #whenBehind(progress: GroupProgress, open: Unread | string, atMs: number): Promise<GroupHealth | undefined> {
    const cause = async (): Promise<string> =>
      behindText(this.#groupId, typeof open === 'string' ? open : ((await progress.lag([open.topic])) ?? 'it is busy'))
    if (this.#stuckAt && !progress.hasCommitted(this.#stuckAt))
      return atMs < this.#limitMs ? undefined : { state: 'crashed', cause: await cause() }
    const awaitedMs = this.#awaitsCommits ? this.#limitMs : Math.max(COMMIT_MS, this.#repeatedMs + RETRY_MS)
    if (atMs < Math.min(awaitedMs, this.#limitMs)) return undefined
    if (!this.#awaitsCommits) return { state: this.#repeatedMs > 0 ? 'spent' : 'behind' }
    const reason = typeof open === 'object' && this.#whyEndless(progress, open, atMs)
    return reason ? { state: 'endless', reason } : { state: 'unfinished', cause: await cause() }
  }

  #whyEndless({ offsets }: GroupProgress, open: Unread, atMs: number): string | undefined {
    if (this.#commits.lastMs > 0 && this.#input.lastMs > atMs / 2) return `records keep coming to ${open.topic}`
    const client = this.#clientAt(open)
    // `clear()` moves only commits that exist.
    if (client === undefined || offsets.some(({ topic }) => topic === open.topic)) return undefined
    if (!this.#sources.positions.fetchesPast(client.clientId, open, open.offset)) return undefined
    return `it reads ${open.topic} without a commit. If its handler has failed, its log says why. For a commit right after the handler: ${remedyFor('commitSoon', client)}`
  }

  async #isOwed(progress: GroupProgress, unread: Unread, atMs: number): Promise<boolean> {
    if (atMs < COUNT_EVERY_MS) return true
    const key = [unread.topic, unread.partition, unread.offset, unread.end].join()
    if (!this.#skipped.has(key)) this.#skipped.set(key, await progress.beganAfter(unread))
    return !this.#skipped.get(key)
  }

  async #count(progress: GroupProgress, open: Unread | string, atMs: number): Promise<void> {
    const before = this.#counted
    if (atMs - (before?.atMs ?? 0) < COUNT_EVERY_MS) return
    const { repeats, unusual } = await progress.repeats()
    this.#counted = { atMs, repeats }
    if (before !== undefined && repeats > before.repeats) this.#repeatedMs = atMs
    if (unusual && this.#repeatedMs === atMs) this.#stuckAt = unusual
    this.#writes.note(contentsOf(this.#sources.view), atMs)
    const isLate = atMs - Math.max(0, this.#writes.lastMs, this.#commits.lastMs) > LATE_MS
    this.#advice = isLate && typeof open === 'object' ? remedyFor('commitSoon', this.#clientAt(open)) : undefined
  }

  #clientAt({ topic }: Unread) {
    return this.#sources.known.find(this.#groupId)?.inputs.get(topic)?.client
  }

  #inputNow(): string {
    const { view, known } = this.#sources
    return view.hasBroker
      ? contentsOf(
          view,
          known.inputsOf(this.#groupId).map(({ topic }) => view.topic(topic)),
        )
      : ''
  }
}
